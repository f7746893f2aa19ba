/** Finds the source and the folder that a reference of a Flux object leads to. @module */
import { posix } from "node:path";
import { resolvePath } from "../../render/artifact/mod.ts";
import { type Checkout, normalizeGitUrl } from "../checkout.ts";
import { ConversionError, type Fields } from "../fields.ts";
import { type Captures, fillCaptures, type GeneratedArtifact, listGeneratedArtifacts } from "./generated_artifacts.ts";
import type { FluxCluster, FluxNode } from "./objects.ts";

export interface SourcePath {
  /** The key of a source object, which may be missing. */
  source: string;
  /** Relative to the root of the source, which is "". */
  path: string;
}

/** Resolves a path inside a source. As in Flux, `..` at the root stays at the root. */
export function toSourcePath(path: string): string {
  return posix.resolve("/", path).slice(1);
}

/** Returns the branch that the `ref` of a Git source follows, or undefined for a tag or a commit. */
export function readBranch(ref: Fields | undefined): string | undefined {
  if (!ref || ref.has("commit")) return undefined;
  if (ref.has("name")) return /^refs\/heads\/(.+)/.exec(String(ref.peek("name")))?.[1];
  return ref.has("semver") || ref.has("tag") ? undefined : String(ref.peek("branch") ?? "master");
}

/** Reads a `sourceRef` and a path in that source. An ExternalArtifact resolves to the source that it is copied from. */
export function readSourcePath(node: FluxNode, reference: Fields, path: Fields): SourcePath {
  const source = node.readReference(reference);
  const clean = toSourcePath(path.string() ?? "");
  if (!source.startsWith("ExternalArtifact ")) return { source, path: clean };
  for (const generator of [...node.cluster.nodes.values(), ...node.cluster.spareSources.values()]) {
    if (generator.kind !== "ArtifactGenerator") continue;
    const artifact = listGeneratedArtifacts(generator, (key) => findCheckout(node.cluster, key, [])).get(source);
    if (artifact) return resolveArtifact(node, generator, artifact, clean);
  }
  return { source, path: clean };
}

/** A folder or file of a source, and its path in an artifact. */
interface Copy {
  alias: string;
  from: string;
  to: string;
  isFile: boolean;
}

/** Supports copies from one source that preserve their relative positions, if the path has the content of one. */
function resolveArtifact(
  node: FluxNode,
  generator: FluxNode,
  { template, captures }: GeneratedArtifact,
  path: string,
): SourcePath {
  const copies = template.items("copy").map((copy) => readCopy(copy, captures));
  const [first] = copies;
  const contains = (folder: string, path: string): boolean => folder === "" || `${path}/`.startsWith(`${folder}/`);
  const toSource = ({ from, to }: Copy, path: string) => resolvePath(from, posix.relative(`/${to}`, `/${path}`));
  const source = generator.spec.items("sources").find((item) => item.string("alias") === first?.alias);
  const folders = copies.filter((copy) => copy && !copy.isFile) as Copy[];
  const around = folders.find(({ to }) => contains(to, path));
  // Flux searches the subfolders of a path, so a path that holds only one copy is equivalent to it.
  const below = copies.filter((copy) => copy && contains(path, copy.to));
  const only = below.length === 1 && !node.spec.has("components") ? folders.find((c) => c === below[0]) : undefined;
  const base = around ?? only;
  if (
    !source || !base || !copies.every((copy) => copy?.alias === base.alias && toSource(base, copy.to) === copy.from)
  ) {
    const name = fillCaptures(template.requireString("name"), captures);
    throw new ConversionError(
      `${generator.key} rearranges or combines the files of the artifact ${name}, ` +
        "or does not copy this path: reference a folder of one source instead",
    );
  }
  return { source: generator.readReference(source), path: around ? toSource(around, path)! : base.from };
}

/** Returns undefined for a copy that selects only some files of a folder. */
function readCopy(copy: Fields, captures: Captures): Copy | undefined {
  const read = (field: string): string => fillCaptures(copy.requireString(field), captures);
  const [, alias, literal, glob] = /^@([^/]+)\/([^*?[]*?)((?<=\/)\*\*?)?$/.exec(read("from")) ?? [];
  const target = /^@artifact\/(.*)$/.exec(read("to"))?.[1];
  const from = resolvePath("", literal ?? "..");
  if (!alias || from === undefined || target === undefined || copy.has("exclude")) return undefined;
  const isFile = /\.(ya?ml|json|tgz|gz)$/.test(literal!);
  const isRenamed = isFile && !/(^|\/)$/.test(target);
  // source-watcher copies the content of DIR/**, keeps the whole path of DIR/*, and copies DIR or DIR/ as a subfolder.
  const to = resolvePath(target, glob === "**" || isRenamed ? "" : glob ? from : posix.basename(from));
  return to === undefined ? undefined : { alias, from, to, isFile };
}

/** Returns the checkout that is known to be a copy of a Git source. */
export function findCheckout(
  cluster: FluxCluster,
  source: string,
  checkouts: readonly Checkout[],
): Checkout | undefined {
  const node = cluster.find(source);
  if (cluster.findFollowed) return node && cluster.findFollowed(node);
  if (source === cluster.bootstrap?.source) return cluster.bootstrap.checkout;
  const url = readGitUrl(cluster, source);
  if (url === undefined) return undefined;
  if (cluster.bootstrap && url === readGitUrl(cluster, cluster.bootstrap.source)) return cluster.bootstrap.checkout;
  return checkouts.find(({ remotes }) => remotes.includes(url));
}

/** Returns a checkout that has the folder, unless the URLs show that it is another repository. */
export function guessCheckout(
  cluster: FluxCluster,
  { source, path }: SourcePath,
  checkouts: readonly Checkout[],
): Checkout | undefined {
  if (cluster.isFollowed || !source.startsWith("GitRepository ") || path === "") return undefined;
  const isDefined = cluster.find(source) !== undefined;
  return checkouts.find((checkout) =>
    checkout.isFolder(path) &&
    (!isDefined || (checkout.remotes.length === 0 && checkout !== cluster.bootstrap?.checkout))
  );
}

function readGitUrl(cluster: FluxCluster, source: string): string | undefined {
  const node = cluster.find(source);
  const url = node?.kind === "GitRepository" ? node.spec.peek("url") : undefined;
  return typeof url === "string" ? normalizeGitUrl(url) : undefined;
}

export function describeMissingSource({ isFollowed }: FluxCluster, source: string): string {
  return isFollowed
    ? `its source ${source} is not among the objects that the root reaches: add it to the repository, or run convoy bootstrap again if the cluster has it`
    : `its source ${source} is not in the input: add it with -f`;
}
