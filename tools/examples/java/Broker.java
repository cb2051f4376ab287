import java.io.IOException;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.function.Predicate;
import org.openapitools.client.ApiClient;
import org.openapitools.client.ApiException;
import org.openapitools.client.api.QueueApi;
import org.openapitools.client.model.StoredFile;

/** The generated client, with retries and with the transfers of files that it gets wrong. */
final class Broker {
    /** One request. */
    interface Call<T> {
        T run() throws ApiException;
    }

    /** The retries of a call last about a minute, which outlasts an election or a restart. */
    private static final int RETRIES = 32;

    private final ApiClient client = new ApiClient();
    private final HttpClient http = HttpClient.newHttpClient();

    /** The URL has no path, as in http://localhost:4190. The JWT may be null. */
    Broker(String url, String jwt) {
        client.updateBaseUri(url);
        client.setRequestInterceptor(request -> {
            if (jwt != null) {
                request.header("Authorization", "Bearer " + jwt);
            }
        });
    }

    /** Returns the methods for queues, each of which fails after the timeout. */
    synchronized QueueApi queues(Duration timeout) {
        return new QueueApi(client.setReadTimeout(timeout));
    }

    /** Reports whether the same request may succeed later. Status 0 means that there was no response. */
    static boolean isTransient(ApiException e) {
        return e.getCode() == 0 || e.getCode() == 429 || e.getCode() >= 500;
    }

    /** Retries transient errors with exponential backoff. The call must be safe to repeat. */
    static <T> T retrying(Call<T> call) throws ApiException, InterruptedException {
        return retrying(call, Broker::isTransient);
    }

    /** Retries the errors that the predicate accepts. */
    static <T> T retrying(Call<T> call, Predicate<ApiException> retries) throws ApiException, InterruptedException {
        for (int retry = 0; ; retry++) {
            try {
                return call.run();
            } catch (ApiException e) {
                if (!retries.test(e) || retry == RETRIES) {
                    throw e;
                }
                // The generated client wraps an interrupt and sets its flag again, so this rethrows it.
                Thread.sleep(Math.min(2000, 100L << retry));
            }
        }
    }

    /** Uploads a file's content. The generated method would upload its path. */
    StoredFile upload(String route, Path file) throws ApiException, InterruptedException, IOException {
        var request = request("/v1/attachment.upload?route=" + URLEncoder.encode(route, StandardCharsets.UTF_8))
            .header("Content-Type", "application/octet-stream").POST(HttpRequest.BodyPublishers.ofFile(file)).build();
        return client.getObjectMapper().readValue(retrying(() -> send(request)), StoredFile.class);
    }

    /** Returns the content of a file, whose URL is from a reply. */
    byte[] download(String url) throws ApiException, InterruptedException {
        return retrying(() -> send(request(url).build()));
    }

    private HttpRequest.Builder request(String path) {
        var request = HttpRequest.newBuilder(URI.create(client.getBaseUri() + path)).timeout(Duration.ofMinutes(10));
        client.getRequestInterceptor().accept(request);
        return request;
    }

    private byte[] send(HttpRequest request) throws ApiException {
        try {
            var response = http.send(request, HttpResponse.BodyHandlers.ofByteArray());
            if (response.statusCode() != 200) {
                throw new ApiException(response.statusCode(), new String(response.body(), StandardCharsets.UTF_8));
            }
            return response.body();
        } catch (IOException e) {
            throw new ApiException(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new ApiException(e);
        }
    }
}
