/** Reads the objects to import from files or from a cluster. @module */
import { existsSync, readdirSync, statSync } from "node:fs";
import { dirname, join, resolve } from "../../shared/base/paths/mod.ts";
import { SECRETS } from "../../shared/api/mod.ts";
import { unlessRejected } from "../../shared/base/errors/mod.ts";
import { isObject, type JsonObject } from "../../shared/base/json/mod.ts";
import type { Clock } from "../../shared/base/runtime/mod.ts";
import { apiVersionOf, createRestMapper, StatusError, TransportError } from "../../shared/kube/client/mod.ts";
import type { Engines } from "../../shared/render/pipeline/mod.ts";
import { kubectlKubeconfigFiles, loadKubeconfig } from "../common/kubeconfig.ts";
import { listAll } from "../common/list_all.ts";
import { readObjectFiles } from "../local/object_files.ts";
import { formatError } from "../common/format_error.ts";
import { UsageError } from "../common/output.ts";
import { describePath, DiskCheckout } from "./disk_checkout.ts";
import type { GroupKind, InputObject } from "../../shared/convert/objects.ts";
import type { UnreadableFile } from "./unreadable.ts";
import { createClient } from "../common/connect.ts";

/** A kustomization may omit these fields. */
const KUSTOMIZATION_TYPE = { apiVersion: "kustomize.config.k8s.io/v1beta1", kind: "Kustomization" };

export interface Input {
  /** From files, every object of any kind, as it is written. From a cluster, the objects of the requested kinds. */
  objects: InputObject[];
  /** The repositories that contain the files. Empty for a cluster. */
  checkouts: DiskCheckout[];
  /** One message for each named file, folder or kind that could not be read. */
  errors: string[];
  /** The files inside the folders that could not be parsed. */
  unreadable: UnreadableFile[];
  isLive: boolean;
  /** Opens a folder of a checkout as the root of another source. Unset for a cluster. */
  openFolder?(root: string): DiskCheckout;
}

/** Reads files, folders and `-` for standard input. @throws UsageError if a path does not exist */
export async function readInputFiles(paths: readonly string[], engines: () => Engines): Promise<Input> {
  const objects: InputObject[] = [];
  const errors: string[] = [];
  const folders = new Set<string>();
  const files = new Set<string>();
  for (const path of paths) {
    if (path === "-") {
      files.add(path);
      continue;
    }
    const info = statSync(path, { throwIfNoEntry: false });
    const absolute = resolve(path);
    if (!info) throw new UsageError(`Cannot import "${path}": there is no such file or folder`);
    folders.add(info.isDirectory() ? absolute : dirname(absolute));
    for (const file of info.isDirectory() ? listManifests(absolute, errors) : [absolute]) files.add(file);
  }
  const unreadable: UnreadableFile[] = [];
  for (const file of files) {
    const isNamed = file === "-" || paths.some((path) => resolve(path) === file);
    const fail = (message: string): unknown => isNamed ? errors.push(message) : unreadable.push({ file, message });
    try {
      for (const { value, location } of await readObjectFiles([file === "-" ? file : describePath(file)])) {
        if (!isObject(value)) continue;
        const object = /\/kustomization\.ya?ml$/.test(file) ? { ...KUSTOMIZATION_TYPE, ...value } : value;
        const missing = ["apiVersion", "kind"].filter((field) => typeof object[field] !== "string");
        if (missing.length === 0) objects.push({ object, location, ...(file !== "-" && { file }) });
        else if (missing.length === 1 && object.spec && object.metadata) {
          fail(`Cannot read ${location}: the object has no ${missing[0]}`);
        }
      }
    } catch (error) {
      fail(formatError(error));
    }
  }
  const roots = new Set([...folders].map((folder) => selectRoot(folder, objects)));
  const openFolder = (root: string): DiskCheckout => new DiskCheckout(root, engines);
  return { objects, checkouts: [...roots].map(openFolder), errors, unreadable, isLive: false, openFolder };
}

