import assert from "node:assert/strict";
import { setImmediate } from "node:timers/promises";
import { type CheckStatus, type Grant, type ReleaseSet, SYNC_REQUESTED_AT } from "../../../shared/api/mod.ts";
import { FakeClock } from "../../../tests/support/base/fake_clock.ts";
import { eventually } from "../../../tests/support/base/mod.ts";
import { CheckEndpoint } from "../../../tests/support/checks/endpoint.ts";
import { CheckHarness } from "../../../tests/support/checks/harness.ts";
import { REQUEST_TIMEOUT_MS } from "./probe.ts";

const secretRef = { name: "endpoint" };
const ERRORS = { prometheus: { secretRef, query: "errors" }, pass: "value < 0.01" };
const PER_CLUSTER = { ...ERRORS, prometheus: { secretRef, query: 'errors{cluster="${{ cluster.name }}"}' } };
const SERVICE = { ...ERRORS, prometheus: { service: { namespace: "mon", name: "prom", port: 9090 }, query: "errors" } };
const HTTP = { http: { secretRef }, pass: "!body.frozen" };

/** Knows from the timers of their timeouts whether requests are running. */
class RequestClock extends FakeClock {
  readonly requests = new Set<object>();

  override after(ms: number, callback: () => void): () => void {
    const cancel = super.after(ms, callback);
    if (ms === REQUEST_TIMEOUT_MS) this.requests.add(cancel);
    return () => {
      this.requests.delete(cancel);
      cancel();
    };
  }
}

/** The soak lasts 120 seconds, with a sample every 20 that is read 20 later. Times are in seconds since its start. */
function start(check: object, soakSeconds = 120) {
  const clock = new RequestClock();
  const origin = clock.now();
  const endpoint = new CheckEndpoint();
  endpoint.now = () => clock.now();
  const h = new CheckHarness(clock, endpoint.url, check, soakSeconds * 1000);
  async function advance(ms: number): Promise<void> {
    await clock.advance(ms);
    await setImmediate();
    await eventually(() => clock.requests.size === 0, { every: 1 });
  }
  return Object.assign(h, {
    endpoint,
    fakeClock: clock,
    seconds: (time = clock.now()): number => (time - origin) / 1000,
    /** Reads the check every 10 seconds. */
    async runUntil(seconds: number): Promise<CheckStatus> {
      for (;; await advance(10_000)) {
        h.read();
        await advance(0);
        if (clock.now() >= origin + seconds * 1000) return h.read();
      }
    },
    states: (): string[] => h.writes.map(({ state }) => state).filter((state, i, all) => state !== all[i - 1]),
    async [Symbol.asyncDispose](): Promise<void> {
      h.runner.close();
      await endpoint[Symbol.asyncDispose]();
      assert.deepEqual(h.log.lines, []);
    },
  });
}

Deno.test("a query passes at the end of the soak, ignores the delay, and causes few status writes", async () => {
  await using h = start({ ...PER_CLUSTER, delay: "20s", interval: "10s" });
  h.clusters = ["c1", "c2"];
  h.endpoint.values = (query, time) => ({
    a: h.seconds(time) < 20 ? 1 : query.includes("c2") ? h.seconds(time) / 1e5 : 0,
  });
  assert.equal((await h.runUntil(120)).state, "Pending");
  const { state, cluster, query, worstValue } = await h.runUntil(130);
  assert.deepEqual([state, cluster, query, worstValue], ["Passed", "c2", 'errors{cluster="c2"}', "0.0012"]);
  await h.runUntil(200);
  assert.deepEqual(h.writes.map(({ state }) => state), ["Pending", "Pending", "Passed"]);
});

Deno.test("one series on one cluster fails a check, which stays failed until it is edited", async () => {
  await using h = start({ ...PER_CLUSTER, maxFailures: 1 });
  h.clusters = ["c1", "c2"];
  h.endpoint.values = (query, time) => ({
    a: h.seconds(time) === 20 ? 0.2 : 0,
    b: query.includes("c2") && [40, 60].includes(h.seconds(time)) ? Infinity : 0,
  });
  assert.equal((await h.runUntil(70)).state, "Pending");
  const failed = await h.runUntil(80);
  assert.deepEqual([failed.state, failed.cluster, failed.worstValue], ["Failed", "c2", "Infinity"]);
  h.restart();
  h.clusters = ["c1"];
  h.since += 60_000;
  assert.deepEqual(await h.runUntil(200), failed);
  h.check = { ...h.check, pass: "value < 0.02" };
  assert.equal((await h.runUntil(200)).state, "Passed");
});

