// A client program for the harness. `harness docs client-programs` describes the protocol.
import static java.nio.charset.StandardCharsets.UTF_8;
import java.io.IOException;
import java.net.*;
import java.util.*;
import java.util.regex.*;

public class Client {
    /** Sends a request to your system over a new connection. Returns the status and the body. */
    static String[] request(Socket node, int timeoutMs, String method, String key, String body) throws IOException {
        node.setSoTimeout(timeoutMs);
        String head = method + " /keys/" + key + " HTTP/1.0\r\nContent-Type: application/json\r\nContent-Length: ";
        node.getOutputStream().write((head + body.getBytes(UTF_8).length + "\r\n\r\n" + body).getBytes(UTF_8));
        String[] response = new String(node.getInputStream().readAllBytes(), UTF_8).split("\r\n\r\n", 2);
        String length = "Content-Length: " + response[response.length - 1].getBytes(UTF_8).length;
        if (response[0].lines().noneMatch(length::equalsIgnoreCase)) throw new IOException("incomplete response");
        return new String[] {response[0].split(" ")[1], response[1]};
    }

    /** Executes an operation. Returns its outcome and further JSON fields. */
    static String invoke(String ip, int port, int timeoutMs, String f, String key, String value) {
        if (!Set.of("read", "write", "cas").contains(f)) return "\"fail\"";
        try (Socket node = new Socket(Proxy.NO_PROXY)) {
            try {
                node.connect(new InetSocketAddress(ip, port), timeoutMs);
            } catch (IOException error) { // Nothing was sent, so the operation never takes effect.
                return "\"fail\",\"error\":\"connect: " + error.getClass().getName() + '"';
            }
            String[] response = switch (f) {
                case "read" -> request(node, timeoutMs, "GET", key, "");
                case "write" -> request(node, timeoutMs, "PUT", key, value);
                default -> request(node, timeoutMs, "POST", key, value.replaceAll("\\[(.*),(.*)]", "{\"old\":$1,\"new\":$2}"));
            };
            if (response[0].equals("200")) return f.equals("read") ? "\"ok\",\"value\":" + response[1] : "\"ok\"";
            return (f.equals("cas") && response[0].equals("409") ? "\"mismatch\"" : "\"info\"") + ",\"error\":\"status " + response[0] + '"';
        } catch (IOException error) { // The operation may take effect.
            return "\"info\",\"error\":\"" + error.getClass().getName() + '"';
        }
    }

    /** Returns a field of a JSON line: a number, a list or a plain string without its quotes. */
    static String field(String name, String line) {
        Matcher found = Pattern.compile('"' + name + "\":(\\[.*?\\]|[^,}]*)").matcher(line);
        return found.find() ? found.group(1).replace("\"", "") : "";
    }

    public static void main(String[] arguments) {
        int port = arguments.length > 0 ? Integer.parseInt(arguments[0]) : 8000;
        Scanner lines = new Scanner(System.in, UTF_8);
        String start = lines.nextLine();
        int timeoutMs = Integer.parseInt(field("deadline_ms", start)) / 2;
        System.out.println("{\"ready\":true}");
        while (lines.hasNextLine()) {
            String line = lines.nextLine();
            String f = field("f", line), key = field("key", line), value = field("value", line);
            String outcome = invoke(field("ip", start), port, timeoutMs, f, key, value);
            System.out.println("{\"id\":" + field("id", line) + ",\"type\":" + outcome + "}");
        }
    }
}
