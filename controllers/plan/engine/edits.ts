/** Derives the edits that a Release makes to the inputs of other Releases from its two renders. @module */
import {
  CONFIG_MAPS,
  formatOrigin,
  getClusterAccess,
  goesToHub,
  GROUP,
  type Release,
  SECRETS,
} from "../../../shared/api/mod.ts";
import { type Gap, OBSERVING_HOLD, type PlanObject } from "../../../shared/api/plan/mod.ts";
import { specContains } from "../../../shared/api/releaseset/mod.ts";
import { findUnapplied, followsSource, hasAppliedObject, readReleaseState } from "../../../shared/api/state/mod.ts";
import { canonicalJson, equalJson } from "../../../shared/base/json/mod.ts";
import { getField } from "../../../shared/base/json_fields/mod.ts";
import { forEachLimit } from "../../../shared/base/runtime/mod.ts";
import { APPLY_MANAGER, desiredObject, resolveObjectNamespace } from "../../../shared/cluster/apply/mod.ts";
import { getHubName, getOwner } from "../../../shared/cluster/target/mod.ts";
import { ignoreNotFound, keyOf, type Unstructured } from "../../../shared/kube/client/mod.ts";
import { getGroupVersionKind } from "../../../shared/render/pipeline/mod.ts";
import { getWave, sha256 } from "../../../shared/hub/mod.ts";
import { hasPlaceholder } from "../predict/placeholders/placeholder.ts";
import type { Prediction, RenderedChange } from "../predict/types.ts";
import { isRejection } from "./failures.ts";
import { editId, FOLLOWED_RESOURCES, type PlanSides } from "./plan_sides.ts";
import { Memo } from "./memo.ts";
import type { Edit, PlanContext } from "./types.ts";
import { findOutOfScope } from "../../../shared/release/gates/hub_objects.ts";
import { checkRefusals } from "../../../shared/release/gates/refusals.ts";
import { entryId } from "../../../shared/status/inventory/mod.ts";
import { getStableName, removeHashSuffix } from "../../../shared/render/inputs/mod.ts";

export interface EditSource {
  release: Release;
  rendered: RenderedChange;
  prediction: Prediction;
  /** What the Release waits for because of its sources and its own parents. */
  inheritedHolds: readonly string[];
  /** Whether it has yet to apply the base commit, so that the live objects may differ from both renders. */
  isBehind: boolean;
}

export interface FoundEdits {
  edits: Edit[];
  notChecked: Gap[];
}

export class EditFinder {
  /** A repeated dry run would return other timestamps, and the rounds of the plan would never end. */
  readonly #dryRuns = new Memo<Promise<Unstructured | number>>();

  constructor(private readonly ctx: PlanContext, private readonly view: PlanSides) {}