Deno.test("a failure that the status lacks survives a restart of the soak", async () => {
  await using h = start(ERRORS);
  h.since -= 20_000;
  h.endpoint.values = (_, time) => ({ a: h.seconds(time) === -20 ? 1 : 0 });
  const failed = await h.runUntil(0);
  h.stored = undefined;
  h.since += 10_000;
  assert.deepEqual([failed.state, h.read(), h.read()], ["Failed", failed, failed]);
  h.stored = undefined;
  assert.equal((await h.runUntil(140)).state, "Passed");
});

Deno.test("a sync discards a failure that caused a rollback, after which the check was not read", async () => {
  await using h = start(ERRORS);
  h.since -= 20_000;
  h.endpoint.values = (_, time) => ({ a: h.seconds(time) === -20 ? 1 : 0 });
  assert.equal((await h.runUntil(0)).state, "Failed");
  h.set.metadata.annotations = { [SYNC_REQUESTED_AT]: "now" };
  h.stored = undefined;
  h.since += 10_000;
  assert.equal((await h.runUntil(140)).state, "Passed");
});

Deno.test("a check runs for two revisions at the same time", async () => {
  await using h = start({ ...ERRORS, when: "Before" });
  await h.runUntil(0);
  h.revision = "r2";
  await h.runUntil(0);
  h.revision = "r1";
  assert.equal(h.read().state, "Passed");
});

Deno.test("a query judges the time of the soak, even if the clocks of Convoy and Prometheus differ", async () => {
  for (const when of ["Soak", "Before"]) {
    for (const skew of [3600, -3600]) {
      for (const isFaulty of [true, false]) {
        await using h = start({ ...ERRORS, when, onNoData: "Pass" });
        h.endpoint.now = () => h.fakeClock.now() + skew * 1000;
        // The revision reverses the result, and Prometheus has no data for its future.
        h.endpoint.values = (_, time) =>
          time > h.endpoint.now() ? {} : { a: Number((h.seconds(time) >= skew) === isFaulty) };
        const { state } = await h.runUntil(when === "Soak" ? 140 : 0);
        assert.equal(state, isFaulty ? "Failed" : "Passed", `${when} with a skew of ${skew}s`);
      }
    }
  }
});

Deno.test("a soak is judged only on samples that have settled", async () => {
  // Remote writes arrive late without the server saying so. VictoriaMetrics reveals its offset.
  for (const [lagMs, latencyOffsetMs] of [[18_000, 0], [90_000, 90_000]] as const) {
    for (const isFaulty of [true, false]) {
      await using h = start(ERRORS);
      h.endpoint.latencyOffsetMs = latencyOffsetMs;
      h.endpoint.values = (_, time) => ({
        a: Number(time > h.endpoint.now() - lagMs ? !isFaulty : isFaulty && h.seconds(time) > 103),
      });
      await h.runUntil(210);
      assert.deepEqual(h.states(), ["Pending", isFaulty ? "Failed" : "Passed"]);
    }
  }
});

Deno.test("a stored failure stands under another revision", async () => {
  await using h = start(ERRORS);
  h.endpoint.values = () => ({ a: 1 });
  const failed = await h.runUntil(20);
  h.endpoint.values = () => ({ a: 0 });
  h.revision = "r2";
  assert.deepEqual(await h.runUntil(140), { ...failed, state: "Failed", revision: "r2" });
});

Deno.test("a tolerated failure must not be the last sample", async () => {
  await using h = start({ ...ERRORS, maxFailures: 2 });
  h.endpoint.values = (_, time) => ({ a: h.seconds(time) === 120 ? 1 : 0 });
  assert.equal((await h.runUntil(150)).state, "Pending");
  assert.equal((await h.runUntil(160)).state, "Passed");
});

Deno.test("a gap is NoData until a full period of passing samples follows it", async (t) => {
  const gaps: Record<string, Partial<CheckEndpoint>> = {
    "no series": { values: (_, time) => time % 600_000 === 40_000 ? {} : { a: 0 } },
    "NaN": { values: (_, time) => ({ a: time % 600_000 === 40_000 ? NaN : 0 }) },
    "one of two series": { values: (_, time) => time % 600_000 === 40_000 ? { a: 0 } : { a: 0, b: 0 } },
    "repeated old values, which neither pass nor fail": {
      values: (_, time) => ({ a: time % 600_000 === 40_000 ? 1 : 0 }),
      hasData: (time) => time % 600_000 !== 40_000,
    },
  };
  for (const [name, gap] of Object.entries(gaps)) {
    await t.step(name, async () => {
      await using h = start(ERRORS);
      Object.assign(h.endpoint, gap);
      assert.equal((await h.runUntil(190)).state, "NoData");
      assert.match(h.events.at(-1)!, /^CheckNoData: Check errors of step 1 waits/);
      assert.equal((await h.runUntil(200)).state, "Passed");
    });
  }
});

