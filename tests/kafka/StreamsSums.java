// A Kafka Streams job with exactly_once_v2 that writes a running sum for each key, for
// scripts/kafka_clients/exactly-once.sh. It has a repartition topic and a compacted changelog.
//
// Usage: StreamsSums BOOTSTRAP

import java.util.*;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.*;

public class StreamsSums {
    public static void main(String[] args) {
        var builder = new StreamsBuilder();
        builder.<String, String>stream("input")
            .groupBy((key, value) -> "sum " + key)
            .reduce((sum, value) -> "" + (Long.parseLong(sum) + Long.parseLong(value)))
            .toStream()
            .to("output");
        var settings = new Properties();
        settings.put("bootstrap.servers", args[0]);
        settings.put("application.id", "sums");
        settings.put("processing.guarantee", "exactly_once_v2");
        settings.put("state.dir", "state");
        settings.put("default.key.serde", Serdes.StringSerde.class);
        settings.put("default.value.serde", Serdes.StringSerde.class);
        // Without a cache, each record of the input makes one of the output.
        settings.put("statestore.cache.max.bytes", 0);
        // A static member need not wait for the session of its killed predecessor.
        settings.put("group.instance.id", "only");
        // Compaction and DeleteRecords then meet open transactions.
        settings.put("topic.segment.ms", "2000");
        settings.put("repartition.purge.interval.ms", 1000);
        new KafkaStreams(builder.build(), settings).start();
    }
}
