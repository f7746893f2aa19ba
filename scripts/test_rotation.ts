/** Decides which tests of outside programs run in each turn of CI. All other tests run in every turn. @module */
import { listSlowBuilds } from "../tests/support/programs/install.ts";
import { findFiles } from "./repository.ts";
import { estimateSeconds, findServiceSuite } from "./test_suites.ts";

export const TURNS = 4;

/** The main path of each suite, and the deletions on a real cluster. */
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
].map((file) => `tests/external/${file}`);

/**
 * Returns the rotating files of each turn. The files that need a slow build have the first turn to themselves, and
 * the other turns get similar shares of each suite.
 */
export function listTurns(): string[][] {
  const files = findFiles(/_test\.tsx?$/).filter((file) => !MAIN_PATHS.includes(file));
  const bySuite = Map.groupBy(files, findServiceSuite);
  const rotating = [...new Set(MAIN_PATHS.map(findServiceSuite))]
    .flatMap((suite) => bySuite.get(suite)?.sort((a, b) => estimateSeconds(b) - estimateSeconds(a)) ?? []);
  const withBuilds = rotating.filter((file) => listSlowBuilds([file]).length > 0);
  const others = rotating.filter((file) => !withBuilds.includes(file));
  return [withBuilds, ...Map.groupBy(others, (_, position) => position % (TURNS - 1)).values()];
}

/** Returns the files that CI omits in this turn. */
export function listRotatedOut(turn: number): string[] {
  return listTurns().toSpliced(turn % TURNS, 1).flat();
}
