import java.io.PrintWriter;
import java.io.StringWriter;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.openapitools.client.ApiException;
import org.openapitools.client.api.QueueApi;
import org.openapitools.client.model.QueueCompleteRequest;
import org.openapitools.client.model.QueueReceiveReplyJobsItem;
import org.openapitools.client.model.QueueReceiveRequest;
import org.openapitools.client.model.QueueRejectRequest;
import org.openapitools.client.model.QueueReleaseRequest;
import org.openapitools.client.model.QueueRetryRequest;

/** Runs the jobs of some queues in a fixed number of slots, until the process gets SIGTERM. */
final class Worker {
    /** Returns the job's result, or throws to use an attempt. It must stop when its thread is interrupted. */
    interface Handler {
        String run(Job job) throws Exception;
    }

    private static final Duration WAIT = Duration.ofSeconds(20);
    private static final Duration SETTLE = Duration.ofSeconds(5); // for the outcomes of interrupted handlers

    private final Broker broker;
    private final QueueApi queues;
    private final QueueApi heartbeats;
    private final int slots;
    private final Duration reservation;
    private final Duration grace;
    private final Semaphore free;
    // Platform threads, because handlers that compute would keep a virtual thread's heartbeat from running.
    private final ExecutorService threads = Executors.newCachedThreadPool();
    private final Set<Heartbeat> running = ConcurrentHashMap.newKeySet();
    private volatile boolean graceIsOver;

    /** The reservation has whole seconds. The grace is how long handlers may still run after SIGTERM. */
    Worker(Broker broker, int slots, Duration reservation, Duration grace) {
        this.broker = broker;
        this.queues = broker.queues(WAIT.plusSeconds(10));
        this.heartbeats = broker.queues(reservation.dividedBy(4));
        this.slots = slots;
        this.reservation = reservation;
        this.grace = grace;
        this.free = new Semaphore(slots);
    }

    /** Returns after SIGTERM. It throws if the broker rejects the worker, as for a bad JWT. */
    void run(String selector, Handler handler) throws ApiException, InterruptedException {
        Thread poller = Thread.currentThread();
        var stopped = new CountDownLatch(1);
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            poller.interrupt();
            try {
                stopped.await(); // the JVM exits when this thread ends
            } catch (InterruptedException _) {
                Thread.currentThread().interrupt();
            }
        }));
        try {
            while (true) {
                poll(selector, handler);
            }
        } catch (InterruptedException _) {
            System.err.println("stopping");
        } finally {
            try {
                drain();
            } finally {
                stopped.countDown();
            }
        }
    }

    /** Receives as many jobs as there are free slots, so that none waits here while its reservation runs out. */
    private void poll(String selector, Handler handler) throws ApiException, InterruptedException {
        free.acquire();
        int unused = 1 + free.drainPermits();
        try {
            var reply = queues.queueReceive(new QueueReceiveRequest().route(selector).count(unused)
                .wait(WAIT.toSeconds() + "s").reservation(reservation.toSeconds() + "s"));
            for (var job : reply.getJobs()) {
                threads.execute(() -> work(job, reply.getReservation(), handler));
                unused--;
            }
        } catch (ApiException e) {
            if (!Broker.isTransient(e)) {
                throw e;
            }
            Thread.sleep(1000);
            System.err.println("cannot receive: " + e.getMessage());
        } finally {
            free.release(unused);
        }
    }

    private void drain() throws InterruptedException {
        if (!free.tryAcquire(slots, grace.toMillis(), TimeUnit.MILLISECONDS)) {
            graceIsOver = true;
            running.forEach(Heartbeat::interruptHandler);
            if (!free.tryAcquire(slots, SETTLE.toMillis(), TimeUnit.MILLISECONDS)) {
                System.err.println(running.size() + " jobs are left to their reservations' expiry");
            }
        }
        threads.shutdownNow();
    }

    private void work(QueueReceiveReplyJobsItem job, String granted, Handler handler) {
        var heartbeat = new Heartbeat(heartbeats, job, reservation, granted);
        Future<?> beating = threads.submit(heartbeat);
        running.add(heartbeat);
        try {
            String result = null;
            Exception failure = null;
            try {
                result = handler.run(new Job(broker, queues, job));
            } catch (Exception e) {
                failure = e;
            } finally {
                heartbeat.handlerReturned();
            }
            if (failure == null) {
                complete(job, result); // the first success wins, even without the reservation
            } else if (!heartbeat.isLost()) {
                fail(job, failure);
            }
        } catch (Job.Suspended _) {
            // The broker has ended the reservation, and redelivers the job when its step is done.
        } catch (ApiException | InterruptedException e) {
            System.err.println("the outcome of job " + job.getId() + " is not confirmed: " + e.getMessage());
        } finally {
            beating.cancel(true);
            running.remove(heartbeat);
            free.release();
        }
    }

    private void complete(QueueReceiveReplyJobsItem job, String result) throws ApiException, InterruptedException {
        var request = new QueueCompleteRequest().route(job.getRoute()).receipt(job.getReceipt()).result(result);
        try {
            Broker.retrying(() -> queues.queueComplete(request));
        } catch (ApiException e) {
            if (e.getCode() != 400 && e.getCode() != 413) {
                throw e;
            }
            // The result is too long. A retry would repeat the work and fail again.
            var reject = new QueueRejectRequest()
                .route(job.getRoute()).receipt(job.getReceipt()).reason(e.getMessage());
            Broker.retrying(() -> queues.queueReject(reject));
        }
    }

    private void fail(QueueReceiveReplyJobsItem job, Exception failure) throws ApiException, InterruptedException {
        if (graceIsOver) { // the job is not at fault, so it uses no attempt
            var release = new QueueReleaseRequest().route(job.getRoute()).receipt(job.getReceipt());
            Broker.retrying(() -> queues.queueRelease(release));
            return;
        }
        var trace = new StringWriter();
        failure.printStackTrace(new PrintWriter(trace));
        var retry = new QueueRetryRequest().route(job.getRoute()).receipt(job.getReceipt()).reason(trace.toString());
        Broker.retrying(() -> queues.queueRetry(retry)); // the broker cuts a long reason
    }
}
