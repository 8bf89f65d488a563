import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Queue;
import java.util.Random;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/**
 * Kafka's producer, and a consumer with its defaults. A record counts as acked when the consumer has
 * it, so the load's latencies are end to end. Afterwards the consumer drains a backlog.
 */
final class KafkaConsumerAdapter implements Load.Adapter {
  private static final int BACKLOG_RECORDS = 2_000_000;
  /** The backlog gets full batches, as from a busy producer. */
  private static final int RECORDS_IN_A_ROW = Load.BATCH_BYTES / Load.VALUE_BYTES;
  private static final Duration POLL = Duration.ofMillis(100);
  private static final Load.Ack FAIL_ON_ERROR = error -> {
    if (error != null) {
      Load.fail(error);
    }
  };

  private final KafkaAdapter producer;
  private final KafkaConsumer<byte[], byte[]> consumer;
  /** For each partition, the records that the consumer has yet to get, oldest first. */
  private final List<? extends Queue<Load.Ack>> undelivered;
  private final Thread tailing = new Thread(this::tail);
  private volatile boolean isTailing = true;

  KafkaConsumerAdapter(int port, int partitions) throws Exception {
    producer = new KafkaAdapter(port, partitions);
    undelivered = Stream.generate(ConcurrentLinkedQueue<Load.Ack>::new).limit(partitions).toList();
    consumer = new KafkaConsumer<>(
        Map.of("bootstrap.servers", Load.HOST + ":" + port, "enable.metrics.push", false),
        new ByteArrayDeserializer(), new ByteArrayDeserializer());
    List<TopicPartition> all =
        IntStream.range(0, partitions).mapToObj(i -> new TopicPartition(Load.TOPIC, i)).toList();
    consumer.assign(all);
    all.forEach(partition -> consumer.seek(partition, 1)); // KafkaAdapter has sent one record.
    tailing.setUncaughtExceptionHandler((thread, error) -> Load.fail(error));
    tailing.start();
  }

  @Override
  public void send(int partition, byte[] value, Load.Ack ack) {
    undelivered.get(partition).add(ack);
    producer.send(partition, value, FAIL_ON_ERROR);
  }

  private void tail() {
    while (isTailing) {
      for (ConsumerRecord<byte[], byte[]> record : consumer.poll(POLL)) {
        undelivered.get(record.partition()).remove().done(null);
      }
    }
  }

  /** Stops the consumer, writes a backlog, and times the consumer's way through it from the disk. */
  @Override
  public String finish() throws Exception {
    isTailing = false;
    tailing.join();
    byte[] value = new byte[Load.VALUE_BYTES];
    new Random(1).nextBytes(value);
    for (int i = 0; i < BACKLOG_RECORDS; i++) {
      producer.send(i / RECORDS_IN_A_ROW % undelivered.size(), value, FAIL_ON_ERROR);
    }
    producer.flush();
    evictSegments();

    long start = System.nanoTime();
    for (int left = BACKLOG_RECORDS; left > 0; left -= consumer.poll(POLL).count()) {
      if (System.nanoTime() - start > TimeUnit.MINUTES.toNanos(5)) {
        throw new IOException(left + " records of the backlog are missing after 5 minutes");
      }
    }
    double seconds = (System.nanoTime() - start) / 1e9;
    return String.format(Locale.ROOT, " drain_mb/s=%.0f",
        BACKLOG_RECORDS / 1e6 * Load.VALUE_BYTES / seconds);
  }

  /** Drops the broker's segments from the page cache. peers.sh keeps them in ./data. */
  private static void evictSegments() throws Exception {
    String script = "sync -f data && find data -name '*.log' -print0"
        + " | xargs -0 -I{} dd if={} iflag=nocache count=0 status=none";
    if (new ProcessBuilder("sh", "-c", script).inheritIO().start().waitFor() != 0) {
      throw new IOException("the segments could not be dropped from the page cache");
    }
  }
}
