/**
 * Decides whether the ConfigMaps and Secrets that a Release reads are those of a commit. Renders are the evidence, so a
 * Release counts if it changes such an object, even for the first time, and does not count if it changes only others.
 * docs/reference/revisions.md has the rules.
 * @module
 */
import { findCondition } from "../../kube/controller/mod.ts";
import { SetForecast } from "./set_forecast.ts";
import { clusterKey, GROUP, isHubOnly, type Release, type ReleaseSet } from "../../api/mod.ts";
import { CommitRenders } from "./commit_renders.ts";
import {
  getRolloutCondition,
  isVacant,
  listFileInputs,
  listReferences,
  listSuppliers,
  readSelectedProgress,
  selectMode,
} from "../../api/state/mod.ts";
import { getOwner } from "../../cluster/target/mod.ts";
import { getSourceObject, sharesRevisions } from "../../hub/source_use/mod.ts";
import { keyOf, type KubeObject, type Unstructured } from "../../kube/client/mod.ts";
import { listHubReferences } from "../../render/inputs/mod.ts";
import type { EntryKey } from "../../status/inventory/mod.ts";
import { type BranchCommit, deploysCommits, getMemberSetKey, getSetKey } from "./branch_inputs.ts";
import { Deliveries, type Delivery, type SupplyHub } from "./deliveries.ts";

/** How long a Release or set delays others if it is stalled, or if it could only take an existing object over. */
const STALL_MS = 30_000;

export interface SupplyLag {
  /** The name of the Release that lacks the values. */
  reader: string;
  /** `Behind` is a problem that the commit is not known to have a part in. It does not stop a wait. */
  state: "Waiting" | "Verifying" | "Held" | "Failed" | "Superseded" | "Behind";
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
  hadOwner?: boolean;
  /** The other Releases that can apply objects in its place. */
  others: readonly Release[];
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
  readonly #hub: SupplyHub;
  readonly #deliveries: Deliveries;
  readonly #renders: CommitRenders;
  readonly #forecast: SetForecast;
  readonly #releases: Map<string, Release>;
  readonly #byCluster: Map<string, Release[]>;
  readonly #inHub: Release[];
  readonly #parents: Release[];

  constructor(
    sources: Omit<SupplyHub, "releases" | "findSet">,
    private readonly snapshot: Snapshot,
    commit: BranchCommit | undefined,
  ) {
    const active = snapshot.releases.filter(deploysCommits);
    this.#releases = new Map([...active, ...snapshot.releases.filter(isUninstalling)].map((one) => [keyOf(one), one]));
    const sets = new Map(snapshot.sets.map((set) => [getSetKey(set), set]));
    const hub = this.#hub = {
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
    this.#renders = new CommitRenders(hub.client, this.#deliveries);
    this.#forecast = new SetForecast(hub, active, this.#renders);
  }

  /** Returns nothing once the status of the Release and of its set reflects the values of the commit. */
  async listLags(reader: Release): Promise<SupplyLag[]> {
    const lags: SupplyLag[] = [];
    for (const need of this.#listNeeds(reader)) {
      for await (const lag of this.#check(need)) {
        lags.push({ reader: reader.metadata.name, state: lag.state, message: describe(lag, need, reader) });
      }
    }
    return lags;
  }

  /**
   * Whether a Release that does not read the branch has had no success with values that the commit may have changed:
   * through a chain of Releases, or by removing their supplier.
   */
  lacksResult(reader: Release): boolean {
    const set = this.#hub.findSet(reader);
    const { conditions = [], history } = reader.status ?? {};
    const times = ["Succeeded", "Held"].includes(readSelectedProgress(reader).state)
      ? []
      : [history?.at(-1)?.startedAt, findCondition(conditions, "Applied")?.lastTransitionTime];
    const ofSet = set?.status?.references && getRolloutCondition(set);
    if (ofSet && ofSet.status !== "True") times.push(ofSet.lastTransitionTime);
    if (!times.some((time) => this.#deliveries.isSinceFetch(time))) return false;
    return this.#listNeeds(reader).some(({ owner, hadOwner }) =>
      owner ? this.#deliveries.listBranchInputs(owner).length > 0 : hadOwner
    );
  }

  /** Whether a parent that has not applied the commit may still add or change Releases with it. */
  async mayChangeChildren(parent: Release): Promise<boolean> {
    const stored = this.#releases.get(keyOf(parent)) ?? parent;
    return listSuppliers(...this.#parents).includes(keyOf(parent)) ||
      !await this.#renders.hasAppliedChildren(stored, await this.#deliveries.find(stored), () => true);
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
      const recorded = this.#releases.get(supplier);
      const owner = recorded && version === "Missing" && isUninstalling(recorded) ? undefined : recorded;
      const isOrdered = owner !== undefined && !clusterNamespace && sharesRevisions(reader, owner, this.#hub) &&
        listHubReferences(reader.spec).some((one) => one.kind === kind && one.name === name);
      const key = { group: "", kind, namespace: clusterNamespace ?? reader.metadata.namespace!, name };
      const others = clusterNamespace ? this.#byCluster.get(clusterKey(reader)) ?? [] : this.#inHub;
      return { reader, key, owner, hadOwner: supplier !== "", others, isOrdered, isVacant: isVacant(version) };
    });
  }

  /** A commit can also change a supplier through its own manifest, or through that of its source. */
  #listSpecs(reader: Release): Need[] {
    const sources = listFileInputs(reader).flatMap(({ use }) => getSourceObject(this.#hub, use) ?? []);
    return [this.#hub.findSet(reader) ?? reader, ...sources].map((object) => ({
      reader,
      key: { group: GROUP, kind: object.kind, namespace: object.metadata.namespace!, name: object.metadata.name },
      owner: this.#releases.get(getOwner(object)?.release ?? ""),
      others: [],
      isOrdered: true,
    }));
  }

