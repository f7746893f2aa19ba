/** Generates the seeded sequences that Helm and Convoy both run. @module */
import type { Random } from "../../../random/history/random.ts";

/** The state of a chart and its values. */
export interface Variant {
  /** Number of changes to the chart, each with a new chart version. */
  chart: number;
  /** Number of changes to the values. */
  values: number;
  /** Makes the release fail: a failing pre hook, or an object that the API server rejects. */
  fault?: "hook" | "object";
}

/** One operation on an application. */
export interface Step {
  name: string;
  operation: "install" | "upgrade" | "rollback" | "uninstall";
  variant: Variant;
  /** Helm runs this step on both clusters, so that Convoy takes the application over in the next one. */
  helmOnly?: boolean;
}

const INITIAL: Variant = { chart: 0, values: 0 };

/** Installs, then changes values, upgrades, fails, fixes and rolls back in a random order, and uninstalls. */
export function lifecycleSequence(random: Random): Step[] {
  const steps: Step[] = [];
  let chart = 0;
  let values = 0;
  const add = (name: string, operation: Step["operation"], fault?: Variant["fault"]) =>
    steps.push({ name, operation, variant: { chart, values, ...(fault ? { fault } : {}) } });
  const fail = (operation: Step["operation"]) => {
    const fault = random.pick(["hook", "object"] as const);
    chart++;
    add(`failed ${operation} (${fault})`, operation, fault);
    chart++;
  };

  if (random.chance(0.3)) fail("install");
  add("install", "install");
  const installed = steps.length;
  for (const pending = ["change values", "upgrade", "fix"]; pending.length > 0;) {
    const name = pending.splice(random.below(pending.length), 1)[0]!;
    if (name === "change values") values++;
    else if (name === "upgrade") chart++;
    else fail("upgrade");
    add(name, "upgrade");
  }
  const after = random.between(installed, steps.length - 1);
  const { variant } = steps.slice(0, after).findLast((step) => !step.variant.fault)!;
  steps.splice(after + 1, 0, { name: "roll back", operation: "rollback", variant });
  add("uninstall", "uninstall");
  return steps;
}

/** Installs with Helm, takes over with or without a change, upgrades and uninstalls. */
export function takeoverSequence(random: Random): Step[] {
  const taken = { chart: random.below(2), values: random.below(2) };
  const upgraded = { chart: taken.chart + 1, values: taken.values + 1 };
  return [
    { name: "helm install", operation: "install", variant: INITIAL, helmOnly: true },
    { name: "take over", operation: "upgrade", variant: taken },
    { name: "upgrade", operation: "upgrade", variant: upgraded },
    { name: "uninstall", operation: "uninstall", variant: upgraded },
  ];
}
