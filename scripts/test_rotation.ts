/** Decides which of the expensive tests run in each turn of CI. All other tests run in every turn. @module */
import { listSlowBuilds } from "../tests/support/programs/install.ts";
import { findFiles } from "./repository.ts";
import { estimateSeconds, findServiceSuite, getTime } from "./test_suites.ts";

/**
 * The number of CI runs (*turns*) in one rotation. Each turn runs a share of the expensive test files.
 *
 * This number must not be a multiple of three. CI also cycles through three values of `CONVOY_RESTART`, which selects
 * how tests restart the controllers. With a multiple of three, a file would always get the same value.
 */
export const TURNS = 11;

/**
 * The expensive test files that run in every CI run anyway. They cover the basic workflow of each suite, deletions on a
 * real cluster, and the upgrade of Convoy.
 */
export const MAIN_PATHS: readonly string[] = [
  "clients/client_node_test.ts",
  "dist/package_test.ts",
  "dist/workflows_test.ts",
  "e2e/chart_test.ts",
  "e2e/install_test.ts",
  "kube/deletion_guard_test.ts",
  "kube/pipeline_tutorial_test.ts",
  "kube/prune_test.ts",
  "kube/release_set_test.ts",
  "kube/release_test.ts",
  "services/etcd_conformance_test.ts",
  "services/git_http_test.ts",
  "services/three_processes_test.ts",
  "ui/fleet_test.ts",
  "ui/release_page_test.ts",
  "ui/release_set_page_test.ts",
].map((file) => `tests/external/${file}`).concat("tests/random/whole/whole_test.ts", "tests/upgrade/upgrade_test.ts");

/**
 * A test file is large if its CPU time in tests/times.json exceeds this. CI runs large files in rotation, because
 * smaller files cover the same features. The limit does not apply to files that need an external service, such as a
 * cluster or a browser.
 */
const LARGE_SECONDS = 3;

export function isLarge(file: string): boolean {
  return !findServiceSuite(file) && getTime(file)[0] > LARGE_SECONDS;
}

/** Returns the files that CI omits in this turn. The turns get similar shares, and none has time for a slow build. */
export function listRotatedOut(turn: number): string[] {
  const suites = new Set(MAIN_PATHS.flatMap((file) => findServiceSuite(file) ?? []));
  const files = findFiles(/_test\.tsx?$/)
    .filter((file) => (isLarge(file) || suites.has(findServiceSuite(file) ?? "")) && !MAIN_PATHS.includes(file))
    .sort((a, b) => estimateSeconds(b) - estimateSeconds(a));
  const turns = Array.from({ length: TURNS }, (): string[] => []);
  for (const file of files.filter((one) => listSlowBuilds([one]).length === 0)) {
    turns.reduce((a, b) => estimateSeconds(...b) < estimateSeconds(...a) ? b : a).push(file);
  }
  return files.filter((file) => !turns[turn % TURNS]!.includes(file));
}
