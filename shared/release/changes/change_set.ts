/** The decision about each object that a Release no longer needs. The controller executes it, and previews display it. @module */
import type { ManagedEntry } from "../../status/inventory/mod.ts";
import { formatList, formatObjectRef } from "../../base/format/mod.ts";
import { goesToHub, isOrphaned, type Release } from "../../api/mod.ts";

const MAX_HOLDERS = 10;

/**
 * For a ReleaseSet that was removed from the manifests, the Releases that are deleted with it. `members` is unset for
 * other kinds, and once the set has been deleted.
 */
interface WithMembers {
  members?: readonly SetMember[] | undefined;
}

export interface SetMember {
  /**
   * An inventory entry for this Release. The set's parent Release adds the entry to its own ReleaseInventory, and can
   * then prune this Release like one of its own objects.
   */
  entry: ManagedEntry;
  release: Release;
}

export type ObjectChange =
  /**
   * Both flags apply only if the deleted object is a Release. `keepsObjects` means that what it has deployed stays on
   * the cluster. `wasPostponed` means that its deletion was checked against limits such as `spec.maxPrune` earlier, but
   * then had to wait.
   */
  | { action: "Delete"; keepsObjects?: true; wasPostponed?: true } & WithMembers
  /** The object stays, and no Release manages it any longer. */
  | { action: "Keep"; reason: "PruneDisabled" | "Orphan" | "InHub" | "Protected"; message: string }
  | { action: "HandOver"; to: string }
  /**
   * The object stays in the inventory, and is decided again later. The rollout waits only for the reason `NotReadYet`.
   * `Claimed` means that a Release with a pending Render is going to take it over, and `MayBeClaimed` that one might.
   */
  | {
    action: "Wait";
    reason: "Frozen" | "Fallback" | "NotReadYet" | "Claimed" | "MayBeClaimed" | "Limit" | "Paused";
    message: string;
    /** The application that it waits for, as in `ReleaseSet default/web`. */
    heldBy?: string;
    /** Whether a user can release the object. */
    isDoubt?: boolean;
    /**
     * Whether the wait will end without action from a user, for example once a ReleaseSet renders its next revision.
     */
    endsByItself?: true;
    /**
     * The removed Release itself, if other Releases could already take over some of its objects. Its uninstall waits
     * because of its remaining objects, but that wait must not delay the takeover.
     */
    givingChild?: Release;
    /**
     * Whether the object is a ReleaseSet that is already deleted. It stays in the ReleaseInventory until its Releases
     * are gone too.
     */
    isGone?: true;
  } & WithMembers
  | { action: "Unknown"; message: string };

export type ChangeSet = Map<ManagedEntry, ObjectChange>;

/** Keeps an object that another application may need, until that is known or a user releases it. */
export function toDoubt({ metadata: { namespace, name } }: Release, heldBy: string, cause: string): ObjectChange {
  const message =
    `${cause}. To delete it now, with any data in it, run "convoy sync ${name} -n ${namespace} --prune-held"`;
  return { action: "Wait", reason: "MayBeClaimed", message, heldBy, isDoubt: true };
}

export function keepsObjects(change: ObjectChange | undefined): boolean {
  return change?.action === "Delete" && change.keepsObjects === true;
}

/**
 * Whether the deletion was already checked against limits such as `spec.maxPrune`, and confirmed by a user if needed.
 * For example, the Releases of a removed ReleaseSet are checked together with the set.
 */
export function hasPassedLimits(entry: ManagedEntry, change: ObjectChange | undefined): boolean {
  return Boolean(entry.removedSet) || (change?.action === "Delete" && change.wasPostponed === true);
}

export function getMembers(change: ObjectChange | undefined): readonly SetMember[] | undefined {
  return change?.action === "Delete" || change?.action === "Wait" ? change.members : undefined;
}

/** Returns the value for `status.heldBy`. */
export function listHolders(changes: ChangeSet): string[] | undefined {
  const holders = new Set(
    changes.values().flatMap((change) => change.action === "Wait" && change.heldBy ? [change.heldBy] : []),
  );
  return holders.size > 0 ? [...holders].sort().slice(0, MAX_HOLDERS) : undefined;
}

export function selectEntries(changes: ChangeSet, action: ObjectChange["action"]): ManagedEntry[] {
  return [...changes].flatMap(([entry, change]) => change.action === action ? [entry] : []);
}

/** Returns why the object is never going to be deleted, if that is so. */
export function explainKept(change: ObjectChange): string | undefined {
  if (change.action === "HandOver") return `it is handed over to Release ${change.to}`;
  if (change.action === "Wait" && change.reason === "Claimed") return `it ${change.message}`;
  return change.action === "Keep" ? change.message : undefined;
}

/** Describes the objects that wait, grouped by their cause. A rollout succeeds without deleting the `held` ones. */
export function describeWaits(changes: ChangeSet): { pending: string[]; held: string[] } {
  const waits = [...changes].flatMap(([entry, change]) => change.action === "Wait" ? { entry, ...change } : []);
  const texts = { pending: [] as string[], held: [] as string[] };
  for (const [message, group] of Map.groupBy(waits.filter(({ isGone }) => !isGone), ({ message }) => message)) {
    const names = formatList(group.map(({ entry }) => formatObjectRef(entry)));
    texts[group[0]!.reason === "NotReadYet" ? "pending" : "held"].push(`${names} ${message}`);
  }
  for (const { entry } of waits.filter(({ isGone, reason }) => isGone && reason === "NotReadYet")) {
    texts.pending.push(`the Releases of the deleted ${formatObjectRef(entry)}`);
  }
  return texts;
}

/** Applies the rules of an uninstall that need only the Release. Other Releases and the deletion guard decide the rest. */
export function decideUninstall(release: Release, entries: readonly ManagedEntry[], isDeletion: boolean): ChangeSet {
  const decide = ({ group }: ManagedEntry): ObjectChange => {
    if (isDeletion && isOrphaned(release)) {
      const message = release.spec.observeOnly ? "the Release only observes it" : "the deletion policy is Orphan";
      return { action: "Keep", reason: "Orphan", message };
    }
    if (!goesToHub(release, group)) return { action: "Delete" };
    return { action: "Keep", reason: "InHub", message: "objects in the hub are deleted only by pruning" };
  };
  return new Map(entries.map((entry) => [entry, decide(entry)]));
}
