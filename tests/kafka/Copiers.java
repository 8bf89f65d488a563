// Copies `input` to `output` exactly once with group.protocol=consumer, which Kafka's
// TransactionalMessageCopier cannot be told to use. Two members share the work. One of them keeps
// leaving and joining, so that epochs change while transactions are open.
//
// Usage: Copiers BOOTSTRAP TRANSACTION_SIZE

import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.serialization.*;

public class Copiers {
    public static void main(String[] args) {
        for (long stayMs : new long[] {3_600_000, 1500}) {
            new Thread(() -> {
                while (true) {
                    try {
                        copy(args[0], args[1], stayMs);
                    } catch (KafkaException e) {
                        System.out.println("a member starts over: " + e);
                    }
                }
            }).start();
        }
    }

    static void copy(String bootstrap, String size, long stayMs) {
        Map<String, Object> writing = Map.of("bootstrap.servers", bootstrap,
            "transactional.id", "copier-" + stayMs, "transaction.timeout.ms", 10_000);
        Map<String, Object> reading = Map.of("bootstrap.servers", bootstrap, "group.id", "copiers",
            "group.protocol", "consumer", "auto.offset.reset", "earliest", "enable.auto.commit", false,
            "isolation.level", "read_committed", "max.poll.records", size);
        try (var producer = new KafkaProducer<>(writing, new StringSerializer(), new StringSerializer());
            var consumer = new KafkaConsumer<>(reading, new StringDeserializer(), new StringDeserializer())) {
            producer.initTransactions();
            consumer.subscribe(List.of("input"));
            for (long end = System.currentTimeMillis() + stayMs; System.currentTimeMillis() < end;) {
                var records = consumer.poll(Duration.ofMillis(100));
                if (records.isEmpty()) continue;
                producer.beginTransaction();
                records.forEach(it ->
                    producer.send(new ProducerRecord<>("output", it.partition(), it.key(), it.value())));
                producer.sendOffsetsToTransaction(records.nextOffsets(), consumer.groupMetadata());
                if (Math.random() < 0.9) {
                    producer.commitTransaction();
                } else {
                    producer.abortTransaction();
                    records.partitions().forEach(it -> consumer.seek(it, records.records(it).get(0).offset()));
                }
            }
        }
    }
}
