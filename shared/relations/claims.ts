/** Decides which neighbor is going to have an object. Prunes, uninstalls, previews and the search for suppliers ask this. @module */
import type { Release } from "../api/mod.ts";
import { createManifestFinder } from "../hub/mod.ts";
import type { Unstructured } from "../kube/client/mod.ts";
import { entryId, type EntryKey, entryKey } from "../status/inventory/mod.ts";

/** What is known about the objects that a neighbor has at a commit. */
export type NeighborContent =
  /** `isActive` means that it applies this Render already. */
  | { type: "Rendered"; has(key: EntryKey): boolean; isActive?: boolean }
  /** Only Convoy's own work is missing before it has a Render. */
  | { type: "Queued" }
  | UnrenderedContent;

export interface UnrenderedContent {
  type: "Unrendered";
  /** The paths and contents of its files and its render settings, in lowercase. Omitted if they cannot be searched. */
  text?: string | undefined;
  /** Whether Helm, Kustomize, Jsonnet or variables can compute names that the text lacks. */
  hasTemplates: boolean;
  /** Its target namespace, and those in which it has objects. */
  namespaces?: ReadonlySet<string>;
  /** Whether one commit has changed both it and the Release that asks. "Unknown" counts as if one had. */
  isChangedTogether?: boolean | "Unknown";
  /** Whether it has changed and has not failed, so that a Render or a preview is going to tell. */
  isAboutToRender?: boolean;
  /** Whether it installs the same Helm release, or the same files in the same way. */
  isSameApplication?: boolean;
}

export interface Neighbor {
  content: NeighborContent;
  /** The IDs of the only objects that it may take over, if it is a parent with another namespace or Cluster. */
  sharedIds?: ReadonlySet<string> | undefined;
}

/** Each completes "because". */
export const SIGNS = {
  SameApplication: "it installs the same application",
  NamesObject: "its files name the object",
  UsesNamespace: "it deploys to the same namespace",
  NamesNamespace: "its files name the namespace",
  ChangedTogether: "one commit changed both",
  NoHistory: "Convoy has no history that shows whether one commit changed both Releases",
  AboutToRender: "it has yet to render its changes",
  MayBeData: "a Secret or a custom resource may be data that cannot be restored",
  Unsearchable: "its files cannot be searched",
};

export type Sign = keyof typeof SIGNS;
export type ClaimCause = "prune" | "uninstall" | "supply";

export type Claim<T extends Neighbor> =
  | { state: "Claimed"; by: T; isActive: boolean }
  | { state: "Possible"; by: T; sign: Sign }
  | { state: "Pending"; by: T }
  | { state: "Unclaimed" };

/** Returns the strongest claim on each object. */
export function findClaims<T extends Neighbor, K extends EntryKey = EntryKey>(
  neighbors: readonly T[],
  objects: readonly K[],
  cause: ClaimCause,
): Map<K, Claim<T>> {
  const claims = new Map<K, Claim<T>>(objects.map((key) => [key, { state: "Unclaimed" }]));
  for (const neighbor of neighbors) {
    for (const key of objects.filter((one) => neighbor.sharedIds?.has(entryId(one)) ?? true)) {
      const claim = judge(neighbor, entryKey(key), cause);
      if (rank(claim) < rank(claims.get(key)!)) claims.set(key, claim);
    }
  }
  return claims;
}

/** A lasting claim precedes a brief one, so that no rollout waits for an object that stays anyway. */
function rank(claim: Claim<Neighbor>): number {
  return claim.state === "Claimed" ? Number(!claim.isActive) : { Possible: 2, Pending: 3, Unclaimed: 4 }[claim.state];
}

function judge<T extends Neighbor>(by: T, key: EntryKey, cause: ClaimCause): Claim<T> {
  const { content } = by;
  if (content.type === "Queued") return { state: "Pending", by };
  if (content.type === "Rendered") {
    return content.has(key) ? { state: "Claimed", by, isActive: content.isActive ?? false } : { state: "Unclaimed" };
  }
  const sign = findSign(content, key, cause);
  return sign ? { state: "Possible", by, sign } : { state: "Unclaimed" };
}

function findSign(
  content: UnrenderedContent,
  { group, kind, namespace, name }: EntryKey,
  cause: ClaimCause,
): Sign | undefined {
  const { text, hasTemplates, namespaces, isChangedTogether, isSameApplication } = content;
  if (isSameApplication) return "SameApplication";
  const together = isChangedTogether === "Unknown" ? "NoHistory" : "ChangedTogether";
  if (text === undefined) return isChangedTogether ? together : "Unsearchable";
  const home = group === "" && kind === "Namespace" ? name : namespace;
  const isUsed = home !== "" && namespaces?.has(home);
  const isNamed = home !== "" && hasWord(text, home);
  if ((namespace === "" || isUsed || isNamed) && hasWord(text, name)) return "NamesObject";
  if (hasTemplates && (isUsed || isNamed)) return isUsed ? "UsesNamespace" : "NamesNamespace";
  // Even plain files prove nothing then, because the mistake can be that the moved file is missing.
  if (isChangedTogether) return together;
  if (!hasTemplates) return undefined;
  if (content.isAboutToRender) return "AboutToRender";
  // The API groups of Kubernetes have no domain, or end in k8s.io.
  const isCustom = group.includes(".") && !group.endsWith(".k8s.io");
  return cause === "prune" && (isCustom || (group === "" && kind === "Secret")) ? "MayBeData" : undefined;
}

function hasWord(text: string, word: string): boolean {
  return new RegExp(`(?<![a-z0-9-])${word.toLowerCase().replace(/[^a-z0-9]/g, "\\$&")}(?![a-z0-9-])`).test(text);
}

const finders = new WeakMap<readonly Unstructured[], ReturnType<typeof createManifestFinder>>();

/** Describes a Render that the Release has yet to apply. */
export function toRenderedContent(objects: readonly Unstructured[], release: Release): NeighborContent {
  const find = finders.getOrInsertComputed(objects, () => createManifestFinder(objects, release));
  return { type: "Rendered", has: (key) => find(key) !== undefined };
}
