// A Flink job with an exactly-once KafkaSink that writes a running sum for each key, for
// scripts/kafka_clients/flink.sh. It runs in one process, and continues from CHECKPOINT if given.
//
// Usage: FlinkSums BOOTSTRAP [CHECKPOINT]

import java.nio.file.Path;
import java.util.*;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.typeinfo.*;
import org.apache.flink.api.java.tuple.Tuple2;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.connector.kafka.source.reader.deserializer.KafkaRecordDeserializationSchema;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.util.Collector;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.producer.ProducerRecord;

public class FlinkSums {
    public static void main(String[] args) throws Exception {
        Map<String, String> settings = new HashMap<>(Map.of(
            "parallelism.default", "2",
            "io.tmp.dirs", Path.of("").toAbsolutePath().toString(),
            "execution.checkpointing.interval", "300 ms",
            "execution.checkpointing.dir", Path.of("checkpoints").toUri().toString(),
            "execution.checkpointing.externalized-checkpoint-retention", "RETAIN_ON_CANCELLATION"));
        for (String address : List.of("rest.address", "rest.bind-address", "jobmanager.rpc.address",
                "jobmanager.bind-host", "taskmanager.host", "taskmanager.bind-host")) {
            settings.put(address, "127.0.0.1");
        }
        if (args.length > 1) settings.put("execution.state-recovery.path", Path.of(args[1]).toUri().toString());

        var source = KafkaSource.<Tuple2<String, Long>>builder()
            .setBootstrapServers(args[0]).setTopics("input").setDeserializer(new KeyAndNumber()).build();
        var sink = KafkaSink.<Tuple2<String, Long>>builder()
            .setBootstrapServers(args[0])
            .setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE)
            .setTransactionalIdPrefix("sums")
            .setRecordSerializer((sum, context, time) ->
                new ProducerRecord<>("output", sum.f0.getBytes(), sum.f1.toString().getBytes()))
            .build();
        var flink = StreamExecutionEnvironment.createLocalEnvironment(Configuration.fromMap(settings));
        flink.fromSource(source, WatermarkStrategy.noWatermarks(), "input")
            .keyBy(record -> record.f0).sum(1).sinkTo(sink);
        flink.execute();
    }

    static class KeyAndNumber implements KafkaRecordDeserializationSchema<Tuple2<String, Long>> {
        public void deserialize(ConsumerRecord<byte[], byte[]> record, Collector<Tuple2<String, Long>> out) {
            out.collect(Tuple2.of(new String(record.key()), Long.parseLong(new String(record.value()))));
        }

        public TypeInformation<Tuple2<String, Long>> getProducedType() {
            return Types.TUPLE(Types.STRING, Types.LONG);
        }
    }
}
