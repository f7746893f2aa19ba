/** The test runner's hook for the end-to-end suite. @module */
import { podClusterSkipReason } from "../../support/node/pod_cluster.ts";
import { condaBin } from "../../support/programs/conda.ts";
import { installPrograms } from "../../support/programs/install.ts";
import { requireImageTools } from "../../support/node/busybox_image.ts";
import { startBrowser } from "../../support/ui/browser.ts";

export async function prepare(): Promise<void> {
  if (!podClusterSkipReason()) await prepareScenarios();
}

/** Finds or installs every program that the scenarios with real pods use. */
export async function prepareScenarios(): Promise<void> {
  requireImageTools();
  await (await startBrowser())[Symbol.asyncDispose]();
  await installPrograms("e2e");
  // Without micromamba, installPrograms leaves out what other suites can skip.
  await condaBin("prometheus");
}
