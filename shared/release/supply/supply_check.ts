/**
 * Decides whether the ConfigMaps and Secrets that a Release reads are those of a commit. Renders are the evidence, so a
 * Release counts if it changes such an object, even for the first time, and does not count if it changes only others.
 * docs/reference/revisions.md has the rules.
 * @module
 */
import { clusterKey, GROUP, isHubOnly, type Release, type ReleaseSet } from "../../api/mod.ts";
import { listFileInputs, listReferences, readReleaseState, selectMode } from "../../api/state/mod.ts";
import { equalJson } from "../../base/json/mod.ts";
import { resolveObjectNamespace } from "../../cluster/apply/mod.ts";
import { getOwner } from "../../cluster/target/mod.ts";
import { createManifestFinder, getWave, loadStoredObjects } from "../../hub/mod.ts";
import { getSourceObject, sharesRevisions } from "../../hub/source_use/mod.ts";
import { ignoreForbidden, keyOf, type KubeObject, type Unstructured } from "../../kube/client/mod.ts";
import { listHubReferences } from "../../render/inputs/mod.ts";
import type { EntryKey } from "../../status/inventory/mod.ts";
import { type BranchCommit, deploysCommits, getMemberSetKey, getSetKey } from "./branch_inputs.ts";
import { Deliveries, type Delivery, type SupplyHub } from "./deliveries.ts";

/** How long a stalled Release or set, which may turn out not to supply anything, delays others. */
const STALL_MS = 30_000;

export interface SupplyLag {
  /** The name of the Release that lacks the values. */
  reader: string;
  /** `Behind` is a problem that the commit is not known to have a part in. It does not stop a wait. */
  state: "Waiting" | "Held" | "Failed" | "Superseded" | "Behind";
  message: string;
}

/** The objects that can supply values. They must not have been read after the readers' results. */
export interface Snapshot {
  releases: readonly Release[];
  sets: readonly ReleaseSet[];
  now: number;
}

/** An object on which the values of a reader depend. */
interface Need {
  reader: Release;
  key: EntryKey;
  /** The Release that applies it now. */
  owner: Release | undefined;
  /** The other Releases that can apply objects in its place. */
  others: readonly Release[];
  isMissing?: boolean;
  /** Whether the reader's status is current as soon as the owner has applied the object's wave. */
  isOrdered: boolean;
}

interface Lag extends Pick<Delivery, "reason"> {
  state: SupplyLag["state"];
  object: Release | ReleaseSet;
  /** Whether the object is known to apply what the reader needs. */
  isSupplier: boolean;
}

interface Manifests {
  objects: readonly Unstructured[];
  find(key: EntryKey): Unstructured | undefined;
}

export class SupplyCheck {
  private readonly hub: SupplyHub;
  readonly #deliveries: Deliveries;
  readonly #releases: Map<string, Release>;
  readonly #byCluster: Map<string, Release[]>;
  readonly #inHub: Release[];
  readonly #parents: Release[];
  readonly #renders = new Map<string, Promise<Manifests | undefined>>();

