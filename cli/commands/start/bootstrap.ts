import { type Command, Option } from "commander";
import {
  HUB_SERVICE_ACCOUNT,
  NOTIFICATIONS,
  type Release,
  RELEASE_INVENTORIES,
  type ReleaseInventory,
  RELEASES,
  releaseSpec,
} from "../../../shared/api/mod.ts";
import { ignoreNotFound } from "../../../shared/kube/client/mod.ts";
import { managedEntries } from "../../../shared/status/inventory/mod.ts";
import { type ApiConnection, withConnection } from "../../common/connect.ts";
import { findDeployed } from "../../cluster/deployed.ts";
import { buildAccess, buildRoot, markAdoptable } from "../../create/bootstrap.ts";
import { buildSource, type NewSource } from "../../create/objects.ts";
import { addCommand, type CommandHelp } from "../../common/help.ts";
import { serializeManifests, UsageError } from "../../common/output.ts";
import { addChangeOptions, sendPatch } from "../common/change.ts";
import { createRelease, type NewRelease, waitForCreated } from "./create_release.ts";
import { addConnectOptions, type CommandIo } from "../common/shared.ts";
import { TOKEN_VARIABLE } from "../../pipeline/git_token.ts";
import { checkRole } from "../../pipeline/hub_checks.ts";
import { isPushed, planRoot } from "../../pipeline/root_files.ts";
import { openCheckout, selectHub } from "../../pipeline/workspace.ts";
import type { Checkout } from "../../plan/checkout.ts";
import { deleteUnusedSource, findOwnSource } from "../../create/adopt_source.ts";
import { collect, formatFlag } from "../../common/flags.ts";
import { applyAccess } from "./bootstrap_access.ts";
import { bootstrapFrom, type FromOptions } from "./bootstrap_from.ts";

const FROM_FLAGS = ["copySecrets", "plugin", "targetContext", "targetKubeconfig"] as const;

interface BootstrapOptions extends FromOptions {
  write?: boolean;
}

const HELP: CommandHelp = {
  group: "start",
  summary: "Connect a Git repository, or an Argo CD or Flux repository",
  examples: {
    "Set up this checkout, with the access token in $CONVOY_GIT_TOKEN": "convoy bootstrap",
    "Get plans for this checkout of an Argo CD repository": "convoy bootstrap --from argocd --cluster prod",
    "Apply the Releases and sources in a directory":
      "convoy bootstrap --git https://git.example.com/fleet.git --path hub",
    "Manage all namespaces, with encrypted Secrets":
      "convoy bootstrap --git https://git.example.com/fleet.git -n platform --all-namespaces --decryption-secret sops",
  },
};

