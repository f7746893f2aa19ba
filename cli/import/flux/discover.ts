/** Determines which Flux objects are on which cluster. @module */
import { dirname, join, relative, resolve } from "../../../shared/base/paths/mod.ts";
import { getField } from "../../../shared/base/json_fields/mod.ts";
import { isObject, type JsonObject, stringifyJson } from "../../../shared/base/json/mod.ts";
import { tryDecodeText } from "../../../shared/base/text/mod.ts";
import { UsageError } from "../../common/output.ts";
import { type Checkout, isWithin } from "../../../shared/convert/checkout.ts";
import { getGroupKind, getNamespacedName, type InputObject } from "../../../shared/convert/objects.ts";
import type { Importer } from "../importer.ts";
import type { Input } from "../input.ts";
import { linkAppliedObjects } from "./applied.ts";
import { buildLikeFlux, findKustomization } from "../../../shared/convert/flux/build.ts";
import { readController } from "../../../shared/convert/flux/controllers.ts";
import { type EntryPoint, findEntryPoints, getClusterName } from "./entry_points.ts";
import { createIgnoreCheck } from "../../../shared/convert/flux/ignore.ts";
import { toSourcePath } from "../../../shared/convert/flux/locate.ts";
import {
  deploys,
  FLUX_NAMESPACE,
  FluxCluster,
  FluxNode,
  isFluxObject,
  OTHER_KINDS,
} from "../../../shared/convert/flux/objects.ts";
import { addConfig } from "../../../shared/convert/flux/variables.ts";
import { findProblem, Walker } from "../../../shared/convert/flux/walker.ts";
import { Listings } from "../listings.ts";

