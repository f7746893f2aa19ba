/** Invariants that must hold throughout a crash run. @module */
import { type JsonObject, parseJson } from "../../../shared/base/json/mod.ts";
import { entryId, hookObject, managedEntries, recordedHooks } from "../../../shared/status/inventory/mod.ts";
import type { ReleaseInventory } from "../../../shared/api/mod.ts";
import type { StorageEvent } from "../../../apiserver/storage/mod.ts";
import { OWNER_LABEL } from "../../../shared/cluster/target/mod.ts";
import type { StoreRecorder } from "../../harness/store_recorder.ts";
import type { LogRecorder } from "../../harness/log_recorder.ts";

/** Watches both stores and records invariant violations. */
export class InvariantChecker {
  readonly violations: string[] = [];
  /** Events of type Warning, as `PHASE: REASON`. */
  readonly warnings = new Set<string>();
  /** The UIDs of all Releases created during the run. */
  readonly #releases = new Set<string>();
  /** The IDs of inventory entries and hooks, by Release UID. */
  readonly #inventories = new Map<string, Set<string>>();
  /** The keys of target objects, by the Release UID in their owner label. */
  readonly #owned = new Map<string, Set<string>>();

  constructor(private readonly secret: string, private readonly phase: () => string) {}

  #report(text: string): void {
    this.violations.push(`${this.phase()}: ${text}`);
  }

  /** Checks a write to Convoy's store. */
  readonly onConvoy = (event: StorageEvent): void => {
    const { key, type, value } = event;
    if (!/^\/(core\/secrets|convoy\.kumodo\.io\/renders)\//.test(key) && value.includes(this.secret)) {
      this.#report(`a Secret's value is in ${key}`);
    }
    if (key.startsWith("/core/events/") && value.includes('"type":"Warning"')) {
      this.warnings.add(`${this.phase()}: ${(parseJson(value) as { reason: string }).reason}`);
    }
    if (key.startsWith("/convoy.kumodo.io/releaseinventories/")) {
      const inventory = parseJson(value) as unknown as ReleaseInventory;
      const uid = inventory.metadata.ownerReferences?.[0]?.uid ?? "";
      const all = type === "DELETE" ? [] : [...managedEntries(inventory), ...recordedHooks(inventory).map(hookObject)];
      this.#inventories.set(uid, new Set(all.map(entryId)));
    }
    if (key.startsWith("/convoy.kumodo.io/releases/") && type !== "UPDATE") {
      const { metadata } = parseJson(value) as { metadata: { uid: string } };
      if (type === "CREATE") return void this.#releases.add(metadata.uid);
      const remaining = this.#owned.get(metadata.uid);
      if (remaining?.size) this.#report(`the Release was deleted before its objects: ${[...remaining].join(", ")}`);
    }
  };

  /** Checks a write to the target cluster's store. */
  readonly onTarget = (event: StorageEvent): void => {
    // A claim loses its owner label before it is deleted with its namespace.
    if (event.type === "DELETE") return this.#owned.forEach((keys) => keys.delete(event.key));
    if (!event.value.includes(OWNER_LABEL)) {
      // A hook that is not a Job or a Pod stays, and is given up.
      const isKeptHook = event.key.startsWith("/core/configmaps/") && event.value.includes("convoy.kumodo.io/hook");
      if (isKeptHook) this.#owned.forEach((keys) => keys.delete(event.key));
      return;
    }
    const object = parseJson(event.value) as { apiVersion: string; kind: string; metadata: JsonObject };
    const { labels, name, namespace = "" } = object.metadata as {
      labels?: JsonObject;
      name: string;
      namespace?: string;
    };
    const owner = labels?.[OWNER_LABEL];
    if (typeof owner !== "string") return;
    let owned = this.#owned.get(owner);
    if (!owned) this.#owned.set(owner, owned = new Set());
    owned.add(event.key);
    if (event.type !== "CREATE") return;
    const group = object.apiVersion.includes("/") ? object.apiVersion.split("/")[0]! : "";
    const id = entryId({ group, kind: object.kind, namespace, name });
    if (this.#releases.has(owner) && !this.#inventories.get(owner)?.has(id)) {
      this.#report(`${event.key} was created before it was added to the inventory`);
    }
  };

  /** Checks the logs for leaked Secret values and programming errors. */
  checkLogs(logs: LogRecorder): void {
    if (logs.lines.some((line) => line.includes(this.secret))) this.#report("a Secret's value is in the log");
    for (const error of logs.programmingErrors) this.#report(error);
  }
}

/** Counts the creations and deletions of each target object per step. A fault must not change these counts. */
export function countChanges(target: StoreRecorder): Map<string, number> {
  const counts = new Map<string, number>();
  for (const { phase, type, key } of target.changes) {
    const line = `${phase}: ${type} ${key}`;
    counts.set(line, (counts.get(line) ?? 0) + 1);
  }
  return counts;
}

export function compareChangeCounts(
  expected: ReadonlyMap<string, number>,
  actual: ReadonlyMap<string, number>,
): string[] {
  const lines = new Set([...expected.keys(), ...actual.keys()]);
  return [...lines].filter((l) => expected.get(l) !== actual.get(l)).map((l) =>
    `${l} happened ${actual.get(l) ?? 0} times instead of ${expected.get(l) ?? 0}`
  );
}