/**
 * Returns the root of the repository that contains a folder. A copy without `.git` may be inside another repository,
 * or the folder may be part of it, so a nearby directory wins if it has more of the paths that the objects name.
 */
function selectRoot(folder: string, objects: readonly InputObject[]): string {
  const paths = objects.filter(({ file }) => file?.startsWith(`${folder}/`))
    .map(({ object: { spec } }) => isObject(spec) && (isObject(spec.source) ? spec.source : spec).path)
    .filter((path) => typeof path === "string");
  const countFolders = (root: string): number => paths.filter((path) => existsSync(join(root, path))).length;
  const root = DiskCheckout.findRoot(folder);
  const nearby = [".", "..", "../..", "../../.."].map((up) => resolve(folder, up));
  const candidates = existsSync(join(root, ".git")) ? nearby.filter((at) => at.startsWith(`${root}/`)) : nearby;
  return candidates.reduce((best, at) => at !== dirname(at) && countFolders(at) > countFolders(best) ? at : best, root);
}

/** Skips the templates of charts, which are not YAML before they are rendered, and directory symlinks. */
function listManifests(folder: string, errors: string[]): string[] {
  try {
    const isChart = existsSync(join(folder, "Chart.yaml"));
    return readdirSync(folder, { withFileTypes: true }).sort((a, b) => a.name < b.name ? -1 : 1).flatMap((entry) => {
      const path = join(folder, entry.name);
      if (!entry.isDirectory()) return /\.(ya?ml|json)$/i.test(entry.name) ? [path] : [];
      const isSkipped = [".git", ".github", ".vscode", "node_modules"].includes(entry.name);
      return isSkipped || (isChart && entry.name === "templates") ? [] : listManifests(path, errors);
    });
  } catch (error) {
    errors.push(`Cannot read ${describePath(folder)}: ${formatError(error)}`);
    return [];
  }
}

/** Lists the objects of these kinds in all namespaces. It sends only GET requests. */
export async function listClusterObjects(
  { kinds, listSecrets }: {
    kinds: readonly GroupKind[];
    listSecrets?(objects: readonly JsonObject[]): { namespace: string; name: string }[];
  },
  options: { kubeconfig?: string; context?: string },
  clock: Clock,
): Promise<Input> {
  const files = options.kubeconfig ? [options.kubeconfig] : kubectlKubeconfigFiles();
  if (files.length === 0) throw new UsageError("Cannot find anything to import: pass -f DIR or --kubeconfig FILE");
  const kubeconfig = { ...await loadKubeconfig(files), ...(options.context && { context: options.context }) };
  const client = createClient(kubeconfig, clock);
  const mapper = createRestMapper(client, { clock });
  const objects: InputObject[] = [];
  const errors: string[] = [];
  try {
    for (const kind of kinds) {
      const resource = await mapper.resourceFor(kind);
      if (!resource) continue;
      try {
        for await (const item of listAll(client, resource, kind.selector ?? {})) {
          const object = { ...item, apiVersion: apiVersionOf(resource) } as unknown as JsonObject;
          objects.push({ object, location: "cluster" });
        }
      } catch (error) {
        if (!(error instanceof StatusError)) throw error;
        errors.push(`Cannot list ${resource.plural}: ${error.message}`);
      }
    }
    const secrets = listSecrets?.(objects.map(({ object }) => object)) ?? [];
    for (const key of new Map(secrets.map((key) => [`${key.namespace}/${key.name}`, key])).values()) {
      const secret = await unlessRejected(StatusError, client.get(SECRETS, key));
      if (secret) objects.push({ object: secret as unknown as JsonObject, location: "cluster" });
    }
  } catch (error) {
    if (!(error instanceof TransportError)) throw error;
    throw new Error(`Cannot read the cluster: ${error.message}. Check the kubeconfig, or pass -f DIR`);
  } finally {
    client.close();
  }
  return { objects, checkouts: [], errors, unreadable: [], isLive: true };
}
