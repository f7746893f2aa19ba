/** Benchmarks the web UI in Chromium with a large fleet. See docs/development/benchmarks.md. @module */
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { Option } from "commander";
import { startApiServer } from "../apiserver/mod.ts";
import type { Storage } from "../apiserver/storage/mod.ts";
import { bundleUi } from "../apiserver/ui/mod.ts";
import { API_VERSION, RELEASES } from "../shared/api/mod.ts";
import { createKubeClient, type KubeClient, kubeconfigTransport, type KubeObject } from "../shared/kube/client/mod.ts";
import { type Page, startBrowser } from "../tests/support/ui/browser.ts";
import { createRow, reportRows, type Row } from "./bench/rows.ts";
import { LARGE_RELEASE, seed } from "./bench/ui/seed.ts";
import { withTempDir } from "./build/run.ts";
import { createCommand, integerAtLeast } from "./command.ts";

const flags = createCommand("bench:ui", "Benchmark the web UI in Chromium.")
  .option("--releases <n>", "number of Releases, ten on each cluster", integerAtLeast(10), 10_000)
  .option("--objects <n>", "number of objects in one Release", integerAtLeast(1), 5_000)
  .option("--check", "exit with 1 if a goal is missed", false)
  .addOption(new Option("-o, --output <format>", "output format").choices(["table", "json"]).default("table"))
  .parse(Deno.args, { from: "user" })
  .opts<{ releases: number; objects: number; check: boolean; output: string }>();

const ROUNDS = 5;
const percentile = (values: number[], p: number) => values.toSorted((a, b) => a - b)[Math.floor(values.length * p)]!;

/** Waits for an element, and returns the milliseconds since the page started to load. */
async function waitFor(page: Page, selector: string): Promise<number> {
  const found = `document.querySelector(${JSON.stringify(selector)})`;
  return await page.evaluate<number>(`new Promise((resolve, reject) => {
    setTimeout(() => reject(new Error(${JSON.stringify(`${selector} did not appear`)})), 60000);
    const check = () => ${found} ? resolve(performance.now()) : requestAnimationFrame(check);
    check();
  })`);
}

/** Scrolls by 120 pixels in each of 120 frames, and returns the 95th percentile of the frame time. */
async function measureScrolling(page: Page, selector: string, axis: "scrollTop" | "scrollLeft"): Promise<number> {
  const frames = await page.evaluate<number[]>(`(async () => {
    const element = document.querySelector(${JSON.stringify(selector)}), times = [];
    for (let last = await new Promise(requestAnimationFrame); times.length < 120;) {
      element.${axis} += 120;
      const now = await new Promise(requestAnimationFrame);
      times.push(now - last);
      last = now;
    }
    return times;
  })()`);
  return percentile(frames, 0.95);
}

/** Returns the milliseconds from the start of a status write until the Fleet shows it. */
async function measureChange(page: Page, client: KubeClient, status: string): Promise<number> {
  const condition = {
    type: "Applied",
    status,
    reason: "Bench",
    message: "",
    lastTransitionTime: "2026-01-01T00:00:00Z",
  };
  const metadata = { name: LARGE_RELEASE, namespace: "default" };
  const started = performance.now();
  const patch = { apiVersion: API_VERSION, kind: "Release", metadata, status: { conditions: [condition] } };
  await client.apply(RELEASES, patch as KubeObject, { fieldManager: "bench", force: true, subresource: "status" });
  await waitFor(page, `[aria-label^="${LARGE_RELEASE}: Applied ${status}"]`);
  return performance.now() - started;
}

async function measure(kubeconfig: string, client: KubeClient): Promise<Row[]> {
  await using browser = await startBrowser();
  const page = await browser.open(kubeconfig);
  const first = [];
  const complete = [];
  const changes = [];
  const opened = [];
  await waitFor(page, ".causes");
  for (let round = 0; round < ROUNDS; round++) {
    await page.reload({ waitUntil: "commit" });
    first.push(await waitFor(page, ".fleet a.signals"));
    complete.push(await waitFor(page, ".causes"));
  }
  for (let round = 0; round < 2 * ROUNDS; round++) {
    changes.push(await measureChange(page, client, round % 2 ? "True" : "False"));
  }
  const fleetFrame = await measureScrolling(page, ".fleet", "scrollLeft");
  const objects = '[aria-label="Objects"].scroller';
  for (let round = 0; round < ROUNDS; round++) {
    await page.goto(new URL(`/ui/releases/default/${LARGE_RELEASE}?tab=objects`, page.url()).href, {
      waitUntil: "commit",
    });
    opened.push(await waitFor(page, objects));
  }
  return [
    createRow("Fleet: usable, median", percentile(first, 0.5), "ms", 2_000),
    createRow(`Fleet: all ${flags.releases} Releases loaded, median`, percentile(complete, 0.5), "ms", 2_000),
    createRow("Fleet: change visible, slowest", Math.max(...changes), "ms", 1_000),
    createRow("Fleet: frame while scrolling, p95", fleetFrame, "ms", 34),
    createRow(`Release: ${flags.objects} objects shown, median`, percentile(opened, 0.5), "ms", 2_000),
    createRow("Release: frame while scrolling, p95", await measureScrolling(page, objects, "scrollTop"), "ms", 34),
  ];
}

const rows = await withTempDir(async (dir) => {
  let storage!: Storage;
  const server = await startApiServer({ storage: `sqlite:${join(dir, "db")}`, wrapStorage: (s) => storage = s });
  const kubeconfig = await server.adminKubeconfig();
  const client = createKubeClient(kubeconfigTransport(kubeconfig, { label: "bench" }));
  try {
    const size = await seed(storage, flags.releases, flags.objects);
    const { script, styles } = await bundleUi();
    await server.settled();
    return [
      createRow("Size of a Release", size / 1000, "KB"),
      createRow("Script and styles, gzipped", (gzipSync(script).length + gzipSync(styles).length) / 1000, "KB", 300),
      ...await measure(kubeconfig, client),
    ];
  } finally {
    client.close();
    await server.close();
  }
});
reportRows(rows, flags);
