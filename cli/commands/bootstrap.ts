import { type Command, Option } from "commander";
import {
  CLUSTERS,
  getClusterRef,
  getSourceRef,
  HUB_SERVICE_ACCOUNT,
  isHubOnly,
  type Release,
  RELEASE_INVENTORIES,
  type ReleaseInventory,
  RELEASES,
  releaseSpec,
} from "../../shared/api/mod.ts";
import { hasReason, ignoreNotFound } from "../../shared/kube/client/mod.ts";
import { managedEntries } from "../../shared/status/inventory/mod.ts";
import { type ApiConnection, type ConnectOptions, withConnection } from "../common/connect.ts";
import { type BootstrapFlags, buildAccess, buildRoot, markAdoptable } from "../create/bootstrap.ts";
import { findMatchingSource } from "../create/existing.ts";
import { buildSource, type NewSource } from "../create/objects.ts";
import { addCommand, type CommandHelp } from "../common/help.ts";
import { serializeManifests, UsageError } from "../common/output.ts";
import { parseTimeout } from "../wait/poll.ts";
import { waitForRollout } from "../wait/rollout.ts";
import { addConnectOptions, type Print, releasePath } from "./shared.ts";

interface BootstrapOptions extends ConnectOptions, BootstrapFlags {
  rbac: boolean;
  export?: boolean;
  wait: boolean;
  timeout: string;
}

const HELP: CommandHelp = {
  group: "start",
  summary: "Keep Convoy's own objects in a Git directory",
  examples: {
    "Apply the Releases and sources in a directory":
      "convoy bootstrap --git https://git.example.com/fleet.git --path hub",
    "Manage all namespaces, with encrypted Secrets":
      "convoy bootstrap --git https://git.example.com/fleet.git -n platform --all-namespaces --decryption-secret sops",
  },
};
const FIELD_MANAGER = "convoy-cli";

export function addBootstrap(program: Command, print: Print, printError: Print): void {
  addConnectOptions(addCommand(program, "bootstrap", HELP))
    .description(
      "Create a root Release that applies a Git directory to Convoy's own API server, with its GitRepository and " +
        `the ServiceAccount ${HUB_SERVICE_ACCOUNT} that it acts as, and wait for its rollout. ` +
        "The command can be run again. It never changes an existing Release or source, and does not write to Git.",
    )
    .argument("[name]", "name of the root Release", "fleet")
    .requiredOption("--git <url>", "URL of a Git repository")
    .option("--branch <name>", "branch to follow (default: the repository's default branch)")
    .option("--path <dir>", "directory in the Git repository (default: its root)")
    .option("--secret <name>", "Secret with the credentials for the repository")
    .option("--decryption-secret <name>", "Secret with the keys for files that SOPS encrypted")
    .option(
      "--cluster <name>",
      "Cluster for all objects outside Convoy's API group, as NAME or NAMESPACE/NAME (default: they go to the hub too)",
    )
    .option("--target-namespace <name>", "namespace on --cluster for objects that do not specify one")
    .addOption(
      new Option("--all-namespaces", "let the directory manage every namespace of the hub, including its Secrets")
        .conflicts("rbac"),
    )
    .option("--no-rbac", "do not create the ServiceAccount and its role, because an administrator provides them")
    .option("--export", "print the objects as YAML without contacting a server")
    .option("--no-wait", "do not wait until the directory is rolled out")
    .option("--timeout <seconds>", "time limit of the wait, in seconds or as a duration such as 10m", "300")
    .action(async (name: string, options: BootstrapOptions) => {
      if (!/^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$/.test(name)) {
        throw new UsageError('Cannot use this name: a Release takes lowercase letters, digits, "-" and "."');
      }
      if (options.targetNamespace && !options.cluster) {
        throw new UsageError("Cannot use --target-namespace without --cluster");
      }
      const timeoutMs = parseTimeout(options.timeout);
      const source = buildSource({ ...options, values: [] }, undefined)!;
      if (options.export) return print(await exportObjects(name, source, options));
      await withConnection(options, async (api) => {
        const release = await createObjects(api, name, source, options, print, printError);
        if (!options.wait) return;
        const { status } = await waitForRollout(api.client, release, {
          newest: true,
          alternative: "or pass --no-wait",
          timeoutMs,
          timeoutMessage: `Release "${name}" was not rolled out`,
          onProgress: (message) => printError(`waiting: ${message}`),
        });
        const inventory = await api.client.get<ReleaseInventory>(RELEASE_INVENTORIES, release.metadata);
        const counts = [...Map.groupBy(managedEntries(inventory), ({ kind }) => kind)]
          .map(([kind, entries]) => `${kind}: ${entries.length}`).sort();
        print(`release "${name}" rolled out\nrevision: ${status!.source!.revision}\nobjects: ${counts.join(", ")}`);
      });
    });
}