  async *#check(recorded: Need): AsyncGenerator<Lag> {
    const { reader, owner, others, key } = recorded;
    const isLeaving = owner !== undefined && !recorded.isVacant && await this.#renders.isRemoving(owner, key);
    const need: Need = isLeaving && others.length > 0 ? { ...recorded, isVacant: true } : recorded;
    for (const object of new Set([owner ?? [], others].flat())) {
      if (keyOf(object) === keyOf(reader)) continue;
      const delivery = await this.#deliveries.find(object);
      const isApplied = await this.#renders.hasApplied(object, delivery, key, object === owner && need.isOrdered);
      if (isApplied) {
        if (object === owner && isLeaving) yield* this.#judgeRemoval(owner, delivery);
      } else if (object === owner || isApplied === false) yield* this.#judgeSupplier(object, delivery);
      else yield* this.#judgeCandidate(object, delivery, need);
    }
    if (need.isVacant) yield* this.#checkCreators(need);
  }

  /** Most handovers take a moment, and the status does not show which ones need a user. */
  *#judgeRemoval(object: Release, delivery: Delivery): Generator<Lag> {
    const { unpruned, history } = object.status!;
    if (delivery.state !== "Waiting" || !unpruned) return yield* this.#judgeSupplier(object, delivery);
    const lag = { object, isSupplier: true, reason: "see its status.unpruned" };
    if (this.snapshot.now < (this.#deliveries.fetchedAt ?? 0) + STALL_MS) yield { ...lag, state: "Waiting" };
    else yield { ...lag, state: this.#deliveries.isSinceFetch(history?.at(-1)?.startedAt) ? "Held" : "Behind" };
  }

  /** Checks the parents and the sets that have yet to create or change a Release that could add the object. */
  async *#checkCreators(need: Need): AsyncGenerator<Lag> {
    const { reader, others } = need;
    const clusters = new Set(others.filter((one) => !isHubOnly(one)).map(({ spec }) => spec.cluster.name));
    for (const parent of this.#parents.filter((one) => keyOf(one) !== keyOf(reader))) {
      const delivery = await this.#deliveries.find(parent);
      if (!await this.#renders.hasAppliedChildren(parent, delivery, (one) => mayReach(one, clusters))) {
        yield* this.#judgeCandidate(parent, delivery, need);
      }
    }
    const cluster = others === this.#inHub ? undefined : this.#hub.clusters.get(clusterKey(reader));
    for (const set of cluster ? this.snapshot.sets : []) {
      const delivery = await this.#deliveries.findInstallation(set, cluster!, others);
      if (delivery) yield* this.#judgeCandidate(set, delivery, need);
    }
  }

  *#judgeSupplier(object: Release, { state, reason }: Delivery): Generator<Lag> {
    const lag = { object, reason, isSupplier: true };
    const readsBranch = this.#deliveries.listBranchInputs(object).length > 0;
    const isChanged = this.#deliveries.findChangeTime(object) !== undefined ||
      (readsBranch && this.#deliveries.fetchedAt === undefined);
    if (state === "Reading" || state === "Waiting") yield { ...lag, state: "Waiting" };
    else if (isChanged || (readsBranch && state === "Superseded")) {
      yield { ...lag, state: state === "Stalled" ? "Waiting" : state };
    } else if (readsBranch) yield { ...lag, state: "Behind" };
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
    const forecast = await this.#forecast.predict(upcoming, key);
    if (forecast === "Absent") return;
    if (forecast === "Previewing") return yield { ...lag, state: "Waiting", reason: "its preview is not ready" };
    const isRendered = forecast === "Rendered";
    const isRecent = this.snapshot.now < (changedAt ?? 0) + STALL_MS;
    const states: Record<Delivery["state"], SupplyLag["state"] | false> = {
      Reading: "Waiting",
      Waiting: "Waiting",
      Stalled: isRecent ? "Waiting" : "Behind",
      Verifying: "Verifying",
      Held: isRendered ? "Held" : "Behind",
      Failed: isRendered ? "Failed" : "Behind",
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
    return `${title} supplies values through ${values} and was rolled back or has changed since the commit, so the result of those values is unknown`;
  }
  return `${title} supplies values through ${values} and has not applied the commit${cause}`;
}
