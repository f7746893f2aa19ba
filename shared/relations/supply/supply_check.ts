/**
 * Decides whether the ConfigMaps and Secrets that a Release reads are those of a commit. Renders are the evidence, so a
 * Release counts if it changes such an object, even for the first time, and does not count if it changes only others.
 * docs/reference/revisions.md has the rules.
 * @module
 */
import { clusterKey, GROUP, isHubOnly, type Release, type ReleaseSet } from "../../api/mod.ts";
import {
  isVacant,
  listFileInputs,
  listReferences,
  listSuppliers,
  listTargetSuppliers,
  parseAwaitedDependency,
  readSelectedProgress,
  selectMode,
} from "../../api/state/mod.ts";
import { mapLimit } from "../../base/runtime/mod.ts";
import { getOwner } from "../../cluster/target/mod.ts";
import { getSourceObject, sharesRevisions } from "../../hub/source_use/mod.ts";
import { keyOf, type KubeObject, type Unstructured } from "../../kube/client/mod.ts";
import { listHubReferences } from "../../render/inputs/mod.ts";
import type { EntryKey } from "../../status/inventory/mod.ts";
import { deploysCommits } from "../branch_inputs.ts";
import { findClaims, type Neighbor } from "../claims.ts";
import { findCarrier } from "../results/carrier.ts";
import { hasAppliedCommit } from "../results/parent_result.ts";
import { readCarrier, readReleaseResult } from "../results/release_result.ts";
import { readMemberRecord } from "../results/set_record.ts";
import { EFFECTS } from "../results/states.ts";
import { CommitScope } from "../scope.ts";
import type { Application, RelationView } from "../view.ts";
import { CommitRenders } from "./commit_renders.ts";
import { Deliveries, type Delivery } from "./deliveries.ts";

/** How long a Release or set delays others if it is stalled, or if it could only take an existing object over. */
const STALL_MS = 30_000;

export interface SupplyLag {
  /** The name of the Release that lacks the values. */
  reader: string;
  /**
   * Why `reader` lacks the new values that the commit puts into a ConfigMap or Secret. Two states do not block
   * `convoy wait`:
   * - `Behind`: the Release that applies the object has a problem. The commit did not cause that problem.
   * - `Unrendered`: the commit changes a Release or set that may add the object. No render includes the object yet.
   */
  state: "Waiting" | "Verifying" | "Held" | "Failed" | "Superseded" | "Behind" | "Unrendered";
  message: string;
}

/** An object on which the values of a reader depend. */
interface Need {
  reader: Release;
  key: EntryKey;
  /** The Release that applies it now. */
  owner: Release | undefined;

  /** The key of the Cluster on which other Releases can apply it. The hub has the empty key. */
  place?: string;
  /** Whether any Release can start to apply it. */
  isVacant?: boolean;
  /** Whether the reader's status is current as soon as the owner has applied the object's wave. */
  isOrdered: boolean;
}

interface Lag extends Pick<Delivery, "reason"> {
  state: SupplyLag["state"];
  object: Release | ReleaseSet;
  /** Whether the object is known to apply what the reader needs. */
  isSupplier: boolean;
}

export class SupplyCheck {
  readonly #hub: RelationView;
  readonly #scope: CommitScope;
  readonly #deliveries: Deliveries;
  readonly #renders: CommitRenders;
  readonly #candidates = new Map<string, Release[]>();
  #changedSets: ReleaseSet[] | undefined;

  /** Without a revision in the scope, the check is about the newest commit, and a problem is only worth a warning. */
  constructor(private readonly asked: CommitScope) {
    const { view, changes, revision, head, now } = asked;
    this.#hub = view;
    this.#scope = revision === undefined && changes ? new CommitScope(view, changes.branch, head, now) : asked;
    this.#deliveries = new Deliveries(this.#scope);
    this.#renders = new CommitRenders(view, this.#deliveries);
  }

