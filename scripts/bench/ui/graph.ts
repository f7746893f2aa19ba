/** Measures how long the graph of a large Release takes to open. @module */
import type { System } from "../../../tests/harness/system.ts";
import type { Page } from "../../../tests/support/ui/browser.ts";
import { createRow, type Row } from "../rows.ts";
import { GRAPH_OBJECTS } from "./live.ts";
import { measureScrolling, percentile, waitFor } from "./timing.ts";

const ROUNDS = 5;
const GRAPH = '[role="tree"]';
/** Selects a Pod's card. All Pods arrive in one response, so it is enough to wait for one. */
const POD = `${GRAPH} [data-card^="Pod/"]`;

/** Measures the time from the start of a page load until the Pods are drawn, with all groups of the graph expanded. */
export async function measureGraph(page: Page, system: System): Promise<Row[]> {
  // Navigate away from the page of the previous measurement, so that the browser closes that page's log stream.
  await page.goto(new URL("/ui/clusters", page.url()).href);
  await system.addRelease("graph");
  await system.untilRolledOut("graph", 600_000);
  // The search matches every object, which unfolds all groups.
  const url = new URL("/ui/releases/default/graph?tab=objects&q=graph", page.url()).href;
  await page.goto(url);
  await page.getByText(`${GRAPH_OBJECTS.toLocaleString("en")} of ${GRAPH_OBJECTS.toLocaleString("en")} objects`)
    .waitFor();
  const opened = [];
  for (let round = 0; round < ROUNDS; round++) {
    await page.goto(url, { waitUntil: "commit" });
    opened.push(await waitFor(page, POD));
  }
  return [
    createRow(`Graph: ${GRAPH_OBJECTS} live objects shown, median`, percentile(opened, 0.5), "ms", 1_000),
    createRow("Graph: frame while scrolling, p95", await measureScrolling(page, GRAPH, "scrollTop"), "ms", 34),
  ];
}
