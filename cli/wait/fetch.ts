/** Waits for the fetch of a source. @module */
import { getOwnSyncRequest, type GitRepository } from "../../shared/api/mod.ts";
import { isCurrent } from "../../shared/api/state/mod.ts";
import type { KubeClient, Resource } from "../../shared/kube/client/mod.ts";
import { findCondition } from "../../shared/kube/controller/mod.ts";
import { poll, type WaitOptions } from "./poll.ts";

/** Waits for a fetch with the current spec, after the last sync request. A registry has the fields that this reads. */
export function waitForFetch(
  client: KubeClient,
  resource: Resource,
  { metadata: { namespace = "", name } }: GitRepository,
  options: WaitOptions,
): Promise<GitRepository> {
  return poll<GitRepository>(async (signal) => {
    const current = requireUnpaused(await client.get<GitRepository>(resource, { namespace, name }, { signal }));
    const ready = findCondition(current.status?.conditions, "Ready");
    // A later request replaces this one, and its fetch starts later.
    const request = resource.kind === "GitRepository" && getOwnSyncRequest(current);
    const isHandled = !request || current.status?.handledSyncRequests?.includes(request);
    if (!isHandled || !isCurrent(ready, current) || ready!.status === "Unknown") {
      return { pending: "the fetch has not finished" };
    }
    if (ready!.status === "True") return { done: current };
    return { failed: `Cannot fetch ${resource.kind} ${name}: ${ready!.reason}: ${ready!.message}` };
  }, { ...options, timeoutMessage: `${resource.kind} "${name}" was not fetched` });
}

/** @throws Error if the source is paused */
export function requireUnpaused(source: GitRepository): GitRepository {
  const { kind, metadata: { name } } = source;
  if (!source.spec.suspend) return source;
  const type = kind === "GitRepository" ? "gitrepo" : kind.toLowerCase();
  throw new Error(`Cannot fetch ${kind} ${name}: it is paused. Run "convoy unpause ${type}/${name}"`);
}
