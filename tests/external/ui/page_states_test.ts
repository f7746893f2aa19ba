/** Tests the pages in Chromium with limited permissions, many objects, stale results and a lost connection. */
import assert from "node:assert/strict";
import {
  API_VERSION,
  GIT_REPOSITORIES,
  GROUP,
  type Release,
  RELEASE_INVENTORIES,
  RELEASES,
  SYNC_REQUESTED_AT,
} from "../../../shared/api/mod.ts";
import type { KubeObject, Resource } from "../../../shared/kube/client/mod.ts";
import { settingsDigest } from "../../../shared/release/desired/mod.ts";
import { release, withServer } from "../../support/apiserver/server.ts";
import { eventually } from "../../support/base/mod.ts";
import { checkAccessibility, startBrowser } from "../../support/ui/browser.ts";
import { preview, see } from "../../support/ui/pages.ts";

const RBAC = "rbac.authorization.k8s.io";
const TIME = "2026-01-01T00:00:00Z";
const renderRef = "sha256-1111";
const rbac = (plural: string, kind: string): Resource => ({
  group: RBAC,
  version: "v1",
  plural,
  kind,
  namespaced: true,
});

Deno.test("a user of one namespace gets only the permitted actions, and a page for each state", () =>
  withServer({}, async (server, as) => {
    const admin = await as("admin", "system:masters");
    const metadata = { name: "shop", namespace: "default" };
    const create = (resource: Resource, fields: object, apiVersion = `${RBAC}/v1`) =>
      admin.create(resource, { apiVersion, kind: resource.kind, metadata, ...fields } as KubeObject);
    await create(rbac("roles", "Role"), {
      rules: [
        { apiGroups: [GROUP], resources: ["releases", "releaseinventories"], verbs: ["get", "list", "watch"] },
        { apiGroups: [GROUP], resources: ["releases/sync"], verbs: ["create"] },
      ],
    });
    await create(rbac("rolebindings", "RoleBinding"), {
      roleRef: { apiGroup: RBAC, kind: "Role", name: "shop" },
      subjects: [{ apiGroup: RBAC, kind: "User", name: "ann" }],
    });
    await admin.create(RELEASES, release("shop"));
    const status = {
      conditions: [{ type: "Healthy", status: "True", reason: "Healthy", message: "ok", lastTransitionTime: TIME }],
      renders: [{ renderRef, revision: "v1", time: TIME, size: 1, objects: 5000 }],
    };
    await admin.patch(RELEASES, metadata, { type: "merge", body: { status } }, { subresource: "status" });
    const inventory = Array.from({ length: 5000 }, (_, i) => (
      { kind: "ConfigMap", name: `c${i}`, renderRef, assessedRenderRef: renderRef, state: "Healthy" }
    ));
    await create(RELEASE_INVENTORIES, { inventory }, API_VERSION);

    await using browser = await startBrowser();
    const page = await browser.open(await server.kubeconfigFor("ann", []), "/ui/releases/default/shop?tab=objects");
    await page.getByText("5,000 of 5,000 objects").waitFor();
    await page.getByRole("treeitem", { name: "5,000 ConfigMaps" }).waitFor();
    await page.getByRole("button", { name: "Table" }).click();
    await page.getByRole("link", { name: "c0", exact: true }).waitFor();
    assert.ok(await page.getByRole("row").count() < 50);
    // Chromium animates the scroll, and a busy browser can drop or interrupt the animation.
    await eventually(async () => {
      await page.getByRole("treegrid", { name: "Objects" }).press("End");
      return await page.getByRole("link", { name: "c4999" }).isVisible();
    }, { every: 500, on: "the last row" });
    await page.getByRole("button", { name: "Sync" }).waitFor();
    assert.deepEqual(await page.locator(".page-header").getByRole("button").allTextContents(), ["Sync"]);
    assert.equal(await page.locator(".page-header").getByRole("link").count(), 0);

    await page.getByRole("link", { name: "Events" }).click();
    await page.getByText("You do not have access").waitFor();
    await checkAccessibility(page, "release-forbidden");

    const warning = '299 - "Healthy is stale: the health loop has no recent heartbeat"';
    await page.route("**/releases/shop", (route) => route.fulfill({ headers: { warning }, json: {} }));
    await page.getByRole("link", { name: "Overview" }).click();
    await page.getByRole("region", { name: "Health" }).getByText("Stale, was Healthy").waitFor();
    await checkAccessibility(page, "release-stale");

    await page.route("**/sync", (route) => route.abort());
    await page.getByRole("button", { name: "Sync" }).click();
    await page.getByRole("dialog").getByRole("button", { name: "Sync" }).click();
    await page.getByRole("dialog").getByText("Cannot reach the API server").waitFor();
    await page.keyboard.press("Escape");
    assert.equal(await page.locator(":focus").textContent(), "Sync");

    // The browser reports a closed dialog in a later task, which must not close the next dialog.
    await preview(page, "Sync", "Fetch the source first");
    await page.evaluate(`(async () => {
      const dialog = document.querySelector("dialog");
      const closed = new Promise((resolve) => dialog.addEventListener("close", resolve));
      dialog.querySelector(".modal-footer button").click();
      await null;
      document.querySelector("[aria-haspopup=dialog]").click();
      await closed;
    })()`);
    await page.getByRole("dialog").getByRole("button", { name: "Cancel" }).click();

    await admin.delete(RELEASES, metadata);
    await page.getByText(/Not found|being deleted/).first().waitFor();
  }));

