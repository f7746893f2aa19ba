/** Tests the warnings of commands that wait for a rollout that has already succeeded. */
import assert from "node:assert/strict";
import { GIT_REPOSITORIES, RELEASE_SETS } from "../../../shared/api/mod.ts";
import { FakeGitHost } from "../../support/git_host/fake_git_host.ts";
import { configMap, deployment } from "../../harness/manifests.ts";
import { SimulatedSet, step } from "../../harness/simulated_set.ts";
import { CONFIG_MAPS, DEPLOYMENTS } from "../../harness/system.ts";
import { GIT_HOST_PATH } from "../../harness/platform/platform.ts";

Deno.test("waits for a Release and its set fail if it has since become unhealthy, and warn if it is stale", async () => {
  await using system = await SimulatedSet.start({ steps: [step("staging"), step("prod")] });
  const { client } = system.platform.clusters["prod"]!;
  const key = { namespace: "apps", name: "web" };
  await system.push("2", { "web/deployment.yaml": deployment("web") });
  assert.doesNotMatch(await system.run("sync releaseset/web --wait"), /warning/);
  await system.advance(10);

  const body = [{ op: "replace", path: "/spec/template/spec/containers/0/image", value: "img:broken" }];
  await client.patch(DEPLOYMENTS, key, { type: "json", body });
  await system.advance(5);
  assert.match(await system.run("wait web-prod --timeout 5", 1), /is not healthy: Progressing/);
  assert.match(await system.run("wait releaseset/web --timeout 5", 1), /within 5 s: Release web-prod is not healthy/);

  await client.delete(CONFIG_MAPS, key);
  await system.advance(10);
  assert.match(await system.run("wait releaseset/web", 1), /web-prod is not healthy: .*convoy status releaseset/);
  assert.doesNotMatch(await system.run("wait releaseset/web --step staging"), /warning/);

  system.convoy.killProcess("observer");
  await system.advance(60);
  assert.match(await system.run("wait releaseset/web --step staging"), /warning: Healthy is stale/);
});

Deno.test("a wait for all environments of pull requests fails if one is unhealthy, and warns if it is stale", async () => {
  await using system = await SimulatedSet.start({});
  const { clock, clusters, receiver, sources } = system.platform;
  const host = new FakeGitHost("GitHub", "team/apps", () => clock.now());
  receiver.serveGitHost = (request) => host.handle(request);
  host.set(1, { commit: await sources.commitToBranch("change-1", { "web/web.yaml": configMap("web", {}) }) });
  const pullRequests = { type: host.type, apiURL: receiver.url + GIT_HOST_PATH, repository: host.repository };
  await system.apply(GIT_REPOSITORIES, "apps", { spec: { ...sources.specs.git, pullRequests } });
  const spec = {
    serviceAccountName: "preview",
    source: { git: { repository: "apps", path: "web" } },
    render: { targetNamespace: "pr-${{ item.number }}", overrideNamespace: true },
    createNamespace: {},
  };
  await system.apply(RELEASE_SETS, "preview", {
    spec: { clusters: { names: ["staging"] }, items: { pullRequests: { repository: "apps" } }, template: { spec } },
  });
  assert.doesNotMatch(await system.run("sync releaseset/preview --wait"), /warning/);

  await clusters["staging"]!.client.delete(CONFIG_MAPS, { namespace: "pr-1", name: "web" });
  await system.advance(10);
  assert.match(await system.run("wait releaseset/preview", 1), /preview-1-staging is not healthy/);
  await system.run("sync preview-1-staging --no-fetch --wait");

  system.convoy.killProcess("observer");
  await system.advance(60);
  assert.match(await system.run("wait releaseset/preview"), /warning: Healthy is stale/);
});
