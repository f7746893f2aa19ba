/** Tests which messages the notifier sends, and how it delivers them. */
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { createHmac } from "node:crypto";
import { markRestored } from "../../apiserver/backup/objects.ts";
import { NAMESPACES, NOTIFICATIONS, RELEASES, RESTORED } from "../../shared/api/mod.ts";
import { inParallel, rfc3339 } from "../../shared/base/runtime/mod.ts";
import { parseYaml } from "../../shared/base/yaml/mod.ts";
import type { Unstructured } from "../../shared/kube/client/mod.ts";
import { runs } from "../../tests/support/base/long.ts";
import { eventually } from "../../tests/support/base/mod.ts";
import { readPage } from "../../tests/support/docs/markdown.ts";
import { NotifierHarness, SIGNING_KEY } from "../../tests/support/notifier/harness.ts";
import { DEFAULT_NOTIFICATION_HOSTS } from "../../shared/role/role.ts";

const FAILED = { RolloutSucceeded: "False:Failed", Healthy: "False:Degraded" };

const history = (...results: string[]) => ({
  history: results.map((result, i) => {
    const startedAt = rfc3339(Date.UTC(2100, 0, 1, i));
    return { revision: `v${i}`, renderRef: `r${i}`, startedAt, finishedAt: startedAt, result };
  }),
});

Deno.test("a failure on many clusters is one signed message, and so is the recovery", async () => {
  await using h = await NotifierHarness.start();
  await h.addNotification("hook");
  const count = runs(500);
  const names = Array.from({ length: count }, (_, i) => `web-${i}`);
  // The failures arrive over more than one groupWait.
  for (let i = 0; i < count; i += count / 5) {
    await inParallel(names.slice(i, i + count / 5), async (name) => void await h.setRelease(name, FAILED));
    await h.clock.advance(15_000);
  }
  assert.deepEqual(await h.summaries("hook", 1), [[`Failed ${count}`]]);
  // Each failing Release needs 21 bytes, and its name and cluster.
  assert.ok(JSON.stringify((await h.read("hook")).status).length < 18_000);
  await inParallel(names, async (name) => void await h.setRelease(name));
  assert.deepEqual(await h.summaries("hook", 2), [[`Failed ${count}`], [`Failed ${count} recovered`]]);

  const { headers, text } = h.receiver.requests[0]!;
  const signature = createHmac("sha256", Buffer.from(SIGNING_KEY.slice(6), "base64"))
    .update(`${headers.get("webhook-id")}.${headers.get("webhook-timestamp")}.${text}`).digest("base64");
  assert.equal(headers.get("webhook-signature"), `v1,${signature}`);
});

Deno.test("only the selected Releases of the own namespace are reported, and only the selected events", async () => {
  await using h = await NotifierHarness.start();
  await h.system.apply(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name: "other" } });
  const labels = { env: "prod" };
  const releases = { names: ["named"], selector: { matchLabels: labels } };
  await h.addNotification("hook", { releases, events: ["Drifted", "Unreachable"] });
  await h.setRelease("named", { ...FAILED, InSync: "False" });
  await h.setRelease("labeled", { Healthy: "Unknown:ClusterUnreachable" }, { metadata: { labels } });
  await h.setRelease("unselected", { InSync: "False" });
  await h.setRelease("named", { InSync: "False" }, { metadata: { namespace: "other", labels } });
  assert.deepEqual(await h.summaries("hook", 1), [["Unreachable 1", "Drifted 1"]]);
});

Deno.test("creating, widening, resuming or restoring a Notification sends no old news", async () => {
  await using h = await NotifierHarness.start();
  const at = Date.now() - 60_000;
  const old = { revision: "v", renderRef: "r", startedAt: rfc3339(at), finishedAt: rfc3339(at) };
  await h.setRelease("a", FAILED, { at, status: { history: [{ ...old, result: "Failed" }] } });
  await h.setRelease("b", {}, { at, status: { history: [{ ...old, result: "Succeeded" }] } });
  const { metadata } = await h.setRelease("c", FAILED, { at });
  // Creation times have a resolution of one second.
  await eventually(() => Date.now() >= Date.parse(metadata.creationTimestamp!) + 1000);
  await h.addNotification("hook", { releases: { names: ["a", "b"] }, events: ["Failed", "Succeeded"] });
  await h.settle();
  await h.addNotification("hook", { events: ["Failed", "Degraded", "Succeeded"] });
  await h.settle();
  await h.addNotification("hook", { suspend: true });
  await h.setRelease("d", FAILED);
  await h.addNotification("hook");
  await h.settle();

  await h.stopNotifier();
  await h.setRelease("e", FAILED);
  const restored = await h.read("hook");
  restored.status!.pending = { id: "delivered-after-the-backup", time: rfc3339(at), groups: [] };
  markRestored(restored as unknown as Unstructured, 1, false);
  await h.system.client.update(NOTIFICATIONS, restored, { subresource: "status" });
  h.startNotifier();
  await h.until(async () => (await h.read("hook")).status?.reported);
  await h.setRelease("a");
  assert.deepEqual(await h.summaries("hook", 1), [["Failed 1 recovered", "Degraded 1 recovered"]]);
});

