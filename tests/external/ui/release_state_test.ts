/** The pages show what holds a Release back, in the words of the CLI. */
import assert from "node:assert/strict";
import { API_VERSION, RELEASE_SETS } from "../../../shared/api/mod.ts";
import type { KubeObject } from "../../../shared/kube/client/mod.ts";
import { withServer } from "../../support/apiserver/server.ts";
import { deployment } from "../../harness/manifests.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { DEPLOYMENTS, NS, startSystem } from "../../harness/system.ts";
import { checkAccessibility, startBrowser } from "../../support/ui/browser.ts";
import { putRelease } from "../../support/ui/fleet.ts";
import { adminKubeconfig, confirm, preview, reviewUntil, see } from "../../support/ui/pages.ts";

type Deployment = KubeObject & { spec: { replicas: number; template: { spec: { containers: { image: string }[] } } } };

const TIME = "2026-01-01T00:00:00Z";
const LIST_OVERFLOWS = `[...document.querySelectorAll("html, main, .scroller")]
  .filter((element) => element.scrollWidth > element.clientWidth).map((element) => element.className || element.tagName)`;

Deno.test("the Fleet page shows and filters flags, and lists a ReleaseSet that waits for approval", () =>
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
    await page.getByRole("list", { name: "Needs attention" }).getByRole("link", { name: "shop", exact: true })
      .waitFor();
    await see(page, "Pinned to v1 by ann");
    await checkAccessibility(page, "fleet-flags");
    await page.getByRole("button", { name: "1 Pinned" }).click();
    await page.getByRole("button", { name: "List" }).click();
    assert.equal(new URL(page.url()).search, "?state=pinned&view=list");
    await page.getByRole("row", { name: /web-east.*Ready, Pinned, Behind/ }).waitFor();
    assert.deepEqual(await page.locator("tbody a").allInnerTexts(), ["web-east"]);
    await checkAccessibility(page, "fleet-flags-list");
    await page.locator("tbody a").click();
    await see(page, /^Pinned to v1 by ann/);
    await see(page, "Revision v2 is pending");
    await see(page, "replcas is not used");
    await checkAccessibility(page, "release-flags");

    await page.goto(new URL("/ui/?state=ready&view=list", page.url()).href);
    await page.getByRole("button", { name: "1 Ready", pressed: true }).waitFor();
  }));

