/** Runs the guide to promotion, and checks what staging and production run after each of its steps. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { deployment } from "../harness/manifests.ts";
import { DEPLOYMENTS } from "../harness/system.ts";
import { startGuide } from "./harness/guide.ts";

const CLUSTERS = ["staging", "prod"];
const MANIFEST = "apps/web/web.yaml";

function buildManifest(image: string): string {
  return deployment("web", { image, namespace: "web" }).replace("name: c,", "name: web,");
}

Deno.test("guide: promote to production", async () => {
  await using guide = await startGuide("docs/guides/promote-to-production.md", { clusters: CLUSTERS });
  async function expectImages(...expected: string[]): Promise<void> {
    const deployments = await Promise.all(CLUSTERS.map((cluster) => guide.read(cluster, DEPLOYMENTS, "web", "web")));
    assert.deepEqual(deployments.map((object) => object?.spec.template.spec.containers[0].image), expected);
  }
  await guide.system.repository.commit({ [MANIFEST]: buildManifest("nginx:1.27") }, "Add web");
  guide.replace("soak: 10m", "soak: 1s");
  guide.replace("--timeout 20m", "--timeout 90s");
  guide.before("git commit", async () => {
    await expectImages("nginx:1.27", "nginx:1.27");
    await Deno.writeTextFile(join(guide.cwd, MANIFEST), buildManifest("nginx:1.28"));
  });
  // The shortened soak can end before the preview is rendered.
  guide.before(
    "convoy diff",
    () => guide.system.until("web-prod", ({ status }) => !!status?.setPreview?.renderRef, "the preview"),
  );
  guide.expectExit("convoy diff", 1);
  guide.before("staging looks good", () => expectImages("nginx:1.28", "nginx:1.27"));
  guide.after("staging looks good", () => expectImages("nginx:1.28", "nginx:1.28"));
  guide.after("convoy rollback", () => expectImages("nginx:1.28", "nginx:1.27"));
  await guide.run();
  await guide.sh(
    "kubectl wait releaseset/web --for=jsonpath='{.status.steps[1].state}'=WaitingForApproval --timeout=60s",
  );
  await expectImages("nginx:1.28", "nginx:1.27");
});
