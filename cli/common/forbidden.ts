/** Handles reads that a command can do without. @module */
import { hasReason } from "../../shared/kube/client/mod.ts";

/** Returns undefined if the user lacks the permission for the read. */
export function ignoreForbidden<T>(read: Promise<T>): Promise<T | undefined> {
  return read.catch((error) => {
    if (hasReason(error, "Forbidden")) return undefined;
    throw error;
  });
}
