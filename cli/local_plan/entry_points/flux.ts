/**
 * Finds the entry points of Flux, such as the folder of `flux bootstrap`, in the base commit and the working tree.
 * @module
 */
import { posix } from "node:path";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import { getField, getItems, getObject, getString } from "../../../shared/base/json_fields/mod.ts";
import { toSourcePath } from "../../../shared/convert/flux/locate.ts";
import { deploys, FLUX_NAMESPACE, isFluxObject } from "../../../shared/convert/flux/objects.ts";
import { getNamespacedName, getObjectKey, type InputObject } from "../../../shared/convert/objects.ts";
import { flux } from "../../follow/flux.ts";
import { createSyncSource, findSync } from "../../import/flux/entry_points.ts";
import { CLONE_BRANCH, CLONE_URL, type Installation, listDistinctWords, type Sides } from "./entry_point.ts";
import { contains, createActivityTest, getFolder, matchKinds, type Repository, type TextFile } from "./repository.ts";

const FLUX = /\.toolkit\.fluxcd\.io\/|source\.extensions\.fluxcd\.io\//;
const KUSTOMIZATION = /\bapiVersion"?:\s*["']?kustomize\.toolkit\.fluxcd\.io\//;
const SOURCE = matchKinds("GitRepository|OCIRepository|HelmRepository|Bucket");
const INSTALLATION = /^(.+\/)flux-system\/gotk-(sync|components)\.yaml$/;
const SYNC = /\bsync"?:\s/;
/**
 * Matches a folder that is not a cluster itself, but is included by the clusters next to it, such as `clusters/base`.
 */
const SHARED = /(^|\/)(bases?|common|shared|templates?|_[^/]*)(\/|$)/;

interface Start {
  /** The file that declares the entry point, or else its folder. */
  origin: string;
  folder: string;
  /** The objects that start Flux at this entry point. The first one is the Kustomization. */
  objects: JsonObject[];
  /** The folder from which its OCI artifact is built, to which the paths of its Kustomizations are relative. */
  prefix?: string;
}

/**
 * Returns one installation of Flux for each entry point of the base commit or the working tree.
 * @param given the objects of `--with`, which are not in Git
 */
export async function findFlux(sides: Sides<Repository>, given: readonly InputObject[]): Promise<Installation[]> {
  const givenStarts = await listGivenStarts(sides.base, given);
  const [base, merged] = [await listStarts(sides.base, givenStarts), await listStarts(sides.merged, givenStarts)];
  const added = new Set(merged);
  const pairs = base.map((start): Partial<Sides<Start | undefined>> => {
    const same = merged.find(({ folder }) => folder === start.folder) ??
      merged.find(({ origin, folder }) => origin === start.origin && !base.some((one) => one.folder === folder));
    added.delete(same!);
    // An entry point that the change breaks still exists on its cluster.
    return { base: start, merged: same ?? (sides.merged.has(start.folder) ? start : undefined) };
  });
  // If the change breaks or removes an entry point, the folders below it must not count as new clusters.
  const known = base.flatMap((start) => [...listReached(sides.base, start)]);
  for (const start of added) {
    if (start.origin !== start.folder || !known.some((path) => contains(start.folder, path))) {
      pairs.push({ merged: start });
    }
  }

  const folders = pairs.map((pair) => (pair.base ?? pair.merged)!.folder);
  const external = given.map(({ object }) => object).filter((object) => !isFluxObject(object) || !deploys(object))
    .filter((object) => isFluxObject(object) || ["ConfigMap", "Secret", "Deployment"].includes(String(object.kind)));
  return pairs.map((pair): Installation => {
    const [side, start] = pair.base ? ["base" as const, pair.base] : ["merged" as const, pair.merged!];
    const own = [...external, ...start.objects];
    // Take the sources that are assumed to be on the cluster from the base, if it has the entry point. A source that
    // the change removes or misspells is then reported as missing, instead of being assumed to exist.
    const sources = listOutsideSources(sides[side], start, own, pairs.flatMap((other) => other[side] ?? []));
    const applied = listObjects(sides.merged, listReached(sides.merged, pair.merged ?? start), isGitUser);
    const [sync] = flux.listDeployers(own).find(({ object }) => object === start.objects[0])?.uses ?? [];
    return {
      tool: "Flux",
      name: /(?:^|\/)clusters\/(.+?)(\/flux(-system)?)?$/.exec(start.folder)?.[1] ??
        (listDistinctWords(start.folder, folders).join("-") || posix.basename(start.folder) || "flux"),
      entryPoints: [{
        paths: [start.folder, start.origin],
        names: [getNamespacedName(start.objects[0]!).name],
        objects: { ...pair.base && { base: pair.base.objects }, ...pair.merged && { merged: pair.merged.objects } },
      }],
      settings: { base: [...sources, ...external], merged: [...sources, ...external] },
      uses: flux.listDeployers([...sources, ...own, ...applied].map(withNamespace)).flatMap(({ uses }) => uses),
      sync,
    };
  });
}

