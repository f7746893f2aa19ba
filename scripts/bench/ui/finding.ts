/** Measures how long filtering, sorting and searching take on the Fleet page. @module */
import type { Page } from "../../../tests/support/ui/browser.ts";
import { createRow, type Row } from "../rows.ts";

const GOAL_MS = 100;
const ROUNDS = 3;

const type = (selector: string, value: string, event = "input"): string =>
  `{ const field = document.querySelector(${JSON.stringify(selector)}); field.value = ${JSON.stringify(value)};
     field.dispatchEvent(new Event("${event}", { bubbles: true })); }`;
const press = (selector: string): string => `document.querySelector(${JSON.stringify(selector)}).click()`;

const FILTERS = [
  ...["a", "app-3", "app-3 cluster-7", "team!=shop", ""].map((text) => type(".fleet-search input", text)),
  ...["cluster-5", ""].map((name) => type("select.filter", name, "change")),
  press(".tile:last-child"),
  press(".tile:last-child"),
];
const SORTS = [1, 3, 5].flatMap((column) => Array(3).fill(press(`th:nth-child(${column}) .sort`)));
const SEARCHES = ["a", "app-3", "web:"].map((text) => type(".search input", text));

/** Times each action until the next frame is painted, over several rounds. Returns the slowest action's median. */
async function measure(page: Page, actions: readonly string[]): Promise<number> {
  const times: number[][] = actions.map(() => []);
  for (let round = 0; round < ROUNDS; round++) {
    for (const [index, action] of actions.entries()) {
      times[index]!.push(
        await page.evaluate<number>(`(async () => {
          const started = performance.now();
          ${action};
          await new Promise(requestAnimationFrame);
          await new Promise((resolve) => setTimeout(resolve));
          return performance.now() - started;
        })()`),
      );
    }
  }
  return Math.max(...times.map((all) => all.toSorted((a, b) => a - b)[Math.floor(ROUNDS / 2)]!));
}

/** Measures filtering, sorting and searching. `page` must be on the Fleet page, in the grid view and unfiltered. */
export async function measureFinding(page: Page): Promise<Row[]> {
  const rows = [createRow("Fleet: filtering the grid, slowest", await measure(page, FILTERS), "ms", GOAL_MS)];
  await page.getByRole("button", { name: "List" }).click();
  rows.push(createRow("Fleet: filtering the list, slowest", await measure(page, FILTERS), "ms", GOAL_MS));
  rows.push(createRow("Fleet: sorting the list, slowest", await measure(page, SORTS), "ms", GOAL_MS));
  await page.keyboard.press("Control+k");
  await page.getByText("Choose with the arrow keys").waitFor();
  return [...rows, createRow("Search: results, slowest", await measure(page, SEARCHES), "ms", GOAL_MS)];
}
