/** Handles the `fetch-requested-at` annotation, with which a webhook or a user triggers a fetch. @module */
import { FETCH_REQUESTED_AT, ROLLBACK_FETCH } from "../../../shared/api/mod.ts";
import type { Enqueue } from "../../../shared/kube/controller/mod.ts";
import { type Informer, keyOf, type KubeObject } from "../../../shared/kube/client/mod.ts";

/** Returns the value of the `fetch-requested-at` annotation, or "" if it is unset. */
export function requestedAt({ metadata }: KubeObject): string {
  return metadata.annotations?.[FETCH_REQUESTED_AT] ?? "";
}

/**
 * Enqueues a source with priority when its `fetch-requested-at` annotation changes. Without this handler, the source's
 * controller would react only to spec changes. Returns a function that removes the handler.
 */
export function watchFetchRequests<T extends KubeObject>(sources: Informer<T>, enqueue: Enqueue): () => void {
  return sources.addHandler({
    // A ReleaseSet that was restored from a backup can request a fetch for its rollback. The source may already have
    // that annotation when this controller starts, so check it on an add event too.
    onAdd(source) {
      if (requestedAt(source) === ROLLBACK_FETCH) enqueue.add(keyOf(source), true);
    },
    onUpdate(old, source) {
      if (requestedAt(source) !== "" && requestedAt(source) !== requestedAt(old)) enqueue.add(keyOf(source), true);
    },
  });
}
