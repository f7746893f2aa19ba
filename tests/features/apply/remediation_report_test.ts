/** How the CLI, notifications and commit statuses report the retry and the rollback of a chart. */
import assert from "node:assert/strict";
import { API_VERSION, NOTIFICATIONS, SECRETS } from "../../../shared/api/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { Receiver } from "../../support/notifier/receiver.ts";
import { helmHook, job } from "../../support/release/hooks.ts";
import { configMap } from "../../harness/manifests.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { hasCondition, NS } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";

Deno.test("a chart that generates values is rolled back once, with its rollback hook, and reported as failed", async () => {
  await using receiver = new Receiver();
  await using system = await startVirtualSystem({ flags: { notificationHosts: receiver.url } });
  const convoy = (line: string) => runConvoy(system.ready.kubeconfig!, ...line.split(" "));
  await system.repository.commit({
    "web/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
    "web/templates/id.yaml": configMap("id", { id: "{{ randAlpha 8 }}-{{ .Release.Revision }}" }, NS),
    "web/templates/undo.yaml": job("undo", helmHook("pre-rollback")),
  });
  await system.addRepository();
  await system.addRelease("web", { spec: { remediation: { retries: 1, rollback: true } } });
  const metadata = { namespace: NS, name: "web" };
  const stringData = { url: `${receiver.url}/slack`, token: "dummy" };
  await system.apply(SECRETS, { apiVersion: "v1", kind: "Secret", metadata, stringData });
  const commitStatus = { source: { name: "apps" }, repository: "team/apps", apiURL: receiver.url };
  for (const spec of [{ type: "Slack", groupWait: "1s" }, { type: "GitHub", commitStatus }]) {
    await system.apply(NOTIFICATIONS, {
      apiVersion: API_VERSION,
      kind: "Notification",
      metadata: { namespace: NS, name: spec.type.toLowerCase() },
      spec: { ...spec, secretRef: { name: "web" } },
    });
  }
  await system.untilRolledOut("web");

  const migration = job("migrate", helmHook("pre-upgrade"), { image: "img:broken" });
  const broken = await system.repository.commit({ "web/templates/migrate.yaml": migration });
  const sync = await convoy("sync web --wait");
  assert.equal(sync.code, 1);
  assert.equal((await system.release("web")).status!.remediation!.retries, 1, "the command waits for the retry");
  await system.until("web", (release) => hasCondition(release, "Applied", "False", "RolledBack"), "the rollback");
  const undo = (await system.inventory("web")).hooks!.find(({ name }) => name === "undo");
  assert.equal(undo?.state, "Succeeded");

  const unrelated = await system.repository.commit({ "README.md": "Changes no Release" });
  const wait = await convoy(`wait web --revision ${unrelated}`);
  assert.equal(wait.code, 1);
  assert.match(wait.err, /RolledBack: Rolled back to .* failed 2 times \(HookFailed: hook migrate/);
  assert.match((await convoy("status web")).out, /State: +Failing[^]*Note: +Returned to [^]*convoy sync web/);
  assert.match(
    (await convoy("history web")).out,
    /^.*\n.*Succeeded.*\n.*HookFailed.*Retry 1: hook migrate.*\n.*Succeeded.*Automatic rollback of .*$/,
  );

  const options = { timeout: 60_000, every: 20 };
  const texts = () => receiver.at("slack").map(({ body }) => JSON.stringify(body));
  const states = (sha: string) => receiver.requests.filter(({ path }) => path.endsWith(sha)).map((r) => r.body.state);
  await eventually(() => texts().some((text) => text.includes("RolledBack")), { ...options, on: "the message" });
  await eventually(() => states(broken).includes("failure") && states(unrelated).includes("success"), {
    ...options,
    on: "the commit status",
  });
  assert.ok(texts().length <= 2, "a retry is not a new failure");
  assert.ok(!states(broken).includes("success"));
});
