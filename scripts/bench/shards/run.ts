/** Rolls out a fleet with one process and with several shards, of which one is killed. @module */
import { join } from "node:path";
import { BUCKETS, RELEASE_INVENTORIES, type ReleaseInventory } from "../../../shared/api/mod.ts";
import { TestRepository } from "../../../tests/support/sources/repository.ts";
import { startEtcd } from "../../../tests/support/storage/etcd.ts";
import {
  type MeasuredProcess,
  packagedCommand,
  readUsage,
  Samples,
  startConvoy,
  startMeasured,
  wait,
} from "../convoy_process.ts";
import { OBJECTS } from "../rollout/apps.ts";
import { createObjects } from "../rollout/scenario.ts";
import { waitForRollouts } from "../rollout/wait_for_rollouts.ts";
import { createRow, type Row } from "../rows.ts";
import { startFleet } from "./fleet.ts";

export interface ShardsOptions {
  releases: number;
  clusters: number;
  shards: number;
  only?: "single" | "sharded";
  /** Runs a shard of the controller manager and one of the observer in the same process. The chart separates them. */
  combined: boolean;
  progress(line: string): void;
}

interface Replica extends MeasuredProcess {
  role: string;
}

const GROUPS = ["controller-manager", "observer"];
const STUCK_MS = 300_000;
/** The share of the Releases that has rolled out when a shard is killed. */
const KILL_AT = 0.15;
const GOAL_API_MS_PER_ROLLOUT = 15;

export async function benchShards(options: ShardsOptions): Promise<Row[]> {
  if (options.only) return (await rollOut(options, options.only === "single" ? 1 : options.shards)).rows;
  const sharded = await rollOut(options, options.shards);
  const single = await rollOut(options, 1);
  const ratio = Math.max(...sharded.peaks) / single.peaks[0]!;
  return [...sharded.rows, ...single.rows, createRow("peak memory of the largest shard / one process", ratio, "", 0.5)];
}

async function rollOut(options: ShardsOptions, count: number): Promise<{ rows: Row[]; peaks: number[] }> {
  await using stack = new AsyncDisposableStack();
  const name = count === 1 ? "one process" : `${count} shards`;
  const perCluster = Math.ceil(options.releases / options.clusters);
  const total = perCluster * options.clusters;
  const dir = await Deno.makeTempDir({ prefix: "convoy-bench-" });
  stack.defer(() => Deno.remove(dir, { recursive: true }));
  const fleet = stack.use(await startFleet(options.clusters, perCluster));
  const repository = await TestRepository.create(dir);
  const etcd = stack.adopt(await startEtcd(), (e) => e.stop());
  await repository.commit(fleet.files);
  const api = await startConvoy(dir, undefined, {}, ["--role=apiserver", `--storage=etcd:${etcd.url}`]);
  stack.defer(api.stop);
  await createObjects(api.client, repository.url, fleet.kubeconfigs, perCluster);

  let started = 0;
  const startReplica = async (role: string): Promise<Replica> => {
    const flags = [`--role=${role}`, count === 1 ? "--leader-elect" : "--sharded"];
    const paths = [`--kubeconfig=${api.ready.kubeconfig}`, `--data-dir=${join(dir, `replica-${started++}`)}`];
    const command = [
      ...await packagedCommand(),
      "run",
      ...flags,
      ...paths,
      "--allow-file-repositories",
      "--log-level=error",
    ];
    return { ...stack.adopt(await startMeasured(command), (replica) => replica.stop()), role };
  };
  const roles = count === 1 || options.combined ? [GROUPS.join()] : GROUPS;
  const startedAt = performance.now();
  const rows: Row[] = [];
  const add = (work: string, figure: number, unit: string, max?: number) => {
    rows.push(createRow(`${name}: ${work}`, figure, unit, max));
    options.progress(`${name}: ${work}: ${+figure.toFixed(1)} ${unit}`);
  };
  const waitFor = (goal: number) => waitForRollouts(api.client, goal, (line) => options.progress(`${name}: ${line}`));
  const replicas = await Promise.all(roles.flatMap((role) => Array(count).fill(role)).map(startReplica));
  if (count > 1) {
    await waitFor(total * KILL_AT);
    add("takeover after SIGKILL", await killShards(replicas), "s", 30);
    replicas.push(...await Promise.all(roles.map(startReplica)));
  }
  await waitFor(total);
  add(`time until ${total} Releases have four True conditions`, (performance.now() - startedAt) / 1000, "s");

  const usages = await Promise.all(replicas.map(({ pid }) => readUsage(pid)));
  for (const [i, { peak, cpu }] of usages.entries()) {
    const replica = `replica ${i + 1} (${replicas[i]!.role}${await isLeader(replicas[i]!) ? ", elected" : ""})`;
    add(`peak memory of ${replica}`, peak, "MiB");
    add(`CPU time of ${replica}`, cpu, "s");
  }
  for (const [server, pid] of [["the API server", api.pid], ["etcd", etcd.pid()]] as const) {
    const { peak, cpu } = await readUsage(pid);
    add(`peak memory of ${server}`, peak, "MiB");
    add(`CPU time of ${server}`, cpu, "s");
    if (pid === api.pid) add(`CPU time of ${server} per rollout`, cpu * 1000 / total, "ms", GOAL_API_MS_PER_ROLLOUT);
  }
  add("size of etcd's database", (await Deno.stat(join(etcd.dir, "data/member/snap/db"))).size / 2 ** 20, "MiB");
  const { missing, deleted, repeatedHooks } = fleet.audit();
  const { items } = await api.client.list<ReleaseInventory>(RELEASE_INVENTORIES);
  const tracked = items.flatMap(({ inventory = [] }) => inventory).filter((entry) => entry.renderRef).length;
  add("objects that are missing or were deleted", Math.abs(missing) + deleted, "", 0);
  add("objects that no inventory lists", Math.abs(total * OBJECTS - tracked), "", 0);
  add("hooks that ran twice", repeatedHooks, "", 0);
  return { rows, peaks: usages.map(({ peak }) => peak) };
}

/**
 * Kills and removes one shard of each group, including the replica that fetches the sources.
 * @returns the seconds until all buckets are worked on
 */
async function killShards(replicas: Replica[]): Promise<number> {
  const leaders = await Promise.all(replicas.map(isLeader));
  const killed = [replicas[leaders.indexOf(true)], replicas.find(({ role }) => role === "observer")];
  for (const replica of killed.filter((replica) => replica !== undefined)) {
    replicas.splice(replicas.indexOf(replica), 1);
    Deno.kill(replica.pid, "SIGKILL");
  }
  for (const start = performance.now(); performance.now() - start < STUCK_MS; await wait(500)) {
    const metrics = await Promise.all(replicas.map(readMetrics));
    const owned = metrics.reduce((sum, samples) => sum + samples.sum("convoy_shard_buckets"), 0);
    if (owned === GROUPS.length * BUCKETS) return (performance.now() - start) / 1000;
  }
  throw new Error("The other shards did not take over");
}

async function readMetrics({ ready }: MeasuredProcess): Promise<Samples> {
  return new Samples(await (await fetch(`http://${ready.metrics}/metrics`)).text());
}

async function isLeader(replica: MeasuredProcess): Promise<boolean> {
  return (await readMetrics(replica)).sum("convoy_role_running", ({ role }) => role === "gitrepository") > 0;
}