/**
 * Returns the entry points among the objects of `--with`. A Kustomization with the same name as an earlier one starts
 * the entry point of another cluster.
 */
async function listGivenStarts(repository: Repository, given: readonly InputObject[]): Promise<Start[]> {
  const starts: Start[] = [];
  for (const { object, location } of given) {
    const origin = location.replace(/:\d+$|, .*/, "");
    const sync = await findSync(object, repository.files, "");
    if (sync) starts.push(createSyncStart(origin, sync));
    if (sync || !isFluxObject(object) || !deploys(object)) continue;
    const key = getObjectKey(object);
    const start = starts.findLast((one) => !one.objects.some((other) => getObjectKey(other) === key));
    const sources = given.filter((one) =>
      one.location.startsWith(origin) && isFluxObject(one.object) && !deploys(one.object)
    );
    if (start && start === starts.at(-1)) start.objects.push(object);
    else starts.push({ origin, folder: readFolder(object), objects: [object, ...sources.map((one) => one.object)] });
  }
  return starts;
}

async function listStarts(repository: Repository, given: readonly Start[]): Promise<Start[]> {
  const starts = [...given];
  const add = (start: Start): void => {
    if (!starts.some(({ folder }) => folder === start.folder)) starts.push(start);
  };
  const manifests = repository.search(FLUX).filter(({ path }) => repository.findChart(path) === undefined);
  const files = manifests.filter(({ text }) => KUSTOMIZATION.test(text));
  const declared = [...files.flatMap((file) => listBootstraps(repository, file)), ...await listSyncs(repository)]
    .map((start) => withPrefix(repository, start)).filter((start) => hasFolder(repository, start));
  const isCertain = ({ origin, objects: [first] }: Start): boolean =>
    getNamespacedName(first!).name === FLUX_NAMESPACE || !files.some(({ path }) => path === origin);
  // Find clusters by their flux-system folder too, because a repository template has an empty gotk-sync.yaml.
  const prepared = [...repository.texts.keys()].flatMap((path) => INSTALLATION.exec(path)?.[1]?.slice(0, -1) ?? []);
  const isActive = createActivityTest([...declared.map(({ origin }) => origin), ...files.map(({ path }) => path)]);
  declared.filter((start) => isCertain(start) && isActive(start.origin)).forEach(add);

  // A cluster can also be bootstrapped from outside the repository.
  const reached = new Set(starts.flatMap((start) => [...listReached(repository, start)]));
  const rest = manifests.filter(({ path }) => !reached.has(path));
  const isOutside = (folder: string): boolean =>
    !starts.some((start) => contains(folder, start.folder) || contains(start.folder, folder));
  const parents = starts.map(({ folder }) => getFolder(folder)).filter((folder) => folder !== "");
  const siblings = rest.filter(({ text }) => KUSTOMIZATION.test(text)).flatMap(({ path, folder }) =>
    parents.includes(getFolder(folder)) && starts.some((one) => repository.has(`${one.folder}/${posix.basename(path)}`))
      ? [folder]
      : []
  );
  const named = [...new Set(rest.flatMap(({ path }) => /^(.*\/)?clusters\/[^/]+(?=\/)/.exec(path)?.[0] ?? []))]
    .flatMap((folder) => divide(repository, folder, rest));
  let folders = [...prepared, ...named, ...siblings].filter((folder) => !SHARED.test(folder) && isOutside(folder));
  if (starts.length + folders.length === 0) {
    const deployers = files.length > 0 ? files : manifests.filter(({ text }) => matchKinds("HelmRelease").test(text));
    const overlays = repository.listKustomizations().map(({ folder }) => folder);
    folders = deployers.flatMap(({ path, folder }) => {
      const users = overlays.filter((overlay) => repository.listKustomized(overlay).has(path));
      return users.length > 0 ? users : [folder];
    });
  }
  const guesses = [
    ...declared.filter((start) => !isCertain(start)),
    ...[...new Set(folders)].map((folder): Start => (
      { origin: folder, folder, objects: flux.buildEntry(CLONE_URL, CLONE_BRANCH, folder || ".") }
    )),
  ].filter(({ origin }) => isActive(origin)).map((start) => {
    const paths = listReached(repository, start);
    const own = manifests.filter(({ path }) => contains(start.folder, path) && paths.has(path)).map(({ path }) => path);
    return { start, paths, own };
  });
  for (const guess of guesses) {
    const isBelow = ({ start, own }: typeof guess, paths: ReadonlySet<string>): boolean =>
      paths.has(start.folder) || (own.length > 0 && own.every((path) => paths.has(path)));
    const isNested = isBelow(guess, reached) ||
      guesses.some((other) => isBelow(guess, other.paths) && !isBelow(other, guess.paths));
    if (!isNested) add(guess.start);
  }
  return starts;
}

