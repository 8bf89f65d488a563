// Kafka's Java clients for scripts/failover.sh. scripts/failover/clients.py is the same for
// librdkafka, and describes them. JAVA_SETTINGS adds KEY=VALUE words.
//
// Usage: Failover BOOTSTRAP NAME:ROLE:TOPIC[,TOPIC]...

import java.io.*;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.errors.*;
import org.apache.kafka.common.serialization.*;

public class Failover extends Thread {
    static final int PARTITIONS = 2, PAUSE_MS = 20;
    // The key only fills the segments.
    static final String KEY = "k".repeat(200);
    static final File STOP = new File("stop");

    final String name, role;
    final List<String> topics;
    final Map<String, Object> settings = new HashMap<>();
    final PrintWriter events;

    public static void main(String[] args) throws IOException {
        for (int i = 1; i < args.length; i++) new Failover(args[0], args[i].split(":")).start();
    }

    Failover(String bootstrap, String[] description) throws IOException {
        name = description[0];
        role = description[1];
        topics = List.of(description[2].split(","));
        events = new PrintWriter(new FileWriter(name + ".events", true), true);
        settings.putAll(Map.of("bootstrap.servers", bootstrap, "client.id", name));
        for (String word : System.getenv().getOrDefault("JAVA_SETTINGS", "").split(" "))
            if (!word.isEmpty()) settings.put(word.split("=")[0], word.split("=")[1]);
    }

    @Override
    public void run() {
        try {
            switch (role) {
                case "produce" -> produce();
                case "consume" -> consume();
                case "transact" -> transact();
                case "copy" -> copy();
                default -> throw new IllegalArgumentException(role);
            }
            log("done");
        } catch (RuntimeException error) {
            log("fatal", error, error.getCause());
            throw error;
        }
    }

    void log(Object... words) {
        var line = new StringBuilder().append(System.currentTimeMillis());
        for (Object word : words) if (word != null) line.append(' ').append(word);
        events.println(line.toString().replace('\n', ' '));
    }

    static void pause(int ms) {
        long end = System.nanoTime() + ms * 1_000_000L;
        while (System.nanoTime() < end) LockSupport.parkNanos(end - System.nanoTime());
    }

    void retry(Runnable call) {
        while (true) {
            try {
                call.run();
                return;
            } catch (TimeoutException error) {
                log("error", error);
                pause(PAUSE_MS);
            }
        }
    }

    Producer<String, String> producer() {
        return new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
    }

    Producer<String, String> transactionalProducer() {
        settings.put("transactional.id", name);
        var producer = producer();
        retry(producer::initTransactions);
        return producer;
    }

    Consumer<String, String> consumer(List<String> subscription) {
        var own = new HashMap<>(settings);
        own.putAll(Map.of("group.id", name, "auto.offset.reset", "earliest",
            "enable.auto.commit", false, "isolation.level", "read_committed"));
        var consumer = new KafkaConsumer<>(own, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(subscription);
        return consumer;
    }

    ConsumerRecords<String, String> poll(Consumer<String, String> consumer) {
        pause(5 * PAUSE_MS);
        var records = consumer.poll(Duration.ofMillis(200));
        for (var it : records) log("read", it.value(), it.topic(), it.partition(), it.offset());
        return records;
    }

    static long newest(ConsumerRecords<String, String> records) {
        long value = 0;
        for (var record : records) value = Math.max(value, Long.parseLong(record.value()));
        return value;
    }

    boolean commit(Producer<String, String> producer, long value, Runnable body) {
        producer.beginTransaction();
        try {
            body.run();
            retry(producer::commitTransaction);
        } catch (KafkaException error) {
            log("error", error, error.getCause());
            // After a fatal error the abort fails too.
            retry(producer::abortTransaction);
            log("abort", value);
            return false;
        }
        log("commit", value);
        return true;
    }

    void produce() {
        var producer = producer();
        while (!STOP.exists()) {
            long value = System.currentTimeMillis();
            int partition = (int) (value % PARTITIONS);
            var record = new ProducerRecord<>(topics.get(0), partition, KEY, "" + value);
            producer.send(record, (ack, error) -> {
                if (error != null) log("error", error);
                else log("ack", value, ack.topic(), partition, ack.offset());
            });
            pause(PAUSE_MS);
        }
        producer.flush();
    }

    void consume() {
        var consumer = consumer(topics);
        while (true) {
            var records = poll(consumer);
            if (records.isEmpty()) continue;
            try {
                consumer.commitSync();
                log("commit", newest(records));
            } catch (CommitFailedException | RebalanceInProgressException | TimeoutException error) {
                log("error", error);
            }
        }
    }

    void transact() {
        var producer = transactionalProducer();
        while (!STOP.exists()) {
            long value = System.currentTimeMillis();
            commit(producer, value, () -> {
                for (String topic : topics) {
                    for (int partition = 0; partition < PARTITIONS; partition++) {
                        producer.send(new ProducerRecord<>(topic, partition, KEY, "" + value));
                        pause(2 * PAUSE_MS);
                    }
                }
            });
        }
    }

    void copy() {
        var consumer = consumer(topics.subList(0, 1));
        var producer = transactionalProducer();
        while (true) {
            var records = poll(consumer);
            if (records.isEmpty()) continue;
            boolean isCommitted = commit(producer, newest(records), () -> {
                for (var it : records)
                    producer.send(new ProducerRecord<>(topics.get(1), it.partition(), KEY, it.value()));
                var group = consumer.groupMetadata();
                retry(() -> producer.sendOffsetsToTransaction(records.nextOffsets(), group));
            });
            if (isCommitted) continue;
            retry(() -> consumer.committed(consumer.assignment()).forEach((partition, committed) ->
                consumer.seek(partition, committed == null ? 0 : committed.offset())));
        }
    }
}
