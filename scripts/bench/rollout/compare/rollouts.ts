/** Compares installs and updates with those of Flux, Helm and another commit of Convoy. @module */
import type { Row } from "../../rows.ts";
import { type AppKind, KUSTOMIZATIONS } from "../app_kinds.ts";
import type { CommitOptions } from "../commits.ts";
import { type Change, spreadApps, withTarget } from "../kustomizations.ts";
import { listBuilds } from "./baseline.ts";
import { LARGE_CHART } from "./large_chart.ts";
import { type Goals, Results } from "./results.ts";
import { createConvoyTool, FLUX, HELM, inSets, type Tool } from "./tools.ts";

export interface CompareOptions extends CommitOptions {
  /** A commit of Convoy. */
  baseline?: string;
}

const GOALS: Goals = {
  baseline: { "CPU time to change all": 1, "peak memory": 1 },
  Flux: { "time to install": 0.33, "time to change all": 0.25, "time to change one": 0.02, "peak memory": 0.95 },
};

const SET_GOALS: Goals = {
  Convoy: { "time to install": 1.2, "time to change all": 1.2, "time to change one": 2 },
  Flux: { "time to install": 1, "time to change all": 1, "peak memory": 1.1 },
};

export function benchFlux(options: CompareOptions): Promise<Row[]> {
  return compare("flux", KUSTOMIZATIONS, FLUX, options);
}

export function benchCharts(options: CompareOptions): Promise<Row[]> {
  return compare("charts", LARGE_CHART, HELM, options);
}

async function compare(part: string, kind: AppKind, other: Tool, options: CompareOptions): Promise<Row[]> {
  const { releases, rounds } = options;
  const tools = (await listBuilds(options.baseline)).map(createConvoyTool);
  const sets = kind === KUSTOMIZATIONS ? inSets(tools[0]!) : undefined;
  if (sets) tools.push(sets);
  if (options.target === "real") tools.push(other);
  const results = new Results(part, options.progress);
  const apps = Array.from({ length: releases }, (_, app) => app);
  for (const app of spreadApps(releases, rounds)) {
    for (const { name, use } of tools) {
      await withTarget(options.target, (target) =>
        use({ target, kind, releases }, async (deploy) => {
          const measure = async (work: string, change: Change): Promise<number | undefined> => {
            const { seconds, cpu, peak } = await deploy(change);
            results.add(name, `time to ${work}`, seconds, "s");
            results.add(name, `CPU time to ${work}`, cpu, "s");
            return peak;
          };
          await measure("install", { apps, version: "first" });
          await target.waitForControllers(releases);
          if (kind === KUSTOMIZATIONS) await measure("change one", { apps: [app], version: "one" });
          const peak = await measure("change all", { apps, version: "last" });
          if (peak) results.add(name, "peak memory", peak, "MiB");
        }), kind.contents);
    }
    // Each round starts with another tool, so that a trend in the machine's speed favors none.
    tools.push(tools.shift()!);
  }
  return [...results.toRows(GOALS), ...sets ? results.toRatios(sets.name, SET_GOALS) : []];
}