Deno.test("onNoData: Pass accepts an empty result, but not an error", async () => {
  await using h = start({ ...ERRORS, onNoData: "Pass" });
  h.endpoint.values = () => ({});
  h.endpoint.respond = () => h.seconds() < 160 ? new Response("", { status: 503 }) : undefined;
  await h.runUntil(160);
  assert.deepEqual(h.states(), ["Pending", "Error", "Passed"]);
  assert.equal(h.events.length, 1);
});

Deno.test("after a restart, a query finds a failure from any time of a long outage", async () => {
  await using h = start(ERRORS);
  h.endpoint.values = (_, time) => ({ a: h.seconds(time) === 6000 ? 1 : 0 });
  assert.equal((await h.runUntil(140)).state, "Passed");
  h.restart();
  await h.fakeClock.advance(20_000_000);
  await h.runUntil(0);
  assert.deepEqual(h.states(), ["Pending", "Passed", "Pending", "Failed"]);
});

Deno.test("after the step has passed, only a failure changes the result", async () => {
  await using h = start(ERRORS);
  await h.runUntil(140);
  h.set = { ...h.set, status: { steps: [{ revision: "r1", passed: true }] } } as ReleaseSet;
  h.restart();
  h.endpoint.respond = () => h.seconds() < 200 ? new Response("", { status: 500 }) : undefined;
  h.endpoint.values = (_, time) => ({ a: h.seconds(time) === 140 ? 1 : 0 });
  await h.runUntil(200);
  assert.deepEqual(h.states(), ["Pending", "Passed", "Failed"]);
});

Deno.test("a pass does not count for another revision, definition, soak period or cluster", async () => {
  await using h = start(PER_CLUSTER);
  const changes = [
    () => h.revision = "r2",
    () => h.check = { ...h.check, pass: "value < 1" },
    () => h.since -= 20_000,
    () => h.clusters = ["c1", "c2"],
  ];
  for (const change of changes) {
    assert.equal((await h.runUntil(140)).state, "Passed");
    change();
    assert.equal(h.read().state, "Pending");
  }
  h.clusters = [];
  assert.equal(h.read().state, "NoData");
});

Deno.test("an HTTP check passes only after a full period that this process has observed", async () => {
  await using h = start(HTTP);
  h.endpoint.respond = () =>
    h.seconds() >= 100 && h.seconds() < 160 ? new Response("", { status: 502 }) : Response.json({ frozen: false });
  await h.runUntil(50);
  h.restart();
  assert.equal((await h.runUntil(270)).state, "Pending");
  await h.runUntil(280);
  assert.deepEqual(h.states(), ["Pending", "Error", "NoData", "Pending", "Passed"]);
  h.endpoint.respond = () => Response.json({ frozen: true });
  assert.equal((await h.runUntil(310)).state, "Failed");
});

Deno.test("a check before a step is polled again after a failure, and its pass expires", async () => {
  await using h = start({ ...HTTP, when: "Before" });
  h.endpoint.respond = () => Response.json({ frozen: h.seconds() < 30 });
  await h.runUntil(60);
  assert.deepEqual(h.writes.map(({ state }) => state), ["Pending", "Failed", "Passed"]);
  // The machine has slept.
  h.fakeClock.shiftWallClock(60_000);
  assert.equal(h.read().state, "Pending");
  assert.equal((await h.runUntil(130)).state, "Passed");
  h.restart();
  assert.equal(h.read().state, "Pending");
});

Deno.test("a query before a step needs a current value in every series", async () => {
  await using h = start({ ...ERRORS, when: "Before", pass: "value >= 0.99" });
  const results = [{}, { a: 1, b: NaN }, { a: 0.5, b: 0.9 }, { a: 1, b: 0.995 }];
  h.endpoint.values = () => results[h.seconds() / 10]!;
  await h.runUntil(30);
  assert.deepEqual(h.states(), ["Pending", "NoData", "Failed", "Passed"]);
  assert.deepEqual(h.writes.slice(-2).map(({ worstValue }) => worstValue), ["0.5", "0.995"]);
});

