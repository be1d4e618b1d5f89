import com.sun.net.httpserver.HttpServer;
import java.io.FileOutputStream;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.UUID;
import java.util.concurrent.Executors;

/** A set over HTTP in a file, with a pool of threads. */
public class Service {
    public static void main(String[] arguments) throws Exception {
        FileOutputStream file = new FileOutputStream("set", true);
        HttpServer server = HttpServer.create(new InetSocketAddress(8080), 0);
        server.setExecutor(Executors.newFixedThreadPool(4));
        server.createContext("/", exchange -> {
            String body = new String(exchange.getRequestBody().readAllBytes());
            byte[] all;
            synchronized (file) {
                file.write(String.format("%16s", body).getBytes());
                file.getFD().sync();
                all = Files.readAllBytes(Path.of("set"));
            }
            exchange.getResponseHeaders().set("chance", UUID.randomUUID() + " " + new Object());
            exchange.sendResponseHeaders(200, all.length);
            exchange.getResponseBody().write(all);
            exchange.close();
        });
        server.start();
    }
}
