/** Creates a sample branch in the demo's repository, and a Plan that shows what merging it would do. @module */
import { join } from "node:path";
import { API_VERSION, PLANS } from "../../shared/api/mod.ts";
import { readAsset } from "../../shared/base/runtime/mod.ts";
import { hasReason, type KubeClient } from "../../shared/kube/client/mod.ts";
import { AUTHOR, git } from "./objects.ts";

export const BRANCH = "web-1.5";

/**
 * Creates a branch that updates an image, adds a hook, and removes a CronJob with its claim. It starts at the first
 * commit and is written in a clone, so it neither depends on the user's edits nor disturbs them.
 */
export async function createDemoBranch(repository: string): Promise<void> {
  if (await git(repository, "branch", "--list", BRANCH) !== "") return;
  const clone = await Deno.makeTempDir({ prefix: "convoy-demo-" });
  try {
    const first = await git(repository, "rev-list", "--max-parents=0", "--first-parent", "main");
    await git(clone, "clone", "--quiet", repository, ".");
    await git(clone, "checkout", "--quiet", "-b", BRANCH, first.trim());
    const deployment = join(clone, "apps/web/deployment.yaml");
    await Deno.writeTextFile(deployment, (await Deno.readTextFile(deployment)).replace("web:1.4.2", "web:1.5.0"));
    await Deno.writeFile(join(clone, "apps/web/migrate.yaml"), readAsset("examples/branch/migrate.yaml"));
    await Deno.remove(join(clone, "apps/worker/report.yaml"));
    await git(clone, "add", "--all");
    await git(clone, ...AUTHOR, "commit", "--quiet", "-m", "Update web to 1.5.0, and drop the nightly report");
    await git(repository, "fetch", "--quiet", clone, `${BRANCH}:${BRANCH}`);
  } finally {
    await Deno.remove(clone, { recursive: true });
  }
}

/**
 * Plans the branch, and replaces the Plan of an earlier run. A later commit on `main` makes the Plan outdated.
 * @param uiUrl the signed-in link to the web UI
 * @returns the instructions for the user
 */
export async function planDemoBranch(client: KubeClient, namespace: string, uiUrl: string): Promise<string> {
  // The dot is replaced, because Plan names with dots are reserved for pull requests.
  const metadata = { namespace, name: BRANCH.replace(".", "-") };
  await client.delete(PLANS, metadata).catch((error) => hasReason(error, "NotFound") || Promise.reject(error));
  const spec = { source: { name: "apps" }, ref: BRANCH };
  await client.create(PLANS, { apiVersion: API_VERSION, kind: PLANS.kind, metadata, spec });
  const page = new URL(uiUrl);
  page.pathname += `plans/${namespace}/${metadata.name}`;
  return `
The plan of ${BRANCH}, which deletes a CronJob, is also in the web UI:
  ${page}`;
}