Deno.test("a response that is no sample is an Error that reveals nothing from the Secret or the body", async () => {
  const secret = "hunter2";
  const matrix = (result: object[], rest = {}) =>
    Response.json({ status: "success", data: { resultType: "matrix", result }, ...rest });
  const cases: [object, Response | Record<string, string>, RegExp][] = [
    [ERRORS, Response.json({ status: "error", error: secret }, { status: 422 }), /rejected the query/],
    [ERRORS, new Response(secret), /not a Prometheus result/],
    [ERRORS, matrix([], { warnings: [secret] }), /may be incomplete/],
    [ERRORS, matrix([{ metric: { a: secret }, histograms: [] }]), /not a Prometheus result with numbers/],
    [ERRORS, matrix(Array(1001).fill({ metric: {}, values: [] })), /more than 1000 series/],
    [ERRORS, new Response(null, { status: 302, headers: { location: `/${secret}` } }), /redirects are not followed/],
    [PER_CLUSTER, new Response(secret), /not a Prometheus result: check the address/],
    [HTTP, new Response(secret), /body is not JSON/],
    [HTTP, new Response("x".repeat(2 ** 20 + 1)), /exceeds 1 MiB/],
    [{ ...HTTP, pass: "body[body.key]" }, Response.json({ key: secret }), /field of the body is missing/],
    [{ ...HTTP, pass: "body.status" }, Response.json({ status: secret }), /not a boolean/],
    [{ ...HTTP, pass: "!has(body.status)" }, Response.json({}, { status: 500 }), /status 500/],
    [{ ...HTTP, pass: "status == 200" }, new Response(secret, { status: 401 }), /check the url and the credentials/],
    [HTTP, { url: secret }, /"url" of Secret team\/endpoint must be a URL/],
    [HTTP, { token: `${secret}\nx` }, /Secret team\/endpoint: key "token" has a line break/],
    [HTTP, { token: "", username: secret }, /required key "password" is missing/],
    [HTTP, { headers: `A: b\n${secret}` }, /Line 2 of the key "headers" of Secret team\/endpoint/],
    [HTTP, { headers: `Host: ${secret}` }, /Line 1 .* is reserved/],
    [{ ...HTTP, http: { secretRef: { name: "absent" } } }, {}, /Secret team\/absent not found/],
    [{ ...ERRORS, prometheus: { secretRef, query: "a{b='${{ cluster.labels.x }}'}" } }, {}, /No such key: x/],
  ];
  for (const [check, input, expected] of cases) {
    await using h = start(check);
    h.since -= 20_000;
    h.putSecret("endpoint", {
      url: `${h.url}/${secret}?a=1`,
      token: secret,
      ...input instanceof Response ? {} : input,
    });
    // A range query is the second request, after the one for the time.
    const isRange = input instanceof Response && check === ERRORS;
    if (input instanceof Response) {
      h.endpoint.respond = ({ pathname }) => isRange && pathname.endsWith("/query") ? undefined : input;
    }
    const { state, message } = await h.runUntil(0);
    assert.match(`${state}: ${message}`, new RegExp(`^Error: .*${expected.source}`));
    assert.doesNotMatch(JSON.stringify([h.writes, h.events]), /hunter2|127\.0\.0\.1/);
    assert.equal(h.endpoint.requests.length, isRange ? 2 : input instanceof Response ? 1 : 0);
    for (const { url, headers } of h.endpoint.requests) {
      assert.match(url.pathname + url.search, /^\/hunter2(\/api\/v1\/query(_range)?)?\?a=1/);
      assert.equal(headers.get("authorization"), `Bearer ${secret}`);
    }
  }
});

Deno.test("a check sends the login and the headers of its Secret", async () => {
  for (const check of [ERRORS, { ...HTTP, pass: "status == 404" }]) {
    await using h = start({ ...check, when: "Before" });
    const headers = "\xef\xbb\xbfX-Scope-OrgID: 007|b \r\n\r\n# A comment\r\nX-Key:a:b\r\n";
    h.putSecret("endpoint", { url: h.url, username: "123", password: "dummy\n", headers });
    assert.equal((await h.runUntil(0)).state, "Passed");
    const sent = ["authorization", "x-scope-orgid", "x-key"].map((name) => h.endpoint.requests[0]!.headers.get(name));
    assert.deepEqual(sent, [`Basic ${btoa("123:dummy")}`, "007|b", "a:b"]);
  }
});

Deno.test("a URL outside the allowed hosts is not requested", async () => {
  await using h = start(HTTP);
  await using other = new CheckEndpoint();
  h.putSecret("endpoint", { url: other.url });
  assert.match(
    (await h.runUntil(0)).message!,
    /^The host, port or scheme of the URL in Secret team\/endpoint is not allowed/,
  );
  assert.deepEqual(other.requests, []);
});

