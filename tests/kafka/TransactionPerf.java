// Times small transactions and lone appends on three servers in turns, for
// scripts/kafka_transaction_perf.sh. A trial's result is its mean, so that it includes the markers
// for which the next transaction waits.
//
// Usage: TransactionPerf SECONDS RINGLOG_ADDRESS FLUSHING_BROKER_ADDRESS OTHER_BROKER_ADDRESS

import java.util.*;
import java.util.concurrent.*;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.logging.log4j.Level;
import org.apache.logging.log4j.core.config.Configurator;

public class TransactionPerf {
    static final ProducerRecord<byte[], byte[]> RECORD = new ProducerRecord<>("perf", new byte[100]);
    static final int ROUNDS = 9, WARM_UP_PRODUCERS = 16;

    /** A producer that repeats one operation, and the milliseconds that this took in each trial. */
    record Loop(KafkaProducer<byte[], byte[]> producer, boolean isTransactional, double[] millis) {
        static Loop of(String address, String transactionalId) {
            Map<String, Object> settings = new HashMap<>(Map.of("bootstrap.servers", address, "linger.ms", 0));
            if (transactionalId != null) settings.put("transactional.id", transactionalId);
            var producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer());
            if (transactionalId != null) producer.initTransactions();
            return new Loop(producer, transactionalId != null, new double[ROUNDS]);
        }

        void once() throws Exception {
            if (isTransactional) producer.beginTransaction();
            // Without this wait, the client's EndTxn sometimes overtakes the record on a busy core.
            producer.send(RECORD).get();
            if (isTransactional) producer.commitTransaction();
        }

        int repeatFor(double seconds) throws Exception {
            int count = 0;
            for (long end = System.nanoTime() + (long) (seconds * 1e9); System.nanoTime() < end; count++) once();
            return count;
        }

        void trial(int round, double seconds) throws Exception {
            // The first transaction after a pause need not wait for markers, so it is not counted.
            once();
            long start = System.nanoTime();
            int count = repeatFor(seconds);
            millis[round] = (System.nanoTime() - start) / 1e6 / count;
        }
    }

    record Server(String name, String address, Loop transaction, Loop append) {
        static Server of(String name, String address) throws Exception {
            try (Admin admin = Admin.create(Map.of("bootstrap.servers", address))) {
                admin.createTopics(List.of(new NewTopic(RECORD.topic(), 1, (short) 1))).all().get();
            }
            return new Server(name, address, Loop.of(address, "timed"), Loop.of(address, null));
        }
    }

    public static void main(String[] args) throws Exception {
        double seconds = Double.parseDouble(args[0]);
        Server ringlog = Server.of("ringlog", args[1]), flushing = Server.of("broker, flushing", args[2]);
        var servers = List.of(ringlog, flushing, Server.of("broker, not flushing", args[3]));
        checkFlushes(flushing);
        // A cold broker makes producers retry, and each retry would be logged.
        Configurator.setRootLevel(Level.ERROR);
        for (Server server : servers) warmUp(server, seconds * (server == ringlog ? 0.08 : 0.28));
        Configurator.setRootLevel(Level.WARN);
        for (int round = 0; round < ROUNDS; round++) {
            // The order rotates, so that a drift of the machine favours none.
            for (int i = 0; i < servers.size(); i++) {
                Server server = servers.get((round + i) % servers.size());
                // No trial pays for writing back the pages of the one before.
                new ProcessBuilder("sync", "--file-system", ".").start().waitFor();
                server.transaction().trial(round, seconds * 0.08 / ROUNDS);
                server.append().trial(round, seconds * 0.04 / ROUNDS);
            }
        }
        System.out.printf("%nmedian (range) of %d trials%n%-22s %-24s %-24s %-24s %s%n", ROUNDS, "",
            "transaction, ms", "lone append, ms", "transaction / append", "transaction / ringlog's");
        for (Server server : servers) {
            double[] transaction = server.transaction().millis(), append = server.append().millis();
            System.out.printf("%-22s %-24s %-24s %-24s %s%n", server.name(), summary(transaction), summary(append),
                summary(ratios(transaction, append)), summary(ratios(transaction, ringlog.transaction().millis())));
        }
        System.exit(0);
    }

    static void checkFlushes(Server broker) throws Exception {
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", broker.address()))) {
            for (String name : List.of(RECORD.topic(), "__transaction_state")) {
                var topic = new ConfigResource(ConfigResource.Type.TOPIC, name);
                String found = admin.describeConfigs(List.of(topic)).all().get().get(topic).get("flush.messages").value();
                if (!found.equals("1")) throw new IllegalStateException(name + " has flush.messages=" + found);
            }
        }
    }

    /** Many producers run at once, because one alone would not make a broker's code hot in time. */
    static void warmUp(Server server, double seconds) throws Exception {
        List<Callable<Integer>> loops = IntStream.range(0, WARM_UP_PRODUCERS).<Callable<Integer>>mapToObj(i -> () -> {
            Loop loop = Loop.of(server.address(), "warm-up-" + i);
            try (var producer = loop.producer()) {
                return loop.repeatFor(seconds * 0.8);
            }
        }).toList();
        int count = 0;
        for (var done : Executors.newCachedThreadPool().invokeAll(loops)) count += done.get();
        // These leave the JIT compiler time to empty its queue.
        count += server.transaction().repeatFor(seconds * 0.15);
        server.append().repeatFor(seconds * 0.05);
        System.out.printf("%s: %d transactions of warm-up%n", server.name(), count);
    }

    static double[] ratios(double[] above, double[] below) {
        return IntStream.range(0, ROUNDS).mapToDouble(round -> above[round] / below[round]).toArray();
    }

    static String summary(double[] trials) {
        double[] sorted = Arrays.stream(trials).sorted().toArray();
        return String.format("%.2f (%.2f-%.2f)", sorted[ROUNDS / 2], sorted[0], sorted[ROUNDS - 1]);
    }
}
