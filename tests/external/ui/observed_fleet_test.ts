import assert from "node:assert/strict";
import type { KubeClient } from "../../../shared/kube/client/mod.ts";
import { withServer } from "../../support/apiserver/server.ts";
import { checkAccessibility, startBrowser } from "../../support/ui/browser.ts";
import { putRelease } from "../../support/ui/fleet.ts";

const LONG_NAME = "draft-content-store-postgresql-branch-worker";
const NAMES = ["feedback", "email-alert-service", "government-frontend", "publishing-api", "signon", "whitehall"];

/** Creates a Release that observes a HelmRelease, with the condition `failing` False. */
function putObserved(client: KubeClient, name: string, cluster: string, from = {}, failing = ""): Promise<void> {
  const convertedFrom = { tool: "Flux", kind: "HelmRelease", namespace: "apps", name, ...from };
  const conditions = [
    { type: "Applied", status: "Unknown", reason: "ObserveOnly" },
    { type: "RolloutSucceeded", status: "Unknown", reason: "ObserveOnly" },
    { type: "InSync", status: "True", reason: "InSync" },
    { type: "Healthy", status: "True", reason: "Healthy" },
  ].map((one) => ({
    ...one,
    ...one.type === failing && { status: "False", reason: failing === "InSync" ? "Drifted" : "Degraded" },
    message: one.type === failing ? `1 of 4 objects: Deployment apps/${name}` : "",
    observedGeneration: 1,
    lastTransitionTime: "2026-01-01T00:00:00Z",
  }));
  const time = new Date(Date.now() - name.length * 3_600_000).toISOString().replace(/\.\d+/, "");
  const changedBy = { revision: "main@sha1:4f2a9c1", commit: { author: "Ann Bot", subject: `Update ${name} to v42` } };
  const next = { renderRef: "sha256-1", revision: "main@sha1:8d03b7e", objects: 4, size: 1, time, changedBy };
  return putRelease(client, `${name}.${convertedFrom.kind.toLowerCase()}`, cluster, {}, "default", {
    spec: { observeOnly: true, convertedFrom },
    status: { conditions, next, observedSince: time },
  });
}

Deno.test("the Fleet page shows observed applications under their own names", (t) =>
  withServer({}, async (server, as) => {
    await using browser = await startBrowser();
    const admin = await as("admin", "system:masters");
    await putObserved(admin, "publisher", "prod", {}, "InSync");
    await putObserved(admin, "search-api", "prod", {}, "Healthy");
    await putObserved(admin, LONG_NAME, "prod");
    for (let i = 0; i < 59; i++) await putObserved(admin, `${NAMES[i % NAMES.length]}-${i}`, "prod");
    const commit = { author: "Kim", subject: "Raise the memory limit" };
    const history = [{
      renderRef: "sha256-1",
      revision: "v3",
      result: "Succeeded",
      startedAt: "2026-01-01T00:00:00Z",
      commit,
    }];
    await putRelease(admin, "collections", "prod", {}, "default", { status: { history } });
    const page = await browser.open(await server.adminKubeconfig());
    const row = (name: string) =>
      page.locator("tbody tr").filter({ has: page.getByRole("link", { name, exact: true }) });

    await t.step("with full names and last changes on one cluster", async () => {
      await page.getByText("63 applications").waitFor();
      await page.getByRole("button", { name: "1 Differing" }).waitFor();
      assert.match(await row(LONG_NAME).innerText(), /Matching[^]*Update draft-\S+ to v42\s+1d 20h ago by Ann Bot/);
      assert.match(await row("collections").innerText(), /Raise the memory limit\s+.* ago by Kim/);
      const name = row(LONG_NAME).locator("th a");
      assert.ok(await name.evaluate((link) => link.scrollWidth <= link.clientWidth), "the name is cut");
      assert.equal(await page.locator(".causes li").count(), 2);
      await checkAccessibility(page, "fleet-observed");
    });

    await t.step("in one row across clusters, apart from a namesake", async () => {
      await putObserved(admin, "publisher", "staging");
      await putObserved(admin, "publisher", "staging", { kind: "Kustomization" });
      await page.getByText("64 applications, 65 Releases").waitFor();
      await checkAccessibility(page, "fleet-observed-clusters");
      await page.getByRole("searchbox").fill("publisher");
      await page.getByText("2 applications, 3 Releases").waitFor();
      assert.equal(await row("publisher").filter({ hasText: "HelmRelease in apps" }).locator("td a").count(), 2);
      assert.equal(await row("publisher").filter({ hasText: "Kustomization in apps" }).locator("td a").count(), 1);
    });
  }));