async function exportObjects(name: string, source: NewSource, options: BootstrapOptions): Promise<string> {
  const { namespace } = options;
  if (!namespace) throw new UsageError("Cannot export without --namespace NAME, which the objects refer to");
  const access = options.rbac ? buildAccess(namespace, options.allNamespaces) : [];
  const root = { namespace, name };
  return serializeManifests([
    ...access.map(({ object }) => object),
    markAdoptable(source.object, root),
    await buildRoot(root, source.object.metadata.name, options),
  ], "yaml");
}

/** Checks the Release before the first write, so that a rejected one leaves no permissions behind. */
async function createObjects(
  api: ApiConnection,
  name: string,
  source: NewSource,
  options: BootstrapOptions,
  print: Print,
  printError: Print,
): Promise<Release> {
  const { client, namespace } = api;
  const root = { namespace, name };
  const existing = await ignoreNotFound(client.get<Release>(RELEASES, root));
  const reused = await findMatchingSource(api, source, existing && getSourceRef(existing).name);
  const sourceName = reused ?? source.object.metadata.name;
  const release = await buildRoot(root, sourceName, options) as unknown as Release;
  if (existing) checkExisting(existing, release);
  else {
    await checkCluster(api, release);
    await client.create(RELEASES, release, { fieldManager: FIELD_MANAGER, dryRun: true });
  }
  if (options.rbac) await applyAccess(api, options.allNamespaces, print);
  const write = { fieldManager: FIELD_MANAGER, onWarning: (text: string) => printError(`warning: ${text}`) };
  if (!reused) await client.create(source.resource, markAdoptable(source.object, root), write);
  print(`gitrepository "${sourceName}" ${reused ? "reused" : "created"}`);
  const result = existing ?? await client.create(RELEASES, release, write);
  print(`release "${name}" ${existing ? "unchanged" : "created"}`);
  if (!options.wait || !reused) return result;
  // An existing source may not have fetched the newest revision.
  return await client.raw<Release>({ method: "POST", path: `${releasePath(namespace, name)}/sync`, body: {} });
}

/** Compares only what the flags specify, because the root's own manifest may have added settings. */
function checkExisting(existing: Release, release: Release): void {
  const { name, namespace, deletionTimestamp } = existing.metadata;
  if (deletionTimestamp) throw new Error(`Release "${name}" is being deleted; retry when it is gone`);
  const summarize = ({ hub, cluster, source, render }: Release["spec"]): Record<string, unknown> => ({
    "hub": hub !== undefined,
    "cluster": `${cluster.namespace ?? namespace}/${cluster.name}`,
    "source.git.repository": source.git?.repository,
    "source.git.path": source.git?.path,
    "render.targetNamespace": render.targetNamespace,
    "render.decryption": render.decryption?.secretRef?.name,
  });
  const live = summarize(existing.spec);
  const field = Object.entries(summarize(releaseSpec.parse(release.spec)))
    .find(([field, value]) => value !== undefined && value !== live[field])?.[0];
  if (!field) return;
  throw new Error(
    `Release "${name}" already exists with a different spec.${field}, and was not changed. ` +
      `Correct it with "kubectl edit release ${name} -n ${namespace}", or choose another name`,
  );
}

/** The Cluster of a Release cannot be corrected later. A user of a shared Cluster may be unable to read it. */
async function checkCluster({ client }: ApiConnection, release: Release): Promise<void> {
  if (isHubOnly(release)) return;
  await client.get(CLUSTERS, getClusterRef(release)).catch((error) => {
    if (hasReason(error, "Forbidden")) return;
    if (!hasReason(error, "NotFound")) throw error;
    const { name } = release.spec.cluster;
    throw new Error(`Cluster "${name}" does not exist: correct --cluster, or run "convoy cluster add"`);
  });
}

/** Creates what is missing. An existing role is not changed, because an administrator may have narrowed it. */
async function applyAccess(api: ApiConnection, allNamespaces: boolean | undefined, print: Print): Promise<void> {
  const { client, namespace } = api;
  for (const { resource, object } of buildAccess(namespace, allNamespaces)) {
    const title = `${resource.kind.toLowerCase()} "${object.metadata.name}"`;
    try {
      const live = await ignoreNotFound(client.get(resource, object.metadata));
      if (!live) await client.create(resource, object, { fieldManager: FIELD_MANAGER });
      print(`${title} ${live ? "unchanged" : "created"}`);
    } catch (error) {
      if (!hasReason(error, "Forbidden")) throw error;
      throw new Error(
        `Cannot create ${title}: ${(error as Error).message}. An administrator must run this command, or provide ` +
          `the ServiceAccount ${HUB_SERVICE_ACCOUNT} with its permissions, after which you can pass --no-rbac`,
      );
    }
  }
}
