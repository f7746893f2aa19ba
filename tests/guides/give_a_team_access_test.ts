/** Runs the guide to onboarding a team. tests/external/kube/security checks the target's RBAC, which is not simulated. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { type Release, RELEASES } from "../../shared/api/mod.ts";
import { parseDocuments } from "../../shared/base/yaml/mod.ts";
import { eventually } from "../support/base/mod.ts";
import { fencedBlocks, readPage } from "../support/docs/markdown.ts";
import { deployment } from "../harness/manifests.ts";
import { DEPLOYMENTS, hasCondition } from "../harness/system.ts";
import { startGuide } from "./harness/guide.ts";

const PAGE = "docs/guides/give-a-team-access.md";

Deno.test("guide: give a team access", async () => {
  // Convoy has the page's limits from the start, so the earlier steps also show what they allow.
  const limits = fencedBlocks(readPage(PAGE)).find(({ text }) => text.startsWith("# limits.yaml"))!;
  const namespaceLimits = parseDocuments(limits.text)[0]!.value as object[];
  await using guide = await startGuide(PAGE, { clusters: [], unregistered: ["prod"], namespaceLimits });
  const { system } = guide;
  await system.repository.commit({ "web/web.yaml": deployment("web").replace(", namespace: apps", "") });
  const canMemberDeploy = (namespace: string): Promise<string> =>
    guide.sh(`kubectl auth can-i create releases -n ${namespace} --as=ada --as-group=shop || true`);
  for (const command of ["get secrets", "create release other", "create release second"]) guide.expectExit(command, 1);
  const untilDenied = (name: string): Promise<unknown> =>
    eventually(async () => {
      const release = await system.client.get<Release>(RELEASES, { namespace: "team-shop", name });
      return hasCondition(release, "Applied", "False", "NotGranted");
    }, { timeout: 60_000, on: `the denial of ${name}` });
  guide.after("create release outside", async () => {
    await untilDenied("outside");
    assert.equal(await guide.read("prod", DEPLOYMENTS, "default", "web"), undefined);
  });
  guide.before("delete grant", async () => {
    assert.match(await canMemberDeploy("team-shop"), /^yes/);
    assert.match(await canMemberDeploy("platform"), /^no/);
  });
  await guide.run();

  const kubeconfig = await Deno.readTextFile(join(guide.home, "shop.kubeconfig"));
  assert.doesNotMatch(kubeconfig, /client-key|client-certificate/);
  assert.equal(kubeconfig.match(/token:/g)?.length, 1);
  assert.match(await canMemberDeploy("team-shop"), /^no/);
  assert.match(await guide.sh("kubectl --kubeconfig ~/shop.kubeconfig get releases || true"), /Forbidden/);
  await untilDenied("web");
  assert.ok(await guide.read("prod", DEPLOYMENTS, "shop", "web"));
});
