/**
 * Finds the Argo CD and Flux objects that a change affects, but that the plan cannot check, and reports them as a
 * limitation of the plan. The plan checks only the objects that a root converts to Releases. In this file, a "root" is
 * a Release with `spec.render.convert`, which follows an Argo CD or Flux repository.
 * @module
 */
import { LRUCache } from "lru-cache";
import { type Release, sourceObjectKey } from "../../../shared/api/mod.ts";
import { unlessRejected } from "../../../shared/base/errors/mod.ts";
import { formatNames } from "../../../shared/base/format/mod.ts";
import { equalJson, isObject, type JsonObject } from "../../../shared/base/json/mod.ts";
import { getField, getItems, getObject, getString } from "../../../shared/base/json_fields/mod.ts";
import { tryDecodeText } from "../../../shared/base/text/mod.ts";
import { tryParseDocuments } from "../../../shared/base/yaml/mod.ts";
import { MANIFEST, normalizeGitUrl } from "../../../shared/convert/checkout.ts";
import { keyOf } from "../../../shared/kube/client/mod.ts";
import { ArtifactError } from "../../../shared/render/artifact/mod.ts";
import { cleanPath, findFiles, listArtifact, type ManifestFile } from "../../../shared/render/pipeline/mod.ts";
import type { ChangedRepository } from "../../sources/plan/mod.ts";
import type { MayDiff } from "./access.ts";
import { changesRepository } from "./inputs.ts";
import type { PlanSides } from "./plan_sides.ts";
import type { ReportBuilder } from "./report.ts";
import type { PlanContext } from "./types.ts";

interface CoveringRoot {
  release: Release;
  /**
   * The absolute paths of the files and folders that the root reads to convert Argo CD or Flux objects. It combines the
   * paths from before and after the change.
   */
  reached: ReadonlySet<string>;
}

const GROUP = "argoproj\\.io|(kustomize|helm|source)\\.toolkit\\.fluxcd\\.io|fluxcd\\.controlplane\\.io";
const KIND =
  "Application|ApplicationSet|AppProject|Kustomization|HelmRelease|(Git|Helm|OCI)Repository|FluxInstance|ResourceSet";
const TYPE = new RegExp(`^(${GROUP})/\\w+ (${KIND})$`);
const API_VERSION_LINE = new RegExp(`\\bapiVersion"?:\\s*["']?(${GROUP})/(?<!#.*)`);
const KIND_LINE = new RegExp(`\\bkind"?:\\s*["']?(${KIND})\\b(?<!#.*)`);
const READER_LINE = /\bkind"?:\s*["']?(Application|Kustomization)\b/;
/** The maximum number of file names in a message. Further files are only counted. */
const MAX_NAMES = 10;

/**
 * Caches the Argo CD and Flux objects of each file, by the file's digest. A file that cannot be parsed, such as a
 * template, is represented by one empty object.
 */
const toolObjects = new LRUCache<string, JsonObject[]>({ max: 50_000 });

/**
 * Adds to the report the roots (Releases with `spec.render.convert`) that read the plan's repository. It also adds a
 * limitation if the change affects Argo CD or Flux objects that none of these roots converts.
 */
export async function reportCoverage(
  ctx: PlanContext,
  view: PlanSides,
  mayDiff: MayDiff,
  report: ReportBuilder,
  findReached: (root: string) => ReadonlySet<string> | undefined,
): Promise<void> {
  const { change } = ctx;
  const releases = (["base", "merged"] as const).flatMap((side) => [...view.objects<Release>(side, "Release").values()])
    .filter((release) => release.spec.source.git && change.repositories.has(sourceObjectKey(release)));
  const roots = new Map(releases.filter(({ spec }) => spec.render.convert).map((root) => [keyOf(root), root]));
  for (const key of [...roots.keys()].sort()) {
    const { namespace = "", name } = roots.get(key)!.metadata;
    if (await mayDiff("releases", key)) report.roots.push({ namespace, name });
  }
  const changed = [...roots].filter(([, root]) => changesRepository(change, sourceObjectKey(root)))
    .map(([key, release]) => ({ release, reached: findReached(key) }));
  // Report no limitation if a root's conversion has failed, because it is then unknown which files that root reads. The
  // report already has the cause of the failure.
  if (!changed.every((root): root is CoveringRoot => root.reached !== undefined)) return;
  for (const key of new Set(changed.map(({ release }) => sourceObjectKey(release)))) {
    const repository = change.repositories.get(key)!;
    const messages = "notFetched" in repository ? [] : await describeUncovered(ctx, repository, changed, releases);
    for (const message of messages) report.addProblem("Limitation", message);
  }
}

/**
 * Returns up to two messages about unchecked Argo CD and Flux objects. An object is unchecked if none of the `roots`
 * converts it.
 * - One message covers changed files that define unchecked objects.
 * - The other covers unchecked objects that deploy a changed folder. It names the files that define them.
 * @param releases all Releases that read the repository
 */
