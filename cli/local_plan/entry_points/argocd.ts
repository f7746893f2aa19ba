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
  /** The paths of the files and charts that the entry point applies directly. Only those with Argo CD objects count. */
  nodes: string[];
  /**
   * The `spec.source` of an Application that renders the entry point. Convoy generates this Application to simulate the
   * user's `kubectl apply` or `helm install`.
   */
  source?: JsonObject;
  /**
   * The objects from which the search for applications starts. They come from `--with`, or from Git if an Application
   * there deploys the entry point itself. If this field is set, Convoy generates no Application.
   */
  objects?: JsonObject[];
  /** For a chart, the namespace of its Helm release. */
  target?: string | undefined;
}

interface Side extends Start {
  /** The paths that the entry point applies, directly or through its Applications. Its own path is included. */
  reached: Set<string>;
  /** The Argo CD objects in the `reached` files, read from Git without rendering. It also includes `objects`. */
  written: JsonObject[];
  /**
   * Identifies the Applications and ApplicationSets in the `reached` paths, with keys such as `Application web`. A
   * chart or an unparsable file also adds its path as a key. One Argo CD cannot have an Application twice, so Convoy
   * assigns two entry points that share a key to different clusters.
   */
  keys: Set<string>;
}

type Pair = { path: string } & Partial<Sides<Side>>;

/**
 * Finds the entry points of Argo CD, and groups them into one `Installation` per cluster.
 * @param given the objects in the files passed to `--with`, which are not in Git
 * @param mentioned the changed paths and the values of `--entry`. The search normally skips an overlay that only
 * patches another overlay and deploys no other applications. It keeps such an overlay if the overlay contains one of
 * these paths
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
 * Finds the entry points of the base commit and of the working tree, and pairs them by path. If an entry point deployed
 * a path at the base commit, that path never counts as a new entry point. For example, when the change drops `web.yaml`
 * from an app of apps, the plan does not assume that someone now applies `web.yaml` by hand.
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
  // Handle the entry points that are invalid YAML in the working tree:
  // - If the file was valid at the base commit and had `objects`, keep using that version.
  // - If the file is new or was already invalid, and contains `{{`, drop it. It is a template, so nobody applies it
  //   directly.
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
      // The rendered name is unknown, so replace its template expressions with `*`. For example, `{{ .Values.a }}` and
      // `{{ .Values.b }}` then give the same key.
      for (const [, name] of text.matchAll(TEMPLATE_NAME)) keys.add(`Application ${name!.replace(/\{\{.*\}\}/, "*")}`);
    }
    if (graph.files.get(node)?.isBroken) keys.add(node);
  }
  return { ...start, reached, written, keys };
}

/**
 * Whether an overlay is only a variant of another overlay, and so usually not an entry point. A variant lists a single
 * resource, and both folders have the same name. For example, `options/mesh/dev` lists only `argo/dev`. A variant adds
 * only patches, and none of them targets an Application, ApplicationSet, AppProject, Secret or ConfigMap. Both overlays
 * therefore deploy the same applications.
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
 * Whether a candidate for an entry point seems to have been disabled by leaving it out of a kustomization. For example,
 * `apps/old.yaml` is disabled if `apps/kustomization.yaml` omits it but lists the Application in `apps/web.yaml`.
 */
function isUnlisted(graph: ArgoGraph, { path, reached, keys }: Side): boolean {
  return keys.size > 0 &&
    [...graph.overlays].some(([folder, nodes]) =>
      folder !== "" && contains(folder, path) && !reached.has(folder) &&
      nodes.some((node) => !reached.has(node) && contains(folder, node) && graph.listObjects(node).some(isDeployer))
    );
}

/**
 * Whether a chart only selects the environment of another chart. Such a chart meets three conditions:
 * - it has no per-environment values files, so the environment is chosen outside Git
 * - its Application names a values file with a template expression, such as `values-{{ .Values.env }}.yaml`
 * - it deploys another chart, which has per-environment values files
 */
function selectsEnvironment(graph: ArgoGraph, chart: string): boolean {
  return graph.listEnvironments(chart).length === 0 &&
    graph.charts.get(chart)!.some(({ text }) => /^[ \t]*-.*values.*\{\{.*\.ya?ml/m.test(text)) &&
    [...graph.listBelow([chart])].some((node) => graph.charts.has(node) && graph.listEnvironments(node).length > 0);
}

/**
 * Whether a chart expects values from whoever installs it. That is assumed if a template uses the whole `.Values`
 * object, as in `toYaml .Values`, and the chart's `values.yaml` is missing or sets a top-level key to null.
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
 * Handles an entry point that deploys itself, such as a folder with an Application whose source is that folder. Returns
 * a copy with that Application in `objects`, so that Convoy need not generate one. Returns `side` unchanged if it has
 * no such Application, or already has `objects`.
 */
function preferOwn(graph: ArgoGraph, side: Side): Side {
  const own = side.written.find((object) =>
    object.kind === "Application" && graph.listRendered(object).includes(side.path)
  );
  return own && !side.objects ? { ...side, objects: [own] } : side;
}

/**
 * Groups entry points by cluster, and returns the groups by name. If two entry points deploy an Application with the
 * same name, they get separate clusters. The differing words of their paths become the cluster names:
 * `envs/dev/root.yaml` and `envs/prod/root.yaml` give `dev` and `prod`. Any other entry point joins the cluster that
 * its path mentions, or else the cluster `argocd`.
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
 * Builds an `EntryPoint` from its versions at the base commit and in the working tree. For a version without `objects`,
 * it generates an Application that renders the entry point's path.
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
