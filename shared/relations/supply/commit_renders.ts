/** Compares the Renders that a commit gives Releases with what they have applied. @module */
import { GROUP, type Release, type ReleaseSet, SET_ITEM, SET_ROLLOUT } from "../../api/mod.ts";
import { hasAppliedObject, parseStepRevision, readReleaseState } from "../../api/state/mod.ts";
import { canonicalJson, equalJson } from "../../base/json/mod.ts";
import { resolveObjectNamespace } from "../../cluster/apply/mod.ts";
import { createManifestFinder, getWave, loadStoredObjects } from "../../hub/mod.ts";
import { ignoreForbidden, keyOf, type Unstructured } from "../../kube/client/mod.ts";
import { entryId, type EntryKey } from "../../status/inventory/mod.ts";
import { deploysCommits } from "../branch_inputs.ts";
import { type NeighborContent, toRenderedContent } from "../claims.ts";
import { awaitsInstallPreviews, loadSetPreview } from "../set_previews.ts";
import type { RelationView } from "../view.ts";
import type { Deliveries, Delivery, Upcoming } from "./deliveries.ts";

interface Manifests {
  objects: readonly Unstructured[];
  find(key: EntryKey): Unstructured | undefined;
}

export class CommitRenders {
  readonly #examples = new Map<ReleaseSet, Map<string, Release>>();
  readonly #renders = new Map<string, Promise<Manifests | undefined>>();

  constructor(private readonly view: RelationView, private readonly deliveries: Deliveries) {}

  /** Whether the Release has the object in its Render of the commit, or undefined if that is unknown. */
  async rendersObject(release: Release, key: EntryKey): Promise<boolean | undefined> {
    const { renderRef } = await this.deliveries.find(release);
    const render = renderRef ? await this.#load(release, renderRef) : undefined;
    return render && render.find(key) !== undefined;
  }

  /** Describes what a set is going to apply to a cluster that its rollout has yet to reach. */
  async readUpcoming(upcoming: Upcoming, key: EntryKey): Promise<NeighborContent> {
    const { set, revision, item, content, member, newName } = upcoming;
    const { client } = this.view;
    if (revision === set.status?.revision) {
      const preview = await ignoreForbidden(loadSetPreview(client, set, member ?? newName!));
      if (preview) return toRenderedContent(preview.objects, preview.release);
      if (!member && await ignoreForbidden(awaitsInstallPreviews(client, set))) return { type: "Queued" };
    }
    // The Releases that the set has updated show what the same inputs, or at least the same files, render.
    const spec = "spec" in content ? content.spec as Release["spec"] : undefined;
    const examples = this.#examples.getOrInsertComputed(set, () => indexExamples(this.view.listMembers(set)));
    const equal = spec && examples.get(identifyInputs(spec));
    const example = equal ?? (spec && examples.get(identifyFiles(spec, revision, item)));
    const isRendered = example && await this.rendersObject(example, key);
    const isCertain = isRendered || (isRendered === false && equal && !equal.status?.references);
    return isCertain
      ? { type: "Rendered", has: () => isRendered! }
      : { type: "Unrendered", hasTemplates: true, isChangedTogether: true };
  }

  /** Whether the owner has yet to delete or hand over an existing object. Its rollout can succeed before that. */
  async isRemoving(owner: Release, key: EntryKey): Promise<boolean> {
    const { unpruned, renders = [] } = owner.status ?? {};
    const isPruning = unpruned !== undefined || readReleaseState(owner).conditions.Applied.current?.status !== "True";
    if (!isPruning) return false;
    const isRendered = await this.rendersObject(owner, key);
    if (isRendered === undefined) {
      return unpruned !== undefined || (await this.deliveries.find(owner)).reason === "PruneBlocked";
    }
    // An operator can copy the owner's labels to an object that no Render has.
    for (const { renderRef } of isRendered ? [] : renders.toReversed()) {
      if ((await this.#load(owner, renderRef))?.find(key)) return true;
    }
    return false;
  }

  /** Whether the object is as the commit's Render has it, or undefined if that is unknown. */
  async hasApplied(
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
    const { history } = release.status!;
    if (desired && history?.at(-1)?.renderRef === renderRef) {
      // `Applied` becomes True only after the readers have read the change. A removal needs the end of the rollout.
      if (readReleaseState(release).conditions.Applied.current?.status === "True") return true;
      if (isOrdered && hasAppliedObject(release.status, entryId(key), getWave(desired))) return true;
    }
    if (renders.some((one) => one && !equalJson(one.find(key) ?? null, desired ?? null))) return false;
    return renders.includes(undefined) ? undefined : true;
  }

  async hasAppliedChildren(
    parent: Release,
    delivery: Delivery,
    isChild: (object: Unstructured) => boolean,
  ): Promise<boolean> {
    const { renderRef } = delivery;
    if (!renderRef) return false;
    if (renderRef === parent.status!.renderRef) return true;
    const render = await this.#load(parent, renderRef);
    for (
      const object of render?.objects.filter((one) => one.apiVersion.startsWith(`${GROUP}/`) && isChild(one)) ?? []
    ) {
      const namespace = resolveObjectNamespace(object, parent, { namespaced: true });
      const key = { group: GROUP, kind: object.kind, namespace, name: object.metadata.name };
      if (!await this.hasApplied(parent, delivery, key, true)) return false;
    }
    return render !== undefined;
  }

  /** Returns undefined if the Render is not retained, or if the user may not read it. */
  #load(release: Release, renderRef: string): Promise<Manifests | undefined> {
    return this.#renders.getOrInsertComputed(`${keyOf(release)} ${renderRef}`, async () => {
      const objects = renderRef ? await ignoreForbidden(loadStoredObjects(renderRef, release, this.view.client)) : [];
      return objects && { objects, find: createManifestFinder(objects, release) };
    });
  }
}

/** Returns the other Renders whose objects can be on the cluster. The empty name stands for the time before the first. */
function listOtherRenders({ status }: Release, renderRef: string): string[] {
  const { history = [], renderRef: applied = "" } = status!;
  const start = history.findLastIndex(({ result }) => result === "Succeeded");
  const started = history.slice(Math.max(0, start)).map((entry) => entry.renderRef);
  const before = start < 0 && history.length > 0 ? "" : applied;
  return [...new Set([before, ...started])].filter((one) => one !== renderRef);
}

function indexExamples(members: readonly Release[]): Map<string, Release> {
  const examples = new Map<string, Release>();
  for (const member of members.filter(deploysCommits)) {
    const { metadata: { labels, annotations }, spec } = member;
    const { revision } = parseStepRevision(annotations?.[SET_ROLLOUT]) ?? {};
    examples.getOrInsert(identifyInputs(spec), member);
    examples.getOrInsert(identifyFiles(spec, revision, labels?.[SET_ITEM]), member);
  }
  return examples;
}

function identifyInputs({ source, render, pinnedInputs }: Release["spec"]): string {
  return canonicalJson([source, render, pinnedInputs ?? null]);
}

function identifyFiles({ source, render }: Release["spec"], revision = "", item = ""): string {
  return canonicalJson([source, render.targetNamespace ?? "", revision, item]);
}
