// Feeds an exactly-once job and checks its output, for scripts/kafka_clients/exactly-once.sh.
//
// Each key of the topic "input" gets the values 1, 2, 3 and so on. The job must write these values,
// or their running sums, under the same key. A read_committed consumer checks each record as soon as
// it can see it, so a lost, repeated or aborted record ends the program with status 1.
//
// Usage: ExactlyOnce BOOTSTRAP OUTPUT_TOPIC copies|sums PARTITIONS BACKLOG
// BACKLOG records are sent at once, then 200 a second, unless the job is 1000 more behind. Each line
// on standard input gets one in reply:
//   progress PID   waits until this process has written and committed new records, and a little more
//   open           prints 1 if the output has an open transaction, or else 0
//   stop           ends the input
//   finish         waits for the whole output, and checks it once more from its start

import java.io.*;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;

public class ExactlyOnce {
    static final int KEYS = 16;
    static final AtomicInteger acked = new AtomicInteger();
    static volatile boolean feeding = true;
    static boolean sums;
    static List<TopicPartition> outputs;
    static Admin admin;

    public static void main(String[] args) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
        });
        PrintStream replies = System.out;
        System.setOut(System.err);
        Kill.bootstrap = args[0];
        // On a busy machine, Streams and Flink need minutes to start.
        Kill.patienceSeconds = 240;
        sums = args[2].equals("sums");
        int partitions = Integer.parseInt(args[3]), backlog = Integer.parseInt(args[4]);
        outputs = IntStream.range(0, partitions).mapToObj(i -> new TopicPartition(args[1], i)).toList();
        admin = Admin.create(Map.of("bootstrap.servers", args[0]));
        // Short segments make transactions span several of them.
        admin.createTopics(List.of(new NewTopic("input", partitions, (short) 1),
            new NewTopic(args[1], partitions, (short) 1).configs(Map.of("segment.ms", "2000")))).all().get();
        ends(IsolationLevel.READ_UNCOMMITTED);
        Checker live = new Checker();
        Thread feeder = new Thread(() -> feed(backlog, live));
        feeder.start();
        Kill.await("the backlog is there", () -> acked.get() >= backlog);
        live.start();

        var commands = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = commands.readLine()) != null; ) {
            String[] words = line.split(" ");
            replies.println(switch (words[0]) {
                case "progress" -> progress(live, ProcessHandle.of(Long.parseLong(words[1])).orElseThrow());
                case "open" -> hasOpenTransaction() ? 1 : 0;
                case "stop" -> {
                    feeding = false;
                    feeder.join();
                    yield acked + " records of input";
                }
                case "finish" -> finish(live);
                default -> throw new IllegalArgumentException("no command " + line);
            });
        }
        System.exit(0);
    }

    static void feed(int backlog, Checker live) {
        try (var producer = Kill.producer()) {
            for (int i = 0; feeding; i++) {
                int key = i % KEYS;
                var record = new ProducerRecord<>("input", key % outputs.size(), "" + key, "" + (i / KEYS + 1));
                producer.send(record, (ack, error) -> {
                    Kill.check(error == null, "the input was not acked: " + error);
                    acked.incrementAndGet();
                });
                if (i < backlog || key != 0) continue;
                do LockSupport.parkNanos(KEYS * 5_000_000);
                while (feeding && i - live.records.get() > backlog + 1000);
            }
        }
    }

    /** Reads the committed output from its start, and compares each record with what is due. */
    static class Checker extends Thread {
        final AtomicInteger records = new AtomicInteger();
        final Map<TopicPartition, Long> lastRecords = new ConcurrentHashMap<>();
        final Map<TopicPartition, Long> positions = new ConcurrentHashMap<>();

        public void run() {
            var consumer = Kill.consumer(Map.of("isolation.level", "read_committed",
                "auto.offset.reset", "none", "reconnect.backoff.max.ms", "100"));
            consumer.assign(outputs);
            outputs.forEach(partition -> consumer.seek(partition, 0));
            Map<String, Long> counts = new HashMap<>();
            while (true) {
                for (var record : consumer.poll(Kill.POLL)) {
                    long count = counts.merge(record.key(), 1L, Long::sum);
                    String due = "" + (sums ? count * (count + 1) / 2 : count);
                    if (!record.value().equals(due)) Kill.check(false, due + " was due, but there is " + record);
                    lastRecords.put(new TopicPartition(record.topic(), record.partition()), record.offset());
                    records.incrementAndGet();
                }
                outputs.forEach(partition -> positions.put(partition, consumer.position(partition)));
            }
        }

        boolean isAtEnd() throws Exception {
            return positions.equals(ends(IsolationLevel.READ_UNCOMMITTED));
        }
    }

    static String progress(Checker live, ProcessHandle job) throws Exception {
        var before = ends(IsolationLevel.READ_UNCOMMITTED);
        Kill.await("the job commits new records", () -> !job.isAlive() || outputs.stream()
            .anyMatch(partition -> live.lastRecords.getOrDefault(partition, -1L) >= before.get(partition)));
        // The kill that follows must not always meet the same phase of a transaction.
        Thread.sleep(ThreadLocalRandom.current().nextInt(1000));
        Kill.check(job.isAlive(), "the job has ended by itself");
        return live.records + " of " + acked + " records are through";
    }

    static boolean hasOpenTransaction() throws Exception {
        var all = ends(IsolationLevel.READ_UNCOMMITTED);
        var stable = ends(IsolationLevel.READ_COMMITTED);
        return outputs.stream().anyMatch(partition -> stable.get(partition) < all.get(partition));
    }

    static String finish(Checker live) throws Exception {
        Kill.await("all records are through", () -> live.records.get() >= acked.get());
        Checker late = new Checker();
        late.start();
        Kill.await("no transaction is open, and both readers are at the end", () -> live.isAtEnd() && late.isAtEnd());
        for (Checker checker : List.of(live, late)) {
            Kill.check(checker.records.get() == acked.get(), checker.records + " records came of " + acked);
        }
        return "each of the " + acked + " records came through once";
    }

    static Map<TopicPartition, Long> ends(IsolationLevel isolation) throws Exception {
        Map<TopicPartition, OffsetSpec> latest = new HashMap<>();
        outputs.forEach(partition -> latest.put(partition, OffsetSpec.latest()));
        // A broker refuses this while a partition is new or has just started.
        for (int tries = 1; ; tries++) {
            try {
                Map<TopicPartition, Long> ends = new HashMap<>();
                admin.listOffsets(latest, new ListOffsetsOptions(isolation)).all().get()
                    .forEach((partition, end) -> ends.put(partition, end.offset()));
                return ends;
            } catch (ExecutionException refused) {
                if (tries == 50) throw refused;
                Thread.sleep(100);
            }
        }
    }
}
