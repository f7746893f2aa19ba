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
  "apiserver/generic/codec/bombs_test.ts",
  "apiserver/keys/keys_secret_test.ts",
  "apiserver/rewrite_stale_test.ts",
  "apiserver/serving/http2_test.ts",
  "apiserver/storage/sqlite/check_test.ts",
  "cli/backup_test.ts",
  "cli/storage_migrate_test.ts",
  "controllers/notifier/messages_test.ts",
  "controllers/release/render/content_test.ts",
  "observer/drift/waiting_test.ts",
  "shared/render/pipeline/engine/engine_test.ts",
  "shared/render/pipeline/input_digest_test.ts",
  "shared/render/pipeline/limits_test.ts",
  "tests/history/check_test.ts",
  "tests/shards/caches_test.ts",
  "tests/shards/shards_test.ts",
  "tests/system/apply_test.ts",
  "tests/system/bad_input_test.ts",
  "tests/system/check_test.ts",
  "tests/system/cli_guidance_test.ts",
  "tests/system/cli_selection_test.ts",
  "tests/system/cli_test.ts",
  "tests/system/credential_plugins_test.ts",
  "tests/system/dependencies_test.ts",
  "tests/system/diff_test.ts",
  "tests/system/explain_test.ts",
  "tests/system/fleet_limit_test.ts",
  "tests/system/gitops_test.ts",
  "tests/system/handover_test.ts",
  "tests/system/hooks_edges_test.ts",
  "tests/system/hooks_test.ts",
  "tests/system/hooks_uninstall_test.ts",
  "tests/system/hotfix_test.ts",
  "tests/system/import_argocd_test.ts",
  "tests/system/import_flux_test.ts",
  "tests/system/lifecycle_edges_test.ts",
  "tests/system/lifecycle_test.ts",
  "tests/system/manual_sync_test.ts",
  "tests/system/notifications_test.ts",
  "tests/system/observe_only_test.ts",
  "tests/system/parent_test.ts",
  "tests/system/pipelines_test.ts",
  "tests/system/preview_test.ts",
  "tests/system/proxy_test.ts",
  "tests/system/referenced_values_test.ts",
  "tests/system/registries_test.ts",
  "tests/system/release_set_sources_test.ts",
  "tests/system/release_set_test.ts",
  "tests/system/release_state_test.ts",
  "tests/system/remediation_report_test.ts",
  "tests/system/remotes_test.ts",
  "tests/system/render_inputs_test.ts",
  "tests/system/render_test.ts",
  "tests/system/restore_test.ts",
  "tests/system/secret_inputs_test.ts",
  "tests/system/untrusted_text_test.ts",
  "tests/system/values_repository_test.ts",
  "tests/system/waves_edges_test.ts",
  "tests/system/waves_test.ts",
  "tests/upgrade/holds_test.ts",
  "tests/whole/oracle_test.ts",
  "tests/whole/whole_test.ts",
];

const inFolder = (name: string) => (file: string): boolean => file.startsWith(`tests/${name}/`);
const needsNoService = (file: string): boolean =>
  !/^tests\/(services|clients|kube|corpus|dist|e2e|faults|ui)\//.test(file);
const readSource = (file: string): string => readFileSync(join(ROOT, file), "utf8");

export const SUITES: Record<string, Suite> = {
  unit: { includes: (file) => needsNoService(file) && !LONG_FILES.includes(file), parallel: true },
  long: {
    includes: (file) => LONG_FILES.includes(file) || needsNoService(file) && readSource(file).includes('base/long.ts"'),
    parallel: true,
    environments: [{ CONVOY_LONG: "1" }],
  },
  restarts: {
    // Imports and previews run in the CLI, so a restart of the controller does not affect them.
    includes: (file) => inFolder("system")(file) && !/^tests\/system\/(import|preview)_/.test(file),
    parallel: true,
    environments: [{ CONVOY_RESTART: "before" }, { CONVOY_RESTART: "down" }],
  },
  services: { includes: inFolder("services"), jobs: 3 },
  clients: { includes: inFolder("clients") },
  kube: { includes: inFolder("kube"), jobs: Deno.env.get("KUBECONFIG") ? 1 : 3 },
  ui: { includes: inFolder("ui") },
  dist: { includes: inFolder("dist") },
  corpus: { includes: inFolder("corpus") },
  e2e: { includes: inFolder("e2e") },
};

/** Files that mostly wait. They start first, so that other files use the CPU in the meantime. */
const WAITING_FILES: readonly string[] = ["tests/kube/rollout_test.ts"];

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
