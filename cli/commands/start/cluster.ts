/** `convoy cluster`, whose subcommands register, list and remove clusters. @module */
import { type Command, Option } from "commander";
import { type ClusterEntry, keyOf } from "../../../shared/kube/client/mod.ts";
import type { Change } from "../../cluster/changes.ts";
import {
  buildClusterEntry,
  type ConnectionOverrides,
  deriveClusterName,
  findTargetContext,
} from "../../cluster/context.ts";
import { waitForDeployed } from "../../cluster/deployed.ts";
import {
  describeOtherCluster,
  explainFailure,
  mergeOverrides,
  planHub,
  readHub,
  type Registration,
  waitForProbe,
} from "../../cluster/hub.ts";
import { type Permissions, planTarget, readClusterId, readToken, waitForToken } from "../../cluster/target.ts";
import { connect, type ConnectOptions, createClient } from "../../common/connect.ts";
import { collect } from "../../common/flags.ts";
import { addCommand, type CommandHelp } from "../../common/help.ts";
import { UsageError } from "../../common/output.ts";
import { parseTimeout } from "../../wait/poll.ts";
import { addClusterRemove } from "./cluster_remove.ts";
import { addClusterShards } from "./cluster_shards.ts";
import { addGetOptions, type GetOptions, runGet } from "../inspect/get.ts";
import { addConnectOptions, type CommandIo } from "../common/shared.ts";

interface AddFlags extends ConnectOptions, ConnectionOverrides, Permissions {
  targetKubeconfig?: string;
  name?: string;
  label?: string[];
  replace?: boolean;
  dryRun?: boolean;
  timeout: string;
}

const CLUSTER_HELP: CommandHelp = {
  group: "start",
  summary: "Register, list and remove target clusters",
  examples: {
    "Register the cluster of a kubeconfig context": "convoy cluster add prod-eu",
  },
};

const ADD_HELP: CommandHelp = {
  summary: "Register the cluster of a kubeconfig context",
  examples: {
    "Register two clusters": "convoy cluster add staging prod",
    "Register a cluster that Convoy cannot change": "convoy cluster add prod --read-only",
    "Register a cluster with a label": "convoy cluster add prod-eu -l env=prod",
    "Replace a cluster that was rebuilt": "convoy cluster add prod-new --name prod --replace",
    "Preview access that is limited to one namespace": "convoy cluster add prod-eu --target-namespace shop --dry-run",
  },
};

const LIST_HELP: CommandHelp = {
  summary: "List the Clusters",
  examples: { "List the production Clusters of all namespaces": "convoy cluster list -A -l env=prod" },
};

export function addCluster(program: Command, io: CommandIo): void {
  const cluster = addCommand(program, "cluster", CLUSTER_HELP).description(
    "Register, list and remove target clusters, and show which replicas work on them.",
  );
  const add = addCommand(cluster, "add", ADD_HELP)
    .description(
      "Create a ServiceAccount on a target cluster and a Cluster that uses it, then check that Convoy can connect. " +
        "--kubeconfig, --context and --namespace select where the Cluster is created.",
    )
    .argument("<context...>", "kubeconfig context of each target cluster")
    .option(
      "--target-kubeconfig <file>",
      "kubeconfig that contains the target's context (default: search the kubeconfigs of kubectl and Convoy)",
    )
    .option("--name <name>", "name of the Cluster (default: derived from the context)")
    .option("-l, --label <key=value>", "label of the Cluster; repeatable or comma-separated", collect)
    .option("--cluster-role <name>", "ClusterRole to grant (default: cluster-admin, or admin with --target-namespace)")
    .option("--target-namespace <name>", "namespace to limit --cluster-role to; repeatable", collect)
    .addOption(
      new Option("--read-only", "let Convoy read every kind except Secrets, and change nothing")
        .conflicts(["clusterRole", "targetNamespace"]),
    )
    .option("--server <url>", "address at which Convoy reaches the target (default: the context's)")
    .option("--tls-server-name <name>", "name that Convoy expects in the target's certificate (default: the context's)")
    .option(
      "--proxy-url <url>",
      "HTTP or SOCKS5 proxy from Convoy to the target; empty for none (default: the context's)",
    )
    .option("--replace", "point an existing Cluster to a different cluster, and install its Releases there")
    .option("--dry-run", "check and print the changes without writing them")
    .option("--timeout <duration>", "time to wait for the token and for the connection check", "1m");
  addConnectOptions(add).action(async (contexts: string[], flags: AddFlags) => {
    if (contexts.length > 1) await checkContexts(contexts, flags);
    for (const context of contexts) await registerCluster(context, flags, io);
  });
  addGetOptions(addCommand(cluster, "list", LIST_HELP))
    .description("List the Clusters, as `convoy get clusters` does.")
    .action((options: GetOptions) => runGet(["clusters"], options, io));
  addClusterRemove(cluster, io);
  addClusterShards(cluster, io);
}

/** Finds mistakes in a list of contexts before the first one is registered. @throws UsageError */
async function checkContexts(contexts: string[], flags: AddFlags): Promise<void> {
  if ([flags.name, flags.server, flags.tlsServerName].some((value) => value !== undefined)) {
    throw new UsageError("Cannot use --name, --server or --tls-server-name with several contexts: add each separately");
  }
  for (const [name, group] of Map.groupBy(contexts, deriveClusterName)) {
    if (group.length > 1) throw new UsageError(`Cannot name several Clusters "${name}": add each with its own --name`);
    await findTargetContext(group[0]!, flags);
  }
}