  /**
   * Returns nothing once the status of the Release and of its set reflects the values of the commit.
   * @param isUnchanged whether the commit leaves the reader as it is, so that only the Releases that it changes count
   */
  async listLags(reader: Release, isUnchanged = false): Promise<SupplyLag[]> {
    const isNamed = this.asked.revision !== undefined && this.asked.changes !== undefined;
    const lags: SupplyLag[] = [];
    for (const need of this.#listNeeds(reader)) {
      for await (const lag of this.#check(need, isUnchanged)) {
        const state = isNamed || lag.state === "Waiting" ? lag.state : "Behind";
        lags.push({ reader: reader.metadata.name, state, message: describe(lag, need, reader) });
      }
    }
    return [...lags, ...this.#listMemberFailure(reader)];
  }

  /** The steps of a set do not cover the values on its clusters, so only a Release records that those have failed. */
  #listMemberFailure(reader: Release): SupplyLag[] {
    const scope = this.asked;
    const isMember = scope.age !== undefined && this.#hub.findSet(reader) && listTargetSuppliers(reader).length > 0;
    if (!isMember || !scope.concerns(reader) || !scope.locate(reader).replacedBy) return [];
    const { state, message = "" } = readCarrier(scope, reader, findCarrier(scope, reader)) ?? {};
    return state === "Failed" ? [{ reader: reader.metadata.name, state, message }] : [];
  }

