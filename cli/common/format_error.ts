import { StatusError, TransportError } from "../../shared/kube/client/mod.ts";
import { suggestKubeconfig } from "./data_directory.ts";

/** Describes an error for the user, without a stack trace. */
export function formatError(error: unknown): string {
  if (error instanceof StatusError) {
    if (error.status.details?.causes?.some(({ reason }) => reason === "NotServed")) {
      return `${error.message}. To use another server, ${suggestKubeconfig()}`;
    }
    const causes = (error.status.details?.causes ?? []).map((c) => `\n  ${c.field ?? ""}: ${c.message ?? ""}`);
    return `the server responded with ${error.reason || error.code}: ${error.message}${
      causes.length > 1 ? causes.join("") : ""
    }`;
  }
  if (error instanceof TransportError) {
    return `${error.message}. Check that Convoy is running and that the kubeconfig points to it`;
  }
  return error instanceof Error ? error.message : String(error);
}
