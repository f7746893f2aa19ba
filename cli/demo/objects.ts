/** Builds the demo's Git repository and Convoy objects from `examples/`. @module */
import { dirname, join, relative } from "node:path";
import {
  CLUSTERS,
  GIT_REPOSITORIES,
  GRANTS,
  NAMESPACES,
  RELEASE_SETS,
  RELEASES,
  SECRETS,
} from "../../shared/api/mod.ts";
import type { KubeClient } from "../../shared/kube/client/mod.ts";
import { listAssets, readAsset } from "../../shared/base/runtime/mod.ts";
import { parseDocuments } from "../../shared/base/yaml/mod.ts";

/** The application whose image cannot be pulled. */
export const FAILING_PATH = "apps/search";
/** The application that a ReleaseSet promotes. */
export const PROMOTED_PATH = "apps/checkout";

export const AUTHOR = ["-c", "user.name=Convoy demo", "-c", "user.email=demo@convoy.invalid"];
/** A second commit author, so that searching by author in the demo narrows the results. */
const BOT = "Image updater <updater@convoy.invalid>";
const GIT_VARIABLES = { GIT_CONFIG_GLOBAL: "/dev/null", GIT_CONFIG_NOSYSTEM: "1", GIT_ATTR_NOSYSTEM: "1" };
/**
 * Overrides the repository's own Git settings and hooks. Automatic maintenance is off, because it would keep writing to
 * the repository after git exits.
 */
const GIT_SETTINGS = [
  "init.templateDir=",
  "core.hooksPath=/dev/null",
  "commit.gpgSign=false",
  "maintenance.auto=false",
];
const RESOURCES = [NAMESPACES, SECRETS, CLUSTERS, GIT_REPOSITORIES, GRANTS, RELEASES, RELEASE_SETS];

export interface DemoObject {
  apiVersion: string;
  kind: string;
  metadata: { name: string; namespace: string };
  [field: string]: unknown;
}

/**
 * Creates a Git repository with `examples/apps` on the branch `main`, or commits pending changes in an existing one.
 */
export async function createDemoRepository(folder: string): Promise<void> {
  await Deno.mkdir(folder, { recursive: true });
  const isNew = !await exists(join(folder, ".git"));
  if (isNew) await git(folder, "init", "--quiet", "--initial-branch=main");
  // Do not overwrite an existing repository, which the user may have edited. Earlier versions had fewer examples.
  if (isNew) await writeExamples(folder, "examples/apps");
  for (const path of [FAILING_PATH, PROMOTED_PATH]) {
    if (!await exists(join(folder, path))) await writeExamples(folder, `examples/${path}`);
  }
  await git(folder, "add", "--all");
  const changes = await git(folder, "status", "--porcelain");
  if (changes.trim() !== "") await git(folder, ...AUTHOR, "commit", "--quiet", "-m", "Examples");
}

export async function commitFile(repository: string, path: string, text: string, subject: string): Promise<void> {
  await Deno.writeTextFile(join(repository, path), text);
  await git(repository, ...AUTHOR, "commit", "--quiet", "--author", BOT, "-m", subject, "--", path);
}

export async function hasCommit(repository: string, subject: string): Promise<boolean> {
  return (await git(repository, "log", "--format=%s")).split("\n").includes(subject);
}

export function readManifests(file: string): DemoObject[] {
  return parseDocuments(new TextDecoder().decode(readAsset(file)), { file })
    .map(({ value }) => value as unknown as DemoObject);
}

export async function applyDemoObjects(client: KubeClient, objects: readonly DemoObject[]): Promise<void> {
  for (const object of objects) {
    const resource = RESOURCES.find(({ kind }) => kind === object.kind)!;
    await client.apply(resource, object, { fieldManager: "convoy-demo", force: true });
  }
}

/** Reads the manifests in `examples/convoy` and sets their namespace. */
export function readDemoObjects(namespace: string): DemoObject[] {
  return listAssets("examples/convoy").filter((path) => path.endsWith(".yaml")).flatMap(readManifests)
    .map((object) => ({ ...object, metadata: { ...object.metadata, namespace } }));
}

export function clusterNames(objects: readonly DemoObject[]): string[] {
  return objects.filter((object) => object.kind === "Cluster").map((object) => object.metadata.name);
}

/** Points the examples at the demo's own repository and clusters, and adds the Secrets with their kubeconfigs. */
export function bindDemoObjects(
  objects: readonly DemoObject[],
  demo: { repositoryUrl: string; kubeconfigs: ReadonlyMap<string, string> },
): DemoObject[] {
  const secrets: DemoObject[] = [];
  const bound = objects.map((object): DemoObject => {
    const spec = object.spec as Record<string, unknown>;
    if (object.kind === "GitRepository") {
      return { ...object, spec: { ...spec, url: demo.repositoryUrl, interval: "5s" } };
    }
    const kubeconfig = demo.kubeconfigs.get(object.metadata.name);
    if (object.kind === "Cluster" && kubeconfig !== undefined) {
      const { name, key = "kubeconfig" } = spec.kubeconfigSecretRef as { name: string; key?: string };
      const { namespace } = object.metadata;
      secrets.push({
        apiVersion: "v1",
        kind: "Secret",
        metadata: { name, namespace },
        stringData: { [key]: kubeconfig },
      });
    }
    return object;
  });
  // Apply dependencies first, so that no Release starts by reporting a missing Cluster or source.
  const rank = (object: DemoObject) => ["Secret", "Cluster", "GitRepository", "Release"].indexOf(object.kind);
  return [...secrets, ...bound].sort((a, b) => rank(a) - rank(b));
}

/** Runs git without the user's configuration, ignore files, hooks and variables. */
export async function git(cwd: string, ...args: string[]): Promise<string> {
  const command = new Deno.Command("git", {
    args: [...GIT_SETTINGS.flatMap((setting) => ["-c", setting]), ...args],
    cwd,
    clearEnv: true,
    env: { PATH: Deno.env.get("PATH") ?? "/usr/local/bin:/usr/bin:/bin", ...GIT_VARIABLES },
  });
  const { success, stdout, stderr } = await Promise.try(() => command.output()).catch((error) => {
    throw new Error(`Cannot write the demo repository: failed to run git: ${error.message}`);
  });
  if (!success) {
    const name = args.find((arg) => /^[a-z][a-z-]*$/.test(arg));
    throw new Error(`Cannot write the demo repository: git ${name}: ${new TextDecoder().decode(stderr).trim()}`);
  }
  return new TextDecoder().decode(stdout);
}

const exists = (path: string) => Deno.stat(path).then(() => true, () => false);

async function writeExamples(repository: string, folder: string): Promise<void> {
  for (const asset of listAssets(folder)) {
    const file = join(repository, relative("examples", asset));
    await Deno.mkdir(dirname(file), { recursive: true });
    await Deno.writeFile(file, readAsset(asset));
  }
}
