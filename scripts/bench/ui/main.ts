/** Benchmarks the web UI in Chromium with a large fleet. See docs/development/benchmarks.md. @module */
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { Option } from "commander";
import { startApiServer } from "../../../apiserver/mod.ts";
import type { Storage } from "../../../apiserver/storage/mod.ts";
import { bundleUi } from "../../../apiserver/ui/mod.ts";
import { API_VERSION, RELEASES } from "../../../shared/api/mod.ts";
import {
  createKubeClient,
  type KubeClient,
  kubeconfigTransport,
  type KubeObject,
} from "../../../shared/kube/client/mod.ts";
import { type Page, startBrowser } from "../../../tests/support/ui/browser.ts";
import { adminKubeconfig } from "../../../tests/support/ui/pages.ts";
import { readRss, wait } from "../convoy_process.ts";
import { createRow, reportRows, type Row } from "../rows.ts";
import { benchDiff } from "./diff.ts";
import { measureFinding } from "./finding.ts";
import { measureGraph } from "./graph.ts";
import { type LiveSystem, LOG_LINES_PER_SECOND, startLiveSystem } from "./live.ts";
import { LARGE_RELEASE, seed } from "./seed.ts";
import { measureScrolling, percentile, waitFor } from "./timing.ts";
import { withTempDir } from "../../build/run.ts";
import { createCommand, integerAtLeast } from "../../command.ts";

const flags = createCommand("bench:ui", "Benchmark the web UI in Chromium.")
  .option("--releases <n>", "number of Releases, ten on each cluster", integerAtLeast(10), 10_000)
  .option("--objects <n>", "number of objects in one Release", integerAtLeast(1), 5_000)
  .option("--log-seconds <n>", "seconds for which the log is measured", integerAtLeast(6), 30)
  .addOption(new Option("--only <part>", "run one part").choices(["fleet", "live", "diff"]))
  .option("--check", "exit with 1 if a goal is missed", false)
  .addOption(new Option("-o, --output <format>", "output format").choices(["table", "json"]).default("table"))
  .parse(Deno.args, { from: "user" })
  .opts<{ releases: number; objects: number; logSeconds: number; only?: string; check: boolean; output: string }>();

const ROUNDS = 5;
const TREE = '[aria-label="Objects"].scroller';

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
  await waitFor(page, `[aria-label^="${LARGE_RELEASE}: Apply ${status}"]`);
  return performance.now() - started;
}

async function measureStored(kubeconfig: string, client: KubeClient): Promise<Row[]> {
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
  const finding = await measureFinding(page);
  for (let round = 0; round < ROUNDS; round++) {
    await page.goto(new URL(`/ui/releases/default/${LARGE_RELEASE}?tab=objects&layout=table`, page.url()).href, {
      waitUntil: "commit",
    });
    opened.push(await waitFor(page, TREE));
  }
  return [
    createRow("Fleet: usable, median", percentile(first, 0.5), "ms", 2_000),
    createRow(`Fleet: all ${flags.releases} Releases loaded, median`, percentile(complete, 0.5), "ms", 2_000),
    createRow("Fleet: change visible, slowest", Math.max(...changes), "ms", 1_000),
    createRow("Fleet: frame while scrolling, p95", fleetFrame, "ms", 34),
    ...finding,
    createRow(`Release: ${flags.objects} inventory entries shown, median`, percentile(opened, 0.5), "ms", 2_000),
    createRow("Release: frame while scrolling, p95", await measureScrolling(page, TREE, "scrollTop"), "ms", 34),
  ];
}

/** Returns the milliseconds from the start of a page load until the tree has all live objects. */
async function measureTree(page: Page, { objects }: LiveSystem): Promise<Row[]> {
  const url = new URL("/ui/releases/default/large?tab=objects&layout=table&q=team", page.url()).href;
  // The search expands all nodes. The column titles and the Release are rows too.
  const complete = `${TREE}[aria-rowcount="${objects + 2}"]`;
  const opened = [];
  await page.goto(url);
  await waitFor(page, complete);
  for (let round = 0; round < ROUNDS; round++) {
    await page.goto(url, { waitUntil: "commit" });
    opened.push(await waitFor(page, complete));
  }
  return [
    createRow(`Tree: ${objects} live objects shown, median`, percentile(opened, 0.5), "ms", 2_000),
    createRow("Tree: frame while scrolling, p95", await measureScrolling(page, TREE, "scrollTop"), "ms", 34),
  ];
}

/** Follows a fast log. Memory is compared between the second and the last third, after the heap has grown to its size. */
async function measureLog(page: Page, { pid }: LiveSystem): Promise<Row[]> {
  await page.goto(
    new URL("/ui/releases/default/noisy?tab=objects&object=Deployment.apps/default/api&view=logs", page.url()).href,
  );
  await page.getByText("the last 10,000 lines").waitFor();
  const following = page.evaluate<{ frames: number[]; rate: number }>(`(async () => {
    const count = () => Number(/\\d+$/.exec(document.querySelector(".log > div").lastChild.textContent)[0]);
    const frames = [];
    const first = count();
    const started = await new Promise(requestAnimationFrame);
    let last = started;
    while (last - started < ${flags.logSeconds * 1000}) {
      const now = await new Promise(requestAnimationFrame);
      frames.push(now - last);
      last = now;
    }
    return { frames, rate: 1000 * (count() - first) / (last - started) };
  })()`);
  const memory: number[] = [];
  while (memory.length < flags.logSeconds) {
    await wait(1_000);
    memory.push(await readRss(pid));
  }
  const { frames, rate } = await following;
  const third = Math.floor(memory.length / 3);
  const growth = Math.max(...memory.slice(-third)) - Math.max(...memory.slice(-2 * third, -third));
  const minRate = 0.95 * LOG_LINES_PER_SECOND;
  return [
    { ...createRow("Log: lines shown", rate, "per second"), goal: `≥ ${minRate}`, ok: rate >= minRate },
    createRow("Log: frame while following, p95", percentile(frames, 0.95), "ms", 34),
    createRow("Log: longest frame", Math.max(...frames), "ms", 250),
    createRow("Log: growth of the server's memory", growth, "MiB", 5),
  ];
}

async function benchLive(dir: string): Promise<Row[]> {
  const live = await startLiveSystem(dir, flags.objects);
  await using system = live.system;
  await using browser = await startBrowser();
  const page = await browser.open(await adminKubeconfig(system));
  await waitFor(page, ".shell");
  return [...await measureTree(page, live), ...await measureLog(page, live), ...await measureGraph(page, system)];
}

async function benchStored(dir: string): Promise<Row[]> {
  let storage!: Storage;
  const server = await startApiServer({ storage: `sqlite:${join(dir, "db")}`, wrapStorage: (s) => storage = s });
  const kubeconfig = await server.adminKubeconfig();
  const client = createKubeClient(kubeconfigTransport(kubeconfig, { label: "bench" }));
  try {
    const size = await seed(storage, flags.releases, flags.objects);
    const { script } = await bundleUi();
    await server.settled();
    return [
      createRow("Size of a Release", size / 1000, "KB"),
      createRow("Script, gzipped", gzipSync(script).length / 1000, "KB", 150),
      ...await measureStored(kubeconfig, client),
    ];
  } finally {
    client.close();
    await server.close();
  }
}

reportRows([
  ...flags.only && flags.only !== "fleet" ? [] : await withTempDir(benchStored),
  ...flags.only && flags.only !== "live" ? [] : await withTempDir(benchLive),
  ...flags.only && flags.only !== "diff" ? [] : await withTempDir(benchDiff),
], flags);
