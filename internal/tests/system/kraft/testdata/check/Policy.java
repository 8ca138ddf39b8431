import java.util.Map;
import org.apache.kafka.common.errors.PolicyViolationException;
import org.apache.kafka.server.policy.AlterConfigPolicy;

/** Refuses every change of cleanup.policy, and says what it was given. */
public class Policy implements AlterConfigPolicy {
    public void validate(RequestMetadata request) {
        if (request.configs().containsKey("cleanup.policy")) {
            throw new PolicyViolationException("policy saw " + request.configs());
        }
    }

    public void configure(Map<String, ?> configs) {}

    public void close() {}
}
