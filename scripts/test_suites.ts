/** Defines the test suites and selects their files. @module */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "./repository.ts";

export interface Suite {
  /** Whether a test file, given relative to the root, belongs to the suite. */
  includes(file: string): boolean;
  /** Whether files run in concurrent groups that each share a process. */
  parallel?: boolean;
  /** For other suites, how many files run concurrently, each in its own process. @default 1 */
  jobs?: number;
  /** The files run once with each of these sets of environment variables. @default [{}] */
  environments?: Record<string, string>[];
}

/** Slow files that need no service. They run in `long` instead of `unit`, which must take under 3 minutes on 2 cores. */
export const LONG_FILES: readonly string[] = [
  "apiserver/auth/server_test.ts",
  "apiserver/auth/tokens/oidc_test.ts",
  "apiserver/convoy/plans_test.ts",
  "apiserver/generic/codec/bombs_test.ts",
  "apiserver/keys/keys_secret_test.ts",
  "apiserver/maintenance/rewrite_stale_test.ts",
  "apiserver/serving/http2_test.ts",
  "apiserver/storage/sqlite/check_test.ts",
  "cli/commands/plan_test.ts",
  "cli/commands/storage/backup_test.ts",
  "cli/commands/storage/storage_migrate_test.ts",
  "cli/switch/flux/flux_test.ts",
  "controllers/notifier/environments_test.ts",
  "controllers/notifier/messages_test.ts",
  "controllers/notifier/pull_requests_test.ts",
  "controllers/release/render/content_test.ts",
  "controllers/release/render/renderer_test.ts",
  "observer/drift/waiting_test.ts",
  "observer/health/causes/causes_test.ts",
  "shared/render/pipeline/engine/engine_test.ts",
  "shared/render/pipeline/engine/worker_test.ts",
  "shared/render/pipeline/job/input_digest_test.ts",
  "shared/render/pipeline/limits_test.ts",
  "tests/random/history/check_test.ts",
];

/** Folders whose tests start all of Convoy. They run in `long`, except for `QUICK_FILES`. */
const LONG_FOLDERS: readonly string[] = ["features", "upgrade", "random/whole", "random/sequences"];

/** The system tests of the main workflows, which run in `unit`. */
export const QUICK_FILES: readonly string[] = [
  "tests/features/clusters/clusters_test.ts",
  "tests/features/health/correction_test.ts",
  "tests/features/prune/deletion_test.ts",
  "tests/features/prune/prune_test.ts",
  "tests/features/apply/release_workflow_test.ts",
  "tests/features/apply/requests_test.ts",
];

const inFolder = (name: string) => (file: string): boolean => file.startsWith(`tests/${name}/`);
const needsNoService = (file: string): boolean => !/^tests\/(external|guides)\//.test(file);
const isLong = (file: string): boolean =>
  LONG_FILES.includes(file) || LONG_FOLDERS.some((name) => inFolder(name)(file)) && !QUICK_FILES.includes(file);
const readSource = (file: string): string => readFileSync(join(ROOT, file), "utf8");

export const SUITES: Record<string, Suite> = {
  unit: { includes: (file) => needsNoService(file) && !isLong(file), parallel: true },
  long: {
    includes: (file) => isLong(file) || needsNoService(file) && readSource(file).includes('base/long.ts"'),
    parallel: true,
    environments: [{ CONVOY_LONG: "1" }],
  },
  restarts: {
    // Imports, previews, validation and plans run outside the Release controller, so its restart does not affect them.
    includes: (file) =>
      inFolder("features")(file) && !/^tests\/features\/(migration\/import_|plan\/|shards\/)/.test(file),
    parallel: true,
    environments: [{ CONVOY_RESTART: "before" }, { CONVOY_RESTART: "down" }],
  },
  services: { includes: (file) => inFolder("external/services")(file) || inFolder("guides")(file), jobs: 3 },
  clients: { includes: inFolder("external/clients") },
  kube: { includes: inFolder("external/kube"), jobs: Deno.env.get("KUBECONFIG") ? 1 : 3 },
  ui: { includes: inFolder("external/ui") },
  dist: { includes: inFolder("external/dist") },
  corpus: { includes: inFolder("external/corpus") },
  e2e: { includes: inFolder("external/e2e") },
  switch: { includes: inFolder("external/switch") },
};

/** Files that mostly wait. They start first, so that other files use the CPU in the meantime. */
const WAITING_FILES: readonly string[] = ["tests/external/kube/rollout_test.ts"];

/**
 * Distributes files into `count` groups, each of which shares an isolate. Loading Convoy's modules takes longer than most
 * test files run. A file with test hooks gets a group of its own, because hooks apply to the whole isolate.
 */
export function groupTestFiles(files: readonly string[], count: number): string[][] {
  const hasHooks = (file: string) => /Deno\.test\.(before|after)/.test(readSource(file));
  const ordered = new Set([...WAITING_FILES.filter((file) => files.includes(file)), ...files]);
  return [...Map.groupBy(ordered, (file, index) => hasHooks(file) ? file : index % count).values()];
}

/** Returns one of `count` disjoint parts of the files. Consecutive values of `index` cycle through all parts. */
export function selectPart(files: readonly string[], index: number, count: number): string[] {
  return files.filter((_, position) => position % count === index % count);
}
