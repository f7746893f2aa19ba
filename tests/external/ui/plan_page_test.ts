/** Tests the pages of Plans in Chromium. The test stores the reports, so that it controls each state. */
import assert from "node:assert/strict";
import { API_VERSION, GIT_REPOSITORIES, type Plan, PLANS } from "../../../shared/api/mod.ts";
import { type PlannedRelease, type PlanReport, readPlanResult, readPlanVerdict } from "../../../shared/api/plan/mod.ts";
import type { KubeClient, KubeObject } from "../../../shared/kube/client/mod.ts";
import { putPlanReport } from "../../../shared/release/diff/mod.ts";
import { withServer } from "../../support/apiserver/server.ts";
import { checkAccessibility, type Page, startBrowser } from "../../support/ui/browser.ts";
import { addTenant } from "../../support/ui/fleet.ts";
import { confirm, openSection, openTab, preview, see } from "../../support/ui/pages.ts";

const namespace = "shop";
const TIME = "2020-01-01T00:00:00Z";
const MARKUP = "<img src=x onerror=alert(1)>";
const COMMITS = { baseCommit: "a1".repeat(20), headCommit: "b2".repeat(20) };
const EMPTY: PlanReport = { ...COMMITS, examined: 1200, releases: [], diffs: [], notChecked: [] };
const WEB = { group: "apps", kind: "Deployment", namespace, name: "web" };
const PATCH =
  "--- Deployment.apps/shop/web\n+++ Deployment.apps/shop/web\n@@ -7,2 +7,2 @@\n name: web\n-image: web:1\n";
const STATUS = { subresource: "status" };

function buildLargeReport(): PlanReport {
  const releases = Array.from({ length: 1000 }, (_, i): PlannedRelease => ({
    namespace,
    name: `web-c${i}`,
    cluster: `c${i}`,
    set: "web",
    action: "Update",
    consequences: [{ type: "Restart", object: WEB }, { type: "Image", object: WEB, message: "web: web:1 -> web:2" }],
    diff: Math.max(0, i - 700),
  }));
  releases[3]!.consequences.push(
    { type: "Reject", object: WEB, message: `denied by the policy ${MARKUP}` },
    { type: "Delete", object: { ...WEB, name: "old".repeat(30) } },
  );
  const objects = [{ ...WEB, change: "Changed" as const }];
  const diffs = Array.from(
    { length: 300 },
    (_, i) => i === 1 ? { objects, text: PATCH, truncated: true } : { objects, text: `${PATCH}+image: web:2\n` },
  );
  const subject = { kind: "Release", namespace, name: "db-c9" };
  return {
    ...EMPTY,
    releases,
    diffs,
    notChecked: [{ subject, cause: "Unavailable", message: "Cluster c9 is unreachable" }],
  };
}

async function finish(client: KubeClient, plan: Plan, report: PlanReport): Promise<void> {
  const reportRef = await putPlanReport(client, plan, report, "convoy-system");
  const status = { ...COMMITS, reportRef, result: readPlanResult(report), verdict: readPlanVerdict(report) };
  await client.patch(PLANS, plan.metadata, { type: "merge", body: { status } }, STATUS);
}

async function addRepository(client: KubeClient): Promise<(status: object) => Promise<unknown>> {
  await addTenant(client, namespace, "viewer");
  const metadata = { namespace, name: "apps" };
  const spec = { url: "https://git.example.com/team/apps.git", pullRequests: { type: "Gitea" } };
  await client.create(
    GIT_REPOSITORIES,
    { apiVersion: API_VERSION, kind: "GitRepository", metadata, spec } as KubeObject,
  );
  return (status) => client.patch(GIT_REPOSITORIES, metadata, { type: "merge", body: { status } }, STATUS);
}

async function checkBothSizes(page: Page, name: string): Promise<void> {
  await checkAccessibility(page, name);
  await page.setViewportSize({ width: 390, height: 844 });
  await checkAccessibility(page, `${name}-phone`);
  const overflow = "[...document.querySelectorAll('main, .sidebar')].map((e) => e.scrollWidth - e.clientWidth)";
  assert.deepEqual(await page.evaluate(overflow), [0, 0]);
  await page.setViewportSize({ width: 1440, height: 900 });
}

