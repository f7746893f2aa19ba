/** Measures the observer in its own process: memory, the time from a change to its condition, and writes. @module */
import { join } from "node:path";
import { V8_FLAGS } from "../../../cli/common/self.ts";
import { type Release, RELEASE_INVENTORIES, RELEASES } from "../../../shared/api/mod.ts";
import { silentLogger, systemClock } from "../../../shared/base/runtime/mod.ts";
import {
  createInformerFactory,
  type Informer,
  type KubeClient,
  type KubeObject,
} from "../../../shared/kube/client/mod.ts";
import { findCondition } from "../../../shared/kube/controller/mod.ts";
import { eventually } from "../../../tests/support/base/mod.ts";
import { packagedCommand, readUsage, startMeasured, wait } from "../convoy_process.ts";
import { NAMESPACE } from "../rollout/apps.ts";
import { createRow, type Row } from "../rows.ts";
import { type Fleet, objectNames, OBJECTS_PER_RELEASE, setReady } from "./fleet.ts";
import { DATABASES } from "./resources.ts";

const CHANGES_PER_SECOND = 1_000;
const BUSY_RELEASES = 20;
const MAX_SAMPLES = 200;
const SAMPLE_INTERVAL_MS = 50;
const WAIT = { timeout: 600_000, every: 100 };

/** Starts an observer on a deployed fleet. `seconds` is the duration of the continuous status changes. */
export async function benchObserver(fleet: Fleet, seconds: number, progress: (line: string) => void): Promise<Row[]> {
  await using stack = new AsyncDisposableStack();
  const start = async (...command: string[]) => stack.adopt(await startMeasured(command), (child) => child.stop());
  const createInformers = (client: KubeClient, { signal }: AbortController) =>
    createInformerFactory({ client, clock: systemClock, logger: silentLogger, signal, resyncMs: 0 });
  const createAbort = () => stack.adopt(new AbortController(), (abort) => abort.abort());
  const hub = createInformers(fleet.hub.client, createAbort());
  const releases = hub.for<Release>(RELEASES);
  const script = join(import.meta.dirname!, "bare_watch.ts");
  const bare = await start(Deno.execPath(), "run", "-A", "--quiet", V8_FLAGS, script, fleet.kubeconfigs.target);

  progress("waiting for the observer to assess all objects");
  const startedAt = performance.now();
  const observer = await start(
    ...await packagedCommand(),
    ...["run", "--role=observer", `--kubeconfig=${fleet.kubeconfigs.observer}`, "--log-level=error"],
    `--data-dir=${join(fleet.dir, "observer")}`,
  );
  const isSettled = (release: Release) => ["Healthy", "InSync", "RolloutSucceeded"].every((t) => isTrue(release, t));
  await eventually(() => releases.synced && [...releases.list()].every(isSettled), { ...WAIT, on: "all Releases" });
  const rows = [
    createRow("watched objects", fleet.apps.length * OBJECTS_PER_RELEASE, ""),
    createRow("mean object size", Number(bare.ready.meanBytes), "bytes"),
    createRow("time from startup until all are assessed", (performance.now() - startedAt) / 1000, "s"),
    createRow("CPU time until all are assessed", (await readUsage(observer.pid)).cpu, "s"),
  ];

  progress("measuring the time from a change to its condition");
  const abort = createAbort();
  const databases = createInformers(fleet.target, abort).for(DATABASES);
  await databases.whenSynced(abort.signal);
  rows.push(...await measureLatency(fleet, releases, databases));
  abort.abort();

  progress(`changing the status of ${BUSY_RELEASES} Releases' objects for ${seconds} s`);
  const inventories = hub.for(RELEASE_INVENTORIES);
  await inventories.whenSynced(createAbort().signal);
  const readBoth = () => Promise.all([readUsage(observer.pid), readUsage(bare.pid)]);
  const before = await readBoth();
  const statusRate = trackWrites(releases, (r) => findCondition(r.status?.conditions, "Healthy"));
  const allStatusRate = trackWrites(releases);
  const inventoryRate = trackWrites(inventories);
  const changes = await changeStatuses(fleet, seconds);
  const after = await readBoth();
  const cpuPerChange = (i: 0 | 1) => 1e6 * (after[i].cpu - before[i].cpu) / changes;
  const rate = changes / seconds;
  const minRate = 0.95 * CHANGES_PER_SECOND;
  return [
    ...rows,
    { work: "status changes sent", figure: rate, unit: "/s", goal: `≥ ${minRate}`, ok: rate >= minRate },
    createRow("status writes by the observer, busiest Release", statusRate(), "/s", 1),
    createRow("status writes by all roles, busiest Release", allStatusRate(), "/s"),
    createRow("inventory writes, busiest Release", inventoryRate(), "/s", 1),
    createRow("CPU time per status change", cpuPerChange(0), "µs"),
    createRow("CPU time per status change, bare watch", cpuPerChange(1), "µs"),
    createRow("peak memory", after[0].peak, "MiB", 250),
    createRow("peak memory, bare watch", after[1].peak, "MiB"),
  ];
}

