import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.time.Duration;
import java.util.HexFormat;
import java.util.UUID;
import org.openapitools.client.model.QueueSendRequest;
import org.openapitools.client.model.QueueWaitRequest;

/**
 * {@code Example URL} works the jobs of three queues. {@code Example URL FILE} sends a file as a job, and prints its
 * result. Both take a JWT from FITZ_TOKEN.
 */
final class Example {
    private static final String QUEUES = "queue://acme/java/";

    private Example() {}

    static void main(String[] args) throws Exception {
        if (args.length < 1 || args.length > 2) {
            System.err.println("usage: Example URL [FILE]");
            System.exit(2);
        }
        var broker = new Broker(args[0], System.getenv("FITZ_TOKEN"));
        if (args.length == 2) {
            sendFile(broker, Path.of(args[1]));
            return;
        }
        var reservation = Duration.ofSeconds(Long.getLong("reservation", 30));
        var grace = Duration.ofSeconds(Long.getLong("grace", 20));
        new Worker(broker, 4, reservation, grace).run(QUEUES + "*", job -> switch (job.delivery.getRoute()) {
            case QUEUES + "digest" -> HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(job.body()));
            case QUEUES + "render" -> render(job);
            case QUEUES + "order" -> order(job);
            default -> throw new IllegalArgumentException("no handler for " + job.delivery.getRoute());
        });
    }

    /** Takes as many seconds as the body says. */
    private static String render(Job job) throws Exception {
        long seconds = Long.parseLong(new String(job.body(), StandardCharsets.UTF_8));
        IO.println("rendering " + job.delivery.getId());
        try {
            Thread.sleep(Duration.ofSeconds(seconds));
        } catch (InterruptedException e) {
            IO.println("interrupted " + job.delivery.getId());
            throw e;
        }
        return "rendered in attempt " + job.delivery.getAttempt();
    }

    /** A flow: it runs from the start after each wait, and its finished steps return their stored values. */
    private static String order(Job job) throws Exception {
        String charge = job.step("charge", () -> pay(job));
        job.sleep("cooling-off", Duration.ofSeconds(1));
        String approver = job.await("approval", Duration.ofHours(1)).orElse("nobody");
        return charge + ", approved by " + approver;
    }

    private static String pay(Job job) {
        String charge = "charge " + UUID.randomUUID();
        IO.println("order " + job.delivery.getId() + " has " + charge);
        return charge;
    }

    private static void sendFile(Broker broker, Path path) throws Exception {
        String route = QUEUES + "digest";
        var queues = broker.queues(Duration.ofMinutes(2));
        var send = new QueueSendRequest().route(route).bodyFile(broker.upload(route, path)).keepFinished("1h");
        String key = UUID.randomUUID().toString(); // with it, a repeated send adds no second job
        String id = Broker.retrying(() -> queues.queueSend(send, key)).getId();
        var job = Broker.retrying(() -> queues.queueWait(new QueueWaitRequest().route(route).id(id).wait("1m")));
        IO.println(job.getState() + ": " + job.getResult());
    }
}