  /** Returns the edits that a Release makes through `spec.hub`. */
  async findInHub(source: EditSource): Promise<FoundEdits> {
    const { view } = this;
    const { release, rendered, isBehind } = source;
    const { grant } = getClusterAccess(view.grants("live"), release, view.cluster("live", release));
    if (checkRefusals(release, findOutOfScope(rendered.after ?? [], release, grant !== undefined))) {
      return {
        edits: [],
        // The parent's prediction reports the rejection.
        notChecked: [{
          cause: "Limitation",
          message: "Its children are not planned, because spec.hub does not allow them",
        }],
      };
    }
    const found: FoundEdits = { edits: [], notChecked: [] };
    const changes = listChanges(source).filter(({ object }) => goesToHub(release, object.group));
    await forEachLimit(changes, async (change) => {
      const { object, after } = change;
      const edit = createEdit(source, change, view.location);
      const live = view.objects<Unstructured>("live", object.kind).get(edit.key);
      const unapplied = isEdited(change) ? undefined : findUnapplied(release.status, entryId(object));
      if (unapplied && live && (object.kind === "Release" || object.kind === "ReleaseSet")) {
        const holds = [
          `It waits for Release ${release.metadata.name}, which manages it but has not yet applied its manifest`,
        ];
        return void found.edits.push({ ...edit, base: live, merged: live, holds });
      }
      if (after && findOutOfScope([after], release, grant !== undefined).size > 0) {
        const message = "It is not planned, because spec.hub does not allow it";
        if (isEdited(change)) found.notChecked.push({ cause: "Limitation", object, message });
        return;
      }
      if (!isEdited(change) && (!isBehind || await this.#isApplied(object, after!))) return;
      const result = object.group === GROUP ? await this.#admit(release, edit, live) : edit;
      if (!("cause" in result)) found.edits.push(result);
      else if (isEdited(change) || !live) {
        // Even if the manifest of a missing child is unchanged, the change may edit the files that it will deploy.
        const cause = isEdited(change) ? result.cause : "Limitation";
        found.notChecked.push({ cause, object, message: `Its effect on Releases is unknown: ${result.message}` });
      }
    });
    return found;
  }

  /** @param referenced the {@link editId} of each ConfigMap and Secret that a Release or a set reads */
  async findOnCluster(source: EditSource, referenced: ReadonlySet<string>): Promise<FoundEdits> {
    const { view } = this;
    const found: FoundEdits = { edits: [], notChecked: [] };
    for (const change of withGeneratedChanges(source.release, listChanges(source))) {
      const { object } = change;
      if (goesToHub(source.release, object.group) || !isEdited(change)) continue;
      const edit = createEdit(source, change, view.locate(source.release));
      const inHub = { ...edit, location: view.location };
      if (referenced.has(editId(edit))) found.edits.push(edit);
      else if (referenced.has(editId(inHub)) && await this.#ownsInHub(source.release, object)) found.edits.push(inHub);
      if (
        object.group === GROUP && (edit.location === view.location || await this.#ownsInHub(source.release, object))
      ) {
        const message =
          "Its effect on Releases is unknown, because it is applied to the hub as if that were a target cluster. Set spec.hub on the Release that applies it";
        found.notChecked.push({ cause: "Limitation", object, message });
      }
    }
    return found;
  }

  /** A Cluster without a known ID may point to the hub. The owner label of the object in the hub shows that. */
  async #ownsInHub({ metadata }: Release, object: PlanObject): Promise<boolean> {
    const live = await this.#readLive(object);
    return live !== undefined && getOwner(live)?.uid === metadata.uid;
  }

  /** The data of a Secret is never compared, so that a plan cannot confirm a guess. */
  async #isApplied(object: PlanObject, { spec, data, metadata: { labels } }: Unstructured): Promise<boolean> {
    const live = await this.#readLive(object);
    return live !== undefined && (object.kind === "Secret" ||
      [[live.spec, spec], [live.data, data], [live.metadata.labels, labels]].every(([has, needs]) =>
        !needs || specContains(has, needs)
      ));
  }

  async #readLive(object: PlanObject): Promise<Unstructured | undefined> {
    const { client, signal } = this.ctx;
    if (object.group === GROUP) {
      return this.view.objects<Unstructured>("live", object.kind).get(keyOf({ metadata: object }));
    }
    return await ignoreNotFound(
      client.get<Unstructured>(object.kind === "Secret" ? SECRETS : CONFIG_MAPS, object, { signal }),
    );
  }

  /** Replaces the manifests of an edit with the objects that the API server would store, or explains why it cannot. */
  async #admit(parent: Release, edit: Edit, live: Unstructured | undefined): Promise<Edit | Gap> {
    if (!edit.merged) return { ...edit, base: undefined };
    const owner = live && getOwner(live);
    if (live && !owner) {
      return { cause: "Failure", message: "it exists in the hub, and this Release did not create it" };
    }
    if (hasPlaceholder(canonicalJson([edit.merged, edit.base ?? null]))) {
      return { cause: "Limitation", message: "it contains Secret data, which a plan does not use" };
    }
    const merged = await this.#dryRun(parent, edit.merged, live);
    if (typeof merged === "number") {
      // The parent's prediction decides whether the change provides a missing namespace or permission.
      const cause = merged === 403 || merged === 404 ? "Limitation" : "Failure";
      return { cause, message: `the hub rejected its dry run with status ${merged}` };
    }
    const base = edit.base && await this.#dryRun(parent, edit.base, live);
    const isForeign = owner && owner.release !== edit.owner && owner.uid !== parent.metadata.uid;
    return {
      ...edit,
      base: typeof base === "number" ? undefined : base,
      merged,
      takenFrom: isForeign ? owner.release : undefined,
    };
  }

  /** Applies the manifest as the parent's hub ServiceAccount. Returns the status code of a rejection. */
  #dryRun(parent: Release, manifest: Unstructured, live: Unstructured | undefined): Promise<Unstructured | number> {
    const { targets, signal } = this.ctx;
    return this.#dryRuns.get(sha256(canonicalJson([keyOf(parent), getHubName(parent), manifest])), [], async () => {
      const { client } = await targets.get(parent.metadata.namespace ?? "", getHubName(parent));
      const resource = FOLLOWED_RESOURCES.find(({ kind }) => kind === manifest.kind)!;
      const options = { fieldManager: APPLY_MANAGER, force: true, dryRun: true, signal };
      try {
        const stored = await client.apply<Unstructured>(resource, desiredObject(manifest, parent, resource), options);
        const { managedFields: _, ...metadata } = stored.metadata;
        return { ...stored, metadata, status: live?.["status"] ?? {} };
      } catch (error) {
        if (isRejection(error)) return error.code;
        throw error;
      }
    });
  }
}

