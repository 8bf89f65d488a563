// Kafka's Java clients at work while their server is killed, for scripts/kafka_clients/kill.sh.
//
// The program prints "ready for the kill". The script then kills the server, starts it again, and
// creates the file "restarted". A broken promise ends the program with status 1.
//
// Usage: Kill BOOTSTRAP group|truncation [TOPIC_SETTING=VALUE]

import java.io.File;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.RebalanceInProgressException;
import org.apache.kafka.common.errors.RetriableException;
import org.apache.kafka.common.serialization.*;

public class Kill {
    static final Duration POLL = Duration.ofMillis(100);
    static String bootstrap, topic;
    static int patienceSeconds = 90;
    static volatile boolean producing = true;

    // These two maps tell for each value where it lies, as "topic-partition@offset".
    static final Map<String, String> acked = new ConcurrentHashMap<>();
    static final Map<String, String> consumed = new ConcurrentHashMap<>();
    // The highest offsets whose commit the server has confirmed to the working group.
    static final Map<TopicPartition, Long> committed = new ConcurrentHashMap<>();

    public static void main(String[] args) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
        });
        bootstrap = args[0];
        topic = args[1];
        Map<String, String> settings = new HashMap<>();
        if (args.length > 2) settings.put(args[2].split("=")[0], args[2].split("=")[1]);
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", bootstrap))) {
            admin.createTopics(List.of(new NewTopic(topic, 4, (short) 1).configs(settings))).all().get();
            Map<TopicPartition, OffsetSpec> ends = new HashMap<>();
            for (int i = 0; i < 4; i++) ends.put(new TopicPartition(topic, i), OffsetSpec.latest());
            // A broker confirms a new topic before its partitions take records.
            await("the partitions answer", () ->
                admin.listOffsets(ends).all().toCompletionStage().toCompletableFuture()
                    .handle((offsets, error) -> error == null).get());
            if (topic.equals("group")) group(admin); else truncation();
        }
        System.exit(0);
    }

    /** Every acked record lies in the log once and is consumed, and no commit is forgotten. */
    static void group(Admin admin) throws Exception {
        Thread writer = new Thread(Kill::produce);
        writer.start();
        List<Member> members = List.of(new Member(), new Member());
        members.forEach(Thread::start);
        Callable<Boolean> bothWork = () -> members.stream().allMatch(m -> m.done.get() >= 1000);
        await("both members work", bothWork);

        // The working group's next commits would hide a lost one, so an idle group commits, too.
        var idle = Map.of(new TopicPartition(topic, 0), new OffsetAndMetadata(7, "kept"));
        admin.alterConsumerGroupOffsets("idle", idle).all().get();
        awaitRestart();
        members.forEach(member -> member.done.set(0));
        int ackedBefore = acked.size();
        var found = offsets(admin, "idle");
        check(found.equals(idle), "the idle group had " + idle + " and has " + found);
        await("the producer goes on", () -> acked.size() >= ackedBefore + 2000);
        await("both members go on", bothWork);

        producing = false;
        writer.join();
        await("every acked record is consumed where it was acked", () -> consumed.equals(acked));
        await("the group has committed all " + acked.size() + " records", () -> acked.size()
            == offsets(admin, "workers").values().stream().mapToLong(o -> o.offset()).sum());
    }

    static void produce() {
        try (var producer = producer()) {
            for (int i = 0; producing && i < 1_000_000; i++) {
                String value = "record " + i;
                producer.send(new ProducerRecord<>(topic, i % 4, null, value), (ack, error) -> {
                    check(error == null, value + " was not acked: " + error);
                    acked.put(value, topic + "-" + ack.partition() + "@" + ack.offset());
                });
                java.util.concurrent.locks.LockSupport.parkNanos(500_000);
            }
        }
    }

    /** A member of the working group. It commits after each poll. */
    static class Member extends Thread implements ConsumerRebalanceListener {
        final KafkaConsumer<String, String> consumer = consumer(Map.of("group.id", "workers",
            "auto.offset.reset", "earliest", "heartbeat.interval.ms", "500"));
        // The number of records that this member has consumed and committed.
        final AtomicInteger done = new AtomicInteger();
        // The commits that this member must not fall behind: its own, and all before its assignment.
        final Map<TopicPartition, Long> floors = new HashMap<>();

        public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
            floors.putAll(committed);
        }

        public void onPartitionsRevoked(Collection<TopicPartition> partitions) {}

        public void run() {
            consumer.subscribe(List.of(topic), this);
            while (true) {
                var records = consumer.poll(POLL);
                for (var record : records) {
                    String place = topic + "-" + record.partition() + "@" + record.offset();
                    String earlier = consumed.put(record.value(), place);
                    check(earlier == null || earlier.equals(place),
                        record.value() + " lies at " + earlier + " and at " + place);
                    long floor = floors.getOrDefault(new TopicPartition(topic, record.partition()), 0L);
                    check(record.offset() >= floor, place + " came again after the commit of " + floor);
                }
                try {
                    consumer.commitSync(records.nextOffsets());
                    records.nextOffsets().forEach((partition, next) -> {
                        committed.merge(partition, next.offset(), Math::max);
                        floors.put(partition, next.offset());
                    });
                    done.addAndGet(records.count());
                } catch (CommitFailedException | RebalanceInProgressException | RetriableException e) {
                    System.out.println("a commit failed, so its records may come again: " + e);
                }
            }
        }
    }

    /** A consumer that has read records which are gone is told so, though others lie there now. */
    static void truncation() throws Exception {
        var partition = new TopicPartition(topic, 0);
        var consumer = consumer(Map.of("auto.offset.reset", "none"));
        append("old", 0, 100);
        consumer.assign(List.of(partition));
        consumer.seek(partition, 0);
        await("the consumer is at the end", () ->
            consumer.poll(POLL).isEmpty() && consumer.position(partition) == 100);
        awaitRestart();
        append("new", 60, 150);
        try {
            await("the truncation is reported", () -> {
                check(consumer.poll(POLL).isEmpty(), "the consumer went on as if nothing was lost");
                return false;
            });
        } catch (LogTruncationException e) {
            var divergent = e.divergentOffsets().get(partition);
            check(divergent != null && divergent.offset() == 60, "the cut was at 60, but: " + e);
            System.out.println(e);
        }
    }

    /** Appends one batch for each offset of the range to partition 0. */
    static void append(String word, int from, int to) throws Exception {
        try (var producer = producer()) {
            for (int i = from; i < to; i++) {
                var ack = producer.send(new ProducerRecord<>(topic, 0, null, word + " " + i + ";")).get();
                check(ack.offset() == i, "expected offset " + i + ", found " + ack.offset());
            }
        }
    }

    static KafkaProducer<String, String> producer() {
        return new KafkaProducer<>(Map.of("bootstrap.servers", bootstrap, "enable.idempotence", "true"),
            new StringSerializer(), new StringSerializer());
    }

    static KafkaConsumer<String, String> consumer(Map<String, String> settings) {
        Map<String, Object> all = new HashMap<>(settings);
        all.putAll(Map.of("bootstrap.servers", bootstrap, "enable.auto.commit", "false"));
        return new KafkaConsumer<>(all, new StringDeserializer(), new StringDeserializer());
    }

    static Map<TopicPartition, OffsetAndMetadata> offsets(Admin admin, String group) throws Exception {
        return admin.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata().get();
    }

    static void awaitRestart() throws Exception {
        System.out.println("ready for the kill");
        await("the server is back", new File("restarted")::exists);
    }

    static void await(String what, Callable<Boolean> condition) throws Exception {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(patienceSeconds);
        while (!condition.call()) {
            check(System.nanoTime() < deadline, "still not true after " + patienceSeconds + " s: " + what);
            Thread.sleep(20);
        }
        System.out.println(what);
    }

    /** Ends the program directly, because the clients swallow exceptions from callbacks. */
    static void check(boolean holds, String fault) {
        if (holds) return;
        System.out.println("FAILED: " + fault);
        Runtime.getRuntime().halt(1);
    }
}
