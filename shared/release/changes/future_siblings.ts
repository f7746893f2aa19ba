/** Finds the Releases that a parent has yet to create, or to point at other files, for example in a later wave. @module */
import { findCondition } from "../../kube/controller/mod.ts";
import { isDeletedOrRetired } from "../common/mod.ts";
import { getField } from "../../base/json_fields/mod.ts";
import { mergePatch } from "../../kube/patch/mod.ts";
import {
  getSourceRef,
  GROUP,
  type Release,
  RELEASE_SETS,
  RELEASES,
  type ReleaseSet,
  releaseSetSpec,
  releaseSpec,
} from "../../api/mod.ts";
import { cloneJson, equalJson, type JsonObject } from "../../base/json/mod.ts";
import { resolveObjectNamespace } from "../../cluster/apply/mod.ts";
import { getOwner } from "../../cluster/target/mod.ts";
import { ifReadable, ignoreForbidden, ignoreNotFound, keyOf, type Unstructured } from "../../kube/client/mod.ts";
import { getGroupVersionKind, hasTemplates } from "../../render/pipeline/mod.ts";
import { loadStoredObjects, parseReleaseKey } from "../../hub/mod.ts";
import { type Application, isSet } from "../../relations/mod.ts";
import type { Uses } from "../context.ts";
import { listUnplaced } from "./unplaced_children.ts";

type Context = Uses<"release" | "peers" | "client">;

const TEMPLATE_SOURCE = releaseSetSpec.shape.template.shape.spec.shape.source;

/** The Releases and sets in a Render. */
interface Children {
  all: Unstructured[];
  /** Those with `spec.hub`. */
  parents: Unstructured[];
}

/** All descendants of a parent search the same Render. */
const knownChildren = new WeakMap<readonly Unstructured[], Children>();

export interface FutureSibling {
  parent: Release;
  /** Undefined if its files are unknown. */
  future: Release | undefined;
  /** The manifest, if it is meant for this cluster only in case its own Cluster is mistyped. */
  unplaced?: Application;
}

/** Returns those that may deploy the Release's source to its cluster. It searches the families of the Release and of its peers. */
export async function listFutureSiblings(ctx: Context): Promise<FutureSibling[]> {
  const { release, peers, client } = ctx;
  const existing = new Map([...peers.listAll(release), release].map((one) => [keyOf(one), one]));
  const findOwner = (one: Release): string => getOwner(peers.sets?.findSet(one) ?? one)?.release ?? "";
  const family = new Set([release, ...existing.values()].map(findOwner));
  // The Release has waited for its ancestors to render its revision, unless they cannot.
  const ancestors = new Set([findOwner(release)]);
  const siblings: FutureSibling[] = [];
  for (const name of family) {
    const key = parseReleaseKey(name);
    if (!key || name === keyOf(release)) continue;
    const parent = peers.hub.releases.get(name) ?? await ifReadable(client.get<Release>(RELEASES, key));
    if (!parent || isDeletedOrRetired(parent) || peers.awaitsPrune(parent)) continue;
    if (ancestors.has(name)) ancestors.add(findOwner(parent));
    const children = await loadChildren(ctx, parent);
    family.add(findOwner(parent));
    for (const child of children.parents.filter((one) => mayAddPeers(one, release))) family.add(keyOf(child));
    const hasFailed = findCondition(parent.status?.conditions, "Applied")?.reason === "RenderFailed";
    const isUnread = (hasFailed || !ancestors.has(name)) && peers.sourceOverlap(release, parent) &&
      peers.hasUnrenderedRevision(parent);
    const isApplied = parent.status?.sourceRender?.renderRef === parent.status?.renderRef;
    const futures = [
      ...isUnread ? [undefined] : [],
      ...await listUnapplied(ctx, parent, isApplied ? [] : children.all, existing),
    ];
    siblings.push(...futures.map((future) => ({ parent, future })));
    for (const unplaced of await listUnplaced(client, children.all)) {
      siblings.push(...placeNextTo(ctx, unplaced).map((future) => ({ parent, future, unplaced })));
    }
  }
  return siblings;
}

/** Returns the Releases of the same source that the child would have if it deployed to the Release's cluster. */
function placeNextTo({ release, peers }: Context, child: Application): Release[] {
  if (child.metadata.namespace !== release.metadata.namespace) return [];
  if (isSet(child) && !peers.sets?.excludes(child, release)) return [];
  const futures = isSet(child) ? listTemplates(child, release) : [child];
  return futures.filter((one) => !one.spec.hub && peers.sourceOverlap(release, one));
}

async function loadChildren({ client }: Context, parent: Release): Promise<Children> {
  const { renderRef } = parent.status?.sourceRender ?? {};
  const stored = renderRef ? await ignoreForbidden(loadStoredObjects(renderRef, parent, client)) : undefined;
  return knownChildren.getOrInsertComputed(stored ?? [], (objects) => {
    const all = objects.flatMap((object) => {
      const kind = findChildKind(object);
      if (!kind) return [];
      const namespace = resolveObjectNamespace(object, parent, { namespaced: true });
      return { ...object, kind, metadata: { namespace, name: object.metadata.name } };
    });
    return { all, parents: all.filter((object) => getField(object, "spec", "hub")) };
  });
}