Deno.test("a plan is started from its repository, shows 1,000 clusters with consequences first, and expires", () =>
  withServer({}, async (server, as) => {
    const admin = await as("admin", "system:masters");
    await addRepository(admin);
    await using browser = await startBrowser();
    const kubeconfig = await server.kubeconfigFor("admin", ["system:masters"]);
    const page = await browser.open(kubeconfig, "/ui/gitrepositories/shop/apps");
    await preview(page, "Plan", "A plan changes nothing");
    await page.getByLabel("Branch, tag").fill(" feature/web-2 ");
    await checkAccessibility(page, "plan-dialog");
    await confirm(page, "Plan");
    await see(page, "The plan has not finished");
    await checkAccessibility(page, "plan-pending");
    const plan = (await admin.list<Plan>(PLANS, { namespace })).items[0]!;
    assert.deepEqual([plan.spec.source.name, plan.spec.ref], ["apps", "feature/web-2"]);

    await finish(admin, plan, buildLargeReport());
    await see(page, /^Failing: 1 rejection/);
    const headings = await page.getByRole("heading", { level: 2 }).allTextContents();
    assert.match(
      headings.slice(1).join(),
      /Rejected,Objects that are deleted,Not checked,Images,Pods that restart,Objects$/,
    );
    for (const text of [MARKUP, "limit of 256 KiB", "1 rejected", "1 deleted", "999 changed"]) await see(page, text);
    assert.equal(await page.getByText("No differences").count(), 0);
    assert.ok(await page.locator("main *").count() < 500);
    await page.getByRole("button", { name: /^Rejected Deployment shop\/web web on c3/ }).click();
    await see(page, "+ image: web:2");
    await page.getByRole("button", { name: /web on c701/ }).click();
    await see(page, "This diff is not shown in full");
    await page.getByLabel("Search the diff").fill("c500");
    await see(page, "700 of 1,001 objects");
    await checkBothSizes(page, "plan");
    await page.getByRole("region", { name: "Not checked" }).getByRole("link", { name: "db-c9" }).waitFor();
    const restarts = page.getByRole("region", { name: "Pods that restart" });
    await restarts.getByRole("button", { name: "Show more Releases (996 left)" }).click();
    assert.equal(
      await restarts.getByRole("link", { name: "web-c19" }).getAttribute("href"),
      "/ui/releases/shop/web-c19",
    );

    await admin.delete(PLANS, plan.metadata);
    await see(page, "This plan has expired");
    await checkAccessibility(page, "plan-expired");
    await page.getByRole("link", { name: "View the current plans" }).click();
    await see(page, "No Plans");
  }));

Deno.test("pull requests link to their plans, and an incomplete, outdated or forbidden plan is no success", () =>
  withServer({}, async (server, as) => {
    const admin = await as("admin", "system:masters");
    const setStatus = await addRepository(admin);
    // The repository has yet to fetch the base of the plans, which does not make them outdated.
    const revision = `main@sha1:${"d4".repeat(20)}`;
    await setStatus({ artifact: { revision, digest: `sha256:${"0".repeat(64)}`, size: 1, lastUpdateTime: TIME } });
    const noted: PlanReport = { ...EMPTY, notChecked: [{ cause: "Limitation", message: "web.yaml is encrypted" }] };
    for (const [index, report] of [EMPTY, noted, EMPTY].entries()) {
      const metadata = { namespace, name: `pr.apps-${index + 1}` };
      const spec = { source: { name: "apps" }, ref: COMMITS.headCommit, pullRequest: index + 1 };
      await finish(
        admin,
        await admin.create<Plan>(PLANS, { apiVersion: API_VERSION, kind: "Plan", metadata, spec }),
        report,
      );
    }
    await using browser = await startBrowser();
    const path = "/ui/gitrepositories/shop/apps?tab=pull-requests";
    const page = await browser.open(await server.kubeconfigFor("admin", ["system:masters"]), path);
    await see(page, "have not been listed yet");
    const items = [1, 2, 3].map((number) => ({
      number,
      commit: number === 3 ? "c3".repeat(20) : COMMITS.headCommit,
      branch: `feature/change-${number}`,
      labels: ["preview"],
      url: number === 3 ? "javascript:alert(1)" : `https://git.example.com/team/apps/pulls/${number}`,
    }));
    await setStatus({ pullRequests: { observedGeneration: 1, target: "git.example.com/team/apps@main", items } });
    const pushed = page.getByRole("row", { name: "#3" });
    await pushed.getByText("No plan for this commit").waitFor();
    assert.equal(await pushed.getByRole("link").count(), 0);
    await checkBothSizes(page, "pull-requests");

    await page.getByRole("link", { name: "Passed with notes View plan" }).click();
    await page.getByRole("region", { name: "Not checked" }).getByText("web.yaml is encrypted").waitFor();
    assert.equal(await page.getByText(/no (changes|differences)/i).or(page.locator(".tone-ok")).count(), 0);
    await checkAccessibility(page, "plan-incomplete");
    await page.goto(new URL("/ui/plans/shop/apps/2", page.url()).href);
    await see(page, /^Passed with notes: 1 part not checked/);
    await page.goto(new URL("/ui/plans/shop/apps/9", page.url()).href);
    await see(page, "This plan has expired");

    await openSection(page, "Plans");
    await see(page, "3 of 3");
    await checkBothSizes(page, "plans");
    await page.getByRole("searchbox").fill("#1");
    await see(page, "1 of 3");
    await page.getByRole("link", { name: "pr.apps-1" }).click();
    await see(page, /^No changes/);
    await setStatus({ artifact: { lastUpdateTime: "2999-01-01T00:00:00Z" } });
    await see(page, /^Outdated:/);
    await page.getByRole("link", { name: "apps", exact: true }).click();
    await openTab(page, "Pull requests");
    await page.getByRole("row", { name: "#1" }).getByText("Outdated").waitFor();

    const viewer = await browser.open(await server.kubeconfigFor("viewer", []), path);
    await see(viewer, "The plans cannot be shown");
    assert.equal(await viewer.getByRole("button", { name: "Plan", exact: true }).count(), 0);
    await viewer.goto(new URL("/ui/plans/shop/pr.apps-1", viewer.url()).href);
    await see(viewer, "You do not have access");
    await checkAccessibility(viewer, "plan-forbidden");
  }));