/** @throws UsageError if --cluster does not select one of several clusters */
export async function discover(
  { input, options, report }: Pick<Importer, "input" | "options" | "report">,
): Promise<FluxCluster[]> {
  const walker = new Walker(input.checkouts);
  const paths = options.filename ?? [];
  const ignored = await listIgnored(input, paths);
  const patchFiles = listPatchFiles(input.objects);
  const all = input.objects.filter(({ object, file }) => isFluxObject(object) && !patchFiles.has(file!));
  const written = all.filter((object) => !ignored.has(object));
  // A source in an ignored file may have been applied by hand, but it never displaces another.
  const keys = new Set(written.map(getId));
  const spare = all.filter((o) => !ignored.has(o) || !keys.has(getId(o)));
  const entries = await dropNestedEntries(await findEntryPoints(input, paths, ignored), written, input.checkouts);
  const selected = entries.length > 1 ? options.cluster?.split("/").at(-1) : undefined;
  if (selected && !entries.some((entry) => getClusterName(entry) === selected)) {
    const names = entries.map(getClusterName).join(", ");
    throw new UsageError(`Cannot use --cluster ${options.cluster}: select one of the repository's clusters (${names})`);
  }
  const clusters: FluxCluster[] = [];
  for (const entry of entries.filter((entry) => !selected || getClusterName(entry) === selected)) {
    const name = getClusterName(entry);
    const cluster = new FluxCluster(options.cluster ?? name, entries.length > 1 ? name : undefined);
    addSpareSources(cluster, spare);
    const problem = await findProblem(async () => await walker.walk([await createRoot(entry, cluster)]));
    if (!input.checkouts.some((checkout) => checkout === entry.checkout)) {
      const text = `its OCI artifact is taken to have the content of ${entry.checkout.describe("")}`;
      cluster.find(cluster.bootstrap?.source ?? "")?.notes.push(text);
    }
    if (problem) report.addUnreadable(`Cannot build ${entry.checkout.describe(entry.path)}: ${problem}`);
    if (entry.isGuessed) {
      const text = `${
        entry.checkout.describe(entry.path)
      } is assumed to be the top folder that Flux applies to a cluster, with prune and without patches`;
      report.addReminder(text, "Deployment", name);
    }
    // Flux may be installed from files that no Kustomization applies.
    const installs = cluster.flags
      ? []
      : input.objects.filter(({ file }) =>
        entries.length === 1 || isWithin(file ?? "", resolve(entry.checkout.root, entry.path)) ||
        !file?.startsWith(`${entry.checkout.root}/`)
      );
    for (const { object } of installs) readController(cluster, object);
    clusters.push(cluster);
  }
  if (selected) {
    report.addReminder(`only the objects that Flux deploys to cluster ${selected} were read`, "Minor");
    return clusters;
  }

  const rest = new FluxCluster(entries.length > 1 ? "unassigned" : clusters[0]?.target ?? options.cluster);
  rest.isUnreached = entries.length > 0;
  rest.bootstrap = clusters[0]?.bootstrap;
  addSpareSources(rest, spare);
  for (const node of clusters.flatMap(({ nodes }) => [...nodes.values()])) {
    if (!deploys(node)) rest.spareSources.set(node.key, node);
  }
  const fetched = input.objects.filter((object) => !ignored.has(object));
  for (const { object } of fetched) {
    if (!rest.isUnreached) addConfig(rest, object);
    readController(rest, object);
  }
  const isLeft = ({ file }: InputObject): boolean => !walker.reachedFiles.has(file!);
  for (const object of all.filter((object) => ignored.has(object) && isLeft(object))) {
    report.addNote(object, "it was skipped, because .sourceignore excludes its file");
  }
  const left: InputObject[] = [];
  const files = new Map<FluxNode, string>();
  for (const object of written.filter(isLeft)) {
    if (!rest.isUnreached || !isFragment(object.object)) left.push(await withNamespace(object, input.checkouts));
    else report.addNote(object, "it was skipped, because it has no source and no cluster's Kustomizations include it");
  }
  // A folder that a Kustomization names is deployed, even if it could not be built here.
  const targets = written.flatMap(({ object }) => input.checkouts.flatMap((one) => resolveFolder(one, object) ?? []));
  const listings = new Listings(input.objects, (object) => isFluxObject(object) && deploys(object), [
    ...paths,
    ...targets,
  ]);
  const add = (object: InputObject): FluxNode[] => {
    const node = new FluxNode(object, rest);
    const existing = rest.nodes.get(node.key);
    if (existing) {
      report.addFailure(object, `${existing.location} has an object of the same name: import one cluster at a time`);
      return [];
    }
    if (!input.isLive && stringifyJson(object.object).includes("${")) {
      node.notes.push("no Kustomization in the input applies it, so ${…} was not substituted");
    }
    rest.nodes.set(node.key, node);
    if (!object.file || object.object.status) return [node];
    files.set(node, object.file);
    const deployed = input.checkouts.flatMap((checkout) => resolveFolder(checkout, node.object) ?? []);
    node.omission = listings.explainOmission(object.file, deployed);
    return [node];
  };
  const kustomizations = left.filter(({ object }) => object.kind === "Kustomization");
  const nested = await listNestedFiles(kustomizations, rest, input.checkouts);
  await walker.walk(kustomizations.filter(({ file }) => !nested.has(file!)).flatMap(add));
  const isRoot = new Set(kustomizations.filter(({ file }) => !nested.has(file!)));
  const loose = left.filter((object) => isLeft(object) && !isRoot.has(object)).flatMap(add);
  await walker.walk(loose.filter(({ kind }) => kind === "Kustomization"));
  linkUnbuiltFolders(rest, files, input.checkouts);
  for (const object of fetched.filter(isLeft)) {
    if (patchFiles.has(object.file!) || !OTHER_KINDS.includes(getGroupKind(object.object))) continue;
    const node = new FluxNode(await withNamespace(object, input.checkouts), rest);
    if (!rest.others.has(node.key)) rest.others.set(node.key, node);
    else report.addOutOfScope(node, `${rest.others.get(node.key)!.location} has an object of the same name`);
  }
  report.mask(linkAppliedObjects(rest, input.objects));
  return [...clusters, rest];
}

