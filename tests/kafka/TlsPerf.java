// Runs kafka-producer-perf-test against a broker and ringlog in turns, for
// scripts/kafka_tls_perf.sh. All trials share one JVM, so that none measures the client's warm-up.
//
// Usage: TlsPerf SECONDS RECORDS BROKER_ADDRESS BROKER_PID RINGLOG_ADDRESS RINGLOG_PID

import java.io.*;
import java.util.*;
import java.util.function.ToDoubleFunction;
import java.util.regex.*;
import org.apache.kafka.tools.ProducerPerformance;

public class TlsPerf {
    record Server(String name, String address, long pid) {
        long cpuNanos() {
            return ProcessHandle.of(pid).orElseThrow().info().totalCpuDuration().orElseThrow().toNanos();
        }
    }

    record Trial(double recordsPerSecond, double cpuMicrosPerRecord) {}

    record Pair(Trial broker, Trial ringlog) {}

    static final PrintStream OUT = System.out;
    static final int WARM_UPS = 10, PAIRS = 5;
    static int records;

    public static void main(String[] args) throws Exception {
        long start = System.nanoTime(), budget = Long.parseLong(args[0]) * 1_000_000_000;
        records = Integer.parseInt(args[1]);
        var broker = new Server("broker", args[2], Long.parseLong(args[3]));
        var ringlog = new Server("ringlog", args[4], Long.parseLong(args[5]));
        // The broker's JIT compiler gets up to half of the time.
        for (int i = 0; i < WARM_UPS && System.nanoTime() - start < budget / 2; i++) run("warm-up", broker);
        run("warm-up", ringlog);
        List<Pair> pairs = new ArrayList<>();
        do {
            // The order alternates, so that a drift of the machine favours neither.
            Trial early = pairs.size() % 2 == 0 ? null : run("trial", ringlog);
            pairs.add(new Pair(run("trial", broker), early != null ? early : run("trial", ringlog)));
        } while (pairs.size() < PAIRS && System.nanoTime() - start < budget);
        summarise("rate", pairs, Trial::recordsPerSecond);
        summarise("CPU time a record", pairs, Trial::cpuMicrosPerRecord);
    }

    static Trial run(String kind, Server server) throws Exception {
        // No trial pays for writing back the pages of the one before.
        new ProcessBuilder("sync", "--file-system", ".").start().waitFor();
        var printed = new ByteArrayOutputStream();
        System.setOut(new PrintStream(printed, true));
        long before = server.cpuNanos();
        ProducerPerformance.main(new String[] {"--bootstrap-server", server.address(), "--topic", "perf",
            "--num-records", "" + records, "--throughput", "-1", "--payload-file", "payload",
            "--command-config", "producer.properties"});
        double cpuMicros = (server.cpuNanos() - before) / 1e3;
        Matcher total = Pattern.compile("(?m)^" + records + " records sent, ([0-9.]+) records/sec.*99th")
            .matcher(printed.toString());
        if (!total.find()) throw new IllegalStateException(server.name() + " did not ack all: " + printed);
        var trial = new Trial(Double.parseDouble(total.group(1)), cpuMicros / records);
        OUT.printf("%-8s %-8s %9.0f records/s %7.2f us of the server's CPU time a record%n",
            kind, server.name(), trial.recordsPerSecond(), trial.cpuMicrosPerRecord());
        return trial;
    }

    static void summarise(String what, List<Pair> pairs, ToDoubleFunction<Trial> metric) {
        double[] ratios = pairs.stream()
            .mapToDouble(pair -> metric.applyAsDouble(pair.ringlog()) / metric.applyAsDouble(pair.broker()))
            .sorted().toArray();
        int count = ratios.length;
        OUT.printf("%s, ringlog / broker: median %.2fx, range %.2f-%.2fx, %d pairs%n",
            what, (ratios[(count - 1) / 2] + ratios[count / 2]) / 2, ratios[0], ratios[count - 1], count);
    }
}