async function registerCluster(
  context: string,
  flags: AddFlags,
  { print, printError, clock }: CommandIo,
): Promise<void> {
  const name = flags.name ?? deriveClusterName(context);
  const labels = parseLabels(flags.label ?? []);
  const timeoutMs = parseTimeout(flags.timeout);
  validateFlags(name, flags);
  const config = await findTargetContext(context, flags);
  const { client: hubClient, namespace } = await connect(flags, clock);
  using clients = new DisposableStack();
  clients.defer(() => hubClient.close());
  const target = createClient(config, clock);
  clients.defer(() => target.close());

  const failOn = (side: string) => (error: Error): never => {
    throw new Error(`Cannot add context "${context}": on the ${side}: ${error.message}`, { cause: error });
  };
  const send = async (side: string, changes: Change[]): Promise<void> => {
    for (const change of changes) {
      if (!flags.dryRun) await change.send(false).catch(failOn(side));
      print(`${side}: ${change.summary}${flags.dryRun ? " (dry run)" : ""}`);
    }
  };

  const hub = await readHub(hubClient, { namespace, name }).catch(failOn("hub"));
  const overrides = mergeOverrides(hub, flags);
  const entry = await buildClusterEntry(config, overrides);
  const clusterId = await readClusterId(target).catch(failOn("target"));
  const other = describeOtherCluster(hub, clusterId);
  if (other && !flags.replace) {
    throw new Error(
      `${other}; use another --name, or pass --replace to point the Cluster to this context and install its Releases there`,
    );
  }
  if (other) {
    printError(`note: ${other}. Convoy installs its Releases on the new cluster, and leaves the old one as it is`);
  }
  const registration: Registration = { clusterId, entry, overrides, labels };
  // The hub must accept the objects before a credential is created on the target.
  const planHubWith = (token = "placeholder") => planHub(hubClient, hub, registration, token);
  for (const change of planHubWith()) await change.send(true).catch(failOn("hub"));
  const { changes, tokenSecret, isReadOnly } = await planTarget(target, hub.key, flags, clock).catch(failOn("target"));
  if (isReadOnly) registration.readOnlyContext = context;
  if (isReadOnly && !flags.readOnly) {
    printError(
      "note: the existing role is read-only, and is not changed. To let Convoy deploy, pass --cluster-role cluster-admin",
    );
  }

  const duplicate = hub.otherClusters.find((other) => other.status?.clusterID === clusterId);
  if (duplicate) {
    printError(
      `note: Cluster ${
        keyOf(duplicate)
      } points to the same cluster, so "convoy create releaseset" gives each of the two Clusters its own target namespace`,
    );
  }
  if (entry["insecure-skip-tls-verify"] || entry.server.startsWith("http:")) {
    printError(`warning: Convoy will send its token to ${entry.server} without verifying a certificate`);
  }

  await send("target", changes);
  if (flags.dryRun) {
    await send("hub", planHubWith(await readToken(target, tokenSecret).catch(failOn("target"))));
    return print(`Convoy would connect to ${describeRoute(entry)}`);
  }
  const token = await waitForToken(target, tokenSecret, timeoutMs, clock).catch(failOn("target"));
  await send("hub", planHubWith(token));
  const reachable = await waitForProbe(hubClient, hub, timeoutMs, clock);
  if (reachable.status !== "True") {
    throw new Error(
      `The hub cannot connect: ${reachable.message}\n${explainFailure(reachable, entry)}\n` +
        "The objects were kept, and running this command again updates them.",
    );
  }
  print(`Cluster ${namespace}/${name} is reachable at ${describeRoute(entry)}. ${reachable.message}`);
  const deployed = !hub.cluster && await waitForDeployed(hubClient, hub.key, clock);
  if (deployed) printError(deployed);
}

/** Omits the proxy's credentials. */
function describeRoute({ server, "proxy-url": proxy }: ClusterEntry): string {
  return proxy ? `${server} through the proxy ${new URL(proxy).host}` : server;
}

function validateFlags(name: string, flags: AddFlags): void {
  if (!/^[a-z0-9]([-.a-z0-9]{0,61}[a-z0-9])?$/.test(name)) {
    throw new UsageError(
      `Cannot name the Cluster "${name}": --name takes up to 63 lower-case letters, digits, "-" and ".", ` +
        "with a letter or digit at both ends",
    );
  }
  // An unset shell variable must not result in cluster-wide permissions.
  if ([flags.clusterRole, ...flags.targetNamespace ?? []].includes("")) {
    throw new UsageError("--cluster-role and --target-namespace must not be empty");
  }
  if (flags.server !== undefined && URL.parse(flags.server)?.protocol !== "https:") {
    throw new UsageError("--server takes an HTTPS URL, such as https://prod.example.com:6443");
  }
}

function parseLabels(values: string[]): Record<string, string> {
  return Object.fromEntries(
    values.flatMap((value) => value.split(",")).map((label) => {
      const match = /^([^=]+)=(.*)$/.exec(label);
      if (!match) throw new UsageError(`Cannot use "${label}": --label takes KEY=VALUE`);
      return [match[1]!, match[2]!];
    }),
  );
}
