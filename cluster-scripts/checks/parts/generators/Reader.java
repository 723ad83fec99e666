import java.lang.reflect.InvocationTargetException;
import java.util.Arrays;
import java.util.Scanner;
import org.openapitools.client.ApiClient;
import org.openapitools.client.ApiException;
import org.openapitools.client.api.ChangesApi;
import org.openapitools.client.model.BusChangeKnown;
import org.openapitools.client.model.Problem;

/** Does the same as reader.go. */
public class Reader {
    public static void main(String[] args) throws Exception {
        var client = new ApiClient();
        client.updateBaseUri(System.getenv("Q"));
        client.setRequestInterceptor(request -> request.header("Authorization", "Bearer " + System.getenv("TOKEN")));

        for (var lines = new Scanner(System.in); lines.hasNextLine(); ) {
            var words = lines.nextLine().split(" ");
            System.out.println(words[1] + " " + read(client, words));
        }

        var request = ChangesApi.APIListChangesRequest.newBuilder().position(args[0]).build();
        for (var change : new ChangesApi(client).listChanges(request).getChanges()) {
            var choice = change.getActualInstance();
            if (choice instanceof BusChangeKnown) {
                choice = ((BusChangeKnown) choice).getActualInstance();
            }
            System.out.print(choice.getClass().getSimpleName() + " ");
        }
    }

    private static int read(ApiClient client, String[] words) throws Exception {
        var api = Class.forName("org.openapitools.client.api." + words[0] + "Api");
        // Choose an overload that takes each parameter by itself, with the required ones first.
        var method = Arrays.stream(api.getMethods())
                .filter(one -> one.getName().equals(words[1]) && !one.toString().contains("$API"))
                .findAny()
                .orElseThrow();
        var arguments = new Object[method.getParameterCount()];
        for (int i = 2; i < words.length; i++) {
            arguments[i - 2] = words[i].matches("[0-9]+") ? Long.valueOf(words[i]) : words[i];
        }
        try {
            method.invoke(api.getConstructor(ApiClient.class).newInstance(client), arguments);
            return 200;
        } catch (InvocationTargetException failure) {
            var cause = failure.getCause();
            if (!(cause instanceof ApiException) || ((ApiException) cause).getCode() < 400) {
                throw failure;
            }
            return client.getObjectMapper().readValue(((ApiException) cause).getResponseBody(), Problem.class).getStatus();
        }
    }
}
