/**
 * Finds the entry points of Argo CD, which are the files, overlays and charts that someone applies by hand, and groups
 * them by cluster.
 * @module
 */
import { posix } from "node:path";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import { asStrings, getObject, getString, objectItems } from "../../../shared/base/json_fields/mod.ts";
import { IN_CLUSTER } from "../../../shared/convert/argocd/clusters.ts";
import { getConfigurationType, GROUP, isReplaced } from "../../../shared/convert/argocd/kinds.ts";
import { createName } from "../../../shared/convert/names.ts";
import { getNamespacedName, type InputObject } from "../../../shared/convert/objects.ts";
import { ArgoGraph, isDeployer, listUses } from "./argocd_graph.ts";
import {
  CLONE_BRANCH,
  CLONE_URL,
  type EntryPoint,
  type Installation,
  listDistinctWords,
  SIDES,
  type Sides,
} from "./entry_point.ts";
import { contains, createActivityTest, getFolder, type Repository } from "./repository.ts";

const NAMESPACE = "argocd";
const DESTINATION = /^ {2}destination:\n(?: {4}.*\n)*? {4}namespace: *["']?([a-z0-9-]+)["']?\s*$/m;
const TEMPLATE_NAME = /^kind: Application\w*\s+metadata:\n(?:[ {].*\n)*? {2}name: *["']?(.*?)["']?\s*$/gm;

interface Start {
  /** The path of the entry point: a file, an overlay's folder, a chart's folder or a chart's values file. */
  path: string;
  /** The nodes of the ArgoGraph that the entry point applies directly. */
  nodes: string[];
  /**
   * The `spec.source` of the generated Application that stands for `kubectl apply` or `helm install` of the entry
   * point.
   */
  source?: JsonObject;
  /** Objects that are used instead of a generated Application, because they apply themselves or are not in Git. */
  objects?: JsonObject[];
  /** For a chart, the namespace of its Helm release. */
  target?: string | undefined;
}

interface Side extends Start {
  /** All nodes that the entry point applies, directly or through its Applications. */
  reached: Set<string>;
  /** The objects of those nodes, as they are written. */
  written: JsonObject[];
  /**
   * Keys of the Applications and ApplicationSets that the entry point reaches, mostly their kind and name. Two entry
   * points that share a key must belong to different clusters.
   */
  keys: Set<string>;
}

type Pair = { path: string } & Partial<Sides<Side>>;

/**
 * Returns one installation of Argo CD for each cluster that the repository has entry points for.
 * @param given the objects of `--with`, which are not in Git
 * @param mentioned the paths that the change edits or the user selects
 */
export function findArgoCd(
  repositories: Sides<Repository>,
  given: readonly InputObject[],
  mentioned: readonly string[],
): Installation[] {
  const graphs = { base: new ArgoGraph(repositories.base), merged: new ArgoGraph(repositories.merged) };
  const givenStarts = given.filter(({ object }) => isDeployer(object))
    .map(({ object, location }): Start => ({ path: location, nodes: [], objects: [object] }));
  const external = given.map(({ object }) => object)
    .filter((object) => !isDeployer(object) && (isReplaced(object) || getConfigurationType(object)));
  const isWanted = (overlay: string): boolean =>
    SIDES.every((side) => graphs[side].overlays.has(overlay)) && mentioned.some((path) => contains(overlay, path));
  const pairs = pairStarts(graphs, givenStarts, isWanted);
  const listSides = (pair: Pair): Side[] => SIDES.flatMap((side) => pair[side] ?? []);
  const { deploying = [], configuring = [] } = Object.groupBy(
    pairs,
    (pair) => listSides(pair).some(({ keys }) => keys.size > 0) ? "deploying" : "configuring",
  );
  const groups = groupByCluster(deploying);
  return [...groups].map(([name, members]) => {
    const isOwn = ({ path }: Pair): boolean => (findGroup(groups.keys(), path) ?? name) === name;
    const settings = configuring.filter(isOwn);
    const written = [...members, ...settings].flatMap(listSides).flatMap(({ written }) => written);
    const namespace = written.filter(isDeployer).map((one) => getNamespacedName(one).namespace).find(Boolean) ??
      SIDES.flatMap((side) =>
        members.flatMap((pair) => pair[side]?.nodes ?? []).map((node) => graphs[side].findNamespace(node))
      )
        .find(Boolean) ??
      NAMESPACE;
    const taken = new Set(written.map((object) => getNamespacedName(object).name));
    const toEntryPoint = (pair: Pair): EntryPoint => createEntryPoint(pair, namespace, taken);
    const entryPoints = members.map(toEntryPoint);
    const others = settings.map(toEntryPoint);
    return {
      tool: "ArgoCD",
      name,
      entryPoints,
      appliers: [...entryPoints, ...others].flatMap(({ applier, paths }) =>
        applier ? { name: applier, path: paths[0] || ".", lacksValues: lacksValues(graphs.base, paths[0]!) } : []
      ),
      settings: Object.fromEntries(
        SIDES.map((side) => [side, [...others.flatMap(({ objects }) => objects[side] ?? []), ...external]]),
      ),
      uses: SIDES.flatMap((side) =>
        members.flatMap((pair) => pair[side] ?? []).flatMap(({ objects = [], reached }) => [
          ...listUses(objects),
          ...[...reached].flatMap((node) => graphs[side].listUses(node)),
        ])
      ),
    };
  });
}

/**
 * Pairs the entry points of the base commit with those of the working tree. If the change breaks an entry point or
 * removes an application from it, the files that it no longer reaches do not become new entry points.
 */
function pairStarts(graphs: Sides<ArgoGraph>, given: readonly Start[], isWanted: (overlay: string) => boolean): Pair[] {
  const [base, merged] = SIDES.map((side) => selectOutermost(graphs[side], given, isWanted)) as [Side[], Side[]];
  const pairs = new Map<string, Pair>(base.map((side) => [side.path, { path: side.path, base: side }]));
  const known = new Set(base.flatMap(({ reached }) => [...reached]));
  for (const side of merged) {
    const pair = pairs.get(side.path);
    if (pair) pair.merged = side;
    else if (!known.has(side.path)) pairs.set(side.path, { path: side.path, merged: side });
  }
  const adopted = new Set([...pairs.values()].flatMap(({ merged }) => [...merged?.reached ?? []]));
  for (const pair of pairs.values()) {
    const { path, base, merged } = pair;
    const { repository, files } = graphs.merged;
    const isEmptied = !files.has(path) && graphs.base.files.has(path) && !repository.texts.get(path)?.isBroken;
    if (base && !merged && repository.has(path) && !isEmptied && !adopted.has(path)) pair.merged = base;
  }
  // A template, or a file that was broken before the change, cannot be applied.
  const isBroken = (side: Side | undefined, graph: ArgoGraph): boolean => !!graph.files.get(side?.path ?? "")?.isBroken;
  for (const pair of pairs.values()) {
    const [before, after] = SIDES.map((side) => graphs[side].files.get(pair.path));
    if (!isBroken(pair.merged, graphs.merged)) continue;
    if (pair.base?.objects && !before?.isBroken) pair.merged = pair.base;
    else if (before?.isBroken !== false && after!.text.includes("{{")) pairs.delete(pair.path);
  }
  return [...pairs.values()];
}

function selectOutermost(graph: ArgoGraph, given: readonly Start[], isWanted: (overlay: string) => boolean): Side[] {
  const applied = graph.listBelow([...graph.files.keys(), ...graph.charts.keys()])
    .union(new Set(given.flatMap(({ objects = [] }) => objects).flatMap((object) => graph.listRendered(object))));
  const used = [...graph.overlays].filter(([one]) => !isOptional(graph, one) || isWanted(one) || applied.has(one));
  const included = new Set(used.flatMap(([one]) => [...graph.repository.listKustomized(one)]));
  const commented = graph.overlays.size > 0 ? graph.repository.listCommented() : [];
  const toFolder = (path: string): string => path || ".";
  const files = [...graph.files.keys()].map((path): Start => {
    const source = { path: toFolder(getFolder(path)), directory: { include: posix.basename(path) } };
    return { path, nodes: [path], source };
  });
  const overlays = used
    .filter(([folder]) => graph.repository.findKustomization(folder)!.objects[0]?.kind !== "Component")
    .map(([path, nodes]): Start => ({ path, nodes, source: { path: toFolder(path) } }));
  const charts = [...graph.charts.keys()].filter((chart) => !selectsEnvironment(graph, chart))
    .map((path): Start => ({ path, nodes: [path], source: { path: toFolder(path) } }));
  const found = [...files, ...overlays, ...charts].filter(({ path }) => !included.has(path));
  const isActive = createActivityTest([...given.map(() => ""), ...found.map(({ path }) => path)]);
  const candidates = [...given, ...found.filter(({ path }) => isActive(path))]
    .map((start) => ({ start, side: describe(graph, start) }));

  const reachers = new Map<string, Side[]>();
  for (const { side } of candidates) for (const node of side.reached) reachers.getOrInsert(node, []).push(side);
  const isAbove = (upper: Side, lower: Side): boolean =>
    upper.reached.has(lower.path) && (!lower.reached.has(upper.path) || upper.path < lower.path);
  return candidates.filter(({ side }) => !reachers.get(side.path)?.some((one) => one !== side && isAbove(one, side)))
    .map(({ side }) => side).filter((side) =>
      side.objects || !(commented.some((path) => contains(path, side.path)) || isUnlisted(graph, side))
    ).flatMap((side) => graph.charts.has(side.path) ? listEnvironments(graph, side) : [preferOwn(graph, side)]);
}

function describe(graph: ArgoGraph, start: Start): Side {
  const first = [...start.nodes, ...start.objects?.flatMap((object) => graph.listRendered(object)) ?? []];
  const reached = new Set([start.path, ...first, ...graph.listBelow(first)]);
  const written = [...start.objects ?? [], ...[...reached].flatMap((node) => graph.listObjects(node))];
  const keys = new Set(written.filter(isDeployer).map((object) => `${object.kind} ${getNamespacedName(object).name}`));
  for (const node of reached) {
    for (const { text } of graph.charts.get(node) ?? []) {
      keys.add(node);
      // Replace template expressions with `*`, so a name that is only a parameter equals any other such name.
      for (const [, name] of text.matchAll(TEMPLATE_NAME)) keys.add(`Application ${name!.replace(/\{\{.*\}\}/, "*")}`);
    }
    if (graph.files.get(node)?.isBroken) keys.add(node);
  }
  return { ...start, reached, written, keys };
}

/**
 * Whether an overlay is an optional variant of the environment with the same folder name, such as `options/mesh/dev`
 * for `argo/dev`. A variant only patches kinds that do not configure Argo CD, so it leads to the same applications.
 */
function isOptional({ repository }: ArgoGraph, overlay: string): boolean {
  const { apiVersion: _version, kind: _kind, resources, patches, ...rest } =
    repository.findKustomization(overlay)!.objects[0] ?? {};
  const [base, ...others] = asStrings(resources);
  const kinds = objectItems(patches).map((patch) => getString(patch, "target", "kind"));
  return base !== undefined && others.length === 0 && Object.keys(rest).length === 0 &&
    posix.basename(overlay) === posix.basename(base) && kinds.length > 0 &&
    kinds.every((kind) => /^(?!App|Secret$|ConfigMap$)\w+$/.test(kind));
}

/**
 * Whether an entry point is disabled: a kustomization in a folder above it lists other applications, but omits this
 * one.
 */
function isUnlisted(graph: ArgoGraph, { path, reached, keys }: Side): boolean {
  return keys.size > 0 &&
    [...graph.overlays].some(([folder, nodes]) =>
      folder !== "" && contains(folder, path) && !reached.has(folder) &&
      nodes.some((node) => !reached.has(node) && contains(folder, node) && graph.listObjects(node).some(isDeployer))
    );
}

/** Whether a chart uses values from outside Git to choose the values file, and so the environment, of another chart. */
function selectsEnvironment(graph: ArgoGraph, chart: string): boolean {
  return graph.listEnvironments(chart).length === 0 &&
    graph.charts.get(chart)!.some(({ text }) => /^[ \t]*-.*values.*\{\{.*\.ya?ml/m.test(text)) &&
    [...graph.listBelow([chart])].some((node) => graph.charts.has(node) && graph.listEnvironments(node).length > 0);
}

/**
 * Whether a chart expects values from whoever installs it. That is assumed if a template uses `.Values` as a whole, and
 * the chart's `values.yaml` is missing or has a null entry.
 */
function lacksValues({ charts, repository }: ArgoGraph, chart: string): boolean {
  const [values] = repository.texts.get(posix.join(chart, "values.yaml"))?.objects ?? [];
  return charts.get(chart)?.some(({ text }) => /\.Values(?![.\w])/.test(text)) === true &&
    (!values || Object.values(values).includes(null));
}

function listEnvironments(graph: ArgoGraph, chart: Side): Side[] {
  const files = graph.listEnvironments(chart.path);
  const target = [...graph.charts].filter(([parent]) => graph.listBelow([parent]).has(chart.path))
    .flatMap(([parent, templates]) => selectsEnvironment(graph, parent) ? templates : [])
    .map(({ text }) => DESTINATION.exec(text)?.[1]).find(Boolean);
  return files.length === 0 ? [chart] : files.map((file) => ({
    ...chart,
    target,
    path: posix.join(chart.path, file),
    source: { ...chart.source, helm: { valueFiles: [file] } },
  }));
}

/**
 * If the entry point leads to an Application that applies the entry point's own path, starts from that Application
 * instead of generating one.
 */
function preferOwn(graph: ArgoGraph, side: Side): Side {
  const own = side.written.find((object) =>
    object.kind === "Application" && graph.listRendered(object).includes(side.path)
  );
  return own && !side.objects ? { ...side, objects: [own] } : side;
}

/**
 * Groups entry points by cluster. Two of them share a cluster unless they lead to Applications with the same name. In
 * that case, each cluster is named after the words that distinguish its path, such as `prod`.
 */
function groupByCluster(pairs: readonly Pair[]): Map<string, Pair[]> {
  const holders = new Map<string, Pair[]>();
  const listKeys = (pair: Pair): string[] =>
    SIDES.flatMap((side) => [...pair[side]?.keys ?? []].map((key) => `${side} ${key}`));
  for (const pair of pairs) for (const key of listKeys(pair)) holders.getOrInsert(key, []).push(pair);
  const groups = new Map<string, Pair[]>();
  const rest: Pair[] = [];
  const rivalsOf = new Map(pairs.map((pair) => [pair, new Set(listKeys(pair).flatMap((key) => holders.get(key)!))]));
  for (const [pair, rivals] of rivalsOf) {
    if (rivals.size === 1) {
      rest.push(pair);
      continue;
    }
    const folder = getFolder(pair.path);
    const paths = [...rivals].map(({ path }) => path);
    const near = paths.filter((path) => getFolder(path) === folder && /\.(ya?ml|json)$/.test(path));
    const label = listDistinctWords(pair.path, near.length > 1 ? near : paths).join("-") || NAMESPACE;
    let name = label;
    for (let count = 2; groups.get(name)?.some((other) => rivals.has(other)); count++) name = `${label}-${count}`;
    groups.getOrInsert(name, []).push(pair);
  }
  const names = [...groups.keys()];
  for (const pair of rest) groups.getOrInsert(findGroup(names, pair.path) ?? NAMESPACE, []).push(pair);
  return groups;
}

function findGroup(names: Iterable<string>, path: string): string | undefined {
  const words = path.toLowerCase().split(/[^a-z0-9]+/);
  return [...names].filter((name) => name !== NAMESPACE && name.split("-").every((word) => words.includes(word)))
    .sort((a, b) => b.length - a.length)[0];
}

/**
 * Builds an entry point, and generates an Application for it if it has no objects of its own.
 * @param taken the object names that the installation already uses. The function adds the name that it chooses
 */
function createEntryPoint(pair: Pair, namespace: string, taken: Set<string>): EntryPoint {
  const first = (pair.base ?? pair.merged)!;
  const { path } = first.source ?? {};
  const short = createName([first.source?.directory ? pair.path : posix.basename(String(path))]);
  const name = taken.has(short) ? createName([short], pair.path) : short;
  taken.add(name);
  const build = ({ objects, source, target = namespace }: Side): JsonObject[] =>
    objects?.map((object) => ({ ...object, metadata: { namespace, ...getObject(object, "metadata") } })) ?? [{
      apiVersion: `${GROUP}/v1alpha1`,
      kind: "Application",
      metadata: { namespace, name },
      spec: {
        project: "default",
        source: { repoURL: CLONE_URL, targetRevision: CLONE_BRANCH, ...source },
        destination: { server: IN_CLUSTER.server, namespace: target },
        // Turn on pruning, so that the plan shows the objects that are removed from Git as deletions.
        syncPolicy: { automated: { prune: true, allowEmpty: true } },
      },
    }];
  const objects = first.objects ?? first.written.slice(0, first.source?.directory ? 1 : 0);
  return {
    paths: [pair.path],
    applier: SIDES.some((side) => pair[side] && !pair[side].objects) ? name : undefined,
    names: objects.map((object) => getNamespacedName(object).name),
    objects: Object.fromEntries(SIDES.flatMap((side) => pair[side] ? [[side, build(pair[side])]] : [])),
  };
}
