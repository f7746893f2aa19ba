/** Renders the chart's monitoring objects. @module */
import assert from "node:assert/strict";
import { join } from "node:path";
import { ROOT } from "../../../../scripts/repository.ts";
import { parseDocuments } from "../../../../shared/base/yaml/mod.ts";
import type { KubeObject } from "../../../../shared/kube/client/mod.ts";
import { condaBin } from "../../../support/programs/conda.ts";

/** The labels that the Prometheus Operator derives from the rendered Service. */
export const TARGET_LABELS = { job: "convoy-metrics", namespace: "ops" };

export interface Rules {
  groups: { rules: { alert: string; expr: string; for: string; labels: Record<string, string> }[] }[];
}

export async function runProgram(program: string, ...args: string[]): Promise<string> {
  const { success, stdout, stderr } = await new Deno.Command(program, { args }).output();
  const [out, err] = [stdout, stderr].map((bytes) => new TextDecoder().decode(bytes));
  assert.ok(success, `${out}${err}`);
  return out!;
}

/** Returns a function that lists the rendered objects of the given kinds. */
export async function renderMonitoring(): Promise<<T>(...kinds: string[]) => (KubeObject & T)[]> {
  const values = ["serviceMonitor", "prometheusRule", "dashboard"]
    .map((name) => `--set=monitoring.${name}.enabled=true,monitoring.${name}.labels.release=prometheus`);
  const helm = join(await condaBin("clients"), "helm");
  const text = await runProgram(helm, "template", "convoy", join(ROOT, "deploy/chart"), "--namespace=ops", ...values);
  const objects = parseDocuments(text).map(({ value }) => value as unknown as KubeObject);
  return <T>(...kinds: string[]) => objects.filter((object) => kinds.includes(object?.kind)) as (KubeObject & T)[];
}