function getId({ object }: InputObject): string {
  return `${object.kind} ${getNamespacedName(object).namespace}/${getNamespacedName(object).name}`;
}

/** Returns the objects that `.sourceignore` excludes, unless an argument of -f names an excluded path with them. */
async function listIgnored({ objects, checkouts }: Input, paths: readonly string[]): Promise<Set<InputObject>> {
  const isIgnored = createIgnoreCheck(checkouts);
  const ignored = new Set<InputObject>();
  const requested: string[] = [];
  for (const path of paths) if (await isIgnored(resolve(path))) requested.push(resolve(path));
  for (const object of objects) {
    const { file } = object;
    if (file && !requested.some((path) => isWithin(file, path)) && await isIgnored(file)) ignored.add(object);
  }
  return ignored;
}

/** Returns the absolute folder that a Kustomization's path has in a checkout. */
function resolveFolder({ root }: Checkout, object: JsonObject): string | undefined {
  const path = getField(object, "spec", "path");
  return object.kind === "Kustomization" && typeof path === "string"
    ? resolve(join(root, toSourcePath(path)))
    : undefined;
}

/** Removes the guessed entry points that are part of another cluster's tree. */
async function dropNestedEntries(
  entries: EntryPoint[],
  written: readonly InputObject[],
  checkouts: readonly Checkout[],
): Promise<EntryPoint[]> {
  for (const entry of entries.filter(({ isGuessed }) => isGuessed)) {
    const folder = resolve(entry.checkout.root, entry.path);
    // With kubeConfig, the folder goes to another cluster, which has its own Flux.
    const users = written.filter(({ object, file }) =>
      file && !isWithin(file, folder) && !getField(object, "spec", "kubeConfig") &&
      isWithin(resolveFolder(entry.checkout, object) ?? "", folder)
    );
    if (users.length === 0) continue;
    const walker = new Walker(checkouts);
    const others = entries.filter((other) => other !== entry);
    for (const other of others) {
      const cluster = new FluxCluster(undefined);
      addSpareSources(cluster, written);
      await findProblem(async () => await walker.walk([await createRoot(other, cluster)]));
    }
    const isReached = ({ file }: InputObject): boolean => walker.reachedFiles.has(file!);
    const isPath = users.some((user) => isReached(user) && resolveFolder(entry.checkout, user.object) === folder);
    if (isPath || written.filter(({ file }) => isWithin(file ?? "", folder)).every(isReached)) entries = others;
  }
  return entries;
}

/** Assigns objects to a Kustomization by their files if its folder was not built, so that its `suspend` covers them. */
function linkUnbuiltFolders(cluster: FluxCluster, files: Map<FluxNode, string>, checkouts: readonly Checkout[]): void {
  const isAtOrBelow = (node: FluxNode | undefined, top: FluxNode): boolean =>
    node !== undefined && (node === top || isAtOrBelow(node.creator, top));
  const unbuilt = [...cluster.nodes.values()].filter(({ content }) => !content)
    .flatMap((node) => checkouts.map((checkout) => ({ node, checkout, folder: resolveFolder(checkout, node.object) })))
    .filter(({ checkout, folder }) => folder && folder !== checkout.root)
    .sort((a, b) => b.folder!.length - a.folder!.length);
  for (const [child, file] of files) {
    child.creator = unbuilt.find(({ node, folder }) => isWithin(file, folder!) && !isAtOrBelow(node, child))?.node;
  }
}

/** Whether an object can only be a patch, or needs one. */
function isFragment(object: JsonObject): boolean {
  const paths = [["sourceRef"], ["chartRef"], ["chart", "spec", "sourceRef"], ["chart", "spec", "url"]];
  return deploys(object) && !paths.some((path) => getField(object, "spec", ...path));
}

