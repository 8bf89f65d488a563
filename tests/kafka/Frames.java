// Prints kafka/tests/frames.txt: a request and a response of each API in each version, as Kafka's
// own classes write them. Each number and string follows from the name of its field, so that a
// reader can tell whether it has put them into the right fields.
//
//   . scripts/kafka.sh && kafka_jars "$PWD/target/kafka"
//   java -cp 'target/kafka/lib/*' tests/kafka/Frames.java

import java.nio.ByteBuffer;
import java.util.HexFormat;
import java.util.TreeMap;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.protocol.Message;
import org.apache.kafka.common.protocol.types.*;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.requests.RequestHeader;
import org.apache.kafka.common.requests.RequestUtils;

public class Frames {
    static final int[] KEYS = {0, 1, 2, 3, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21, 22,
        23, 24, 25, 26, 27, 28, 29, 30, 31, 32, 33, 34, 35, 36, 37, 42, 43, 44, 45, 46, 47, 48, 50,
        51, 55, 60, 61, 65, 66, 68, 69, 74, 75, 76};

    public static void main(String[] args) {
        System.out.println("# API, version, request, response. Written by the classes of Apache "
            + "Kafka 4.4.0: see tests/kafka/Frames.java.");
        for (int key : KEYS) {
            ApiKeys api = ApiKeys.forId(key);
            var type = api.messageType;
            for (short v = api.oldestVersion(); v <= api.latestVersion(false); v++) {
                var asks = new RequestHeader(api, v, "java", 7);
                var answers = asks.toResponseHeader();
                String request = frame(asks.data(), asks.headerVersion(), type.newRequest(),
                    type.requestSchemas()[v], v);
                String response = frame(answers.data(), answers.headerVersion(), type.newResponse(),
                    type.responseSchemas()[v], v);
                System.out.println(api.name + " " + v + " " + request + " " + response);
            }
        }
    }

    static String frame(Message header, short headerVersion, ApiMessage body, Schema schema, short v) {
        ByteBuffer filled = ByteBuffer.allocate(1 << 16);
        schema.write(filled, value("", schema));
        body.read(new ByteBufferAccessor(filled.flip()), v);
        ByteBuffer out = RequestUtils.serialize(header, headerVersion, body, v);
        ByteBuffer whole = ByteBuffer.allocate(4 + out.remaining()).putInt(out.remaining()).put(out);
        return HexFormat.of().formatHex(whole.array());
    }

    static Object value(String name, Type type) {
        int number = 10 + name.chars().sum() % 113;
        if (type instanceof Schema schema) {
            Struct struct = new Struct(schema);
            for (BoundField field : schema.fields()) {
                struct.set(field, value(field.def.name, field.def.type));
            }
            return struct;
        }
        if (type instanceof TaggedFields tagged) {
            var values = new TreeMap<Integer, Object>();
            tagged.fields().forEach((tag, field) -> values.put(tag, value(field.name, field.type)));
            return values;
        }
        if (type.isArray()) return new Object[] {value(name, type.arrayElementType().get())};
        return switch (type.toString().replaceAll("COMPACT_|NULLABLE_", "")) {
            case "BOOLEAN" -> number % 2 == 0;
            case "INT8" -> (byte) number;
            case "INT16" -> (short) number;
            case "INT32", "UINT16" -> number;
            case "INT64" -> (long) number;
            case "FLOAT64" -> (double) number;
            case "UUID" -> new Uuid(1, number);
            case "STRING" -> name;
            case "BYTES" -> ByteBuffer.wrap(new byte[] {(byte) number});
            case "RECORDS" -> MemoryRecords.readableRecords(ByteBuffer.wrap(new byte[] {1, 2, 3}));
            default -> throw new IllegalArgumentException(name + " is a " + type);
        };
    }
}
