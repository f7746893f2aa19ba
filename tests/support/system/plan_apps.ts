/** Applications and assertions for the tests of what a plan predicts for a Release. @module */
import assert from "node:assert/strict";
import { API_VERSION, NAMESPACES, type Release } from "../../../shared/api/mod.ts";
import type { PlanResult } from "../../../shared/api/plan/mod.ts";
import { type FinishedPlan, mergeChange } from "./plans.ts";
import { hasCondition, startSystem, type System } from "./system.ts";

export const CHART = "{apiVersion: v2, name: web, version: 1.0.0}";

/** Starts a system whose repository has these files, and whose cluster has the namespace `apps`. */
export async function startWithFiles(files: Record<string, string>): Promise<System> {
  const system = await startSystem();
  const client = await system.cluster().client();
  await client.create(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name: "apps" } });
  await system.repository.commit(files);
  await system.addRepository();
  return system;
}

export async function deploy(system: System, name: string, spec: object = {}): Promise<Release> {
  await system.addRelease(name, { spec });
  return await system.untilRolledOut(name);
}

/** Merges the planned change, and waits for the Release's rollout. */
export async function mergeAndRollOut(system: System, name: string): Promise<Release> {
  const commit = await mergeChange(system);
  const isDone = (release: Release) =>
    release.status?.source?.revision.endsWith(commit) === true && hasCondition(release, "RolloutSucceeded", "True");
  return await system.until(name, isDone, "the rollout of the merge");
}

export function job(name: string, annotations: Record<string, string>, image = "img:1"): string {
  const spec = { template: { spec: { restartPolicy: "Never", containers: [{ name: "c", image }] } } };
  return JSON.stringify({
    apiVersion: "batch/v1",
    kind: "Job",
    metadata: { name, namespace: "apps", annotations },
    spec,
  });
}

export function childRelease(name: string, spec: object = {}): string {
  const source = { git: { repository: "apps", path: name } };
  return JSON.stringify({
    apiVersion: API_VERSION,
    kind: "Release",
    metadata: { name },
    spec: { cluster: { name: "c1" }, source, ...spec },
  });
}

/** Checks the result, and the consequences other than notes, each as `TYPE KIND/NAME`. */
export function assertPlan({ plan: _, ...report }: FinishedPlan, result: PlanResult, consequences: string[]): void {
  const actual = report.releases.flatMap((release) => release.consequences).filter(({ type }) => type !== "Note")
    .map(({ type, object }) => object ? `${type} ${object.kind}/${object.name}` : type);
  assert.deepEqual([report.result, actual.sort()], [result, consequences.toSorted()], JSON.stringify(report));
}

/** Returns the messages, holds and diffs of the report. */
export function readText({ releases, notChecked, diffs }: FinishedPlan): string {
  const messages = [...releases.flatMap(({ consequences }) => consequences), ...notChecked].map(({ message }) =>
    message
  );
  return [...messages, ...releases.flatMap(({ holds = [] }) => holds), ...diffs.map(({ text }) => text)].join("\n");
}