export function addBootstrap(program: Command, io: CommandIo): void {
  const command = addConnectOptions(addCommand(program, "bootstrap", HELP))
    .description(
      "Create a root Release that applies a Git directory to Convoy's own API server, with its GitRepository and " +
        `the ServiceAccount ${HUB_SERVICE_ACCOUNT} that it acts as. Without --git, use the repository of this checkout: ` +
        `check the access token in $${TOKEN_VARIABLE}, store it in a Secret, and write the manifests for you to push, ` +
        "including a Notification for plans on pull requests. With --git, use a directory that is already pushed. " +
        "With --from, the root Release instead converts an Argo CD or Flux repository at every commit, to Releases that only " +
        "observe. It reads the top-level Application or Kustomization from the cluster, and writes nothing there or into the checkout. " +
        "The command can be run again. It never commits or overwrites a file.",
    )
    .argument("[name]", "name of the root Release (default: fleet, or with --from the Cluster's name)")
    .addOption(
      new Option(
        "--from <tool>",
        "tool whose existing repository Convoy converts at every commit, without changing it; needs --cluster",
      ).choices([
        "argocd",
        "flux",
      ])
        .conflicts(["write", "decryptionSecret", "targetNamespace", "allNamespaces"]),
    )
    .option("--git <url>", "URL of a Git repository (default: the remote of this checkout)")
    .option("--write", "write the manifests into this checkout (default without --git)")
    .option("--no-plans", "do not set up plans on pull requests or commit statuses")
    .option(
      "--branch <name>",
      "branch to follow (default: the repository's default branch, or with --from the branch that Argo CD or Flux follows)",
    )
    .option(
      "--path <dir>",
      "directory in the Git repository (default: hub/ when writing the manifests, otherwise the repository's root). With --from, the folder of the top-level Application or Kustomization (default: found on the cluster)",
    )
    .option("--secret <name>", "Secret with the credentials for the repository")
    .option("--decryption-secret <name>", "Secret with the keys for files that SOPS encrypted")
    .option(
      "--cluster <name>",
      "Cluster for all objects outside Convoy's API group, as NAME or NAMESPACE/NAME (default: they are applied to Convoy's own API server). With --from, the Cluster on which Argo CD or Flux runs",
    )
    .option("--target-namespace <name>", "namespace on --cluster for objects that do not specify one")
    .addOption(
      new Option(
        "--all-namespaces",
        "let the root Release apply objects in every namespace, which gives it access to all Secrets in Convoy's API server",
      )
        .conflicts("rbac"),
    )
    .addOption(
      new Option("--copy-secrets", "with --from, copy the Secrets that the sources need from the cluster to the hub")
        .conflicts("export"),
    )
    .option("--no-rbac", "do not create the ServiceAccount and its role, because an administrator provides them")
    .addOption(
      new Option("--export", "print the objects as YAML without contacting a server").conflicts([
        "dryRun",
        "reason",
        "write",
      ]),
    );
  command
    .option(
      "--plugin <name=tool>",
      "with --from argocd, a config management plugin to replace with the built-in Kustomize or Helm, as NAME=Kustomize or NAME=Helm (repeatable)",
      collect,
    )
    .option(
      "--target-context <name>",
      "with --from, your own kubeconfig context for the cluster (default: use the Cluster's credentials)",
    )
    .option("--target-kubeconfig <file>", "with --from, your own kubeconfig for the cluster");
  addChangeOptions(command, {
    wait:
      "wait until the directory is rolled out (on by default; off if you still have to push its files, or if the command changes only the token or the branch)",
  })
    .option("--no-wait", "do not wait until the directory is rolled out")
    .action(async (argument: string | undefined, options: BootstrapOptions) => {
      if (options.from) return await bootstrapFrom(argument, options, io);
      const misplaced = FROM_FLAGS.find((flag) => options[flag] !== undefined);
      if (misplaced) throw new UsageError(`Cannot use ${formatFlag(misplaced)} without --from`);
      const name = argument ?? "fleet";
      if (!/^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$/.test(name)) {
        throw new UsageError('Cannot use this name: a Release takes lowercase letters, digits, "-" and "."');
      }
      if (options.targetNamespace && !options.cluster) {
        throw new UsageError("Cannot use --target-namespace without --cluster");
      }
      if (options.git === undefined && options.export) throw new UsageError("Cannot use --export without --git URL");
      const source = options.git === undefined ? undefined : buildSource({ ...options, values: [] }, undefined);
      if (!source || options.write) {
        const checkout = await openCheckout("pass only --git URL");
        const hub = selectHub(checkout, options);
        return await withConnection(hub, io.clock, (api) => bootstrapCheckout(api, checkout, name, options, io));
      }
      if (options.export) return io.print(await exportObjects(name, source, options));
      const wait = options.wait !== false && !options.dryRun;
      await withConnection(options, io.clock, async (api) => {
        const request = describeRoot(api, name, source, options, io);
        const release = await createRelease(api, request, { ...options, wait }, io);
        if (!wait) return;
        io.print(await waitAndAdopt(api, release, source.object.metadata.name, options, io));
        io.print(await countObjects(api, release));
      });
    });
}

