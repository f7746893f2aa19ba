/** The pages show what holds a Release back, in the words of the CLI. */
import assert from "node:assert/strict";
import { API_VERSION, RELEASE_SETS } from "../../shared/api/mod.ts";
import type { KubeObject } from "../../shared/kube/client/mod.ts";
import { withServer } from "../support/apiserver/server.ts";
import { eventually } from "../support/base/mod.ts";
import { deployment } from "../support/system/manifests.ts";
import { runConvoy } from "../support/system/run_convoy.ts";
import { DEPLOYMENTS, NS, startSystem } from "../support/system/system.ts";
import { checkAccessibility, startBrowser } from "../support/ui/browser.ts";
import { putRelease } from "../support/ui/fleet.ts";
import { adminKubeconfig, confirm, preview, see } from "../support/ui/pages.ts";

const TIME = "2026-01-01T00:00:00Z";

Deno.test("U5: the Fleet page shows and filters flags, and lists a ReleaseSet that waits for approval", () =>
  withServer({}, async (server, as) => {
    const admin = await as("admin", "system:masters");
    const next = { renderRef: "sha256-2222", revision: "v2", time: TIME, size: 1, objects: 1 };
    await putRelease(admin, "api", "east");
    await putRelease(admin, "api", "west", { InSync: "Deployment api differs" });
    await putRelease(admin, "cart", "east", {}, NS, { spec: { desiredState: "Suspended" } });
    await putRelease(admin, "web", "east", {}, NS, {
      spec: { pin: { revision: "v1" } },
      status: {
        source: { revision: "v1" },
        pin: { revision: "v1", by: "ann" },
        next,
        warnings: ["replcas is not used"],
      },
    });
    const set = await admin.create(RELEASE_SETS, {
      apiVersion: API_VERSION,
      kind: "ReleaseSet",
      metadata: { name: "shop", namespace: NS },
      spec: { clusters: { names: ["east"] }, template: { spec: { source: { git: { repository: "apps" } } } } },
    } as KubeObject);
    const condition = { type: "RolloutSucceeded", status: "Unknown", reason: "WaitingForApproval", message: "Step 2" };
    const status = { conditions: [{ ...condition, lastTransitionTime: TIME }] };
    await admin.update(RELEASE_SETS, { ...set, status } as KubeObject, { subresource: "status" });

    await using browser = await startBrowser();
    const page = await browser.open(await server.adminKubeconfig());
    await page.getByRole("link", { name: /^cart-east:.* Paused, Stopped$/ }).waitFor();
    await page.getByRole("link", { name: "ReleaseSet shop" }).waitFor();
    await see(page, "Pinned to v1 by ann");
    await checkAccessibility(page, "fleet-flags");
    await page.getByRole("button", { name: "1 Pinned" }).click();
    await page.getByRole("button", { name: "List" }).click();
    assert.equal(new URL(page.url()).search, "?state=pinned&view=list");
    await page.getByRole("row", { name: /web-east.*Ready, Pinned, Behind/ }).waitFor();
    assert.deepEqual(await page.locator("tbody a").allInnerTexts(), ["web-east"]);
    await checkAccessibility(page, "fleet-flags-list");
    await page.locator("tbody a").click();
    await see(page, "convoy unpin web-east -n default");
    await see(page, "Revision v2 is pending");
    await see(page, "replcas is not used");
    await checkAccessibility(page, "release-flags");

    await page.goto(new URL("/ui/?state=ok&view=list", page.url()).href);
    await page.getByRole("button", { name: "2 Ready", pressed: true }).waitFor();
  }));

Deno.test("U5: Resume starts the workloads of a stopped Release", async () => {
  await using system = await startSystem();
  await using browser = await startBrowser();
  await system.repository.commit({ "shop/web.yaml": deployment("web", { namespace: NS, replicas: 2 }) });
  await system.addRepository();
  await system.addRelease("shop");
  await system.untilRolledOut("shop");
  assert.equal((await runConvoy(system.ready.kubeconfig!, "suspend", "shop", "--wait")).code, 0);
  const page = await browser.open(await adminKubeconfig(system), "/ui/releases/default/shop");
  await see(page, "Paused, Stopped");
  await checkAccessibility(page, "release-stopped");
  await preview(page, "Resume", "Starts the workloads on c1");
  await confirm(page, "Resume");
  const target = await system.cluster().client();
  await eventually(async () => {
    const web = await target.get<KubeObject & { spec: { replicas: number } }>(DEPLOYMENTS, {
      namespace: NS,
      name: "web",
    });
    return web.spec.replicas === 2;
  }, { timeout: 30_000 }).finally(() => target.close());
  await see(page, /^Ready$/);
});