Deno.test("Resume, Fetch and a rollback from the history reach the cluster, and no page overflows a phone", async (t) => {
  await using system = await startSystem();
  await using browser = await startBrowser();
  await using stack = new AsyncDisposableStack();
  const target = stack.adopt(await system.cluster().client(), (client) => client.close());
  const step = async (name: string, run: () => Promise<void>) => assert.ok(await t.step(name, run));
  const convoy = async (...args: string[]) =>
    assert.equal((await runConvoy(system.ready.kubeconfig!, ...args)).code, 0);
  const commit = (image: string) =>
    system.repository.commit({ "shop/web.yaml": deployment("web", { namespace: NS, replicas: 2, image }) }, image);
  async function readWorkload(): Promise<string> {
    const { spec } = await target.get<Deployment>(DEPLOYMENTS, { namespace: NS, name: "web" });
    return `${spec.replicas} x ${spec.template.spec.containers[0]!.image}`;
  }
  async function untilRunning(image: string): Promise<void> {
    await system.until("shop", ({ status }) => status?.versions?.running?.images?.[0] === image, image);
    assert.equal(await readWorkload(), `2 x ${image}`);
  }
  await commit("web:1");
  await system.addRepository({ interval: "1h" });
  await system.addRelease("shop");
  await system.untilRolledOut("shop");
  await convoy("suspend", "shop", "--wait");
  const page = await browser.open(await adminKubeconfig(system), "/ui/releases/default/shop");
  const open = (path: string) => page.goto(new URL(`/ui/${path}`, page.url()).href);
  async function fetchSource(): Promise<void> {
    await preview(page, "Fetch", "Fetches the source now");
    await confirm(page, "Fetch");
  }

  await step("Resume starts the workloads of a stopped Release", async () => {
    await see(page, "Paused, Stopped");
    await checkAccessibility(page, "release-stopped");
    await preview(page, "Resume", "Starts the workloads on c1");
    await confirm(page, "Resume");
    await untilRunning("web:1");
    await see(page, /^Ready$/);
  });

  let changing = "";
  await step("Fetch brings a commit before the source's interval has passed", async () => {
    await open("gitrepositories/default/apps");
    changing = await commit("web:2");
    await fetchSource();
    await untilRunning("web:2");
  });

  await step(
    "after a commit to another directory, the version keeps its name, and the page has the commit of the list",
    async () => {
      const head = await system.repository.commit({ "README.md": "text" });
      await fetchSource();
      await system.until("shop", ({ status }) => !!status?.source?.revision.endsWith(head), "the new revision");
      await open("releases/default/shop");
      await page.locator("dt:text-is('Unchanged up to') + dd").getByText(head.slice(0, 7)).waitFor();
      await preview(page, "Sync", `Reapplies ${changing.slice(0, 7)} web:2`);
    },
  );

  await step(
    "the Fleet page has the cause of an unfinished rollout, and the earlier version as running",
    async () => {
      await commit("web:broken");
      await convoy("sync", "gitrepo/apps");
      await open("");
      await page.getByRole("list", { name: "Needs attention" }).getByText("cannot pull image web:broken")
        .waitFor();
      await page.getByRole("button", { name: "1 Waiting" }).waitFor();
      await page.locator(".version-next").getByText("broken").waitFor();
      assert.deepEqual(await page.locator("td .version").allInnerTexts(), ["2"]);
    },
  );

  await step("a row of the history rolls back two revisions, and needs an override on a frozen Cluster", async () => {
    await convoy("pause", "cluster/c1", "--freeze", "--for", "2h", "--reason", "sale");
    await system.until("shop", ({ status }) => status?.freeze !== undefined, "the freeze");
    await open("releases/default/shop?tab=history");
    const row = page.getByRole("row").filter({ hasText: "web:1" });
    await row.getByRole("button", { name: "Roll back to this" }).first().click();
    const dialog = page.getByRole("dialog");
    await reviewUntil(page, dialog.getByText(/Cannot change Release "shop": .* is frozen/));
    await see(page, /^\+ .*image: .?web:1/);
    await dialog.getByRole("button", { name: "Roll back to this" }).click();
    await dialog.getByRole("alert").getByText("sale").waitFor();
    assert.equal((await system.release("shop")).spec.pin, undefined);
    await dialog.getByLabel("overriding the freeze").fill("outage");
    await confirm(page, "Roll back to this");
    await untilRunning("web:1");
    const { spec, status } = await system.release("shop");
    assert.deepEqual([spec.pin?.rollback, status?.source?.rollback?.undone?.length], [true, 2]);
  });

  await step("a dialog says who has rolled back meanwhile, and offers no second rollback", async () => {
    await convoy("unpause", "cluster/c1", "--freeze");
    await convoy("unpin", "shop");
    for (const image of ["web:3", "web:4"]) {
      await commit(image);
      await convoy("sync", "gitrepo/apps");
      await untilRunning(image);
    }
    await open("releases/default/shop");
    await preview(page, "Roll back", /^\+ .*image: .?web:3/);
    await convoy("rollback", "shop", "--reason", "slow checkout");
    await see(page, /has rolled it back to .*\(slow checkout\)/);
    await untilRunning("web:3");
    const dialog = page.getByRole("dialog");
    assert.ok(await dialog.getByRole("button", { name: "Roll back", exact: true }).isDisabled());
    assert.equal(await dialog.getByRole("button", { name: "Review again" }).count(), 0);
  });

  await step("no page scrolls sideways at 390 pixels", async () => {
    await page.setViewportSize({ width: 390, height: 844 });
    const pages = {
      "": "shop",
      "?view=list": "shop",
      "releases/default/shop?tab=history": "Succeeded",
      "releases/default/shop?tab=events": "applied",
      "clusters": "c1",
      "clusters/default/c1": "shop",
      "sources": "apps",
      "gitrepositories/default/apps?tab=releases": "shop",
    };
    for (const [path, text] of Object.entries(pages)) {
      await open(path);
      await page.locator("main tbody").getByText(text).filter({ visible: true }).first().waitFor();
      assert.deepEqual([path, await page.evaluate(LIST_OVERFLOWS)], [path, []]);
    }
  });
});
