import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;

/**
 * Sends records to a broker from one thread, to one partition after the other, and prints one line
 * of results. Any record that is refused or gets no ack ends the run with an error.
 *
 * <p>Arguments: LABEL ADAPTER PORT PARTITIONS RATE WARM_SECONDS SECONDS SERVER_PID... A rate of 0
 * means a closed loop. The properties `window` and `records` limit the records in flight in that
 * loop, and those of a run.
 */
public final class Load {
  static final String HOST = "127.0.0.1";
  static final String TOPIC = "load";
  static final int LINGER_MS = 1;
  static final int BATCH_BYTES = 128 << 10;
  static final int VALUE_BYTES = 1000;

  private static final int CLOSED_WINDOW = Integer.getInteger("window", 1024);
  private static final int RECORDS_MAX = Integer.getInteger("records", 1 << 25);
  /** Only bounds the memory: a record that waits for room is still timed from when it was due. */
  private static final int OPEN_WINDOW = 32768;
  /** The unit of the times in /proc/PID/stat. */
  private static final double TICKS_PER_SECOND = 100;

  /** A broker's client. Its constructor takes port and partitions, and creates the topic. */
  interface Adapter {
    void send(int partition, byte[] value, Ack ack) throws Exception;

    /** Runs after the measurement, and returns further fields for the line. */
    default String finish() throws Exception {
      return "";
    }
  }

  /** Is called once for each record, from any thread, with null if the broker has the record. */
  interface Ack {
    void done(Throwable error);
  }

  private final Adapter adapter;
  private final int partitions;
  private final long rate;
  private final byte[][] values = new byte[4096][VALUE_BYTES];
  private final int[] micros = new int[RECORDS_MAX];

  private Load(Adapter adapter, int partitions, long rate) {
    this.adapter = adapter;
    this.partitions = partitions;
    this.rate = rate;
    Random random = new Random(1);
    for (byte[] value : values) {
      random.nextBytes(value);
    }
  }

  /** Sends for some seconds, waits for all acks, and returns the number of records. */
  private int run(int seconds) throws Exception {
    int window = rate == 0 ? CLOSED_WINDOW : OPEN_WINDOW;
    Semaphore room = new Semaphore(window);
    long start = System.nanoTime();
    long end = start + TimeUnit.SECONDS.toNanos(seconds);
    int sent = 0;
    for (; sent < micros.length; sent++) {
      if (!room.tryAcquire(60, TimeUnit.SECONDS)) {
        throw new IOException("no ack for 60 s");
      }
      long now = System.nanoTime();
      long due = rate == 0 ? now : start + sent * 1_000_000_000L / rate;
      for (; now < due; now = System.nanoTime()) {
        LockSupport.parkNanos(due - now);
      }
      if (now >= end) {
        room.release();
        break;
      }
      int index = sent;
      adapter.send(sent % partitions, values[sent % values.length], error -> {
        if (error != null) {
          fail(error);
        }
        micros[index] = (int) ((System.nanoTime() - due) / 1000);
        room.release();
      });
    }
    if (!room.tryAcquire(window, 60, TimeUnit.SECONDS)) {
      throw new IOException("acks are missing after 60 s");
    }
    return sent;
  }

  /** Returns the user and system time of these processes and all their descendants. */
  private static double processorSeconds(List<ProcessHandle> roots) throws IOException {
    long ticks = 0;
    for (ProcessHandle root : roots) {
      for (ProcessHandle process : Stream.concat(Stream.of(root), root.descendants()).toList()) {
        String stat;
        try {
          stat = Files.readString(Path.of("/proc/" + process.pid() + "/stat"));
        } catch (IOException gone) {
          if (process == root) {
            throw gone;
          }
          continue; // Its parent inherits its time.
        }
        String[] fields = stat.substring(stat.lastIndexOf(')') + 2).split(" ");
        for (int i = 11; i <= 14; i++) { // utime, stime, cutime, cstime
          ticks += Long.parseLong(fields[i]);
        }
      }
    }
    return ticks / TICKS_PER_SECOND;
  }

  static synchronized void fail(Throwable error) {
    error.printStackTrace();
    Runtime.getRuntime().halt(1);
  }

  private static String measure(String[] args) throws Exception {
    int partitions = Integer.parseInt(args[3]);
    long rate = Long.parseLong(args[4]);
    int seconds = Integer.parseInt(args[6]);
    List<ProcessHandle> server = Arrays.stream(args, 7, args.length)
        .map(pid -> ProcessHandle.of(Long.parseLong(pid)).orElseThrow()).toList();
    Adapter adapter = (Adapter) Class.forName(args[1]).getDeclaredConstructor(int.class, int.class)
        .newInstance(Integer.parseInt(args[2]), partitions);
    Load load = new Load(adapter, partitions, rate);
    processorSeconds(server); // Loads its classes now, so that the pause below is short.

    // The measurement begins with nothing in flight, so it inherits no backlog from the warm-up.
    int warmUpRecords = load.run(Integer.parseInt(args[5]));
    double before = processorSeconds(server);
    long start = System.nanoTime();
    int records = load.run(seconds);
    double elapsed = (System.nanoTime() - start) / 1e9;
    double processor = processorSeconds(server) - before;

    Arrays.sort(load.micros, 0, records);
    boolean behind = records / elapsed < 0.97 * rate;
    return String.format(Locale.ROOT,
        "%s partitions=%d rate=%s warm_up_records=%d records=%d records/s=%.0f p50_ms=%.2f"
            + " p99_ms=%.2f records/cpu_s=%.0f",
        args[0], partitions, rate == 0 ? "closed" : rate, warmUpRecords, records, records / elapsed,
        load.micros[records / 2] / 1e3, load.micros[(int) (records * 0.99)] / 1e3,
        records / processor) + adapter.finish() + (behind ? " BEHIND" : "");
  }

  public static void main(String[] args) {
    try {
      System.out.println(measure(args));
    } catch (Throwable error) {
      fail(error);
    }
    Runtime.getRuntime().halt(0); // The clients' threads would keep the JVM alive.
  }
}
