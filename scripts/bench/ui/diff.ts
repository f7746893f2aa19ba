/** Measures how fast the web UI opens a plan with a long diff. @module */
import { join } from "node:path";
import { startApiServer } from "../../../apiserver/mod.ts";
import { type Plan, PLANS } from "../../../shared/api/mod.ts";
import type { PlanReport } from "../../../shared/api/plan/mod.ts";
import { createKubeClient, kubeconfigTransport } from "../../../shared/kube/client/mod.ts";
import { buildPlan, finishPlan } from "../../../tests/support/apiserver/plans.ts";
import { type Page, startBrowser } from "../../../tests/support/ui/browser.ts";
import { createRow, type Row } from "../rows.ts";

const LINES = 20_000;
const ROUNDS = 5;

/**
 * Builds a plan report with `count` objects. Every line of its diff is changed, so the UI must compute word-level
 * highlights for every line.
 */
function buildReport(count: number): Partial<PlanReport> {
  const length = LINES / count / 2;
  const objects = Array.from(
    { length: count },
    (_, i) => ({ group: "", kind: "ConfigMap", namespace: "shop", name: `settings-${i}`, change: "Changed" as const }),
  );
  const format = (sign: string, version: number): string =>
    Array.from({ length }, (_, i) => `${sign}  service-${i}: https://example.com/v${version}/service-${i}\n`).join("");
  const text = objects.map(({ name }) =>
    `--- ConfigMap/shop/${name}\n+++ ConfigMap/shop/${name}\n@@ -3,${length} +3,${length} @@\n` +
    format("-", 1) + format("+", 2)
  ).join("");
  return {
    releases: [{ namespace: "default", name: "shop", cluster: "c1", action: "Update", consequences: [], diff: 0 }],
    diffs: [{ objects, text }],
  };
}

/** Returns the milliseconds from the start of a page load until the first changed word is painted. */
async function measureOpening(page: Page, name: string): Promise<number> {
  await page.goto(new URL(`/ui/plans/default/${name}?diff-open=all`, page.url()).href, { waitUntil: "commit" });
  return await page.evaluate<number>(`new Promise((resolve, reject) => {
    setTimeout(() => reject(new Error("The diff did not appear")), 60000);
    const done = () => setTimeout(() => resolve(performance.now()));
    const check = () => document.querySelector(".diff-lines mark") ? done() : requestAnimationFrame(check);
    requestAnimationFrame(check);
  })`);
}

export async function benchDiff(dir: string): Promise<Row[]> {
  const server = await startApiServer({ storage: `sqlite:${join(dir, "db")}` });
  const kubeconfig = await server.adminKubeconfig();
  const client = createKubeClient(kubeconfigTransport(kubeconfig, { label: "bench" }));
  try {
    await using browser = await startBrowser();
    const page = await browser.open(kubeconfig, "/ui/plans");
    await page.locator(".shell").waitFor();
    const rows = [];
    for (const count of [1, 200]) {
      const name = `objects-${count}`;
      await finishPlan(client, await client.create<Plan>(PLANS, buildPlan(name)), buildReport(count));
      const times = [];
      for (let round = 0; round < ROUNDS; round++) times.push(await measureOpening(page, name));
      const median = times.sort((a, b) => a - b)[ROUNDS >> 1]!;
      const objects = count === 1 ? "one object" : `${count} objects`;
      rows.push(createRow(`Diff: ${LINES} lines in ${objects} shown, median`, median, "ms", 1_000));
    }
    return rows;
  } finally {
    client.close();
    await server.close();
  }
}