Deno.test("a restored Release that cannot render is reported", async () => {
  await using h = await NotifierHarness.start();
  await h.addNotification("hook");
  const metadata = { annotations: { [RESTORED]: '{"revision":1}' } };
  await h.setRelease("blocked", { Applied: "False:RestoreBlocked" }, { metadata });
  await h.setRelease("broken", { Applied: "False:RenderFailed" }, { metadata });
  assert.deepEqual(await h.summaries("hook", 1), [["Failed 1"]]);
});

Deno.test("a stale, Unknown or outdated result is neither a recovery nor a success", async () => {
  await using h = await NotifierHarness.start();
  await h.addNotification("hook", { events: ["Failed", "Degraded", "Succeeded"] });
  for (const name of ["unknown", "stale", "outdated"]) await h.setRelease(name, { Healthy: "False" });
  await h.summaries("hook", 1);
  h.setStale(true);
  await h.setRelease("unknown", { Healthy: "Unknown" });
  await h.setRelease("outdated", {}, { spec: { timeout: "1m" } });
  await h.setRelease("stale", {}, { status: history("Succeeded") });
  assert.deepEqual(await h.summaries("hook", 1), [["Degraded 3"]]);
  h.setStale(false);
  assert.deepEqual(await h.summaries("hook", 2), [["Degraded 3"], ["Degraded 1 recovered", "Succeeded 1"]]);
});

Deno.test("a queued message and transitions during an outage of the notifier are delivered once", async () => {
  await using h = await NotifierHarness.start();
  await h.addNotification("hook");
  h.receiver.respond = () => new Response("", { status: 429, headers: { "retry-after": "600" } });
  await h.setRelease("a", FAILED);
  const start = h.clock.now();
  const retry = await h.until(async () => (await h.read("hook")).status?.retry);
  assert.ok(Date.parse(retry.notBefore) >= start + 600_000);

  await h.stopNotifier();
  h.receiver.respond = () => new Response("ok");
  await h.setRelease("a");
  await h.setRelease("fixed", {}, { status: history("Failed", "Succeeded") });
  h.startNotifier();
  assert.deepEqual(await h.summaries("hook", 3), [["Failed 1"], ["Failed 1"], ["Failed 1", "Failed 2 recovered"]]);
  const [first, second] = h.receiver.requests.map(({ headers }) => headers);
  assert.equal(first!.get("webhook-id"), second!.get("webhook-id"));
  assert.ok(Number(second!.get("webhook-timestamp")) * 1000 >= Date.parse(retry.notBefore));
});

Deno.test("endpoints that hang delay no other, and a rejected message does not block the next", async () => {
  await using h = await NotifierHarness.start();
  const hang = Promise.withResolvers<Response>();
  using _ = { [Symbol.dispose]: () => hang.resolve(new Response(null, { status: 204 })) };
  h.receiver.respond = ({ path }) =>
    path === "/live" ? new Response("", { status: 400 }) : hang.promise.then((r) => r.clone());
  for (let i = 0; i < 10; i++) await h.addNotification(`dead-${i}`);
  await h.addNotification("live");
  await h.setRelease("a", FAILED);
  await h.summaries("live", 1);
  assert.equal((await h.read("live")).status!.conditions![0]!.reason, "DeliveryRejected");
  await h.setRelease("a");
  assert.deepEqual(await h.summaries("live", 2), [["Failed 1"], ["Failed 1 recovered"]]);
  assert.equal(h.receiver.at("dead").length, 10);
  assert.match(
    await h.metrics.text(),
    /convoy_notification_deliveries_total\{type="Webhook",result="DeliveryRejected"\} 2/,
  );
});

