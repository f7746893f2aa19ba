/**
 * Runs the same sequences with Helm and with Convoy and compares the results after every step.
 *
 * Each tool has a control plane of its own, so both use the same names, also for cluster-scoped objects.
 * A supplied cluster cannot be used, because the comparison needs the audit logs.
 *
 * @module
 */
import assert from "node:assert/strict";
import { existsSync, readdirSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import { crc32 } from "node:zlib";
import { eventually } from "../../../support/base/mod.ts";
import { Random } from "../../../random/history/random.ts";
import { SEED } from "../../../support/base/seed.ts";
import { startSystem, type System } from "../../../harness/system.ts";
import { pinnedProgram } from "../binaries.ts";
import { readYaml, WorkingChart } from "./chart.ts";
import { AuditedCluster } from "./cluster.ts";
import { compareObservations, type Difference } from "./compare.ts";
import { ConvoyInstaller, HelmInstaller } from "./installers.ts";
import { isIntended } from "./intended.ts";
import { ApplicationObserver, findTraits } from "./observer.ts";
import { lifecycleSequence, type Step, takeoverSequence } from "./sequence.ts";

/** Charts that run concurrently. A step mostly waits for the control plane. */
const CONCURRENCY = 4;

interface Environment {
  helmCluster: AuditedCluster;
  convoyCluster: AuditedCluster;
  system: System;
}

/** Compares every chart in a subfolder of `folder`, each in a test step. */
export async function compareWithHelm(t: Deno.TestContext, folder: string): Promise<void> {
  const pending = readdirSync(folder).sort().map((name) => resolve(folder, name))
    .filter((chart) => existsSync(join(chart, "Chart.yaml")));
  assert.ok(pending.length > 0, `${folder} has no subfolder with a Chart.yaml`);
  await pinnedProgram("helm");
  await using helmCluster = await AuditedCluster.start();
  await using convoyCluster = await AuditedCluster.start();
  await using system = await startSystem({ clusters: [] });
  await Promise.all(Array.from({ length: CONCURRENCY }, async () => {
    while (pending.length > 0) {
      const source = pending.shift()!;
      await t.step({
        name: `${basename(source)} ${readYaml(join(source, "Chart.yaml"))["version"]}`,
        fn: () => compareChart({ helmCluster, convoyCluster, system }, source),
        // Deno runs steps concurrently only without sanitizers.
        sanitizeExit: false,
      });
    }
  }));
}

async function compareChart(environment: Environment, source: string): Promise<void> {
  const random = new Random(crc32(`${SEED} ${basename(source)}`));
  const sequences = { lifecycle: lifecycleSequence(random), takeover: takeoverSequence(random) };
  const failures: string[] = [];
  for (const [name, steps] of Object.entries(sequences)) {
    const chart = await WorkingChart.create(source, environment.system.dir);
    const problems = await runSequence(environment, chart, `${chart.name}-${name}`, steps);
    if (problems.length > 0) failures.push(`CONVOY_SEED=${SEED}: ${steps.map((s) => s.name).join(", ")}`, ...problems);
  }
  assert.ok(failures.length === 0, failures.join("\n"));
}

/** Runs a sequence in the namespace `name`, and describes each problem at the step where it first appears. */
async function runSequence(
  environment: Environment,
  chart: WorkingChart,
  name: string,
  steps: Step[],
): Promise<string[]> {
  const { helmCluster, convoyCluster, system } = environment;
  const helm = new HelmInstaller(chart, name, await helmCluster.addInstaller(name));
  const predecessor = new HelmInstaller(chart, name, await convoyCluster.addInstaller(name));
  const convoy = new ConvoyInstaller(chart, name, system);
  await system.addCluster(name, await Deno.readTextFile(predecessor.kubeconfig));
  await chart.select({ chart: 0, values: 0 });
  const traits = findTraits(await helm.template(), await helm.template());
  traits.hooks.add("Job/fault");
  const observers = [helmCluster, convoyCluster].map((cluster) => new ApplicationObserver(cluster, name, traits));

  const problems: string[] = [];
  let earlier = new Set<string>();
  for (const [index, step] of steps.entries()) {
    if (step.operation === "install" || step.operation === "upgrade") await chart.select(step.variant);
    for (const observer of observers) observer.beginStep();
    const results = await Promise.allSettled([helm, step.helmOnly ? predecessor : convoy].map(async (installer) => {
      const { success, output } = await installer.run(step);
      const expected = step.variant.fault ? !success && /\bfault\b/.test(output) : success;
      assert.ok(expected, `${installer.constructor.name} ${success ? "succeeded" : "failed"}: ${output}`);
    }));
    const errors = results.flatMap((result) => result.status === "rejected" ? [result.reason] : []);
    problems.push(...errors.map((error) => `  ${step.name}: ${error}`));
    if (errors.length > 0) break;

    const { all, unexpected } = await compareClusters(observers, steps.slice(0, index + 1), earlier);
    earlier = new Set(all.map((difference) => JSON.stringify(difference)));
    for (const { object, path, helm, convoy } of unexpected) {
      problems.push(`  ${step.name}: ${object} ${path}: Helm has ${helm}, Convoy has ${convoy}`);
    }
  }
  await Promise.all(observers.map((observer) => observer.removeClusterScoped()));
  return problems;
}

/**
 * Compares the clusters after `steps`, until every difference is intended or an `earlier` one, for at most a minute.
 * Controllers may still be binding a claim or finishing a deletion when an installer returns.
 */
async function compareClusters(
  observers: ApplicationObserver[],
  steps: Step[],
  earlier: Set<string>,
): Promise<{ all: Difference[]; unexpected: Difference[] }> {
  const { hooks } = observers[0]!.traits;
  let all: Difference[] = [];
  let unexpected: Difference[] = [];
  await eventually(async () => {
    const [helm, convoy] = await Promise.all(observers.map((observer) => observer.observe()));
    assert.ok(helm!.objects.size > 0, "The audit log shows no object");
    all = compareObservations(helm!, convoy!, hooks);
    const context = {
      step: steps.at(-1)!,
      previous: steps.at(-2),
      first: steps[0]!,
      hooks,
      created: convoy!.created,
      createdByHelm: helm!.created,
      hasClaim: [...convoy!.objects.keys()].some((id) => id.startsWith("PersistentVolumeClaim/")),
      followsRollback: steps.some(({ operation }) => operation === "rollback"),
    };
    unexpected = all.filter((difference) =>
      !isIntended(difference, context) && !earlier.has(JSON.stringify(difference))
    );
    return unexpected.length === 0;
  }, { timeout: 60_000, every: 1000, on: "equal clusters" }).catch((error) => {
    if (unexpected.length === 0) throw error;
  });
  return { all, unexpected };
}
