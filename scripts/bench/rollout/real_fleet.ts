/** Measures the first rollout of many manifests and charts to several real control planes. @module */
import { TestRepository } from "../../../tests/support/sources/repository.ts";
import { readUsage, startConvoy } from "../convoy_process.ts";
import { createRow, type Row } from "../rows.ts";
import { expectedObjects, fleetFiles, fleetSpec } from "./fleet_apps.ts";
import { auditFleet } from "./fleet_audit.ts";
import { createObjects } from "./scenario.ts";
import { realTargets } from "./targets.ts";
import { waitForRollouts } from "./wait_for_rollouts.ts";

export interface RealFleetOptions {
  releases: number;
  controlPlanes: number;
  progress(line: string): void;
}

/** At the default of 20 requests per second, the Deployment controller would set the pace and rollouts could time out. */
const CONTROLLER_MANAGER_FLAGS = ["--kube-api-qps=500", "--kube-api-burst=1000"];
/** The control planes' range 10.0.0.0/16, without its first and last address and the Service `kubernetes`. */
const SERVICE_IPS = 2 ** 16 - 3;
/** etcd's default quota. */
const ETCD_QUOTA_MIB = 2048;

export async function benchRealFleet({ releases, controlPlanes, progress }: RealFleetOptions): Promise<Row[]> {
  const perCluster = Math.ceil(releases / controlPlanes);
  const total = perCluster * controlPlanes;
  const expected = expectedObjects(perCluster);
  checkServiceIps(expected);
  await using cleanup = new AsyncDisposableStack();
  const dir = await Deno.makeTempDir({ prefix: "convoy-bench-" });
  cleanup.defer(() => Deno.remove(dir, { recursive: true }));
  const repository = await TestRepository.create(dir);
  await repository.commit(fleetFiles(perCluster));
  progress(`real-fleet: starting ${controlPlanes} control planes`);
  const names = Array.from({ length: controlPlanes }, (_, i) => `real${i + 1}`);
  const targets = await realTargets(names, { controllerManagerFlags: CONTROLLER_MANAGER_FLAGS });
  cleanup.defer(targets.stop);
  const convoy = cleanup.adopt(await startConvoy(dir), (process) => process.stop());

  const before = { convoy: (await readUsage(convoy.pid)).cpu, targets: await targets.cpu() };
  const startedAt = performance.now();
  await createObjects(convoy.client, repository.url, [...targets.kubeconfigs], perCluster, fleetSpec);
  try {
    await waitForRollouts(convoy.client, total, (line) => progress(`real-fleet: ${line}`));
  } catch (error) {
    progress(`real-fleet: the largest etcd uses ${Math.ceil(await targets.etcdMiB())} of ${ETCD_QUOTA_MIB} MiB`);
    throw error;
  }
  const seconds = (performance.now() - startedAt) / 1000;
  const usage = await readUsage(convoy.pid);
  const targetsCpu = await targets.cpu() - before.targets;
  const { missing, untracked } = await auditFleet(convoy.client, targets, expected);
  const row = (work: string, figure: number, unit: string, max?: number): Row =>
    createRow(`${controlPlanes} real control planes: ${work}`, figure, unit, max);
  return [
    row(`time until ${total} Releases have four True conditions`, seconds, "s"),
    row("peak memory of Convoy", usage.peak, "MiB"),
    row("CPU time of Convoy", usage.cpu - before.convoy, "s"),
    row("CPU time of the targets", targetsCpu, "s"),
    row("size of the largest etcd database of a target", await targets.etcdMiB(), "MiB", ETCD_QUOTA_MIB),
    row("objects that are expected", expected.length * controlPlanes, ""),
    row("objects that are missing", missing, "", 0),
    row("objects that no inventory lists", untracked, "", 0),
  ];
}

function checkServiceIps(objects: readonly string[]): void {
  const services = objects.filter((key) => key.startsWith("Service/")).length;
  if (services <= SERVICE_IPS) return;
  throw new Error(
    `Cannot run real-fleet: each control plane needs ${services} Service IPs, but has ${SERVICE_IPS}. ` +
      "Lower --releases or raise --control-planes",
  );
}
