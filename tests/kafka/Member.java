// A member of the group `billing`. It prints the events that scripts/kafka_clients/members/checker.py
// describes, and leaves at SIGTERM. It does not join while the file `hold` exists.
//
// Usage: Member BOOTSTRAP classic|consumer NAME

import java.io.*;
import java.time.Duration;
import java.util.*;
import java.util.function.Function;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.*;
import org.apache.kafka.common.serialization.StringDeserializer;

public class Member implements ConsumerRebalanceListener {
    static final OutputStream events = new FileOutputStream(FileDescriptor.out);
    static String name;
    static volatile boolean isLeaving;

    public static void main(String[] args) throws InterruptedException {
        name = args[2];
        sun.misc.Signal.handle(new sun.misc.Signal("TERM"), signal -> isLeaving = true);
        Map<String, Object> settings = Map.of("bootstrap.servers", args[0], "group.id", "billing",
            "group.protocol", args[1], "auto.offset.reset", "earliest", "enable.auto.commit", false);
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            while (new File("hold").exists()) Thread.sleep(20);
            consumer.subscribe(List.of("orders"), new Member());
            while (!isLeaving) {
                var records = consumer.poll(Duration.ofMillis(100));
                if (records.isEmpty()) continue;
                log("read", records, record -> record.partition() + ":" + record.offset());
                try {
                    consumer.commitSync(records.nextOffsets());
                    log("committed", List.of(), item -> item);
                } catch (CommitFailedException | RebalanceInProgressException | RetriableException e) {
                    System.err.println(e);
                }
            }
        }
    }

    public void onPartitionsAssigned(Collection<TopicPartition> all) { log("assigned", all, TopicPartition::partition); }
    public void onPartitionsRevoked(Collection<TopicPartition> all) { log("revoked", all, TopicPartition::partition); }
    public void onPartitionsLost(Collection<TopicPartition> all) { log("lost", all, TopicPartition::partition); }

    /** A line is one write, so that the lines of several members do not mix. */
    static <T> void log(String kind, Iterable<T> items, Function<T, Object> word) {
        var line = new StringBuilder(name + " " + kind);
        items.forEach(item -> line.append(' ').append(word.apply(item)));
        try {
            events.write(line.append('\n').toString().getBytes());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