Deno.test("an expression that reads the status code decides about an error response", async () => {
  await using h = start({ ...HTTP, pass: "status == 200" });
  h.endpoint.respond = () => new Response("", { status: 500 });
  assert.equal((await h.runUntil(0)).state, "Failed");
});

Deno.test("the service proxy is used with the Release's identity and within its Grant", async () => {
  const withHeaders = (headers: Record<string, string>) => ({
    prometheus: { ...SERVICE.prometheus, service: { ...SERVICE.prometheus.service, headers } },
  });
  await using h = start({ ...SERVICE, ...withHeaders({ "X-Scope-OrgID": "shop" }), when: "Before" });
  const kubeconfig = {
    "current-context": "c",
    contexts: [{ name: "c", context: { cluster: "c", user: "u" } }],
    clusters: [{ name: "c", cluster: { server: h.url } }],
    users: [{ name: "u", user: {} }],
  };
  h.putSecret("kubeconfig", { kubeconfig: JSON.stringify(kubeconfig) });
  const target = h.find("c1")!;
  Object.assign(target.release!.spec, { serviceAccountName: "deployer", render: { targetNamespace: "shop" } });
  h.find = () => target;
  const getUser = () => h.endpoint.requests.at(-1)!.headers.get("impersonate-user");
  assert.equal((await h.runUntil(0)).state, "Passed");
  assert.equal(
    h.endpoint.requests[1]!.url.pathname,
    "/api/v1/namespaces/mon/services/prom:9090/proxy/api/v1/query_range",
  );
  assert.equal(getUser(), "system:serviceaccount:shop:deployer");
  assert.equal(h.endpoint.requests[1]!.headers.get("x-scope-orgid"), "shop");

  const spec = {
    namespaces: ["team"],
    clusters: { names: ["c1"] },
    targetNamespaces: ["shop"],
    serviceAccounts: [{ namespace: "accounts", name: "deployer" }],
  };
  h.grants.push({ metadata: { namespace: "team", name: "g" }, spec } as Grant);
  const sent = h.endpoint.requests.length;
  assert.match((await h.runUntil(10)).message!, /Grant team\/g does not allow namespace "mon"/);
  assert.equal(h.endpoint.requests.length, sent);
  spec.targetNamespaces.push("mon");
  assert.equal((await h.runUntil(20)).state, "Passed");
  assert.equal(getUser(), "system:serviceaccount:accounts:deployer");

  h.endpoint.respond = () => new Response("<html>");
  assert.match((await h.runUntil(30)).message!, /Service mon\/prom:9090: status 200 without a result/);
  h.find = () => ({ ...target, release: undefined });
  assert.match((await h.runUntil(40)).message!, /no valid Release/);

  h.find = () => target;
  h.endpoint.requests.length = 0;
  for (const name of ["Impersonate-Group", "Authorization", "X-Remote-User", "Connection"]) {
    h.check = { ...h.check, ...withHeaders({ [name]: "a" }) };
    assert.match((await h.runUntil(40)).message!, /in prometheus.service.headers is reserved/);
  }
  assert.deepEqual(h.endpoint.requests, []);
});

Deno.test("a set with 1,000 clusters that do not respond does not delay another set", async () => {
  await using h = start({ ...PER_CLUSTER, when: "Before" });
  const blocked = Promise.withResolvers<undefined>();
  using _ = { [Symbol.dispose]: () => blocked.resolve(undefined) };
  h.endpoint.respond = (url) => url.search.includes("slow") ? blocked.promise : undefined;
  const readSlow = () =>
    h.runner.reader({ metadata: { namespace: "team", name: "large" } } as ReleaseSet, h.find)({
      step: 1,
      check: h.check,
      revision: "r1",
      clusters: Array.from({ length: 1000 }, (_, i) => `slow-${i}`),
      stored: undefined,
    });
  readSlow();
  h.read();
  await h.fakeClock.advance(0);
  await eventually(() => h.read().state === "Passed");
  assert.equal(h.fakeClock.requests.size, 16);
  await h.fakeClock.advance(REQUEST_TIMEOUT_MS);
  await eventually(() => readSlow().message?.includes("timed out"));
});

Deno.test("a check stops when the planner no longer reads it", async () => {
  await using h = start(ERRORS);
  await h.runUntil(0);
  await h.fakeClock.advance(60_000);
  await eventually(() => h.fakeClock.pending === 0);
  await h.runUntil(60);
  assert.notEqual(h.fakeClock.pending, 0);
  h.runner.forget("team/web");
  assert.equal(h.fakeClock.pending, 0);
});
