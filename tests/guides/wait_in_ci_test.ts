/** Runs the guide to CI with the job's own credentials, and checks the clusters when each wait returns. */
import assert from "node:assert/strict";
import { API_VERSION, RELEASE_SETS } from "../../shared/api/mod.ts";
import { deployment } from "../harness/manifests.ts";
import { DEPLOYMENTS, NS } from "../harness/system.ts";
import { startGuide } from "./harness/guide.ts";

const buildManifest = (name: string, image: string): string => deployment(name, { image, namespace: "default" });

Deno.test("guide: wait for a rollout in CI", async () => {
  await using guide = await startGuide("docs/guides/wait-in-ci.md", { clusters: ["staging", "prod"] });
  const { system } = guide;
  async function push(files: Record<string, string>): Promise<void> {
    await system.repository.commit(files);
    await guide.sh("git pull --quiet");
  }
  async function expectImage(cluster: string, name: string, image: string): Promise<void> {
    const object = await guide.read(cluster, DEPLOYMENTS, "default", name);
    assert.equal(object?.spec.template.spec.containers[0].image, image);
  }
  await system.repository.commit({
    "web/web.yaml": buildManifest("web", "web:1"),
    "shop/shop.yaml": buildManifest("shop", "shop:1"),
  });
  // Only the job's sync fetches a commit in time.
  await system.addRepository({ interval: "1h" });
  await system.addRelease("web", { cluster: "prod" });
  await system.apply(RELEASE_SETS, {
    apiVersion: API_VERSION,
    kind: "ReleaseSet",
    metadata: { name: "shop", namespace: NS },
    spec: {
      clusters: { selector: {} },
      template: { spec: { source: { git: { repository: "apps", path: "shop" } } } },
      strategy: {
        steps: [
          { name: "staging", clusters: { names: ["staging"] }, soak: "1s" },
          { name: "prod", approval: "Required", soak: "1s" },
        ],
      },
    },
  });
  await system.untilRolledOut("web");
  guide.replace("--timeout 10m", "--timeout 90s");
  guide.replace("--timeout 2h", "--timeout 90s");
  // The job's tests must find the commit on staging, and nothing on production.
  guide.replace(
    "./run-tests",
    `kubectl --context staging -n default get deployment shop -o yaml | grep 'image: shop:2'
     test -z "$(kubectl --context prod -n default get deployment shop --ignore-not-found)"`,
  );

  guide.before(["convoy wait web", 1], () => push({ "web/web.yaml": buildManifest("web", "web:2") }));
  guide.after(["convoy wait web", 1], async () => {
    await expectImage("prod", "web", "web:2");
    assert.match(await guide.sh("kubectl --kubeconfig ~/ci.kubeconfig get secrets || true"), /default:ci" cannot list/);
    assert.doesNotMatch(await guide.sh("cat ~/ci.kubeconfig"), /client-key/);
  });
  guide.before(["convoy wait web", 2], () => push({ "web/web.yaml": "kind: [Deployment\n" }));
  guide.expectExit(["convoy wait web", 2], 1);
  guide.after(["convoy wait web", 2], () => expectImage("prod", "web", "web:2"));
  guide.before("convoy approve", () => push({ "shop/shop.yaml": buildManifest("shop", "shop:2") }));
  await guide.run();
  assert.doesNotMatch(guide.output, /Not checked|not shown/);
  await expectImage("prod", "shop", "shop:2");
  assert.match(await guide.sh("kubectl --kubeconfig ~/ci.kubeconfig get releases || true"), /must be logged in/);
});
