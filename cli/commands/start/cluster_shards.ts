/** `convoy cluster shards` shows which replicas work on each Cluster. @module */
import { ignoreNotFound, type KubeClient, type ObjectKey } from "../../../shared/kube/client/mod.ts";
import type { Command } from "commander";
import { BUCKETS, clusterBucket, CLUSTERS } from "../../../shared/api/mod.ts";
import type { Clock } from "../../../shared/base/runtime/mod.ts";
import { findRoleHolder, type Lease, LEASES } from "../../../shared/kube/controller/mod.ts";
import { findSystemNamespace } from "../../check/server.ts";
import { type ConnectOptions, withConnection } from "../../common/connect.ts";
import { addCommand, type CommandHelp } from "../../common/help.ts";
import { formatRows, parseFormat, serialize } from "../../common/output.ts";
import { listShardHolders, observeHolders } from "../../cluster/shard_holders.ts";
import {
  addTargetArguments,
  isSingleName,
  parseSelection,
  type SelectOptions,
  selectTargets,
} from "../../common/targets.ts";
import { addConnectOptions, type CommandIo, createSystemNamespaceOption } from "../common/shared.ts";

interface Options extends ConnectOptions, SelectOptions {
  systemNamespace?: string;
  output: string;
}

interface Owner {
  identity: string;
  running: boolean;
}

const HELP: CommandHelp = {
  summary: "Show which replicas work on each Cluster",
  examples: {
    "Find the pods whose logs cover a Cluster": "convoy cluster shards prod-eu",
    "List the replicas of all Clusters": "convoy cluster shards -A",
  },
};

export function addClusterShards(cluster: Command, { print, clock }: CommandIo): void {
  addConnectOptions(addTargetArguments(addCommand(cluster, "shards", HELP), [CLUSTERS]))
    .description(
      "Show which controller manager and which observer hold each Cluster, according to their Leases. " +
        "A process without --leader-elect or --sharded holds no Lease. " +
        'A holder\'s name starts with its pod or host name. A holder that no longer renews its Lease is marked "(stopped)".',
    )
    .addOption(createSystemNamespaceOption())
    .option("-o, --output <format>", "output format: table|json|yaml", "table")
    .action(async (names: string[], options: Options) => {
      const format = parseFormat(options.output, ["table", "json", "yaml"]);
      const selection = parseSelection(names, options, [CLUSTERS], { allowAll: true });
      await withConnection(options, clock, async (api) => {
        const targets = await selectTargets(api, selection);
        // Every name has a bucket, so a mistyped one would get a result too.
        if (isSingleName(selection)) await api.client.get(CLUSTERS, targets[0]!);
        const systemNamespace = options.systemNamespace ?? await findSystemNamespace(api.client);
        const [controllerOf, observerOf] = await Promise.all([
          readOwners(api.client, { namespace: systemNamespace, name: "convoy-controller-manager" }, "release", clock),
          readOwners(api.client, { namespace: systemNamespace, name: "convoy-observer" }, "health", clock),
        ]);
        const clusters = targets.map(({ namespace, name }) => {
          const bucket = clusterBucket(`${namespace}/${name}`);
          return { namespace, name, bucket, controllerManager: controllerOf(bucket), observer: observerOf(bucket) };
        });
        if (format !== "table") return print(serialize({ clusters }, format));
        const rows = clusters.map(({ namespace, name, bucket, controllerManager, observer }) => {
          return [namespace, name, String(bucket), formatOwner(controllerManager), formatOwner(observer)];
        });
        print(formatRows([["NAMESPACE", "NAME", "BUCKET", "CONTROLLER-MANAGER", "OBSERVER"], ...rows]));
      });
    });
}

/** Returns a function that finds the holder of a bucket. An unsharded leader holds all of them. */
async function readOwners(
  client: KubeClient,
  key: ObjectKey,
  role: string,
  clock: Clock,
): Promise<(bucket: number) => Owner | null> {
  const read = async () => {
    const lease = await ignoreNotFound(client.get<Lease>(LEASES, key));
    const shards = listShardHolders(lease, role);
    const leader = lease && shards.length === 0 && findRoleHolder(lease, role);
    return leader ? [{ ...leader, buckets: new Set(Array(BUCKETS).keys()) }] : shards;
  };
  // A process without leader election holds nothing, so there is no renewal to wait for.
  if ((await read()).length === 0) return () => null;
  const { running, stopped } = await observeHolders(read, clock);
  return (bucket) => {
    const holder = [...running, ...stopped].find(({ buckets }) => buckets.has(bucket));
    return holder ? { identity: holder.identity, running: running.includes(holder) } : null;
  };
}

function formatOwner(owner: Owner | null): string {
  return !owner ? "<none>" : owner.running ? owner.identity : `${owner.identity} (stopped)`;
}
