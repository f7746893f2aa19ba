/** Tests a Release's object tree, manifests and logs in Chromium, against all roles and a simulated cluster. */
import assert from "node:assert/strict";
import { gzipSync } from "node:zlib";
import { loadUiFiles } from "../../../apiserver/ui/bundle.ts";
import { parseYaml, toYaml } from "../../../shared/base/yaml/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { job } from "../../support/release/hooks.ts";
import { configMap, deployment, namespace } from "../../harness/manifests.ts";
import { CONFIG_MAPS, hasCondition, NS, startSystem, targetResource } from "../../harness/system.ts";
import { checkAccessibility, startBrowser } from "../../support/ui/browser.ts";
import { adminKubeconfig, openTab, see } from "../../support/ui/pages.ts";

const RBAC = "rbac.authorization.k8s.io";
const MARKUP = "<img src=x onerror=alert(1)>";
const ESCAPES = "\x1b[31mred\x1b[0m \x1b[2J\x1b]8;;x\x07link \u202e";

/** A container's log that the test writes to. All lines are from one second, so a resumed stream repeats them. */
class TestLog {
  readonly lines: string[] = [];
  open = 0;
  #changed = Promise.withResolvers<void>();
  #ending: "end" | "cut" | undefined;
  #generation = 0;

  write(...texts: string[]): void {
    for (const text of texts) {
      this.lines.push(`2026-01-01T00:00:00.${`${this.lines.length}`.padStart(9, "0")}Z ${text}\n`);
    }
    this.#changed.resolve();
    this.#changed = Promise.withResolvers();
  }

  /** Ends the open streams. After `end`, later streams also end. */
  close(ending: "end" | "cut"): void {
    this.#ending = ending;
    this.#generation++;
    this.write();
  }