Deno.test("other hosts and redirects are not called, and the Secret reaches no status, event or log", async () => {
  await using h = await NotifierHarness.start();
  const { url } = h.receiver;
  const other = url.replace("127.0.0.1", "localhost");
  h.receiver.respond = ({ path }) => new Response(path, { status: 307, headers: { location: `${other}/moved` } });
  const secrets = {
    HostNotAllowed: { url: `${other}/hidden` },
    SecretInvalid: { signingKey: "hidden" },
    SecretMissing: { url: "" },
    DeliveryFailed: { url: `${url}/hidden?sig=hidden` },
  };
  for (const [reason, secret] of Object.entries(secrets)) await h.addNotification(reason.toLowerCase(), {}, secret);
  await h.setRelease("a", FAILED);
  const statuses: unknown[] = [];
  for (const reason of Object.keys(secrets)) {
    statuses.push(
      await h.until(async () => {
        const { status } = await h.read(reason.toLowerCase());
        return status?.pending && (status.retry?.attempts ?? 0) > 1 && status.conditions![0]!.reason === reason &&
          status;
      }),
    );
  }
  assert.deepEqual(new Set(h.receiver.requests.map(({ path }) => path)), new Set(["/hidden"]));
  assert.equal(h.events.length, 4);
  assert.doesNotMatch(Deno.inspect([statuses, h.events, h.logger.lines], { depth: 9 }), /hidden|localhost|127\.0/);

  h.receiver.respond = () => new Response("ok");
  await h.addNotification("hostnotallowed");
  assert.deepEqual(await h.summaries("hostnotallowed", 1), [["Failed 1"]]);
});

