// Kafka's Java clients over TLS, for scripts/kafka_clients/security.sh, which describes the input
// and the output.

import java.io.*;
import java.nio.file.*;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.Future;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.*;

public class Logins {
    public static void main(String[] args) throws Exception {
        var input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null; ) {
            String[] words = line.split(" ");
            try {
                roundTrip(words[0], settings(words[1], words[2], words[3], words[4]));
                System.out.println(words[0] + " ok");
            } catch (Exception error) {
                System.out.println(words[0] + " " + error);
            }
        }
    }

    static Map<String, Object> settings(String bootstrap, String mechanism, String user, String password)
            throws IOException {
        Map<String, Object> settings = new HashMap<>(Map.of("bootstrap.servers", bootstrap,
            "ssl.truststore.type", "PEM", "ssl.truststore.location", "ca.pem"));
        if (mechanism.equals("certificate")) {
            settings.putAll(Map.of("security.protocol", "SSL", "ssl.keystore.type", "PEM",
                "ssl.keystore.key", Files.readString(Path.of(user + ".key")),
                "ssl.keystore.certificate.chain", Files.readString(Path.of(user + ".pem"))));
        } else {
            String module = mechanism.equals("PLAIN") ? "plain.PlainLoginModule" : "scram.ScramLoginModule";
            settings.putAll(Map.of("security.protocol", "SASL_SSL", "sasl.mechanism", mechanism,
                "sasl.jaas.config", "org.apache.kafka.common.security." + module
                    + " required username=\"" + user + "\" password=\"" + password + "\";"));
        }
        return settings;
    }

    static void roundTrip(String topic, Map<String, Object> settings) throws Exception {
        List<String> sent = IntStream.range(0, 100).mapToObj(n -> String.format("%01000d", n)).toList();
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            // This throws a refusal at once, where each send would try the login again.
            producer.partitionsFor(topic);
            List<Future<RecordMetadata>> acks = new ArrayList<>();
            for (String value : sent) acks.add(producer.send(new ProducerRecord<>(topic, 0, null, value)));
            for (var ack : acks) ack.get();
        }
        settings.putAll(Map.of("group.id", topic, "auto.offset.reset", "earliest"));
        List<String> received = new ArrayList<>();
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(topic));
            while (received.size() < sent.size()) {
                consumer.poll(Duration.ofMillis(100)).forEach(record -> received.add(record.value()));
            }
            consumer.commitSync();
        }
        if (!received.equals(sent)) throw new IllegalStateException("other records came back");
    }
}
