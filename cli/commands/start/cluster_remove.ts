/** Implements `convoy cluster remove`. @module */
import { type Command, Option } from "commander";
import { type Cluster, CLUSTERS, SECRETS } from "../../../shared/api/mod.ts";
import type { Clock } from "../../../shared/base/runtime/mod.ts";
import { formatNames } from "../../../shared/base/format/mod.ts";
import {
  ignoreNotFound,
  keyOf,
  type KubeClient,
  type KubeObject,
  type Resource,
} from "../../../shared/kube/client/mod.ts";
import { type ClusterKey, planDelete } from "../../cluster/changes.ts";
import { findTargetContext, guessTargetContext } from "../../cluster/context.ts";
import { type Credentials, findSharers, readClusterCredentials } from "../../cluster/removal.ts";
import { listAccess, readClusterId } from "../../cluster/target.ts";
import { type ApiConnection, createClient, withConnection } from "../../common/connect.ts";
import { addCommand, type CommandHelp } from "../../common/help.ts";
import { formatError } from "../../common/format_error.ts";
import { findParent } from "../../common/parent.ts";
import { completeNames, parseName } from "../../common/targets.ts";
import { findUsers, formatUsers } from "../../common/users.ts";
import { waitForDeletion } from "../../wait/deletion.ts";
import { addDeletionOptions, confirmDeletion, type DeletionOptions, toWaitOptions } from "../common/change.ts";
import { addConnectOptions, type CommandIo } from "../common/shared.ts";

interface Options extends DeletionOptions {
  targetContext?: string;
  targetKubeconfig?: string;
  hubOnly?: boolean;
}

interface Removal {
  side: "hub" | "target";
  client: KubeClient;
  resource: Resource;
  object: KubeObject;
}

const HELP: CommandHelp = {
  summary: "Remove a Cluster and the access that cluster add created",
  examples: {
    "Show what would be deleted on the hub and on the target": "convoy cluster remove prod-eu --dry-run",
    "Remove the Cluster of a cluster that no longer exists": "convoy cluster remove prod-eu --hub-only",
  },
};

export function addClusterRemove(cluster: Command, io: CommandIo): void {
  const command = completeNames(addCommand(cluster, "remove", HELP), [CLUSTERS])
    .description(
      "Delete a Cluster that no Release or ReleaseSet uses, and the Secret, ServiceAccount, bindings and token that " +
        "`convoy cluster add` created for it. The command uninstalls nothing, and keeps credentials that another Cluster uses.",
    )
    .argument("<name>", "name of the Cluster")
    .option(
      "--target-context <name>",
      "kubeconfig context of the target cluster (default: the one with the Cluster's name or address)",
    )
    .option(
      "--target-kubeconfig <file>",
      "kubeconfig that contains the target's context (default: search the kubeconfigs of kubectl and Convoy)",
    )
    .addOption(
      new Option("--hub-only", "do not contact the target cluster; Convoy's token stays valid there")
        .conflicts(["targetContext", "targetKubeconfig"]),
    );
  addDeletionOptions(addConnectOptions(command), {
    wait: "has no effect: the command always waits until each object is deleted",
  }).action((argument: string, options: Options) => {
    const { name } = parseName(argument, [CLUSTERS]);
    return withConnection(
      options,
      io.clock,
      (api) => removeCluster(api, { namespace: api.namespace, name }, options, io),
    );
  });
}

