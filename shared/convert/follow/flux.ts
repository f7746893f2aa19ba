/** Converts what Flux reaches from its first Kustomizations. @module */
import { equalJson, isObject, type JsonObject } from "../../base/json/mod.ts";
import { getField, getItems } from "../../base/json_fields/mod.ts";
import { DELETE_PATCH } from "../../render/pipeline/mod.ts";
import type { Checkout } from "../checkout.ts";
import type { Spec } from "../conversion.ts";
import { ConversionError } from "../fields.ts";
import { describeAssumption, readController, reduceController } from "../flux/controllers.ts";
import { Converter } from "../flux/convert.ts";
import { toToolNode } from "../flux/deletion.ts";
import { createDropPatch } from "../flux/drop_patch.ts";
import { readBranch, toSourcePath } from "../flux/locate.ts";
import { deploys, FLUX_NAMESPACE, FluxCluster, FluxNode, isFluxObject } from "../flux/objects.ts";
import { addConfig, type Substituted } from "../flux/variables.ts";
import { type Applied, type BuildMemory, Walker } from "../flux/walker.ts";
import { getNamespacedName, getObjectKey, type InputObject } from "../objects.ts";
import type { ArtifactCheckout } from "./artifact_checkout.ts";
import { listLastReleases, type NameRelease } from "./assemble.ts";
import { restrictTakeovers } from "./flux_blockers.ts";
import { keepDeployedSettings } from "./flux_deployed.ts";
import { hidePrivateConfigMaps } from "./flux_private_config.ts";
import type { Following, Outline } from "./following.ts";
import { Takeovers } from "./takeover.ts";

/** Longer values of a ConfigMap are files, not variables. */
const MAX_VARIABLE_LENGTH = 512;
const ENTRY = `Kustomization ${FLUX_NAMESPACE}/${FLUX_NAMESPACE}`;
/**
 * The HelmRelease settings that Convoy does not reproduce, but that need no warning. They affect only the retries,
 * timeouts and cleanup after a failure, or only the first install. Any other setting that Convoy does not reproduce is
 * reported as a difference from Flux.
 */
const HARMLESS_SETTINGS: ReadonlySet<string> = new Set([
  "cleanupOnFail",
  "spec.install.crds",
  "spec.install.remediation",
  "spec.install.remediation.remediateLastFailure",
  "spec.install.remediation.retries",
  "spec.install.timeout",
  "spec.rollback.timeout",
  "spec.upgrade.remediation",
]);

/** By the objects of a build, which later commits reuse. */
const outlines = new WeakMap<Substituted[], Outline>();

export async function followFlux(following: Following): Promise<NameRelease> {
  const { checkout, external, report } = following;
  const cluster = new FluxCluster(following.options.cluster);
  cluster.inventsVariables = following.root.isOffline === true;
  if (following.root.isOffline) cluster.offline = following.root;
  const artifacts = new Map<FluxNode | undefined, Checkout | undefined>();
  cluster.findFollowed = ({ kind, key, spec }) => {
    const entry = cluster.nodes.get(ENTRY);
    if (kind === "OCIRepository" && entry?.spec.has("sourceRef.name") && key === readSourceKey(entry)) {
      return artifacts.getOrInsertComputed(entry, () => openArtifact(checkout as ArtifactCheckout, entry));
    }
    const branch = kind === "GitRepository" ? readBranch(spec.at("ref")) : undefined;
    return branch && following.isFollowed(String(spec.peek("url")), branch) ? checkout : undefined;
  };
  const memory: BuildMemory = {
    // A recalled build is an outline already.
    remember: (node, applied) => following.remember(node, applied.files ? toOutline(applied) : applied),
    recall: (node) => following.recall(node),
    checkBuild: (node) => following.refusals.checkBuild(node),
  };
  const walker = new Walker([checkout], memory, following.clock);
  for (const input of external) {
    addConfig(cluster, input.object);
    readController(cluster, input.object);
    const node = new FluxNode(input, cluster);
    if (cluster.configs.has(node.key)) cluster.externalConfigs.add(node.key);
    if (!isFluxObject(input.object)) continue;
    // The repository's own definition of a source replaces this one.
    (deploys(node) ? cluster.nodes : cluster.spareSources).set(node.key, node);
  }
  const roots: FluxNode[] = [];
  for (const node of [...cluster.nodes.values()].filter(({ kind }) => kind === "Kustomization")) {
    const own = await walker.findOwnDefinition(node);
    cluster.nodes.set(node.key, own);
    roots.push(own);
  }
  await walker.walk(roots);
  for (const [key, node] of cluster.nodes) following.tree.set(key, toToolNode(node));
  const nameRelease = ({ object }: InputObject): string | undefined => {
    const { namespace, name } = getNamespacedName(object);
    if (object.kind === "HelmRelease") return following.createName(name, namespace || "default");
    if (object.kind !== "Kustomization") return undefined;
    return following.createName(name, ...namespace === FLUX_NAMESPACE ? [] : [namespace || "default", "ks"]);
  };
  keepAutomationSources(cluster);
  const takeovers = new Takeovers(following.root.settings, undefined);
  const converter = new Converter(following, {
    isObserved: ({ key }) => !takeovers.decide(key).isWanted,
    hasOwned: (node, object) => hasOwned(following, node, object),
    nameRelease: (node) => nameRelease(node)!,
    explainFailure: ({ key }) => report.all.get(key)?.error,
    recallRender: (node) => recallRender(following, node),
  });
  await converter.convertNodes(cluster);
  converter.reportOthers(cluster);
  restrictTakeovers(following, cluster);
  keepDeployedSettings(following, takeovers);
  for (const outcome of report.all.values()) {
    outcome.differences = outcome.differences.filter((text) => !HARMLESS_SETTINGS.has(text.split(":")[0]!));
    hidePrivateConfigMaps(following, outcome, cluster);
  }
  const artifact = artifacts.get(cluster.nodes.get(ENTRY));
  if (artifact && !cluster.offline) {
    report.general.push(
      `the entry point's OCI artifact is taken to have the content of "${
        artifact.describe("")
      }". The Releases read the ` +
        "published artifact, so a plan shows only the changes of Flux objects",
    );
  }
  const assumption = describeAssumption(cluster);
  if (assumption) report.general.push(assumption);
  return nameRelease;
}