/**
 * Returns the entry points in a file: the Kustomization that `flux bootstrap` creates, and any that applies its own
 * file.
 */
function listBootstraps(repository: Repository, file: TextFile): Start[] {
  return file.objects.filter(isKustomization).flatMap((object) => {
    const folder = readFolder(object);
    const source = getString(object, "spec", "sourceRef", "name");
    // A Kustomization whose path is the root folder may read another repository. So it counts as applying its own file
    // only if its source is flux-system.
    const appliesItself = (): boolean =>
      (folder !== "" || source === FLUX_NAMESPACE) && listApplied(repository, folder).includes(file.path);
    const isFirst = getNamespacedName(object).name === FLUX_NAMESPACE || appliesItself();
    if (!source || !isFirst || getField(object, "spec", "kubeConfig")) return [];
    const nearby = [file, ...repository.search(SOURCE).filter((other) => other.folder === file.folder)];
    const found = nearby.flatMap(({ objects }) => objects).find((one) =>
      one.kind === getField(object, "spec", "sourceRef", "kind") && getNamespacedName(one).name === source
    );
    return [{ origin: file.path, folder, objects: [object, ...found ? [found] : []].map(withNamespace) }];
  });
}

/**
 * Returns the entry points that a FluxInstance declares, or the values of the Helm chart that creates a FluxInstance.
 */
