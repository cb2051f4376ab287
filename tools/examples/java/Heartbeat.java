import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.openapitools.client.ApiException;
import org.openapitools.client.api.QueueApi;
import org.openapitools.client.model.QueueExtendRequest;
import org.openapitools.client.model.QueueReceiveReplyJobsItem;

/** Renews a job's reservation, and interrupts its handler when the job is cancelled or may run elsewhere. */
final class Heartbeat implements Runnable {
    private final QueueApi queues;
    private final QueueExtendRequest request;
    private final Duration granted;
    private Thread handler = Thread.currentThread(); // null once it has returned
    private boolean lost;

    /** Call it in the handler's thread. The requests of queues must time out within a quarter of the reservation. */
    Heartbeat(QueueApi queues, QueueReceiveReplyJobsItem job, Duration reservation, String granted) {
        this.queues = queues;
        this.request = new QueueExtendRequest()
            .route(job.getRoute()).receipt(job.getReceipt()).reservation(reservation.toSeconds() + "s");
        this.granted = Duration.parse("PT" + granted);
    }

    /** Runs until its thread is interrupted or the reservation is lost. */
    @Override
    public void run() {
        long renewed = System.nanoTime();
        long lasts = granted.toNanos(); // the broker may grant less than was requested
        try {
            while (System.nanoTime() - renewed < lasts * 3 / 4) {
                TimeUnit.NANOSECONDS.sleep(lasts / 4);
                long sent = System.nanoTime();
                try {
                    lasts = Duration.parse("PT" + queues.queueExtend(request).getReservation()).toNanos();
                    renewed = sent;
                } catch (ApiException e) {
                    if (!Broker.isTransient(e)) {
                        break; // 404: the job is cancelled or finished; 409: the reservation has ended
                    }
                }
            }
        } catch (InterruptedException _) {
            return; // the job has its outcome
        }
        lose();
    }

    private synchronized void lose() {
        lost = true;
        interruptHandler();
    }

    /** Interrupts the handler, unless it has returned. */
    synchronized void interruptHandler() {
        if (handler != null) {
            handler.interrupt();
        }
    }

    /** Clears the interrupt of the handler's thread and prevents further ones, so that its outcome can be sent. */
    synchronized void handlerReturned() {
        handler = null;
        Thread.interrupted();
    }

    synchronized boolean isLost() {
        return lost;
    }
}
