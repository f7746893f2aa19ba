/** Requests to prune beyond `spec.maxPrune`, or to prune objects that another Release may take over. @module */
import type { ReleaseStatus } from "../kinds/release_status.ts";
import type { Release } from "../kinds/types.ts";

/** Release annotation that lists the requests, each with its {@link pruneToken}. The API server sets it on /sync. */
export const PRUNE_CONFIRMED = "convoy.kumodo.io/prune-confirmed";

/**
 * Identifies a rollout by its Render and the time that Render became active, so that a confirmation does not carry over
 * to a later rollout of the same Render.
 */
export function pruneToken({ renders }: Pick<ReleaseStatus, "renders">): string | undefined {
  const row = renders?.at(-1);
  return row && `${row.renderRef} ${row.time}`;
}

export const PRUNE_REQUESTS = ["confirm", "held"] as const;
export type PruneRequest = typeof PRUNE_REQUESTS[number];

/** `set NAMESPACE/NAME`: a user's confirmation that pruning this ReleaseSet may also delete its Releases. */
type SetRequest = `set ${string}`;

function formatRequest(status: ReleaseStatus, request: PruneRequest | SetRequest): string {
  return `${pruneToken(status)}${request === "confirm" ? "" : ` ${request}`}`;
}

/** Whether a user has made the request for the current rollout. */
export function hasPruneRequest(
  { metadata }: Pick<Release, "metadata">,
  status: ReleaseStatus,
  request: PruneRequest | SetRequest,
): boolean {
  const listed = metadata.annotations?.[PRUNE_CONFIRMED]?.split(",") ?? [];
  return pruneToken(status) !== undefined && listed.includes(formatRequest(status, request));
}

/**
 * Returns the new value of the annotation {@link PRUNE_CONFIRMED}: the requests for the current rollout, plus
 * `request`. For `confirm`, it also adds an entry for each ReleaseSet in `status.unconfirmedSets`. Each entry allows
 * Convoy to delete the Releases of that set. A set that joins the list later needs a new confirmation.
 */
export function addPruneRequest(release: Release, request: PruneRequest): string {
  const { status = {} } = release;
  const listed = release.metadata.annotations?.[PRUNE_CONFIRMED]?.split(",") ?? [];
  const sets = request === "confirm" ? status.unconfirmedSets ?? [] : [];
  const requests = new Set([
    ...listed.filter((one) => one.startsWith(formatRequest(status, "confirm"))),
    formatRequest(status, request),
    ...sets.map(({ set }) => formatRequest(status, `set ${set}`)),
  ]);
  return [...requests].sort().join();
}
