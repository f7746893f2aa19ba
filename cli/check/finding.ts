/** The result of one check of `convoy check`. @module */
import { hasReason } from "../../shared/kube/client/mod.ts";
import { formatError } from "../common/format_error.ts";

export interface Finding {
  /** The subject, such as `connection` or `role drift`. */
  check: string;
  /** `unknown` means that the check could not be made. */
  result: "ok" | "warning" | "failed" | "unknown";
  message: string;
  fix?: string;
}

export function passed(check: string, message: string): Finding {
  return { check, result: "ok", message };
}

/** Reports a check that an error prevented. */
export function notChecked(check: string, error: unknown): Finding {
  const fix = hasReason(error, "Forbidden")
    ? 'Ask an administrator to run "convoy check"'
    : 'Check the API server\'s log, and run "convoy check" again';
  return { check, result: "unknown", message: formatError(error), fix };
}
