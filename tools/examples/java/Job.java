import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.Callable;
import org.openapitools.client.ApiException;
import org.openapitools.client.api.QueueApi;
import org.openapitools.client.model.QueueAwaitStepReply;
import org.openapitools.client.model.QueueAwaitStepRequest;
import org.openapitools.client.model.QueueReceiveReplyJobsItem;
import org.openapitools.client.model.QueueSetStepRequest;
import org.openapitools.client.model.QueueStepsRequest;

/** One delivery of a job, as its handler sees it. Each step of a flow needs a name of its own. */
final class Job {
    /** Ends a handler whose job waits in the broker. It is an Error, so that no catch of Exception swallows it. */
    static final class Suspended extends Error {
        private static final long serialVersionUID = 1;
    }

    final QueueReceiveReplyJobsItem delivery;
    private final Broker broker;
    private final QueueApi queues;

    Job(Broker broker, QueueApi queues, QueueReceiveReplyJobsItem delivery) {
        this.broker = broker;
        this.queues = queues;
        this.delivery = delivery;
    }

    /** Returns the body, in whichever form it has arrived. */
    byte[] body() throws ApiException, InterruptedException {
        if (delivery.getBodyFile() != null) {
            return broker.download(delivery.getBodyFile().getUrl());
        }
        if (delivery.getBodyBase64() != null) {
            return delivery.getBodyBase64();
        }
        return delivery.getBody() == null ? new byte[0] : delivery.getBody().getBytes(StandardCharsets.UTF_8);
    }

    /** Returns the step's stored value. If it has none, it runs the work and stores what that returns. */
    String step(String name, Callable<String> work) throws Exception {
        var read = new QueueStepsRequest().route(delivery.getRoute()).id(delivery.getId()).name(name);
        for (var step : Broker.retrying(() -> queues.queueSteps(read), Job::retriesInSlot).getSteps()) {
            if (step.getValue() != null) {
                return step.getValue();
            }
        }
        var write = new QueueSetStepRequest().route(delivery.getRoute()).id(delivery.getId()).name(name);
        write.value(work.call());
        return Broker.retrying(() -> queues.queueSetStep(write)).getValue(); // the first value stays
    }

    /** Returns a signal's text, or nothing after the timeout. Until then the job holds no slot. */
    Optional<String> await(String name, Duration timeout) throws ApiException, InterruptedException {
        var request = new QueueAwaitStepRequest().route(delivery.getRoute()).receipt(delivery.getReceipt())
            .name(name).timeout(timeout.toMillis() + "ms");
        var reply = Broker.retrying(() -> queues.queueAwaitStep(request), Job::retriesInSlot);
        if (reply.getState() == QueueAwaitStepReply.StateEnum.SUSPENDED) {
            throw new Suspended();
        }
        boolean done = reply.getState() == QueueAwaitStepReply.StateEnum.DONE;
        return done ? Optional.of(reply.getValue()) : Optional.empty();
    }

    /** Waits for a signal that nobody sends. */
    void sleep(String name, Duration time) throws ApiException, InterruptedException {
        await(name, time);
    }

    /**
     * A step without room fails its handler at once, because only flows that get a slot can free room. The broker
     * counts no attempt for that, and redelivers the job when there is room.
     */
    private static boolean retriesInSlot(ApiException e) {
        return Broker.isTransient(e) && !String.valueOf(e.getResponseBody()).contains("\"code\":\"queue.full\"");
    }
}