  constructor(
    sources: Omit<SupplyHub, "releases" | "findSet">,
    private readonly snapshot: Snapshot,
    commit: BranchCommit | undefined,
  ) {
    const active = snapshot.releases.filter(deploysCommits);
    this.#releases = new Map([...active, ...snapshot.releases.filter(isUninstalling)].map((one) => [keyOf(one), one]));
    const sets = new Map(snapshot.sets.map((set) => [getSetKey(set), set]));
    const hub = this.hub = {
      ...sources,
      releases: this.#releases,
      findSet: (member: Release) => sets.get(getMemberSetKey(member)),
    };
    this.#byCluster = Map.groupBy(active, clusterKey);
    this.#inHub = active.filter((one) => isHubOnly(one) || hub.clusters.get(clusterKey(one))?.spec.inCluster);
    this.#parents = active.filter(({ spec }) => spec.hub);
    this.#deliveries = new Deliveries(hub, (namespace) => ({
      releases: snapshot.releases.filter(({ metadata }) => metadata.namespace === namespace),
      sets: snapshot.sets.filter(({ metadata }) => metadata.namespace === namespace),
    }), commit);
  }

  /** Returns nothing once the status of the Release and of its set reflects the values of the commit. */
  async listLags(reader: Release): Promise<SupplyLag[]> {
    const lags: SupplyLag[] = [];
    const needs = this.#listValues(reader);
    const visited = new Set([keyOf(reader)]);
    for (const need of needs) {
      for await (const lag of this.#check(need)) {
        lags.push({ reader: reader.metadata.name, state: lag.state, message: describe(lag, need, reader) });
      }
      const { owner } = need;
      if (!owner || visited.has(keyOf(owner))) continue;
      visited.add(keyOf(owner));
      needs.push(...this.#listValues(owner), ...this.#listSpecs(owner));
    }
    return lags;
  }

  #listValues(reader: Release): Need[] {
    const references = [reader, this.hub.findSet(reader)].flatMap((one) => listReferences(one?.status));
    return references.map(({ kind, name, clusterNamespace, version, supplier = "" }) => {
      const recorded = this.#releases.get(supplier);
      const owner = recorded && version === "Missing" && isUninstalling(recorded) ? undefined : recorded;
      const isOrdered = owner !== undefined && !clusterNamespace && sharesRevisions(reader, owner, this.hub) &&
        listHubReferences(reader.spec).some((one) => one.kind === kind && one.name === name);
      const key = { group: "", kind, namespace: clusterNamespace ?? reader.metadata.namespace!, name };
      const others = clusterNamespace ? this.#byCluster.get(clusterKey(reader)) ?? [] : this.#inHub;
      return { reader, key, owner, others, isOrdered, isMissing: version === "Missing" };
    });
  }

  /** A commit can also change a supplier through its own manifest, or through that of its source. */
  #listSpecs(reader: Release): Need[] {
    const sources = listFileInputs(reader).flatMap(({ use }) => getSourceObject(this.hub, use) ?? []);
    return [this.hub.findSet(reader) ?? reader, ...sources].map((object) => ({
      reader,
      key: { group: GROUP, kind: object.kind, namespace: object.metadata.namespace!, name: object.metadata.name },
      owner: this.#releases.get(getOwner(object)?.release ?? ""),
      others: [],
      isOrdered: true,
    }));
  }

  async *#check(need: Need): AsyncGenerator<Lag> {
    const { reader, owner, others, key, isMissing } = need;
    for (const object of new Set([owner ?? [], others].flat())) {
      if (keyOf(object) === keyOf(reader)) continue;
      const delivery = await this.#deliveries.find(object);
      const isApplied = await this.#hasApplied(object, delivery, key, object === owner && need.isOrdered);
      if (isApplied) continue;
      yield* object === owner || isApplied === false
        ? this.#judgeSupplier(object, delivery)
        : this.#judgeCandidate(object, delivery, need);
    }
    if (isMissing) yield* this.#checkCreators(need);
  }

  /** Checks the parents and the sets that have yet to create or change a Release that could add the object. */
  async *#checkCreators(need: Need): AsyncGenerator<Lag> {
    const { reader, others } = need;
    for (const parent of this.#parents.filter((one) => keyOf(one) !== keyOf(reader))) {
      const delivery = await this.#deliveries.find(parent);
      if (!await this.#hasAppliedChildren(parent, delivery, reader)) {
        yield* this.#judgeCandidate(parent, delivery, need);
      }
    }
    const cluster = others === this.#inHub ? undefined : this.hub.clusters.get(clusterKey(reader));
    for (const set of cluster ? this.snapshot.sets : []) {
      const delivery = await this.#deliveries.findInstallation(set, cluster!, others);
      if (delivery) yield* this.#judgeCandidate(set, delivery, need);
    }
  }

  *#judgeSupplier(object: Release, { state, reason }: Delivery): Generator<Lag> {
    const lag = { object, reason, isSupplier: true };
    const readsBranch = this.#deliveries.listBranchInputs(object).length > 0;
    const isChanged = this.#deliveries.findChangeTime(object) !== undefined ||
      (readsBranch && !this.#deliveries.knowsChanges);
    if (state === "Reading" || state === "Waiting") yield { ...lag, state: "Waiting" };
    else if (isChanged || (readsBranch && state === "Superseded")) {
      yield { ...lag, state: state === "Stalled" ? "Waiting" : state };
    } else if (readsBranch) yield { ...lag, state: "Behind" };
  }

  /** Without a Render, only what the commit changes counts, and only a missing object is worth more than a reconcile. */
  *#judgeCandidate(
    object: Release | ReleaseSet,
    { state, reason }: Delivery,
    { reader, isMissing }: Need,
  ): Generator<Lag> {
    const lag = { object, reason, isSupplier: false };
    const changedAt = this.#deliveries.findChangeTime(object);
    const sharesArtifact = reader.spec.source.oci && object.kind === "Release" &&
      sharesRevisions(reader, object as Release, this.hub);
    if (changedAt === undefined && !sharesArtifact) return;
    if (state !== "Reading" && !isMissing) return;
    const isBrief = state === "Stalled" && this.snapshot.now < (changedAt ?? 0) + STALL_MS;
    if (state === "Reading" || state === "Waiting" || isBrief) yield { ...lag, state: "Waiting" };
    else if (state === "Stalled" || state === "Held") yield { ...lag, state: "Behind" };
  }

  /** Whether the object is as the commit's Render has it, or undefined if that is unknown. */
  async #hasApplied(
    release: Release,
    { renderRef }: Delivery,
    key: EntryKey,
    isOrdered: boolean,
  ): Promise<boolean | undefined> {
    if (!renderRef) return undefined;
    const earlier = listOtherRenders(release, renderRef);
    if (earlier.length === 0) return true;
    const renders = await Promise.all([renderRef, ...earlier].map((one) => this.#load(release, one)));
    if (!renders[0]) return undefined;
    const desired = renders[0].find(key);
    const { history, waves } = release.status!;
    if (desired && history?.at(-1)?.renderRef === renderRef) {
      // `Applied` becomes True only after the readers have read the change. A removal needs the end of the rollout.
      if (readReleaseState(release).conditions.Applied.current?.status === "True") return true;
      if (isOrdered && waves?.some(({ wave, applied, objects }) => wave === getWave(desired) && applied === objects)) {
        return true;
      }
    }
    if (renders.some((one) => one && !equalJson(one.find(key) ?? null, desired ?? null))) return false;
    return renders.includes(undefined) ? undefined : true;
  }

  async #hasAppliedChildren(parent: Release, delivery: Delivery, reader: Release): Promise<boolean> {
    const { renderRef } = delivery;
    if (!renderRef) return false;
    if (renderRef === parent.status!.renderRef) return true;
    const render = await this.#load(parent, renderRef);
    for (const object of render?.objects.filter((one) => mayReach(one, reader)) ?? []) {
      const namespace = resolveObjectNamespace(object, parent, { namespaced: true });
      const key = { group: GROUP, kind: object.kind, namespace, name: object.metadata.name };
      if (!await this.#hasApplied(parent, delivery, key, true)) return false;
    }
    return render !== undefined;
  }

  /** Returns undefined if the Render is not retained, or if the user may not read it. */
  #load(release: Release, renderRef: string): Promise<Manifests | undefined> {
    return this.#renders.getOrInsertComputed(`${keyOf(release)} ${renderRef}`, async () => {
      const objects = renderRef ? await ignoreForbidden(loadStoredObjects(renderRef, release, this.hub.client)) : [];
      return objects && { objects, find: createManifestFinder(objects, release) };
    });
  }
}

