/** Classifies the errors of a plan. @module */
import { StatusError } from "../../../shared/kube/client/mod.ts";
import type { EngineDeps } from "./types.ts";

/** Whether the API server would reject the same request again. */
export function isRejection(error: unknown): error is StatusError {
  return error instanceof StatusError && error.code < 500 && ![401, 408, 429].includes(error.code);
}

/** Logs an unexpected error, and returns a message for the report. The error's own text may name other namespaces. */
export function reportFailure({ logger }: Pick<EngineDeps, "logger">, error: unknown): string {
  logger.error("Cannot complete a plan", error);
  const cause = error instanceof StatusError ? `A request failed with status ${error.code}` : "An error occurred";
  return `${cause}. Plan again, or see the log of the plan role`;
}