/** Returns the Kustomization that applies an entry point. If the folder does not contain it, it is implied. */
async function createRoot({ checkout, path, root, source }: EntryPoint, cluster: FluxCluster): Promise<FluxNode> {
  const { objects } = await buildLikeFlux({ checkout, path, ignore: findKustomization(checkout, path) ? [] : [".*"] });
  const found = objects.find(({ object }) =>
    isFluxObject(object) && object.kind === "Kustomization" && getNamespacedName(object).name === root
  );
  const metadata = { name: source ? getNamespacedName(source.object).name : root, namespace: FLUX_NAMESPACE };
  const spec = { path, prune: true, sourceRef: { kind: source?.object.kind ?? "GitRepository", name: metadata.name } };
  const implied = { apiVersion: "kustomize.toolkit.fluxcd.io/v1", kind: "Kustomization", metadata, spec };
  const node = new FluxNode(found ?? { object: implied, location: checkout.describe(path) }, cluster);
  node.isImplied = !found;
  cluster.nodes.set(node.key, node);
  cluster.bootstrap = { checkout, source: node.readReference(node.spec.at("sourceRef")) };
  if (source) {
    const sourceNode = Object.assign(new FluxNode(source, cluster), { isImplied: true });
    cluster.nodes.set(sourceNode.key, sourceNode);
  }
  return node;
}

/** Adds the sources that are defined once and need no variables, for references that the tree does not resolve. */
function addSpareSources(cluster: FluxCluster, objects: readonly InputObject[]): void {
  const sources = objects.filter(({ object }) => !deploys(object) && !stringifyJson(object).includes("${"));
  for (const [key, nodes] of Map.groupBy(sources.map((object) => new FluxNode(object, cluster)), ({ key }) => key)) {
    if (nodes.length === 1) cluster.spareSources.set(key, nodes[0]!);
  }
}

/** Returns the files of the objects that any of these Kustomizations applies, other than its own. */
async function listNestedFiles(
  kustomizations: readonly InputObject[],
  like: FluxCluster,
  checkouts: readonly Checkout[],
): Promise<Set<string>> {
  const nested = new Set<string>();
  for (const object of kustomizations.filter(({ file }) => file)) {
    if (nested.has(object.file!)) continue;
    const cluster = Object.assign(new FluxCluster(undefined), like, {
      nodes: new Map(),
      others: new Map(),
      configs: new Map(),
    });
    const walker = new Walker(checkouts);
    const node = new FluxNode(object, cluster);
    cluster.nodes.set(node.key, node);
    await walker.walk([node]);
    for (const file of walker.reachedFiles) if (file !== object.file) nested.add(file);
  }
  return nested;
}

/** Returns the files that a kustomization lists as patches. Their objects are fragments. */
function listPatchFiles(objects: readonly InputObject[]): Set<string> {
  const files = new Set<string>();
  for (const { object, file } of objects) {
    if (!file || !String(object.apiVersion).startsWith("kustomize.config.k8s.io/")) continue;
    for (const patch of [object.patches, object.patchesStrategicMerge].filter(Array.isArray).flat()) {
      const path = isObject(patch) ? patch.path : patch;
      if (typeof path === "string") files.add(resolve(dirname(file), path));
    }
  }
  return files;
}

/** Gives an object the namespace of the closest kustomization that sets one. */
async function withNamespace(input: InputObject, checkouts: readonly Checkout[]): Promise<InputObject> {
  const checkout = checkouts.find(({ root }) => input.file?.startsWith(`${root}/`));
  if (!checkout || getNamespacedName(input.object).namespace || !isObject(input.object.metadata)) return input;
  for (let folder = relative(checkout.root, input.file!); folder !== ".";) {
    folder = dirname(folder);
    const data = await findKustomization(checkout, folder)?.read();
    const namespace = /^namespace: *["']?([a-z0-9-]+)/m.exec((data && tryDecodeText(data)) ?? "")?.[1];
    if (namespace) return { ...input, object: { ...input.object, metadata: { ...input.object.metadata, namespace } } };
  }
  return input;
}
