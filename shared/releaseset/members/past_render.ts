/** Finds the stored Render that ran on a Release's cluster for one content of its set. @module */
import { readSetRenders, type Release, SET_REVISION } from "../../api/mod.ts";
import { parseSetRevision, readReleaseState } from "../../api/state/mod.ts";

/**
 * Prefers a Render whose rollout has succeeded. One that was never applied completely does not count.
 * @param revisions the IDs of revisions that have this content
 */
export function findPastRender(release: Release, digest: string, revisions: readonly string[]): string | undefined {
  const { metadata, spec, status = {} } = release;
  const { renders = [], history = [] } = status;
  const isApplied = digest === metadata.annotations?.[SET_REVISION] && !spec.pin && !status.pin &&
    readReleaseState(release).conditions.Applied.current?.status === "True";
  const applied = [isApplied ? status.renderRef : undefined, readSetRenders(release).get(digest)];
  // A Render names only the last content that yielded it, and none if an earlier version stored it.
  const started = [
    ...history.filter(({ reason }) => revisions.includes(parseSetRevision(reason) ?? "")),
    ...renders.filter(({ setContent }) => setContent === digest),
  ].map(({ renderRef }) => renderRef).reverse();
  const isStored = (name: string | undefined): boolean => renders.some(({ renderRef }) => renderRef === name);
  const hasSucceeded = (name: string | undefined): boolean =>
    history.some(({ renderRef, result }) => renderRef === name && result === "Succeeded");
  // The history can have dropped the rollout of a Render that the set has recorded.
  const isKnown = (name: string | undefined): boolean => history.some(({ renderRef }) => renderRef === name);
  const stored = applied.filter(isStored);
  return stored.find((name) => hasSucceeded(name) || !isKnown(name)) ?? started.filter(isStored).find(hasSucceeded) ??
    stored[0];
}
