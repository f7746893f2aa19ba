/** Filters informer updates so that status writes do not trigger a reconcile. @module */
import type { KubeObject } from "../client/mod.ts";

/** The annotation that the API server sets on /sync, /pin, /mutations and /lifecycle. */
export const SYNC_ANNOTATION = "convoy.kumodo.io/sync-requested-at";

/**
 * Returns true for a periodic resync (the resource version is unchanged), a new `metadata.generation`, or a change to
 * `annotation`.
 */
export function shouldEnqueueOnUpdate(old: KubeObject, object: KubeObject, annotation?: string): boolean {
  if (old.metadata.resourceVersion === object.metadata.resourceVersion) return true;
  if (old.metadata.generation !== object.metadata.generation) return true;
  return annotation !== undefined &&
    old.metadata.annotations?.[annotation] !== object.metadata.annotations?.[annotation];
}
