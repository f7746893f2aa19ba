/** Runs the guide to plans, with the job's own credentials for CI, and then compares the plan with the merge. */
import assert from "node:assert/strict";
import { API_VERSION, RELEASE_SETS } from "../../shared/api/mod.ts";
import { configMap, deployment } from "../harness/manifests.ts";
import { CONFIG_MAPS, DEPLOYMENTS, NS } from "../harness/system.ts";
import { startGuide } from "./harness/guide.ts";

const CLUSTERS = ["eu", "us"];

Deno.test("guide: plan a change", async () => {
  await using guide = await startGuide("docs/guides/plan-a-change.md", { clusters: CLUSTERS });
  const { system } = guide;
  async function expectClusters(image: string, hasFlags: boolean): Promise<void> {
    for (const cluster of CLUSTERS) {
      assert.equal((await guide.read(cluster, DEPLOYMENTS, NS, "web")).spec.template.spec.containers[0].image, image);
      assert.equal(await guide.read(cluster, CONFIG_MAPS, NS, "flags") !== undefined, hasFlags);
    }
  }
  await system.repository.commit({
    "web/deployment.yaml": deployment("web", { image: "web:1.4", namespace: NS }).replace("name: c,", "name: app,"),
    "web/flags.yaml": configMap("flags", { beta: "on" }, NS),
  });
  await system.addRepository();
  await system.apply(RELEASE_SETS, {
    apiVersion: API_VERSION,
    kind: "ReleaseSet",
    metadata: { name: "web", namespace: NS },
    spec: { clusters: { selector: {} }, template: { spec: { source: { git: { repository: "apps", path: "web" } } } } },
  });
  for (const cluster of CLUSTERS) await system.untilRolledOut(`web-${cluster}`);

  guide.expectExit(["convoy plan", 1], 1);
  guide.expectExit("convoy plan --summary", 2);
  guide.before("export CONVOY_KUBECONFIG", () =>
    guide.sh(`
      kubectl config view --minify --flatten > ~/planner.kubeconfig
      edit() { kubectl --kubeconfig ~/planner.kubeconfig config "$@"; }
      edit unset users
      edit set-credentials planner --token="$(kubectl create token planner)"
      edit set-context --current --user=planner`));
  await guide.run();
  assert.match(await guide.sh("convoy sync web-eu || true"), /default:planner" cannot/);
  await expectClusters("web:1.4", true);

  await system.repository.git("merge", "--ff-only", "upgrade-web");
  await guide.sh(`export CONVOY_KUBECONFIG="$KUBECONFIG"; convoy sync releaseset/web --wait`);
  await expectClusters("web:1.5", false);
  assert.match(await guide.sh("convoy plan"), /^No changes: /m);
});