/** Writes the files last, so that a failed command leaves none that a corrected one would contradict. */
async function bootstrapCheckout(
  api: ApiConnection,
  checkout: Checkout,
  name: string,
  options: BootstrapOptions,
  io: CommandIo,
): Promise<void> {
  const { dryRun = false } = options;
  const plan = await planRoot(api, checkout, name, options, io.printError);
  const { url, branch, host } = plan.repository;
  io.print(`repository: ${url}, branch ${branch}, ${host ? `with plans on ${host.type}` : "without plans"}`);
  async function prepare(): Promise<void> {
    await prepareHub(api, name, options, io);
    if (plan.notification && !dryRun) await checkRole(api, NOTIFICATIONS, plan.notification);
    for (const change of plan.changes) {
      await change.send(dryRun);
      io.print(`${change.summary}${dryRun ? " (dry run)" : ""}`);
    }
  }
  const hasFiles = await isPushed(plan);
  // A new token or branch needs no rollout, and the root's rollout would wait for every failing application.
  const wait = options.wait ?? (hasFiles && !plan.isRepair);
  const build = (): Promise<Release> => Promise.resolve(plan.release as unknown as Release);
  const request = { name, source: undefined, build, describeDifferences, prepare };
  const release = await createRelease(api, request, { ...options, wait }, io);
  await plan.directory.write(plan.files, dryRun, io);
  if (dryRun) return;
  if (!hasFiles) {
    const next = `commit the files and push them to ${branch}`;
    if (wait) throw new Error(`Cannot wait for the rollout yet: ${next}`);
    io.printError(`Next: add an application with "convoy create releaseset", then ${next}.`);
  }
  if (plan.isRepair && !wait) io.printError('Next: "convoy status" shows whether Convoy fetches the repository again.');
  if (!wait) return;
  io.print(await waitForCreated(api, release, { ...options, alternative: "or pass --no-wait" }, io));
  io.print(await countObjects(api, release));
}

async function countObjects({ client }: ApiConnection, { metadata }: Release): Promise<string> {
  const inventory = await client.get<ReleaseInventory>(RELEASE_INVENTORIES, metadata);
  const kinds = Map.groupBy(managedEntries(inventory), ({ kind }) => kind);
  return `objects: ${[...kinds].map(([kind, entries]) => `${kind}: ${entries.length}`).sort().join(", ")}`;
}

/** Waits for the root, and lets it share the directory's GitRepository with its children, so that one fetch serves all. */
async function waitAndAdopt(
  api: ApiConnection,
  release: Release,
  created: string,
  options: BootstrapOptions,
  io: CommandIo,
): Promise<string> {
  const waiting = { ...options, alternative: "or pass --no-wait" };
  const result = await waitForCreated(api, release, waiting, io);
  const target = { resource: RELEASES, namespace: api.namespace, name: release.metadata.name };
  const repository = await findOwnSource(api, await api.client.get<Release>(RELEASES, target), created);
  if (!repository) return result;
  const change = { uid: release.metadata.uid, spec: { source: { git: { repository } } } };
  const adopted = await waitForCreated(api, await sendPatch<Release>(api.client, target, change, options), waiting, io);
  io.print(`gitrepository "${repository}" adopted`);
  io.print(`gitrepository "${created}" ${await deleteUnusedSource(api, created) ? "deleted" : "kept for other users"}`);
  return adopted;
}

async function exportObjects(name: string, source: NewSource, options: BootstrapOptions): Promise<string> {
  const { namespace } = options;
  if (!namespace) {
    throw new UsageError(
      "Cannot export without --namespace NAME, because the exported objects refer to their namespace",
    );
  }
  const access = options.rbac ? buildAccess(namespace, options.allNamespaces) : [];
  const root = { namespace, name };
  return serializeManifests([
    ...access.map(({ object }) => object),
    markAdoptable(source.object, root),
    await buildRoot(root, source.object.metadata.name, options),
  ], "yaml");
}

function describeRoot(
  api: ApiConnection,
  name: string,
  source: NewSource,
  options: BootstrapOptions,
  io: CommandIo,
): NewRelease {
  const root = { namespace: api.namespace, name };
  return {
    name,
    source: { ...source, object: markAdoptable(source.object, root) },
    build: async (sourceName) => await buildRoot(root, sourceName!, options) as unknown as Release,
    describeDifferences,
    prepare: () => prepareHub(api, name, options, io),
  };
}

/** Compares only what the flags specify, because the root's own manifest may have added settings. */
function describeDifferences(existing: Release, release: Release): string | undefined {
  const { namespace } = existing.metadata;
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
  return field && `spec.${field}`;
}

async function prepareHub(api: ApiConnection, name: string, options: BootstrapOptions, io: CommandIo): Promise<void> {
  const { client, namespace } = api;
  const root = await ignoreNotFound(client.get(RELEASES, { namespace, name }));
  const deployed = !root && await findDeployed(client, namespace);
  if (deployed) io.printError(deployed);
  if (options.rbac) await applyAccess(api, buildAccess(namespace, options.allNamespaces), options, io.print);
}