/** Also recognizes a manifest whose kind or API group is mistyped. */
function findChildKind(object: Unstructured): "Release" | "ReleaseSet" | undefined {
  const { group, kind } = getGroupVersionKind(object);
  if (group === GROUP && (kind === "Release" || kind === "ReleaseSet")) return kind;
  if (getField(object, "spec", "template", "spec", "source", "git", "repository")) return "ReleaseSet";
  return getField(object, "spec", "source", "git", "repository") ? "Release" : undefined;
}

/** Whether the object is a parent whose children can have the cluster of the Release. */
function mayAddPeers({ metadata, spec }: Unstructured, release: Release): boolean {
  if (!getField(spec, "hub") || metadata.namespace !== release.metadata.namespace) return false;
  return getField(spec, "hub", "scope") === "Fleet" || getField(spec, "cluster", "name") === release.spec.cluster.name;
}

function sharesHub(manifest: Unstructured, release: Release): boolean {
  return Boolean(release.spec.hub && getField(manifest, "spec", "hub"));
}

async function listUnapplied(
  ctx: Context,
  parent: Release,
  children: readonly Unstructured[],
  existing: ReadonlyMap<string, Release>,
): Promise<(Release | undefined)[]> {
  const { release, peers } = ctx;
  const futures: Release[] = [];
  for (const child of children) {
    if (child.metadata.namespace !== release.metadata.namespace && !sharesHub(child, release)) continue;
    const found = child.kind === "ReleaseSet"
      ? await readSet(ctx, child)
      : await readRelease(ctx, child, existing.get(keyOf(child)));
    // The parent stands for a child whose manifest is invalid.
    futures.push(...found ?? [parent]);
  }
  return futures.filter(({ spec }) => !spec.source.chart).flatMap((future) => {
    // Expressions in a set's template can select any source, folder and namespace.
    if (hasExpression(future.spec.source.oci ?? getSourceRef(future))) return [undefined];
    if (!peers.sourceOverlap(release, future)) return peers.lacksRepository(future, release) ? [future] : [];
    return future.spec.hub || hasExpression(describeSearch(future)) ? [undefined] : [future];
  });
}

async function readRelease(
  { release, client }: Context,
  manifest: Unstructured,
  known?: Release,
): Promise<Release[] | undefined> {
  const isNear = getField(manifest["spec"], "cluster", "name") === release.spec.cluster.name ||
    mayAddPeers(manifest, release) || sharesHub(manifest, release);
  if (!isNear || known === release) return [];
  const spec = releaseSpec.safeParse(manifest["spec"]).data;
  if (!spec) return undefined;
  const future = { metadata: manifest.metadata, spec } as Release;
  const live = known ?? await ignoreNotFound(client.get<Release>(RELEASES, manifest.metadata));
  return live && equalJson(describeSearch(live), describeSearch(future)) ? [] : [future];
}

async function readSet({ release, peers, client }: Context, manifest: Unstructured): Promise<Release[] | undefined> {
  const spec = releaseSetSpec.safeParse(manifest["spec"]).data;
  const future = { metadata: manifest.metadata, spec } as ReleaseSet;
  if (!spec) return undefined;
  if (peers.sets?.excludes(future, release)) return [];
  const live = await ignoreNotFound(client.get<ReleaseSet>(RELEASE_SETS, manifest.metadata));
  const describe = (set: ReleaseSet): unknown[] => [
    set.spec.clusters,
    set.spec.items ?? null,
    set.spec.where ?? "",
    listTemplates(set, release).map(describeSearch),
  ];
  return live && equalJson(describe(live), describe(future)) ? [] : listTemplates(future, release);
}

/** Returns the set's template, also with the source of each override, as Releases on the cluster of `peer`. */
export function listTemplates({ metadata, spec: { template, overrides = [] } }: ReleaseSet, peer: Release): Release[] {
  const sources = [template.spec.source];
  for (const { spec } of overrides.filter(({ spec }) => spec?.["source"])) {
    const merged = mergePatch(cloneJson(template.spec.source as JsonObject), cloneJson(spec!["source"] as JsonObject));
    const { data } = TEMPLATE_SOURCE.safeParse(merged);
    if (data) sources.push(data);
  }
  // An override can change the namespace and the renderer, so that the names in the files say nothing.
  const render = { ...overrides.length > 0 && { substitute: {} }, ...template.spec.render };
  return sources.map((source) =>
    ({ metadata, spec: { ...template.spec, cluster: peer.spec.cluster, source, render } }) as Release
  );
}

/** Returns the settings that decide which objects a Release can have. */
function describeSearch({ spec: { source, render } }: Release): unknown[] {
  return [source, render.targetNamespace ?? "", hasTemplates(render)];
}

function hasExpression(value: unknown): boolean {
  return JSON.stringify(value).includes("${{");
}
