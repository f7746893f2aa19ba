/** Waits until an object no longer exists. @module */
import type { Release } from "../../shared/api/mod.ts";
import { readReleaseState, reasonHas } from "../../shared/api/state/mod.ts";
import {
  ignoreNotFound,
  keyOf,
  type KubeClient,
  type KubeObject,
  type Resource,
} from "../../shared/kube/client/mod.ts";
import { poll, type PollOptions } from "./poll.ts";

/** An object with the same name and another UID does not count. @throws Error with the cause of a failure or timeout */
export function waitForDeletion(
  client: KubeClient,
  resource: Resource,
  object: KubeObject,
  options: Omit<PollOptions, "timeoutMessage">,
): Promise<void> {
  return poll<void>(async (signal) => {
    const current = await ignoreNotFound(client.get<Release>(resource, object.metadata, { signal }));
    if (!current || current.metadata.uid !== object.metadata.uid) return { done: undefined };
    if (resource.kind === "Release") return evaluateDeletion(current);
    const deleting = current.status?.conditions?.find(({ type }) => type === "Deleting");
    return { pending: deleting?.message ?? describeFinalizers(current) };
  }, {
    ...options,
    timeoutMessage: `${resource.kind} ${keyOf(object)} was not deleted`,
    timeoutNote: "Its deletion continues",
  });
}

/** Returns what a terminating Release waits for. */
export function evaluateDeletion(release: Release): { pending: string; failsIfLasting?: string } {
  const applied = readReleaseState(release).conditions.Applied.current;
  if (!applied || applied.status === "True") return { pending: describeFinalizers(release) };
  const pending = `${applied.reason}: ${applied.message}`;
  const isBlocked = applied.status === "False" || applied.reason === "Frozen" || reasonHas(applied.reason, "needsUser");
  if (!isBlocked) return { pending };
  return { pending, failsIfLasting: `Release ${keyOf(release)} is terminating, but cannot be deleted: ${pending}` };
}

function describeFinalizers({ metadata: { finalizers = [] } }: KubeObject): string {
  return finalizers.length > 0 ? `it still has the finalizers ${finalizers.join(", ")}` : "it still exists";
}
