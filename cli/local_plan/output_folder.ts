/** Writes the rendered manifests of a local plan, for other tools to check. @module */
import { lstat, mkdir, readFile, rm, rmdir, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import type { RenderedChange } from "../../controllers/plan/mod.ts";
import type { Release } from "../../shared/api/mod.ts";
import { toYaml } from "../../shared/base/yaml/mod.ts";
import { sha256 } from "../../shared/hub/mod.ts";
import type { Applier } from "./entry_points/entry_point.ts";

/**
 * The name of the index file, which lists the files of the last run with their digests. Files that it does not list are
 * never replaced or removed.
 */
const INDEX = ".convoy-plan";
const INDEX_LINE = /^([0-9a-f]{64}) {2}((?:\w[\w.-]*\/){2,}\w[\w.-]*\.yaml)$/gm;

/**
 * Writes one file `CLUSTER/NAMESPACE/KIND-NAME.yaml` for each application, and removes those of the last run. The
 * manifests that a user applies by hand to start Argo CD belong to no application, and go to
 * `CLUSTER/entry_points/PATH.yaml`.
 * @throws Error if that would replace a file that Convoy has not written, or follow a symlink
 */
export async function writeManifests(
  dir: string,
  renders: readonly [Release, RenderedChange][],
  appliers: readonly Applier[],
): Promise<void> {
  const files = new Map<string, string>();
  for (const [release, rendered] of renders.toSorted(([a], [b]) => a.metadata.name < b.metadata.name ? -1 : 1)) {
    const documents = rendered.listMasked().map((object) => `---\n${toYaml(object).trimEnd()}\n`).join("");
    const path = toPath(release, appliers);
    // An Application with several sources has several Releases. They share one file, so append to it.
    if (documents) files.set(path, (files.get(path) ?? "") + documents);
  }
  const index = await readOutput(dir, INDEX) ?? "";
  const own: string[] = [];
  for (const [, digest, path] of index.matchAll(INDEX_LINE)) {
    if (sha256(await readOutput(dir, path!) ?? "") === digest) own.push(path!);
  }
  for (const [path, text] of files) {
    if (own.includes(path) || (await readOutput(dir, path) ?? text) === text) continue;
    throw new Error(
      `Cannot write ${
        join(dir, path)
      }: the existing file was edited or not written by Convoy. Remove it, or pass another --output-dir`,
    );
  }
  for (const path of own.filter((path) => !files.has(path))) {
    await rm(join(dir, path));
    // Remove the folders that are now empty. `rmdir` fails for the others, which is ignored.
    for (let at = dirname(path); at !== "."; at = dirname(at)) await rmdir(join(dir, at)).catch(() => {});
  }
  const lines = [...files].map(([path, text]) => `${sha256(text)}  ${path}\n`);
  for (const [path, text] of [...files, [INDEX, lines.join("")] as const]) {
    await mkdir(dirname(join(dir, path)), { recursive: true });
    await writeFile(join(dir, path), text);
  }
}

function toPath({ metadata, spec: { cluster, convertedFrom } }: Release, appliers: readonly Applier[]): string {
  const { kind = "Release", namespace = "default", name = metadata.name } = convertedFrom ?? {};
  const applier = appliers.find((one) => kind === "Application" && one.cluster === cluster.name && one.name === name);
  const segments = applier
    ? ["entry_points", ...applier.path.replace(/\.yaml$/, "").split("/")]
    : [namespace, `${kind.toLowerCase()}-${name}`];
  return `${[cluster.name, ...segments].map(toSegment).join("/")}.yaml`;
}

/**
 * Turns a name from the repository, which can be any text, into a safe path segment. If that changes the name, a digest
 * is appended to keep it unique.
 */
function toSegment(name: string): string {
  const safe = name.toLowerCase().replace(/^\W|[^\w.-]/g, "_").slice(0, 200);
  return safe === name ? name : `${safe}-${sha256(name).slice(0, 8)}`;
}

/**
 * Reads a file in the output folder, or returns undefined if it does not exist. It refuses to follow a symlink, because
 * the folder may be in the checkout, where a commit can add one.
 */
async function readOutput(dir: string, path: string): Promise<string | undefined> {
  let at = dir;
  for (const segment of path.split("/")) {
    at = join(at, segment);
    const found = await lstat(at).catch((error) => error.code === "ENOENT" ? undefined : Promise.reject(error));
    if (!found) return undefined;
    if (found.isSymbolicLink()) throw new Error(`Cannot write to ${at}: it is a symlink. Pass another --output-dir`);
  }
  return await readFile(at, "utf8");
}
