/** Collects what is known about a neighbor that has no Render of a commit: its files, its namespaces and its changes. @module */
import type { Release } from "../../api/mod.ts";
import { readAwaitedRevision } from "../../api/preview/mod.ts";
import { hasSetExpression } from "../../api/releaseset/mod.ts";
import { getRolloutCondition, listSteps } from "../../api/state/mod.ts";
import { mapLimit } from "../../base/runtime/mod.ts";
import { tryDecodeText } from "../../base/text/mod.ts";
import { getDefaultNamespace } from "../../cluster/apply/mod.ts";
import { getOwner } from "../../cluster/target/mod.ts";
import { containsPath } from "../../hub/unaffected/mod.ts";
import { keyOf } from "../../kube/client/mod.ts";
import { findCondition } from "../../kube/controller/mod.ts";
import {
  type Application,
  type ClaimCause,
  isSet,
  listNamedPaths,
  type UnrenderedContent,
} from "../../relations/mod.ts";
import { ArtifactError, type ArtifactRef } from "../../render/artifact/mod.ts";
import {
  cleanPath,
  hasTemplates,
  type InputStore,
  listArtifact,
  type ManifestFile,
  recordSourceReads,
  selectFileSettings,
} from "../../render/pipeline/mod.ts";
import type { ManagedEntry } from "../../status/inventory/mod.ts";
import type { Uses } from "../context.ts";
import { readBranchChanges } from "../peers/branch_changes.ts";
import type { Peer } from "../peers/peers.ts";
import type { Rendered } from "../render/renderer.ts";

