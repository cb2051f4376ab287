import org.openapitools.client.ApiClient;
import org.openapitools.client.ApiException;
import org.openapitools.client.api.QueueApi;
import org.openapitools.client.model.*;

/** Sends a job and works another. Its arguments are the broker's URL and the two queues. */
public class Jobs {
    public static void main(String[] args) throws ApiException {
        var client = new ApiClient();
        client.updateBaseUri(args[0]);
        var queues = new QueueApi(client);

        var sent = queues.queueSend(new QueueSendRequest().route(args[1]).body("Java's job").keepFinished("1h"), null);
        var finished = queues.queueWait(new QueueWaitRequest().route(args[1]).id(sent.getId()).wait("30s"));
        System.out.println(finished.getState() + ": " + finished.getResult());

        for (var job : queues.queueReceive(new QueueReceiveRequest().route(args[2]).wait("20s")).getJobs()) {
            queues.queueComplete(new QueueCompleteRequest()
                .route(job.getRoute()).receipt(job.getReceipt()).result("Java did " + job.getBody()));
        }
    }
}