async function removeCluster(
  { client }: ApiConnection,
  key: ClusterKey,
  options: Options,
  io: CommandIo,
): Promise<void> {
  const title = `Cluster ${keyOf({ metadata: key })}`;
  const credentials = await readClusterCredentials(client, key);
  // The Secret is deleted last, so that the command can finish after an interruption.
  const read = client.get<Cluster>(CLUSTERS, key);
  const cluster = credentials ? await ignoreNotFound(read) : await read;
  const subject = cluster ?? { apiVersion: "", kind: "Cluster", metadata: key };
  await requireUnused(client, subject);

  using clients = new DisposableStack();
  const removals: Removal[] = cluster ? [{ side: "hub", client, resource: CLUSTERS, object: cluster }] : [];
  const kept: string[] = [];
  const ref = cluster?.spec.kubeconfigSecretRef;
  if (ref && ref.name !== credentials?.secret.metadata.name) {
    kept.push(
      `Secret ${key.namespace}/${ref.name} and the account that it logs in to, which "convoy cluster add" did not create`,
    );
  }
  const sharers = credentials ? await findSharers(client, key, credentials) : [];
  if (credentials && sharers.length > 0) {
    const names = formatNames(sharers.map(keyOf));
    kept.push(
      `Secret ${keyOf(credentials.secret)} and the access on the target, because Cluster ${names} may use them`,
    );
  } else if (credentials) {
    if (options.hubOnly) kept.push("the ServiceAccount, bindings and token on the target, because of --hub-only");
    else removals.push(...await planRevocation(key, credentials, options, clients, io.clock));
    removals.push({ side: "hub", client, resource: SECRETS, object: credentials.secret });
  }
  if (removals.length === 0) throw new Error(`${title} does not exist. Kept: ${kept.join("; ")}`);

  const format = ({ side, resource, object }: Removal): string => `${side}: ${resource.kind} ${keyOf(object)}`;
  const send = (removal: Removal, dryRun: boolean): Promise<unknown> =>
    planDelete(removal.client, removal.resource, removal.object).send(dryRun).catch((cause) => {
      throw new Error(`Cannot remove ${title}: on the ${format(removal)}: ${formatError(cause)}`, { cause });
    });
  for (const removal of removals) await send(removal, true);
  const plan = [
    "Deletes:",
    ...removals.map((removal) => `  ${format(removal)}`),
    "Keeps:",
    ...[...kept, "all other objects on the target, including namespaces"].map((text) => `  ${text}`),
  ];
  await confirmDeletion(plan.join("\n"), `Remove ${title}?`, options, io);
  if (options.dryRun) return io.print(`${title} would be removed (dry run)`);

  await requireUnused(client, subject);
  const waiting = toWaitOptions(
    options,
    { clock: io.clock, startedAt: io.clock.monotonic(), report: io.printError },
    io,
  );
  for (const removal of removals) {
    await send(removal, false);
    // A Release that was created meanwhile holds the Cluster back, and then needs the credentials.
    await waitForDeletion(removal.client, removal.resource, removal.object, waiting).catch((cause) => {
      throw new Error(`${formatError(cause)}. Run this command again to remove the rest`, { cause });
    });
    io.print(`${format(removal)} deleted`);
  }
  for (const text of kept) io.print(`kept: ${text}`);
}

/** @throws Error if a Release or a ReleaseSet uses or applies the Cluster */
async function requireUnused(client: KubeClient, cluster: KubeObject): Promise<void> {
  const start = `Cannot remove Cluster ${keyOf(cluster)}`;
  const { releases, sets: selecting } = await findUsers(client, cluster);
  // `where` can exclude a selected Cluster. If it does not, the set has a Release there.
  const sets = selecting.filter(({ spec }) => !spec.where || spec.clusters.names?.includes(cluster.metadata.name));
  const users = formatUsers({ releases, sets });
  if (users) {
    const fixes = [
      ...sets.length > 0
        ? ["Remove it from each set's spec.clusters; the set's onUnmatch decides what happens to its Releases"]
        : [],
      ...releases.length > 0 ? ['"convoy delete NAME --dry-run" shows what deleting a Release would uninstall'] : [],
    ];
    throw new Error(`${start}: it is used by ${users}. ${fixes.join(". ")}`);
  }
  const parent = !cluster.metadata.deletionTimestamp && await findParent(client, cluster);
  if (parent) {
    throw new Error(
      `${start}: Release ${parent} applies it, and would create it again. Remove it from that Release's source`,
    );
  }
}

/** Connects with the user's own credentials, because the Cluster's would end with the first deletion. */
async function planRevocation(
  key: ClusterKey,
  { clusterId, server }: Credentials,
  options: Options,
  clients: DisposableStack,
  clock: Clock,
): Promise<Removal[]> {
  try {
    const context = options.targetContext ?? await guessTargetContext({ name: key.name, server }, options);
    const config = await findTargetContext(context, options);
    const client = createClient(config, clock);
    clients.defer(() => client.close());
    const found = await readClusterId(client);
    if (found !== clusterId) {
      throw new Error(`context "${context}" has the cluster ID ${found}, but the Cluster was added for ${clusterId}`);
    }
    return (await listAccess(client, key)).map((access) => ({ side: "target", client, ...access }));
  } catch (cause) {
    throw new Error(
      `Cannot remove Cluster ${keyOf({ metadata: key })}: on the target: ${(cause as Error).message}. ` +
        "Select the target with --target-context, or pass --hub-only if it no longer exists",
      { cause },
    );
  }
}
