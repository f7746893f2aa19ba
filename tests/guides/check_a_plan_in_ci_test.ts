/** Runs the guide to checking plans in CI from a shallow checkout, and checks the job's permissions and exit codes. */
import assert from "node:assert/strict";
import { deployment } from "../harness/manifests.ts";
import { DEPLOYMENTS, NS } from "../harness/system.ts";
import { startGuide } from "./harness/guide.ts";

Deno.test("guide: check a plan in CI", async () => {
  await using guide = await startGuide("docs/guides/check-a-plan-in-ci.md", { clusters: ["prod"] });
  const { system } = guide;
  const commit = (image: string, replicas: number) =>
    system.repository.commit({ "web/web.yaml": deployment("web", { image, replicas, namespace: NS }) });
  await commit("web:1", 1);
  await system.repository.git("switch", "-c", "upgrade-web");
  await commit("web:2", 1);
  await system.repository.git("switch", "-c", "scale-web", "main");
  await commit("web:1", -1);
  await system.repository.git("switch", "main");
  await system.addRepository();
  await system.addRelease("web", { cluster: "prod" });
  await system.untilRolledOut("web");

  guide.expectExit("--ref scale-web", 1);
  await guide.run();
  assert.match(await guide.sh("git -C ~/job rev-parse --is-shallow-repository"), /true/);
  assert.equal((await guide.read("prod", DEPLOYMENTS, NS, "web")).spec.template.spec.containers[0].image, "web:1");
  for (const command of ["convoy sync web", "kubectl --kubeconfig ~/planner.kubeconfig get secrets"]) {
    assert.match(await guide.sh(`${command} || true`), /default:planner" cannot/);
  }
  await guide.sh("kubectl delete serviceaccount planner");
  assert.match(await guide.sh("convoy plan apps --ref upgrade-web --check || echo exit $?"), /^exit 2$/m);
});