  async *read(signal: AbortSignal | undefined): AsyncIterable<string> {
    const generation = this.#generation;
    this.open++;
    signal?.addEventListener("abort", () => this.write());
    try {
      for (let sent = 0; !signal?.aborted;) {
        if (sent < this.lines.length) {
          const lines = this.lines.slice(sent);
          sent += lines.length;
          yield lines.join("");
        } else if (this.#ending === "end") return;
        else if (generation !== this.#generation) throw new Error("The test has cut the log");
        else await this.#changed.promise;
      }
    } finally {
      this.open--;
    }
  }
}

Deno.test("the script stays under 300 KB compressed", async () => {
  const { script, styles } = await loadUiFiles();
  const size = gzipSync(script).length + gzipSync(styles).length;
  assert.ok(size < 300_000, `${size} bytes`);
});

Deno.test("the Release page shows Pods, manifests, drifted values and logs", async (t) => {
  await using system = await startSystem();
  await using browser = await startBrowser();
  const step = async (name: string, run: () => Promise<void>) => assert.ok(await t.step(name, run));
  const cluster = system.cluster();
  const log = new TestLog();
  cluster.logSource = ({ pod, signal }) => pod.startsWith("api-") ? log.read(signal) : undefined;
  cluster.faults.set({ crash: [{ kind: "Job", name: "migrate" }] });
  await system.repository.commit({
    "shop/namespace.yaml": namespace(),
    "shop/settings.yaml": configMap("settings", { currency: "EUR" }),
    "shop/flags.yaml": configMap("flags", { beta: "on" }),
    "shop/web.yaml": deployment("web", { image: "registry.example/web:1.0" }),
    "shop/api.yaml": deployment("api", { image: "api:2.0" }),
    "jobs/hook.yaml": job("migrate", { "convoy.kumodo.io/hook": "PreApply" }),
    "jobs/c.yaml": configMap("jobs", {}, "default"),
  });
  await system.addRepository();
  await system.addRelease("jobs");
  await system.addRelease("shop");
  await system.untilRolledOut("shop");
  // An earlier crash would fail the rollout, which then recreates the object that a step below deletes.
  await eventually(
    async () => (await system.inventory("shop")).inventory?.every(({ pods }) => !pods || pods.phase === "Stable"),
    { timeout: 120_000, every: 500, on: "the Pods have stayed up" },
  );
  cluster.faults.update({ crash: [{ kind: "Job", name: "migrate" }, { kind: "Deployment", name: "web" }] });
  const target = await cluster.client();
  const body = { data: { currency: "USD" } };
  await target.patch(CONFIG_MAPS, { namespace: "apps", name: "settings" }, { type: "merge", body });
  target.close();
  await system.until(
    "shop",
    (release) => hasCondition(release, "Healthy", "False") && hasCondition(release, "InSync", "False"),
    "the crash and the drift",
  );
  const kubeconfig = await adminKubeconfig(system);
  const page = await browser.open(kubeconfig);
  const open = (path: string) => page.goto(new URL(`/ui/releases/default/${path}`, page.url()).href);
  const tree = page.getByRole("treegrid", { name: "Objects" });
  const panel = page.getByRole("region", { name: "Object details" });
  const lines = page.getByRole("log");
  const openView = (name: string) => panel.getByRole("navigation").getByRole("link", { name }).click();

  await step("the log of a crash loop is two clicks from the Fleet page", async () => {
    await page.getByRole("link", { name: /^shop: / }).click();
    await page.getByRole("link", { name: "View log of Deployment apps/web" }).click();
    await lines.getByText("Error: simulated crash").waitFor();
    assert.ok(await panel.getByLabel("Previous run").isChecked());
    await see(page, "End of the previous run");
    await page.getByRole("button", { name: "Table" }).click();
    await checkAccessibility(page, "tree-log");
    await panel.getByRole("button", { name: "Maximize the details" }).click();
    await tree.waitFor({ state: "hidden" });
    await lines.getByText("Error: simulated crash").waitFor();
  });

  await step("the tree has the problems first, a filter and keys", async () => {
    await panel.getByRole("button", { name: "Close the details" }).click();
    await tree.getByRole("row", { name: /^Pod web-.* CrashLoopBackOff 3 web:1.0/ }).waitFor();
    assert.equal(await tree.getByRole("row", { name: /^ReplicaSet web-/ }).locator(".tone-bad").count(), 1);
    const kinds = () => tree.locator(".kind").allTextContents().then((all) => all.join(" "));
    assert.equal(
      await kinds(),
      "Release Deployment ReplicaSet Pod ConfigMap Deployment ReplicaSet Pod Namespace ConfigMap",
    );
    await tree.press("ArrowLeft");
    await eventually(async () => (await kinds()).startsWith("Release Deployment ConfigMap"));
    await page.getByLabel("Search objects").fill("pod api:2.0");
    await see(page, "3 of 9 objects");
    await page.getByLabel("Search objects").fill("");
    await see(page, "9 of 9 objects");
    await tree.press("ArrowDown");
    await tree.press("Enter");
  });

  await step("a drifted object has its values and both manifests, at an address of its own", async () => {
    const change = page.getByRole("table").filter({ hasText: /\/data\/currency- EUR\+ USD/ });
    await change.waitFor();
    await openView("Desired");
    await panel.getByText("currency: EUR").waitFor();
    await openView("Live");
    await page.reload();
    await panel.getByText("currency: USD").waitFor();
    await openTab(page, "Diff");
    await page.getByRole("group", { name: "ConfigMap apps/settings" }).locator(change).waitFor();
    await openTab(page, "Overview");
    await page.getByRole("link", { name: "View diff of ConfigMap apps/settings" }).click();
    await panel.locator(change).waitFor();
    await checkAccessibility(page, "tree-difference");
  });

  await step("a log stays text, and is filtered and downloaded", async () => {
    log.write(MARKUP, ESCAPES, "", "x".repeat(100_000), "same", "same");
    await tree.getByRole("link", { name: /^api-\w+-\w+$/ }).click();
    await lines.getByText(MARKUP).waitFor();
    await lines.getByText("red ␛[2J␛]8;;x␇link \\u202e").waitFor();
    assert.equal(await lines.locator(".ansi-red").textContent(), "red");
    assert.equal(await lines.locator("img, a").count(), 0);
    await lines.getByRole("button", { name: /more characters/ }).click();
    await lines.getByText("x [line truncated]").waitFor();
    await panel.getByLabel("Filter lines").fill("ALERT(");
    await see(page, "1 of 6 lines");
    const downloading = page.waitForEvent("download");
    await panel.getByRole("button", { name: "Download" }).click();
    assert.equal(await Deno.readTextFile(await (await downloading).path()), `${MARKUP}\n`);
    await panel.getByLabel("Filter lines").fill("");
  });

  await step("a log that is cut reports a failed reconnect, and resumes without repeating lines", async () => {
    await page.route(/\/log\?/, (route) => route.abort());
    log.close("cut");
    await see(page, "The stream has failed");
    log.write("same", "after the cut");
    await page.unroute(/\/log\?/);
    await lines.getByText("after the cut").waitFor();
    await panel.getByText("8 lines", { exact: true }).waitFor();
  });

  await step("a log keeps its last lines, stands still while it is read, and is closed with its view", async () => {
    await panel.getByLabel("Follow").uncheck();
    log.write(...Array.from({ length: 12_000 }, (_, i) => `request ${i + 1}`));
    await panel.getByRole("button", { name: "Show 12,000 new lines" }).click();
    await lines.getByText("request 12000").waitFor();
    await see(page, "the last 10,000 lines");
    await openView("Summary");
    await eventually(() => log.open === 0, { on: "the end of the request to the cluster" });
    log.close("end");
    await openView("Logs");
    await see(page, "The stream has ended");
  });

  await step("the tree updates, and marks what it cannot refresh or read", async () => {
    await open("shop?tab=objects&layout=table&object=problem&view=events");
    await tree.getByRole("link", { name: /^web-\w+-\w+$/ }).click();
    await openView("Events");
    await panel.getByText("BackOff", { exact: true }).waitFor();
    await panel.press("Escape");
    await page.route(/\/objects$/, (route) => route.abort());
    await tree.getByText("Stale, was CrashLoopBackOff").waitFor();
    await see(page, "live objects are stale");
    cluster.faults.update({ refuse: [{ verb: "list", resource: "replicasets", code: 403 }] });
    await page.unroute(/\/objects$/);
    await see(page, "Cannot read ReplicaSet objects in apps");
    cluster.faults.update({ refuse: [] });
  });

  await step("a comparison names added fields and a missing object, and an old one is no match", async () => {
    const client = await cluster.client();
    const key = { namespace: "apps", name: "flags" };
    try {
      await client.patch(CONFIG_MAPS, key, { type: "merge", body: { data: { extra: "1" } } }, {
        fieldManager: "kubectl-edit",
      });
      await open("shop?tab=diff&to=live");
      await see(page, "ConfigMap apps/flags: Added manually, which is not drift: /data/extra");
      await open("shop?tab=objects&object=ConfigMap/apps/flags&view=difference");
      await panel.getByText("No differences").waitFor();
      await panel.getByText("not drift: /data/extra").waitFor();
      await page.route(/\/objects\?/, (route) => route.abort());
      await panel.getByText("details are stale").waitFor();
      assert.equal(await panel.getByText("No differences").count(), 0);
      await client.delete(CONFIG_MAPS, key);
      await page.unroute(/\/objects\?/);
      await panel.getByText("The object is missing on the cluster").waitFor();
    } finally {
      client.close();
    }
  });

  await step("a failed hook's cause opens its log, also on a phone", async () => {
    await system.until("jobs", (release) => hasCondition(release, "RolloutSucceeded", "False"), "the failed hook");
    await page.setViewportSize({ width: 390, height: 800 });
    await open("jobs?tab=objects&object=problem");
    await panel.getByRole("heading", { name: "Job migrate" }).waitFor();
    await lines.getByText("Error: simulated crash").waitFor();
    await panel.getByLabel("Previous run").uncheck();
    await see(page, "The container exited with code 1");
    assert.equal(await page.locator("main").evaluate((main) => main.scrollWidth - main.clientWidth), 0);
  });

  await step("the role view gets the inventory, and the name of the missing permission", async () => {
    await system.apply(targetResource(RBAC, "v1", "rolebindings", "RoleBinding"), {
      apiVersion: `${RBAC}/v1`,
      kind: "RoleBinding",
      metadata: { name: "view", namespace: NS },
      roleRef: { apiGroup: RBAC, kind: "ClusterRole", name: "view" },
      subjects: [{ apiGroup: RBAC, kind: "User", name: "ann" }],
    });
    const config = parseYaml(kubeconfig).value as { users: { user: { as?: string } }[] };
    config.users[0]!.user.as = "ann";
    const viewer = await browser.open(toYaml(config), "/ui/releases/default/shop?tab=objects&layout=table");
    await see(viewer, /permission "get" on releases\/objects/);
    await viewer.getByRole("row", { name: /ConfigMap settings.*Drifted/ }).click();
    await viewer.getByRole("rowheader", { name: "/data/currency" }).waitFor();
    await openTab(viewer, "Diff");
    await see(viewer, /permission "get" on releases\/diff/);
    await viewer.getByRole("rowheader", { name: "/data/currency" }).waitFor();
  });
});
