/** Runs the guide to environments. tests/external/kube/environments_test.ts checks the target's RBAC, which is not simulated. */
import assert from "node:assert/strict";
import { NAMESPACES } from "../../shared/api/mod.ts";
import { FakeGitHost } from "../support/git_host/fake_git_host.ts";
import { deployment } from "../harness/manifests.ts";
import { DEPLOYMENTS } from "../harness/system.ts";
import { startGuide } from "./harness/guide.ts";

Deno.test("guide: deploy each pull request to its own namespace", async () => {
  await using host = new FakeGitHost().listen();
  const flags = { notificationHosts: host.origin };
  await using guide = await startGuide("docs/guides/preview-pull-requests.md", { clusters: ["dev"], flags });
  const { repository } = guide.system;
  await repository.commit({ "deploy/web.yaml": deployment("web") });
  const commit = await repository.commitToBranch("scale", { "deploy/web.yaml": deployment("web", { replicas: 3 }) });
  host.set(42, { commit, labels: ["preview"] });
  host.token = "dummy";
  Object.assign(guide.env, { COMMIT: commit, GIT_TOKEN: host.token });
  guide.replace(
    "type: GitHub",
    `type: GitHub, apiURL: "${host.apiURL}", repository: team/apps, secretRef: {name: apps-token}`,
  );
  guide.before("--timeout 10m", async () => {
    assert.equal((await guide.read("dev", DEPLOYMENTS, "web-pr-42", "web")).spec.replicas, 3);
    host.set(42, { state: "closed" });
  });
  await guide.run();
  assert.equal(await guide.read("dev", NAMESPACES, "", "web-pr-42"), undefined);
});