function isEdited({ before, after, isDeleted }: ManifestChange): boolean {
  return isDeleted || !equalJson(before, after);
}

function isInput({ group, kind }: Pick<PlanObject, "group" | "kind">): boolean {
  return group === GROUP
    ? FOLLOWED_RESOURCES.some((resource) => resource.kind === kind)
    : group === "" && ["ConfigMap", "Secret"].includes(kind);
}

/** Pairs the manifests of both renders that can be inputs of other Releases. The prediction decides what is deleted. */
function listChanges({ release, rendered, prediction }: EditSource): ManifestChange[] {
  const changes = new Map<string, ManifestChange>();
  const add = (object: PlanObject, fields: Omit<ManifestChange, "object">): void => {
    const id = `${object.kind} ${object.namespace}/${object.name}`;
    changes.set(id, { ...changes.get(id), object, ...fields });
  };
  for (const side of ["before", "after"] as const) {
    for (const manifest of rendered[side] ?? []) {
      const { group, kind } = getGroupVersionKind(manifest);
      if (!isInput({ group, kind })) continue;
      const namespace = resolveObjectNamespace(manifest, release, { namespaced: true });
      const metadata = { ...manifest.metadata, namespace };
      add({ group, kind, namespace, name: metadata.name }, { [side]: { ...manifest, metadata } });
    }
  }
  for (const { type, object } of prediction.consequences) {
    const isNamespace = object?.group === "" && object.kind === "Namespace";
    if (type === "Delete" && object && (isInput(object) || isNamespace)) add(object, { isDeleted: true });
  }
  return [...changes.values()];
}

function createEdit(source: EditSource, { object, before, after, isDeleted }: ManifestChange, location: string): Edit {
  const { release, prediction, inheritedHolds } = source;
  const id = entryId(object);
  const { holds, isRolloutHeld, heldObjects } = prediction;
  const isDeletionHeld = holds.some((hold) => hold !== OBSERVING_HOLD) || heldObjects !== undefined;
  const hasHold = isRolloutHeld || (isDeleted ? isDeletionHeld : heldObjects?.has(id));
  const isLeftOut = release.status?.unapplied && !(after && hasAppliedObject(release.status, id, getWave(after)));
  // The prediction has no holds if the change leaves the Release as it is.
  const isHeld = prediction.isChanged ? hasHold : !followsSource(readReleaseState(release)) || isLeftOut;
  const own = isHeld
    ? [`It waits for Release ${release.metadata.name}, which is held, for example by a pause or a pin`]
    : [];
  const merged = isDeleted ? null : after;
  const spec = object.kind === "ReleaseSet" ? getField(before, "spec", "template", "spec") : before?.spec;
  const origin = (spec as Partial<Release["spec"]> | undefined)?.convertedFrom;
  const toolDeletion = origin && prediction.toolDeletions?.get(formatOrigin(origin));
  return {
    location,
    kind: object.kind,
    key: `${object.namespace}/${object.name}`,
    owner: keyOf(release),
    base: merged === undefined ? undefined : before,
    merged,
    ...prediction.orphanedReleases?.has(id) && { keepsObjects: true },
    ...toolDeletion && { toolDeletion },
    holds: [...new Set([...inheritedHolds, ...own])].sort(),
  };
}

/** Adds the changes as entries with `generatedBy` see them: under their stable names, and regardless of pruning. */
function withGeneratedChanges(generator: Release, changes: readonly ManifestChange[]): ManifestChange[] {
  const renamed = changes.filter(({ object }) => object.group === "").map(({ object, ...change }) => {
    const reference = { name: removeHashSuffix(object.name), generatedBy: generator.metadata.name };
    return { ...change, object: { ...object, name: getStableName(generator, reference) } };
  });
  const groups = Map.groupBy(renamed, ({ object: { kind, namespace, name } }) => `${kind} ${namespace}/${name}`);
  return [
    ...changes,
    ...groups.values().map((group): ManifestChange => {
      const before = group.find((change) => change.before)?.before;
      const [after, ...rivals] = group.flatMap((change) => change.after ?? []);
      // An ambiguous name provides no data.
      return {
        object: group[0]!.object,
        ...before && { before },
        ...after && rivals.length === 0 ? { after } : { isDeleted: true },
      };
    }),
  ];
}

interface ManifestChange {
  object: PlanObject;
  before?: Unstructured;
  after?: Unstructured;
  isDeleted?: boolean;
}