function readSourceKey(node: FluxNode): string {
  return node.readReference(node.spec.at("sourceRef"), "GitRepository");
}

/** An OCI artifact is often built from a subfolder, to which all paths are then relative. The shallowest one counts. */
function openArtifact(checkout: ArtifactCheckout, { spec }: FluxNode): Checkout | undefined {
  const path = toSourcePath(String(spec.peek("path") ?? ""));
  if (checkout.isFolder(path)) return checkout;
  const [folder] = checkout.listFiles("").filter((file) => file.path.includes(`/${path}/`))
    .map((file) => file.path.slice(0, file.path.indexOf(`/${path}/`)))
    .sort((a, b) => a.split("/").length - b.split("/").length);
  return folder === undefined ? undefined : checkout.open(folder);
}

/** Image automation keeps running, so a Release applies the GitRepository through which it commits. */
function keepAutomationSources({ others, nodes }: FluxCluster): void {
  for (const automation of [...others.values()].filter(({ kind }) => kind === "ImageUpdateAutomation")) {
    const namespace = automation.spec.peek("sourceRef.namespace") || automation.namespace;
    const holder = nodes.get(`GitRepository ${namespace}/${automation.spec.peek("sourceRef.name")}`)?.parent;
    if (!holder?.content || holder.content.hasRepositories) continue;
    const repositories = holder.children.filter(({ kind }) => kind === "GitRepository").map(({ object }) => object);
    holder.content.hasRepositories = true;
    holder.content.objects.push(...repositories);
    holder.content.folder?.objects.push(...repositories);
  }
}

function hasOwned(following: Following, node: FluxNode, object: JsonObject): boolean {
  const [last] = listLastReleases(following.root, node);
  const { target } = createDropPatch(node, object);
  const key = getObjectKey(object);
  return last !== undefined &&
    following.recall(node)?.objects.some((one) => getObjectKey(one.object) === key) === true &&
    !getItems(last, "spec", "render", "kustomize", "patches")
      .some((one) => one.patch === DELETE_PATCH && equalJson(one.target, target));
}

/** An outline has no values, so a HelmRelease that was not converted before stays so. */
function recallRender({ root }: Following, node: FluxNode): Spec {
  const [last] = listLastReleases(root, node);
  if (last && !getField(last, "spec", "convertedFrom", "error")) return getField(last, "spec", "render") as Spec;
  const cause = `it was not converted when ${node.parent!.key} last applied it`;
  throw new ConversionError(`${cause}, and its values are unknown until that is resumed or repaired`);
}

/** Keeps what the conversion of other objects depends on. */
function toOutline({ objects, skipped, files = new Set() }: Applied): Outline {
  return outlines.getOrInsertComputed(objects, () => ({
    skipped,
    paths: [...files],
    objects: objects.map(({ object, location, notes, problem }) => ({
      object: reduce(object),
      location,
      ...isFluxObject(object) && notes?.length ? { notes } : {},
      ...problem && { problem },
    })),
  }));
}

function reduce(object: JsonObject): JsonObject {
  const { apiVersion, kind, metadata, spec, data, stringData, sops } = object;
  if (isFluxObject(object)) {
    if (kind !== "HelmRelease" || !isObject(spec)) return object;
    return { ...object, spec: { ...spec, values: null, ...reduceController(object) } };
  }
  const { name, namespace, labels } = metadata as JsonObject;
  const identity = { apiVersion, kind, metadata: { name, namespace, labels } } as JsonObject;
  if (kind === "ImageUpdateAutomation") {
    return { ...identity, spec: { sourceRef: getField(spec, "sourceRef") ?? null } };
  }
  const settings = reduceController(object);
  if (kind !== "ConfigMap" && kind !== "Secret") return settings ? { ...identity, spec: settings } : identity;
  const entries = [data, stringData].filter(isObject).flatMap((map) => Object.entries(map)).map(([key, value]) => {
    const isKept = kind === "ConfigMap" && !sops && String(value).length <= MAX_VARIABLE_LENGTH;
    // A value with a variable counts as one that only the cluster has.
    return [key, isKept ? value : "${}"];
  });
  return { ...identity, data: Object.fromEntries(entries) };
}