function isTrue(release: Release, type: string): boolean {
  return findCondition(release.status?.conditions, type)?.status === "True";
}

/** Breaks one object per sampled Release, then edits it. Each time runs from the change to the watch event. */
async function measureLatency(
  { apps, target, storage }: Fleet,
  releases: Informer<Release>,
  databases: Informer<KubeObject>,
): Promise<Row[]> {
  const names = apps.slice(BUSY_RELEASES, BUSY_RELEASES + MAX_SAMPLES).map((app) => objectNames(app)[0]!);
  const changes = {
    Healthy: (name: string) => setReady(storage, name, false, "out of disk space"),
    InSync: (name: string) =>
      target.patch(DATABASES, { namespace: NAMESPACE, name }, { type: "merge", body: { spec: { version: "16" } } }),
  };
  const sentAt = new Map<string, number>();
  const baseline: number[] = [];
  const rows: Row[] = [];
  const elapsed = (name: string) => (performance.now() - sentAt.get(name)!) / 1000;
  databases.addHandler({ onUpdate: (_, { metadata }) => baseline.push(elapsed(metadata.name)) });
  for (const [type, change] of Object.entries(changes)) {
    const samples: number[] = [];
    const stop = releases.addHandler({
      onUpdate(old, release) {
        const name = objectNames(release.spec.source.git!.path!)[0]!;
        if (sentAt.has(name) && isTrue(old, type) && !isTrue(release, type)) samples.push(elapsed(name));
      },
    });
    for (const name of names) {
      sentAt.set(name, performance.now());
      await Promise.all([change(name), wait(SAMPLE_INTERVAL_MS)]);
    }
    await eventually(() => samples.length >= names.length, { ...WAIT, on: `${type} to change` });
    stop();
    rows.push(...percentileRows(`change to ${type}`, samples, 2));
  }
  return [...rows, ...percentileRows("change to event, bare watch", baseline)];
}

function percentileRows(name: string, seconds: number[], maxP99?: number): Row[] {
  const at = (fraction: number) => 1000 * seconds.toSorted((a, b) => a - b)[Math.ceil(fraction * seconds.length) - 1]!;
  return [createRow(`${name}, p50`, at(0.5), "ms"), createRow(`${name}, p99`, at(0.99), "ms", maxP99 && maxP99 * 1000)];
}

/** Starts counting the writes that change `select`. Returns a function for the highest rate of any object, per second. */
function trackWrites<T extends KubeObject>(
  informer: Informer<T>,
  select: (object: T) => unknown = (object) => object.metadata.resourceVersion,
): () => number {
  const counts = new Map<string, number>();
  const startedAt = performance.now();
  informer.addHandler({
    onUpdate(old, object) {
      const { name } = object.metadata;
      if (JSON.stringify(select(old)) !== JSON.stringify(select(object))) counts.set(name, (counts.get(name) ?? 0) + 1);
    },
  });
  return () => Math.max(0, ...counts.values()) / Math.ceil((performance.now() - startedAt) / 1000);
}

/** Flips the readiness of objects with a new message each time, so that every change is worth a write. */
async function changeStatuses({ apps, storage }: Fleet, seconds: number): Promise<number> {
  const names = apps.slice(0, BUSY_RELEASES).flatMap(objectNames);
  const intervalMs = 1000 * names.length / CHANGES_PER_SECOND;
  const startedAt = performance.now();
  const end = startedAt + seconds * 1000;
  let count = 0;
  await Promise.all(names.map(async (name, index) => {
    for (let round = 0;; round++) {
      await wait(Math.max(0, startedAt + (round + index / names.length) * intervalMs - performance.now()));
      if (performance.now() >= end) return;
      await setReady(storage, name, (round + index) % 2 === 1, `check ${count++}`);
    }
  }));
  return count;
}
