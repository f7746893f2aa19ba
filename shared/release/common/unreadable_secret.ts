/** Recognizes a render that has failed only because its Cluster is read-only. @module */
import type { Cluster } from "../../api/mod.ts";
import { isReadOnly } from "../../api/state/mod.ts";
import { isKubeMessage, parseKubeMessage } from "../../kube/client/mod.ts";

/**
 * Returns a clearer message if the error says that a read-only Cluster has refused to show a Secret. Otherwise returns
 * undefined. It matches the error's text, because only the text is available after a chart's `lookup` fails.
 */
export function explainUnreadableSecret(cluster: Cluster | undefined, error: string): string | undefined {
  if (!isReadOnly(cluster) || !isKubeMessage(error, "SecretDenied")) return undefined;
  const [name] = parseKubeMessage(error, "SecretDenied");
  const needed = name ? `the Secret "${name}"` : "Secrets";
  return `it needs ${needed} of Cluster ${
    cluster!.metadata.name
  }, which is read-only and does not allow reading Secrets`;
}
