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
  /**
   * The file that declares the entry point. If the entry point was only guessed from a folder, this equals `folder`.
   */
  origin: string;
  folder: string;
  /**
   * The Flux objects that are applied by hand or by `flux bootstrap`: first the Kustomization, then others such as its
   * source.
   */
  objects: JsonObject[];
  /**
   * If the entry point reads an OCI artifact, the subfolder of the repository from which that artifact is built. The
   * `spec.path` of each Kustomization is relative to this subfolder.
   */
  prefix?: string;
}

/**
 * Finds the entry points of Flux in the base commit and the working tree. Each is taken to be a separate cluster, and
 * is returned as one `Installation`.
 * @param given the objects in the files passed to `--with`, which are not in Git
 */
export async function findFlux(sides: Sides<Repository>, given: readonly InputObject[]): Promise<Installation[]> {
  const givenStarts = await listGivenStarts(sides.base, given);
  const [base, merged] = [await listStarts(sides.base, givenStarts), await listStarts(sides.merged, givenStarts)];
  const added = new Set(merged);
  const pairs = base.map((start): Partial<Sides<Start | undefined>> => {
    const same = merged.find(({ folder }) => folder === start.folder) ??
      merged.find(({ origin, folder }) => origin === start.origin && !base.some((one) => one.folder === folder));
    added.delete(same!);
    // If the entry point is no longer recognized but its folder still exists, reuse the base commit's entry point for
    // the working tree. Breaking a file in Git does not remove Flux from its cluster.
    return { base: start, merged: same ?? (sides.merged.has(start.folder) ? start : undefined) };
  });
  // Add the new entry points. A broken or removed entry point leaves unreferenced folders, which look like new
  // clusters. So skip an entry point that was only guessed from a folder, if Flux applied files in that folder at the
  // base commit.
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
    // Find the Flux sources that no entry point applies, and assume that they exist on the cluster. Search the base
    // commit, unless the entry point is new. A search of the working tree could make up a source that the change
    // removes or misspells, and the plan would not report it as missing.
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
 * Returns the entry points that the `--with` files define. Consecutive Kustomizations belong to one entry point. When a
 * name repeats, a new entry point begins, because one cluster cannot have the same Kustomization twice.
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
  // Also treat each folder with `flux-system/gotk-sync.yaml` or `gotk-components.yaml` as a cluster. In a starter
  // repository that is not bootstrapped yet, gotk-sync.yaml is empty and so declares no entry point.
  const prepared = [...repository.texts.keys()].flatMap((path) => INSTALLATION.exec(path)?.[1]?.slice(0, -1) ?? []);
  const isActive = createActivityTest([...declared.map(({ origin }) => origin), ...files.map(({ path }) => path)]);
  declared.filter((start) => isCertain(start) && isActive(start.origin)).forEach(add);

  // Guess more cluster folders from the Flux manifests that the known entry points do not reach. A cluster's first
  // Kustomization may be missing from Git, because a tool such as Terraform can create it.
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
 * Returns the entry points that a file declares. A Kustomization is an entry point in two cases:
 * - it is named `flux-system`, which is the name that `flux bootstrap` uses
 * - it applies itself, because its `spec.path` includes this file
 * A Kustomization with `spec.kubeConfig` deploys to another cluster, so it never counts.
 */
function listBootstraps(repository: Repository, file: TextFile): Start[] {
  return file.objects.filter(isKustomization).flatMap((object) => {
    const folder = readFolder(object);
    const source = getString(object, "spec", "sourceRef", "name");
    // If `spec.path` is `./`, the Kustomization counts as applying itself only if its source is named flux-system.
    // Every repository has that path, so the Kustomization could be reading another repository.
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

/** Returns the entry points that FluxInstances declare. It also reads the Helm values that create a FluxInstance. */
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
 * Finds the folder in Git for an entry point that reads an OCI artifact, which is often built from a subfolder. For
 * example, if the Kustomization's path `clusters/prod` exists only as `deploy/clusters/prod`, `prefix` becomes
 * `deploy`. If several subfolders match, the function picks the least nested one. The conversion of a Kustomization to
 * a Release follows this rule too.
 */
function withPrefix(repository: Repository, start: Start): Start {
  if (!isArtifact(start) || repository.has(start.folder)) return start;
  const [prefix] = [...repository.texts.keys()].filter((path) => path.includes(`/${start.folder}/`))
    .map((path) => path.slice(0, path.indexOf(`/${start.folder}/`)))
    .sort((a, b) => a.split("/").length - b.split("/").length);
  return prefix ? { ...start, prefix, folder: `${prefix}/${start.folder}` } : start;
}

/**
 * Whether the entry point's folder belongs to this repository. A missing folder usually means that the entry point
 * reads another repository, so the result is false. But if `flux bootstrap` wrote the entry point to gotk-sync.yaml,
 * the result is true, so that the plan reports the missing folder as an error.
 */
function hasFolder(repository: Repository, { origin, folder }: Start): boolean {
  return repository.has(folder) ||
    (origin.endsWith("/gotk-sync.yaml") && !folder.includes("${") && !SHARED.test(origin));
}

/**
 * Splits a folder such as `clusters/prod` into one folder for each cluster. It is usually a single cluster. It is split
 * if it has only subfolders, and two of them define a Flux object with the same kind, namespace and name. For example,
 * `prod/eu` and `prod/us` are separate clusters if each has a Kustomization `apps`.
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
        // Do not follow a Kustomization that has `spec.kubeConfig` and applies further Kustomizations. Those are
        // created on another cluster, and are reconciled by the Flux there.
        const isRemote = getField(object, "spec", "kubeConfig") &&
          listObjects(repository, listApplied(repository, locate(object)), isGitUser).some(isKustomization);
        // Do not follow `spec.path: ./`. Every repository has that path, so the Kustomization may read another
        // repository. Following it would mark all files of this repository as reached.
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
 * Returns the Flux sources that are assumed to be on the cluster although no entry point applies them:
 * - A source in a file outside the entry points' reach. It must be defined exactly once in such files.
 * - A GitRepository that a Kustomization references but Git does not define. If the clone has the Kustomization's path,
 *   the function generates this GitRepository and points it to the clone.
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
