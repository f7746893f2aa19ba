/**
 * Describes what happens when a ReleaseSet is removed from the manifests of the Release that applies it. The text is
 * for plans, prune confirmations and the web UI.
 * @module
 */
import { formatCount, formatNames } from "../../base/format/mod.ts";
import type { ReleaseStatus } from "../kinds/release_status.ts";
import { GROUP, RELEASE_SETS } from "../resources.ts";

export type SetRemoval = NonNullable<ReleaseStatus["unconfirmedSets"]>[number];

export function isReleaseSet({ group, kind }: { group?: string | undefined; kind: string }): boolean {
  return group === GROUP && kind === RELEASE_SETS.kind;
}

/** Says which Releases the removal of a ReleaseSet deletes or uninstalls, as a sentence without a final period. */
export function describeSetRemoval({ set, releases, uninstalled, orphaned }: SetRemoval): string {
  const effects = [
    orphaned > 0 && `deletes ${formatCount(orphaned, "Release")} whose objects stay`,
    uninstalled > 0 &&
    `uninstalls ${formatCount(uninstalled, "Release")}: ${formatNames(releases, releases.length, uninstalled)}`,
  ];
  return `Removing ReleaseSet ${set} ${effects.filter(Boolean).join(", and ")}`;
}