Deno.test("Unpin and Unpause name the drift that they revert, and a source revision that has no Render", () =>
  withServer({}, async (server, as) => {
    const admin = await as("admin", "system:masters");
    const metadata = { name: "shop", namespace: "default" };
    const create = (resource: Resource, fields: object) =>
      admin.create(resource, { apiVersion: API_VERSION, kind: resource.kind, metadata, ...fields } as KubeObject);
    const patch = (resource: Resource, body: object) =>
      admin.patch(resource, metadata, { type: "merge", body }, "status" in body ? { subresource: "status" } : {});
    await create(GIT_REPOSITORIES, { spec: { url: "https://git.invalid/shop.git" } });
    await patch(GIT_REPOSITORIES, {
      status: { artifact: { revision: "v2", lastUpdateTime: TIME, digest: `sha256:${"1".repeat(64)}` } },
    });
    const created = await create(RELEASES, { spec: { ...release("shop").spec, pin: { renderRef } } });
    const applied = {
      appliedGeneration: 1,
      appliedOverrides: "none",
      appliedSettings: settingsDigest(created as Release),
    };
    const renders = [{ renderRef, revision: "v1", time: TIME, size: 1, objects: 1 }];
    await patch(RELEASES, { status: { ...applied, renderRef, renders } });
    const drift = { state: "Drifted", fields: ["/spec/replicas"], checkedRenderRef: renderRef };
    await create(RELEASE_INVENTORIES, {
      inventory: [{ group: "apps", kind: "Deployment", name: "web", renderRef, drift }],
    });

    await using browser = await startBrowser();
    const page = await browser.open(await server.adminKubeconfig(), "/ui/releases/default/shop");
    const differs = "The source is at v2, but the deployed version is v1.";
    await see(page, "/spec/replicas");
    await preview(page, "Unpin", "web: /spec/replicas");
    await see(page, differs);
    await page.keyboard.press("Escape");

    await patch(RELEASES, { spec: { suspend: true, pin: null } });
    await preview(page, "Unpause", differs);
    assert.doesNotMatch(await page.getByRole("dialog").innerText(), /replicas/);
    await patch(RELEASES, { metadata: { annotations: { [SYNC_REQUESTED_AT]: TIME } } });
    await page.getByRole("button", { name: "Review again" }).click();
    await see(page, "A sync was requested");
    await see(page, "web: /spec/replicas");
  }));