function isUninstalling(release: Release): boolean {
  const mode = selectMode(release);
  return mode === "Delete" || (mode === "Retire" && release.status?.renderRef !== undefined);
}

/** Returns the other Renders whose objects can be on the cluster. The empty name stands for the time before the first. */
function listOtherRenders({ status }: Release, renderRef: string): string[] {
  const { history = [], renderRef: applied = "" } = status!;
  const start = history.findLastIndex(({ result }) => result === "Succeeded");
  const started = history.slice(Math.max(0, start)).map((entry) => entry.renderRef);
  const before = start < 0 && history.length > 0 ? "" : applied;
  return [...new Set([before, ...started])].filter((one) => one !== renderRef);
}

/** Whether the manifest is that of a child that can apply objects next to the reader. */
function mayReach({ apiVersion, kind, spec }: Unstructured, reader: Release): boolean {
  if (!apiVersion.startsWith(`${GROUP}/`)) return false;
  const { hub, cluster } = (spec ?? {}) as Partial<Release["spec"]>;
  return kind === "ReleaseSet" ||
    (kind === "Release" && (hub !== undefined || cluster?.name === reader.spec.cluster.name));
}

/** Names only what the reader's own status names, and the objects of its namespace. */
function describe({ state, object, reason, isSupplier }: Lag, { key, owner, reader }: Need, subject: Release): string {
  const isNear = ({ metadata }: KubeObject): boolean => metadata.namespace === subject.metadata.namespace;
  const isNamed = isNear(object) || (object === owner && isNear(reader));
  const title = isNamed ? `${object.kind} ${keyOf(object)}` : `a ${object.kind} of another namespace`;
  const values = isNear(reader) ? `${key.kind} ${key.namespace}/${key.name}` : `a ${key.kind}`;
  const cause = reason ? ` (${reason})` : "";
  if (!isSupplier) return `${title} has not applied the commit, which may add ${values}${cause}`;
  if (state === "Superseded") {
    return `${title} supplies values through ${values} and has changed since the commit, so their result is unknown`;
  }
  return `${title} supplies values through ${values} and has not applied the commit${cause}`;
}