async function listSyncs(repository: Repository): Promise<Start[]> {
  const starts: Start[] = [];
  for (const file of repository.search(SYNC, /FluxInstance|\binstance"?:/)) {
    for (const object of file.objects) {
      const sync = await findSync(object, repository.files, file.folder) ?? getObject(object, "instance", "sync");
      if (typeof sync.path === "string" && sync.url) starts.push(createSyncStart(file.path, sync));
    }
  }
  return starts;
}

function createSyncStart(origin: string, sync: JsonObject): Start {
  const source = createSyncSource(sync);
  const { name } = getNamespacedName(source);
  const [entry] = flux.buildEntry("", undefined, String(sync.path));
  const spec = { ...getObject(entry, "spec"), sourceRef: { kind: source.kind!, name } };
  const object = { ...entry, metadata: source.metadata!, spec };
  return { origin, folder: readFolder(object), objects: [object, source] };
}

function isArtifact({ objects: [first] }: Start): boolean {
  return getString(first, "spec", "sourceRef", "kind") === "OCIRepository";
}

/**
 * Locates the folder of an entry point that reads an OCI artifact, because an artifact is often built from a subfolder
 * of the repository. As in the conversion, the shallowest matching subfolder is used.
 */
function withPrefix(repository: Repository, start: Start): Start {
  if (!isArtifact(start) || repository.has(start.folder)) return start;
  const [prefix] = [...repository.texts.keys()].filter((path) => path.includes(`/${start.folder}/`))
    .map((path) => path.slice(0, path.indexOf(`/${start.folder}/`)))
    .sort((a, b) => a.split("/").length - b.split("/").length);
  return prefix ? { ...start, prefix, folder: `${prefix}/${start.folder}` } : start;
}

/**
 * Whether to keep an entry point, judging by its folder. A missing folder usually belongs to another repository. The
 * gotk-sync.yaml of `flux bootstrap` is kept even then, so that the plan reports the error.
 */
function hasFolder(repository: Repository, { origin, folder }: Start): boolean {
  return repository.has(folder) ||
    (origin.endsWith("/gotk-sync.yaml") && !folder.includes("${") && !SHARED.test(origin));
}

/**
 * Returns the cluster folders in a folder such as `clusters/prod`. That is the folder itself, unless its subfolders
 * define the same objects and so must be separate clusters.
 */
function divide(repository: Repository, folder: string, manifests: readonly TextFile[]): string[] {
  const files = manifests.filter(({ path }) => contains(folder, path));
  if (repository.findKustomization(folder) || files.some((file) => file.folder === folder)) return [folder];
  const groups = Map.groupBy(files, ({ path }) => path.slice(0, path.indexOf("/", folder.length + 1)));
  const keys = [...groups].flatMap(([subfolder]) => [
    ...new Set(listObjects(repository, listApplied(repository, subfolder), isGitUser).map(getObjectKey)),
  ]);
  return new Set(keys).size === keys.length
    ? [folder]
    : [...groups.keys()].flatMap((subfolder) => divide(repository, subfolder, files));
}

/** Returns the paths that Flux's build of a folder uses. */
function listApplied(repository: Repository, folder: string): string[] {
  if (repository.findKustomization(folder)) return [folder, ...repository.listKustomized(folder)];
  const paths = repository.files.listFiles(folder).map(({ path }) => path);
  const nested = [...new Set(paths.map(getFolder))].filter((one) => repository.findKustomization(one));
  const isNested = (path: string): boolean => nested.some((one) => one !== path && contains(one, path));
  return [
    folder,
    ...paths.filter((path) => !isNested(path)),
    ...nested.filter((one) => !isNested(one)).flatMap((one) => listApplied(repository, one)),
  ];
}

const reachedPaths = new WeakMap<Repository, Map<string, Set<string>>>();

/** Estimates which files and folders Flux reaches from an entry point. It ignores patches and variable substitution. */
function listReached(repository: Repository, { objects, prefix = "" }: Start): Set<string> {
  const locate = (object: JsonObject): string => toSourcePath(`${prefix}/${readFolder(object)}`);
  const first = objects.filter(isKustomization).map(locate);
  return reachedPaths.getOrInsert(repository, new Map()).getOrInsertComputed(first.join("\n"), () => {
    const folders = new Set(first);
    const paths = new Set<string>();
    for (const folder of folders) {
      const found = listApplied(repository, folder).filter((path) => !paths.has(path));
      found.forEach((path) => paths.add(path));
      for (const object of listObjects(repository, found, isGitUser)) {
        // With kubeConfig, the Kustomizations in the folder are for the Flux of another cluster.
        const isRemote = getField(object, "spec", "kubeConfig") &&
          listObjects(repository, listApplied(repository, locate(object)), isGitUser).some(isKustomization);
        // Do not follow a path that is the root folder, because the Kustomization may read any other repository.
        if (isKustomization(object) && !isRemote && readFolder(object) !== "") folders.add(locate(object));
        for (const { from } of getItems(object, "spec", "artifacts").flatMap((one) => getItems(one, "copy"))) {
          folders.add(toSourcePath(String(from).replace(/^@[^/]*|\*.*/g, "")));
        }
      }
    }
    return paths;
  });
}

/**
 * Returns the sources that no entry point applies, but that are assumed to be on the cluster:
 * - each source that is defined exactly once in the files that no entry point reaches
 * - a generated GitRepository for each one that is referenced but not defined
 */
function listOutsideSources(
  repository: Repository,
  start: Start,
  given: readonly JsonObject[],
  all: readonly Start[],
): JsonObject[] {
  const reached = all.map((one) => listReached(repository, one));
  const rest = repository.search(FLUX, SOURCE).filter(({ path }) => !reached.some((paths) => paths.has(path)));
  const written = rest.flatMap(({ objects }) => objects).filter((one) => isFluxObject(one) && !deploys(one));
  const sources = [...Map.groupBy(written.map(withNamespace), getObjectKey).values()]
    .flatMap((copies) => copies.length === 1 ? copies : []);

  const applied = [...given, ...listObjects(repository, listReached(repository, start), isGitUser)];
  const defined = new Set(
    [...applied, ...sources].filter(({ kind }) => kind === "GitRepository").map((one) => getNamespacedName(one).name),
  );
  const missing = applied.filter(isKustomization).flatMap((object) => {
    const { kind, name, namespace = getNamespacedName(object).namespace } = getObject(object, "spec", "sourceRef");
    const folder = readFolder(object);
    if (kind !== "GitRepository" || defined.has(String(name)) || !repository.has(folder)) return [];
    if (folder === "" && object !== start.objects[0]) return [];
    const [, source] = flux.buildEntry(CLONE_URL, CLONE_BRANCH, "");
    return [{ ...source, metadata: { namespace: namespace || FLUX_NAMESPACE, name: name! } }];
  });
  return [...sources, ...missing];
}

function isGitUser({ text }: TextFile): boolean {
  return KUSTOMIZATION.test(text) || (FLUX.test(text) && /GitRepository/.test(text));
}

function listObjects(repository: Repository, paths: Iterable<string>, test: (file: TextFile) => boolean): JsonObject[] {
  return [...paths].flatMap((path) => repository.texts.get(path) ?? []).filter(test)
    .flatMap(({ objects }) => objects).filter(isFluxObject);
}

function isKustomization(object: JsonObject): boolean {
  return object.kind === "Kustomization" && isFluxObject(object);
}

function readFolder(object: JsonObject): string {
  return toSourcePath(getString(object, "spec", "path"));
}

function withNamespace(object: JsonObject): JsonObject {
  return { ...object, metadata: { namespace: FLUX_NAMESPACE, ...getObject(object, "metadata") } };
}