async function describeUncovered(
  { artifacts, clock, signal }: PlanContext,
  repository: ChangedRepository,
  roots: readonly CoveringRoot[],
  releases: readonly Release[],
): Promise<string[]> {
  const changed = await artifacts.changedPaths(repository.base, repository.merged) ?? [];
  if (changed.length === 0) return [];
  const [base, merged] = await Promise.all([
    listArtifact(artifacts, repository.base),
    listArtifact(artifacts, repository.merged),
  ]);
  const settings = roots.map(({ release }) => release.spec.render.convert!);
  const copies = settings.flatMap(({ objects }) => objects as JsonObject[]);
  const urls = new Set(settings.flatMap(({ urls }) => urls.map(normalizeGitUrl)));
  const reached = new Set(roots.flatMap((root) => [...root.reached]));
  const plain = new Set(listPlainFolders(releases, roots));
  const isIn = (paths: ReadonlySet<string>, path: string): boolean => listAncestors(path).some((one) => paths.has(one));
  const isUnread = (path: string): boolean => MANIFEST.test(path) && !reached.has(`/${path}`);

  const edited: string[] = [];
  for (const path of changed.filter((path) => isUnread(path) && !isIn(reached, path) && !isIn(plain, path))) {
    const objects = await readToolObjects((merged.file(path) ?? base.file(path))!, KIND_LINE);
    const isCopied = (object: JsonObject): boolean =>
      copies.some((copy) => isSame(copy, object) && equalJson(copy.spec, object.spec));
    if (!objects.every(isCopied)) edited.push(path);
  }
  const changedFolders = new Set(changed.flatMap(listAncestors));
  const readers: string[] = [];
  // `kept` has the kind and name of each Argo CD or Flux object that has a converted Release, and of its parents. An
  // object in a folder that a root reads must also be in `kept` to count as checked, because the root may have failed
  // to build that folder.
  const kept = new Set(
    releases.flatMap(({ spec: { convertedFrom: from } }) =>
      from ? [`${from.kind} ${from.name}`, ...from.parents?.map((key) => key.replace(/ .*\//, " ")) ?? []] : []
    ),
  );
  for (const file of findFiles(merged, "", (path) => isUnread(path) && !edited.includes(path))) {
    await clock.awaitTimeSlice?.();
    signal.throwIfAborted();
    const readsChange = (object: JsonObject): boolean => {
      if (isIn(reached, file.path) && kept.has(`${object.kind} ${getString(object, "metadata", "name")}`)) return false;
      const folders = listFolders(object, urls);
      return folders.some((folder) => changedFolders.has(`/${folder}`)) &&
        !copies.some((copy) => isSame(copy, object) && equalJson(listFolders(copy, urls), folders));
    };
    if ((await readToolObjects(file, READER_LINE)).some(readsChange)) readers.push(file.path);
  }
  const prefix = "No entry point reaches the Argo CD or Flux objects in";
  return [
    ...edited.length > 0 ? [`${prefix} ${formatNames(edited, MAX_NAMES)}, so their change was not checked`] : [],
    ...readers.length > 0
      ? [
        `${prefix} ${
          formatNames(readers, MAX_NAMES)
        }, so the change of the folders that those objects deploy was not checked`,
      ]
      : [],
  ];
}

/**
 * Returns the folders that Releases deploy as plain manifests. Argo CD and Flux objects in these folders are applied,
 * not converted to Releases. They appear in the diff of the deploying Release, so they count as checked.
 */
function listPlainFolders(releases: readonly Release[], roots: readonly CoveringRoot[]): string[] {
  const clusters = new Set(roots.map(({ release }) => release.spec.render.convert!.cluster.name));
  return releases.filter(({ spec: { convertedFrom: from, cluster, render } }) =>
    !render.convert && from?.kind !== "Kustomization" && !(from?.kind === "Application" && clusters.has(cluster.name))
  ).map(({ spec }) => `/${cleanPath(spec.source.git!.path ?? "")}`);
}

/** Returns `/a/b`, `/a` and `/` for `a/b`. */
function listAncestors(path: string): string[] {
  const parts = path.split("/");
  return [...parts.map((_, at) => `/${parts.slice(0, at + 1).join("/")}`), "/"];
}

/**
 * Returns the folders that an Application or a Kustomization deploys. It omits the root directory: every repository has
 * one, so that path is no evidence that the object reads this repository.
 */
function listFolders(object: JsonObject, urls: ReadonlySet<string>): string[] {
  const spec = getObject(object, "spec");
  const paths = getField(spec, "sourceRef", "kind") === "GitRepository" ? [getString(spec, "path")] : [
    getObject(spec, "source"),
    ...getItems(spec, "sources"),
  ].filter((one) => urls.has(normalizeGitUrl(getString(one, "repoURL")))).map((one) => getString(one, "path"));
  return paths.map(cleanPath).filter((path) => path !== "");
}

function isSame(a: JsonObject, b: JsonObject): boolean {
  return a.kind === b.kind && getField(a, "metadata", "name") === getField(b, "metadata", "name");
}

/**
 * Returns the Argo CD and Flux objects in a file, or one empty object if it seems to have some but cannot be parsed.
 * @param kinds the file is parsed only if its text matches this pattern
 */
async function readToolObjects(file: ManifestFile, kinds: RegExp): Promise<JsonObject[]> {
  const key = file.digest && `${file.digest} ${kinds === KIND_LINE}`;
  const known = key && toolObjects.get(key);
  if (known) return known;
  // Reading fails for a symbolic link that leaves the repository. Such a file counts as empty.
  const data = await unlessRejected(ArtifactError, file.read());
  const text = (data && tryDecodeText(data)) ?? "";
  const documents = API_VERSION_LINE.test(text) && kinds.test(text) ? tryParseDocuments(text) : [];
  const objects = documents?.filter(isObject)
    .filter(({ apiVersion, kind }) => TYPE.test(`${apiVersion} ${kind}`)) ?? [{}];
  if (key) toolObjects.set(key, objects);
  return objects;
}