Deno.test("Slack and Teams receive plain text within their limits", async () => {
  await using h = await NotifierHarness.start();
  const events = ["Failed", "Degraded", "Unreachable", "Drifted", "Succeeded"];
  for (const type of ["Slack", "Teams"]) await h.addNotification(type.toLowerCase(), { type, events });
  const message = "<!channel> <at>all</at> &lt; {{{DATE(2020)}} \u202e*a* " + '"😀'.repeat(2000);
  const bad = { Applied: "False", Healthy: "False", InSync: "False:ClusterUnreachable" };
  const setAll = (prefix: string, conditions: object, status = {}) =>
    Promise.all([..."abcdefghijkl"].map((n) => h.setRelease(prefix + n, conditions, { message, status })));
  await setAll("x", bad);
  await h.until(() => h.receiver.requests.length === 2);
  await Promise.all([setAll("x", {}), setAll("y", bad), setAll("z", {}, history("Succeeded"))]);
  await h.until(() => h.receiver.requests.length === 4);

  const slack = h.receiver.at("slack")[1]!;
  const teams = h.receiver.at("teams")[1]!;
  for (const { text } of [slack, teams]) assert.doesNotMatch(text, /[<>\u202e]|&lt;|\{\{|"mrkdwn"[^:]|"TextBlock"/);
  assert.equal(slack.body.blocks.length, 19);
  assert.doesNotMatch(slack.body.text, /channel/);
  for (const { type, text } of slack.body.blocks.slice(0, -1)) {
    assert.ok(text.type === "plain_text" && text.text.length <= (type === "header" ? 150 : 3000));
  }
  assert.match(slack.body.blocks[1].text.text, /^ya on c-ya: Applied: ‹!channel›.*and \d+ more$/s);
  assert.equal(teams.body.attachments[0].content.body[0].inlines[0].text, "12 Releases failed");
  assert.ok(Buffer.byteLength(teams.text) < 28_000);
});

Deno.test("the chart allows the same hosts as the flag's default", () => {
  assert.ok(readPage("deploy/install.yaml").includes(`--notification-hosts=${DEFAULT_NOTIFICATION_HOSTS.join()}\n`));
});

Deno.test("a retry is not postponed when the wall clock is set back", async () => {
  await using h = await NotifierHarness.start();
  await h.addNotification("hook");
  h.receiver.respond = () => new Response("", { status: 429, headers: { "retry-after": "600" } });
  await h.setRelease("a", FAILED);
  await h.until(async () => (await h.read("hook")).status?.retry);
  const start = h.clock.monotonic();
  h.clock.shiftWallClock(-3_600_000);
  h.receiver.respond = () => new Response("ok");
  await h.until(() => h.receiver.requests.length === 2);
  assert.ok(h.clock.monotonic() - start < 3_600_000);
});

Deno.test("the manual's own bodies keep text as text, and take headers and fields from the Secret", async () => {
  await using h = await NotifierHarness.start();
  const manual = await Deno.readTextFile(new URL("../../docs/reference/notifications.md", import.meta.url));
  const [discord, pagerDuty] = [...manual.matchAll(/^ {2}webhook:\n( {4}.*\n)+/gm)].map(([text]) =>
    parseYaml(text).value as object
  );
  await h.addNotification("discord", discord, { signingKey: "" });
  await h.addNotification("pager", pagerDuty, {
    "body.routing_key": "dummy-key",
    headers: "Authorization: Bearer dummy",
  });
  await h.addNotification("typo", { webhook: { body: { a: "${{ item.typo }}" } } });
  await assert.rejects(
    h.addNotification("syntax", { webhook: { body: { a: ["${{ 1 + }}"] } } }),
    /spec.webhook.body.a\[0\]/,
  );
  const receive = (name: string, count: number) =>
    eventually(async () => {
      await h.clock.advance(5_000);
      const found = h.receiver.requests.filter(({ path }) => path === `/${name}`);
      return found.length === count ? found : undefined;
    });
  const message = '", "x": "``` @everyone <@1> ${{ vars.time }}';
  for (const name of ["a", "b"]) await h.setRelease(name, FAILED, { message });
  const { content, ...rest } = JSON.parse((await receive("discord", 1))[0]!.text);
  assert.deepEqual(rest, { allowed_mentions: { parse: [] } });
  assert.match(content, /^2 Releases failed\n```\n[^`<]*@ everyone[^`<]*vars.time[^`<]*```\n$/);
  await receive("pager", 2);
  await h.setRelease("b");
  const requests = await receive("pager", 3);
  assert.deepEqual(
    requests.map(({ text }) => JSON.parse(text)).map((one) =>
      `${one.event_action} ${one.dedup_key} ${one.routing_key}`
    ),
    ["trigger default/a/Failed dummy-key", "trigger default/b/Failed dummy-key", "resolve default/b/Failed dummy-key"],
  );
  assert.equal(JSON.parse(requests[0]!.text).payload.summary, `a: ${message}`);
  assert.equal(requests[0]!.headers.get("authorization"), "Bearer dummy");
  await eventually(() => h.events.some((text) => /DeliveryRejected: .*spec.webhook.body.a: /.test(text)));
});

const PER_RELEASE = {
  webhook: {
    perRelease: true,
    body: { text: "${{ item.recovered ? 'resolve' : 'trigger' }} ${{ item.name }}", title: "${{ vars.title }}" },
  },
};

Deno.test("requests for single Releases are paced, and a retry or a rejection concerns only one", async () => {
  await using h = await NotifierHarness.start();
  await h.addNotification("hook", PER_RELEASE);
  const times: number[] = [];
  let isLimited = true;
  h.receiver.respond = ({ body: { text } }) => {
    times.push(h.clock.monotonic());
    if (text === "trigger c" && isLimited) return new Response("", { status: 429, headers: { "retry-after": "600" } });
    return new Response("", { status: text === "trigger d" ? 400 : 200 });
  };
  await h.stopNotifier();
  for (const name of "abcde") await h.setRelease(name, FAILED);
  h.startNotifier();
  await h.until(async () => (await h.read("hook")).status?.retry);
  await h.stopNotifier();
  isLimited = false;
  h.startNotifier();
  await h.until(async () => !(await h.read("hook")).status?.pending);
  assert.equal(h.receiver.requests.map(({ body }) => body.text.at(-1)).join(""), "abccde");
  const ids = h.receiver.requests.map(({ headers }) => headers.get("webhook-id"));
  assert.deepEqual([new Set(ids).size, ids[2]], [5, ids[3]]);
  assert.ok(times.every((time, i) => i === 0 || time - times[i - 1]! >= 1_000), times.join());
  assert.equal((await h.read("hook")).status!.conditions![0]!.reason, "DeliveryRejected");
});

Deno.test("a deletion ends the reported problems of a Release, unless another takes its name", async () => {
  await using h = await NotifierHarness.start();
  await h.addNotification("hook", PER_RELEASE);
  const receive = async (count: number) => {
    await h.until(async () => h.receiver.requests.length >= count && !(await h.read("hook")).status?.pending);
    await h.settle();
    return h.receiver.requests.splice(0).map(({ body }) => `${body.text}: ${body.title}`);
  };
  await h.setRelease("healthy");
  for (const name of ["broken", "fixed", "gone"]) await h.setRelease(name, FAILED);
  assert.equal((await receive(3)).length, 3);
  await h.stopNotifier();
  for (const name of ["healthy", "broken", "fixed", "gone"]) {
    await h.system.client.delete(RELEASES, { namespace: "default", name });
  }
  await h.setRelease("broken", FAILED);
  await h.setRelease("fixed");
  h.startNotifier();
  assert.deepEqual(await receive(2), [
    "resolve fixed: 1 Release recovered from a failure",
    "resolve gone: 1 Release deleted while failed",
  ]);
});