const MAX_SEARCHED_BYTES = 16 * 2 ** 20;
const ENCRYPTED_IDENTITY = /\b(kind|name|namespace)["']?:\s*["']?ENC\[/;
/** The expression in the template of a set that has yet to build its Releases. */
const CLUSTER_NAME = /\$\{\{\s*cluster\.name\s*\}\}/g;

export type Revision = Pick<Rendered, "digest" | "revision">;

export type HandoverInputs = Uses<"release" | "peers" | "client"> & { rendered: Revision; artifacts: InputStore };

/** The objects that a Release no longer needs at the commit `rendered`. */
export type Removal = HandoverInputs & { entries: readonly ManagedEntry[]; cause: ClaimCause };

export interface UnrenderedNeighbor {
  /** The neighbor itself, or the set or parent that has yet to create it. */
  application: Application;
  /** The specs that it may have at the commit. There are none if a parent cannot render them. */
  specs: readonly Release[];
  peer?: Peer;
  /** Ignores names that templates can compute. */
  isLiteral?: boolean;
}

export async function describeUnrendered(ctx: Removal, neighbor: UnrenderedNeighbor): Promise<UnrenderedContent> {
  const { release, peers, artifacts, entries, rendered: { digest = "", revision } } = ctx;
  const { application, specs, peer, isLiteral } = neighbor;
  const unsearchable = { type: "Unrendered", hasTemplates: true } as const;
  if (peers.isPartial(release)) return unsearchable;
  try {
    const artifact = { digest, revision, lastUpdateTime: "" };
    const all = await listArtifact(artifacts, artifact);
    const list = (paths: readonly string[]): ManifestFile[] => paths.flatMap((path) => all.listFiles(cleanPath(path)));
    const paths = (await mapLimit(specs, (one) => listReadPaths(artifacts, artifact, one))).flat();
    const { changedPaths, isChangedTogether, isAboutToRender } = await compareChanges(ctx, neighbor, paths);
    // The folder may be mistyped or renamed. That of a Release which has left its set is usually removed with it.
    const hasLeft = peer &&
      (isLiteral || peers.isLeftFixed(peer.release) || await peers.sets?.isUnmatched(peer.release));
    const isLost = !hasLeft &&
      (specs.length === 0 || specs.some(({ spec }) => list(listNamedPaths(spec).slice(0, 1)).length === 0));
    const own = ctx.cause === "prune" ? listNamedPaths(release.spec) : [];
    const elsewhere = isLost
      ? list(changedPaths).filter(({ path }) => !own.some((one) => one !== "." && containsPath(one, path)))
      : [];
    const files = [...new Map([...list(paths), ...elsewhere].map((file) => [file.path, file])).values()];
    const text = await readText(files);
    if (text === undefined) return unsearchable;
    const settings = [
      specs.map(({ spec }) => spec.render),
      isSet(application) ? [application.spec.overrides, application.spec.items?.list] : [],
    ];
    const isTemplated = !isLiteral &&
      (specs.length === 0 || (files.length > 0 && specs.some(({ spec }) => hasTemplates(spec.render, files))));
    // A commit that removes a parent usually removes the folders of its children, which then never render again.
    const mayRender = !hasLeft && !(isLost && ctx.cause === "uninstall" && await isDescendant(ctx, application));
    return {
      type: "Unrendered",
      text: `${text}\n${listStrings(settings).join("\n")}`.toLowerCase(),
      hasTemplates: isTemplated,
      namespaces: new Set([
        ...specs.flatMap((one) => entries.map(({ group = "" }) => getDefaultNamespace(one, group)))
          .map((namespace) => namespace.replaceAll(CLUSTER_NAME, release.spec.cluster.name)),
        ...peer?.entries().map(({ namespace = "" }) => namespace) ?? [],
      ]),
      // The search decides for plain files if the commits are unknown, or if the neighbor may never render them.
      isChangedTogether: isTemplated ? isChangedTogether ?? "Unknown" : mayRender && isChangedTogether === true,
      isAboutToRender,
    };
  } catch (error) {
    if (error instanceof ArtifactError) return unsearchable;
    throw error;
  }
}

async function isDescendant({ release, peers }: Removal, application: Application): Promise<boolean> {
  const ancestors = new Set([getOwner(application)?.release]);
  for (const key of ancestors) {
    const parent = await peers.readRelease(key);
    if (parent) ancestors.add(getOwner(parent)?.release);
  }
  return ancestors.has(keyOf(release));
}

/** A neighbor that renders no objects claims none, unless the commit that has removed them was meant to fill it. */
export async function describeEmpty(ctx: Removal, neighbor: UnrenderedNeighbor): Promise<UnrenderedContent> {
  const paths = neighbor.specs.flatMap(({ spec }) => listNamedPaths(spec));
  const { isChangedTogether = false } = await compareChanges(ctx, neighbor, paths);
  return { type: "Unrendered", text: "", hasTemplates: false, isChangedTogether };
}

/** An error ends the reading of a kustomization early, so the paths of the last Render count too. */
async function listReadPaths(
  artifacts: InputStore,
  artifact: ArtifactRef,
  { metadata, spec, status }: Release,
): Promise<string[]> {
  const named = listNamedPaths(spec);
  if (hasSetExpression(JSON.stringify([spec.source, selectFileSettings(spec.render)]))) return named;
  const { paths } = await recordSourceReads(artifacts, artifact, named[0]!, spec.render, metadata.namespace);
  return [...named, ...paths.map((path) => path || "."), ...status?.source?.reads?.paths ?? []];
}

interface Comparison {
  /** Undefined if the commits that would tell are not known. */
  isChangedTogether: boolean | undefined;
  isAboutToRender: boolean;
  changedPaths: string[];
}

/** Compares the commits that have removed the objects with those that the neighbor has yet to render. */
async function compareChanges(
  { release, peers, client, entries, cause, rendered }: Removal,
  { application, peer }: UnrenderedNeighbor,
  paths: readonly string[],
): Promise<Comparison> {
  const changes = await readBranchChanges(peers, client, release, [application]);
  // A planned commit follows the newest one.
  const until = rendered.digest === peers.findHead(release)?.digest ? 0 : changes?.branch.findAge(rendered.revision);
  if (!changes || until === undefined) {
    return { isChangedTogether: undefined, isAboutToRender: false, changedPaths: ["."] };
  }
  const { branch } = changes;
  const { history = [], source } = release.status ?? {};
  const findParent = (one: Application): Release | undefined =>
    changes.view.listParents().find((other) => keyOf(other) === getOwner(one)?.release);
  // A parent that has yet to start a commit does not show which children that changes.
  const mayChange = (one: Application, age: number): boolean => {
    const parent = findParent(one);
    const started = [parent?.status?.source, parent?.status?.history?.at(-1)].map((record) =>
      branch.findAge(record?.revision) ?? Infinity
    );
    return changes.concerns(one, age) ||
      (parent !== undefined && Math.min(...started) > age && changes.concerns(parent, age));
  };
  const giver = peers.sets?.findSet(release) ?? release;
  const lastHad = new Set(
    entries.map(({ renderRef }) => history.findLast((row) => row.renderRef === renderRef)?.revision),
  );
  const since = cause === "prune" ? [...lastHad] : [source?.revision];
  const own = [...new Set(since.flatMap((one) => branch.listSince(one, until)))]
    .filter((age) => changes.concerns(release, age) || (cause === "uninstall" && mayChange(giver, age)));
  const rendering = peer?.release ?? (isSet(application) ? undefined : application);
  const theirs = branch.listSince(rendering?.status?.source?.revision, until).filter((age) =>
    branch.touches(age, paths) || mayChange(application, age)
  );
  const shared = own.filter((age) => theirs.includes(age));
  // What the oldest commit has changed is unknown.
  const isUnknown = shared.length === 1 && shared[0] === branch.commits.length - 1;
  return {
    isChangedTogether: isUnknown ? undefined : shared.length > 0,
    isAboutToRender: theirs.length > 0 && ![application, peer?.release, findParent(application)].some(hasFailed),
    changedPaths: [...own, ...theirs].flatMap((age) => branch.listChanged(age, ["."])),
  };
}

/** Whether its newest inputs have failed. A pause hides that from the conditions. */
function hasFailed(application: Application | undefined): boolean {
  if (!application?.status) return false;
  if (isSet(application)) {
    const { revision } = application.status;
    return getRolloutCondition(application)?.status === "False" ||
      listSteps(application).some(({ state, failedRevision }) => state === "Failed" || failedRevision === revision);
  }
  const { conditions, failedRevisions, source } = application.status;
  const { status, reason } = findCondition(conditions, "Applied") ?? {};
  const { preview } = readAwaitedRevision(application) ?? {};
  return (status === "False" && reason !== "PruneBlocked") || (preview !== undefined && !preview.renderRef) ||
    (failedRevisions !== undefined && failedRevisions.at(-1)?.applied === source?.revision);
}

/** Returns undefined if the files cannot be searched completely. */
async function readText(files: readonly ManifestFile[]): Promise<string | undefined> {
  let text = "";
  for (const file of files) {
    const data = await file.read();
    // A file that is not text may still contain names.
    text += `${file.path}\n${tryDecodeText(data) ?? new TextDecoder().decode(data)}\n`;
    if (text.length > MAX_SEARCHED_BYTES) return undefined;
  }
  return ENCRYPTED_IDENTITY.test(text) ? undefined : text;
}

function listStrings(value: unknown): string[] {
  if (typeof value === "string") return [value];
  return typeof value === "object" && value ? Object.values(value).flatMap(listStrings) : [];
}