  #findSupplier(key = ""): Release | undefined {
    const release = this.#hub.releases.get(key);
    return release && (deploysCommits(release) || isUninstalling(release)) ? release : undefined;
  }

  #listCandidates(place: string | undefined, onlyChanged: boolean): Release[] {
    const hub = this.#hub;
    if (place === undefined) return [];
    return this.#candidates.getOrInsertComputed(`${place} ${onlyChanged}`, () => {
      const isInHub = (one: Release): boolean =>
        isHubOnly(one) || hub.clusters.get(clusterKey(one))?.spec.inCluster === true;
      const all = place ? hub.listOnCluster(place) : [...hub.releases.list()].filter(isInHub);
      return all.filter((one) => deploysCommits(one) && (!onlyChanged || this.#scope.concerns(one)));
    });
  }

  /** Whether a parent that has not applied the commit may still add or change Releases with it. */
  async mayChangeChildren(parent: Release): Promise<boolean> {
    return listSuppliers(...this.#hub.listParents()).includes(keyOf(parent)) ||
      !await this.#renders.hasAppliedChildren(parent, await this.#deliveries.find(parent), () => true);
  }

  /** Includes the needs of the suppliers. */
  #listNeeds(reader: Release): Need[] {
    const needs = this.#listValues(reader);
    const visited = new Set([keyOf(reader)]);
    for (const { owner } of needs) {
      if (!owner || visited.has(keyOf(owner))) continue;
      visited.add(keyOf(owner));
      needs.push(...this.#listValues(owner), ...this.#listSpecs(owner));
    }
    return needs;
  }

  #listValues(reader: Release): Need[] {
    const references = [reader, this.#hub.findSet(reader)].flatMap((one) => listReferences(one?.status));
    return references.map(({ kind, name, clusterNamespace, version, supplier = "" }) => {
      const recorded = this.#findSupplier(supplier);
      const owner = recorded && version === "Missing" && isUninstalling(recorded) ? undefined : recorded;
      const isOrdered = owner !== undefined && !clusterNamespace && sharesRevisions(reader, owner, this.#hub) &&
        listHubReferences(reader.spec).some((one) => one.kind === kind && one.name === name);
      const key = { group: "", kind, namespace: clusterNamespace ?? reader.metadata.namespace!, name };
      const place = clusterNamespace ? clusterKey(reader) : "";
      return { reader, key, owner, place, isOrdered, isVacant: isVacant(version) };
    });
  }

  /** A commit can also change a supplier through its own manifest, or through that of its source. */
  #listSpecs(reader: Release): Need[] {
    const sources = listFileInputs(reader).flatMap(({ use }) => getSourceObject(this.#hub, use) ?? []);
    return [this.#hub.findSet(reader) ?? reader, ...sources].map((object) => ({
      reader,
      key: { group: GROUP, kind: object.kind, namespace: object.metadata.namespace!, name: object.metadata.name },
      owner: this.#findSupplier(getOwner(object)?.release),
      isOrdered: true,
    }));
  }

  async *#check(recorded: Need, onlyChanged: boolean): AsyncGenerator<Lag> {
    const { reader, owner, place, key } = recorded;
    const unrendered = new Map<Application, Delivery>();
    const isLeaving = owner !== undefined && !recorded.isVacant && await this.#renders.isRemoving(owner, key);
    const need: Need = isLeaving && place !== undefined ? { ...recorded, isVacant: true } : recorded;
    for (const object of new Set([owner ?? [], this.#listCandidates(place, onlyChanged)].flat())) {
      if (keyOf(object) === keyOf(reader) || (onlyChanged && !this.#scope.concerns(object))) continue;
      const delivery = await this.#deliveries.find(object);
      const isApplied = await this.#renders.hasApplied(object, delivery, key, object === owner && need.isOrdered);
      if (isApplied) {
        if (object === owner && isLeaving) yield* this.#judgeRemoval(owner, delivery);
      } else if (object === owner || isApplied === false) yield* this.#judgeSupplier(object, delivery);
      else unrendered.set(object, delivery);
    }
    for await (const [object, delivery] of this.#listUninstalled(need)) unrendered.set(object, delivery);
    for (const [object, delivery] of unrendered) yield* this.#judgeCandidate(object, delivery, need);
  }

  /** Most handovers take a moment, and the status does not show which ones need a user. */
  *#judgeRemoval(object: Release, delivery: Delivery): Generator<Lag> {
    const { unpruned, history } = object.status!;
    if (delivery.state !== "Waiting" || !unpruned) return yield* this.#judgeSupplier(object, delivery);
    const lag = { object, isSupplier: true, reason: "see its status.unpruned" };
    if (this.#scope.now < (this.#scope.fetchedAt ?? 0) + STALL_MS) yield { ...lag, state: "Waiting" };
    else yield { ...lag, state: this.#deliveries.isSinceFetch(history?.at(-1)?.startedAt) ? "Held" : "Behind" };
  }

  /** Lists the changed parents and sets that have yet to create or change a Release in the place of a vacant object. */
  async *#listUninstalled({ reader, place, isVacant }: Need): AsyncGenerator<[Application, Delivery]> {
    if (!isVacant) return;
    const others = this.#listCandidates(place, false);
    for (const parent of this.#hub.listParents().filter((one) => deploysCommits(one) && this.#scope.concerns(one))) {
      if (keyOf(parent) === keyOf(reader)) continue;
      const clusters = new Set(others.filter((one) => !isHubOnly(one)).map(({ spec }) => spec.cluster.name));
      const delivery = await this.#deliveries.find(parent);
      if (!await this.#renders.hasAppliedChildren(parent, delivery, (one) => mayReach(one, clusters))) {
        yield [parent, delivery];
      }
    }
    const cluster = this.#hub.clusters.get(place ?? "");
    this.#changedSets ??= [...this.#hub.sets.list()].filter((set) =>
      set.spec.strategy.commits === "Follow" || this.#scope.concerns(set)
    );
    for (const set of cluster ? this.#changedSets : []) {
      const delivery = await this.#deliveries.findInstallation(set, cluster!, others);
      if (delivery) yield [set, delivery];
    }
  }

  *#judgeSupplier(object: Release, { state, reason }: Delivery): Generator<Lag> {
    const lag = { object, reason, isSupplier: true };
    const readsBranch = this.#deliveries.listBranchInputs(object).length > 0;
    const isChanged = this.#deliveries.findChangeTime(object) !== undefined ||
      (readsBranch && this.#scope.fetchedAt === undefined);
    if (state === "Superseded" && this.#scope.age !== undefined) yield* this.#judgeCarrier(object);
    else if (state === "Reading" || (state === "Waiting" && !this.#awaitsFailure(object))) {
      yield { ...lag, state: "Waiting" };
    } else if (isChanged || (readsBranch && state === "Superseded")) {
      yield { ...lag, state: state === "Stalled" ? "Waiting" : state };
    } else if (readsBranch) yield { ...lag, state: "Behind" };
  }

  /**
   * Whether `supplier` waits for a failed dependency, directly or through other dependencies. The result is false if
   * the commit changes that failed Release.
   */
  #awaitsFailure(supplier: Release): boolean {
    const chain = new Set([supplier]);
    for (const release of chain) {
      const { state, cause } = readSelectedProgress(release);
      if (release !== supplier && state === "Failed") return !this.#scope.concerns(release);
      const name = parseAwaitedDependency(cause?.message ?? "");
      const dependency = name && this.#hub.releases.get(`${release.metadata.namespace}/${name}`);
      if (dependency) chain.add(dependency);
    }
    return false;
  }

  /** The supplier has gone on to a later commit, so its record shows whether the values have arrived. */
  *#judgeCarrier(object: Release): Generator<Lag> {
    const scope = this.#scope;
    const set = this.#hub.findSet(object);
    if (object.spec.hub && !set && hasAppliedCommit(scope, object)) return;
    const { state, isDeployed } = (set && readMemberRecord(scope, object, set)) ??
      readReleaseResult(scope, object, false);
    const { wait, status } = EFFECTS[state];
    const lag = { object, isSupplier: true };
    if (state === "RolledBack" || status === "Superseded" || wait === "Fails" && status === "Pending") {
      yield { ...lag, state: "Superseded" };
    } else if (status === "Failure") yield { ...lag, state: "Failed" };
    else if (status === "Pending" && !isDeployed) {
      yield { ...lag, state: scope.findWait(set ?? object) === "Held" ? "Held" : "Waiting" };
    }
  }

  /** Without a Render, only what the commit changes counts, and only an object without a supplier is worth more than a reconcile. */
  async *#judgeCandidate(
    object: Release | ReleaseSet,
    { state, reason, upcoming = [] }: Delivery,
    { reader, key, isVacant }: Need,
  ): AsyncGenerator<Lag> {
    const lag = { object, reason, isSupplier: false };
    const changedAt = this.#deliveries.findChangeTime(object);
    const sharesArtifact = reader.spec.source.oci && object.kind === "Release" &&
      sharesRevisions(reader, object as Release, this.#hub);
    if (changedAt === undefined && !sharesArtifact) return;
    if (state !== "Reading" && !isVacant) return;
    const neighbors = await mapLimit(
      upcoming,
      async (one) => ({ content: await this.#renders.readUpcoming(one, key) }),
    );
    const unknown = { content: { type: "Unrendered", hasTemplates: true, isChangedTogether: true } } as const;
    const claim = findClaims<Neighbor>(neighbors.length > 0 ? neighbors : [unknown], [key], "supply").get(key)!;
    if (claim.state === "Unclaimed") return;
    if (claim.state === "Pending") return yield { ...lag, state: "Waiting", reason: "its preview is not ready" };
    const isRendered = claim.state === "Claimed";
    const isRecent = this.#scope.now < (changedAt ?? 0) + STALL_MS;
    const states: Record<Delivery["state"], SupplyLag["state"] | false> = {
      Reading: "Waiting",
      Waiting: "Waiting",
      Stalled: isRecent ? "Waiting" : "Unrendered",
      Verifying: "Verifying",
      Held: isRendered ? "Held" : "Unrendered",
      Failed: isRendered ? "Failed" : "Unrendered",
      Superseded: false,
    };
    if (states[state]) yield { ...lag, state: states[state] };
  }
}

function isUninstalling(release: Release): boolean {
  const mode = selectMode(release);
  return mode === "Delete" || (mode === "Retire" && release.status?.renderRef !== undefined);
}

/** Whether the manifest is that of a parent, or of a child that can apply objects to one of the clusters. */
function mayReach({ kind, spec }: Unstructured, clusters: ReadonlySet<string>): boolean {
  if (kind === "ReleaseSet") return clusters.size > 0;
  const { hub, cluster } = (spec ?? {}) as Partial<Release["spec"]>;
  return kind === "Release" && (hub !== undefined || clusters.has(cluster?.name ?? ""));
}

/** Names only what the reader's own status names, and the objects of its namespace. */
function describe({ state, object, reason, isSupplier }: Lag, { key, owner, reader }: Need, subject: Release): string {
  const isNear = ({ metadata }: KubeObject): boolean => metadata.namespace === subject.metadata.namespace;
  const isNamed = isNear(object) || (object === owner && isNear(reader));
  const title = isNamed ? `${object.kind} ${keyOf(object)}` : `a ${object.kind} of another namespace`;
  const values = isNear(reader) ? `${key.kind} ${key.namespace}/${key.name}` : `a ${key.kind}`;
  const cause = reason ? ` (${reason})` : "";
  if (!isSupplier) return `${title} has not applied the commit, which may supply ${values}${cause}`;
  if (state === "Superseded") {
    return `${title} supplies values through ${values} but no longer has the commit, because of a rollback or a revert`;
  }
  return `${title} supplies values through ${values} and has not applied the commit${cause}`;
}

/** Returns the Releases that read values. One of them stands for the set, which reads those in the hub. */
export function selectReaders(releases: readonly Release[], set?: ReleaseSet): Release[] {
  const readers = releases.filter(({ status }) => status?.references);
  return readers.length === 0 && set?.status?.references ? releases.slice(0, 1) : readers;
}
