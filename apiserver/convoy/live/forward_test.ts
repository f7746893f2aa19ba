import assert from "node:assert/strict";
import { startListener } from "../../../observer/inspect/listener.ts";
import { type Clock, silentLogger, systemClock } from "../../../shared/base/runtime/mod.ts";
import type { Lease } from "../../../shared/kube/controller/mod.ts";
import { formatAnnouncement, INSPECT_SERVER_NAME, type InspectKeys } from "../../../shared/role/mod.ts";
import { generatePeerCertificates } from "../../serving/mod.ts";
import { forward } from "./forward.ts";

async function generateKeys(): Promise<InspectKeys> {
  const { caPem, server, client } = await generatePeerCertificates(INSPECT_SERVER_NAME, "convoy-apiserver");
  return {
    "ca.crt": caPem,
    "server.crt": server.certPem,
    "server.key": server.keyPem,
    "client.crt": client.certPem,
    "client.key": client.keyPem,
  };
}

const KEYS = await generateKeys();
const OTHER_KEYS = await generateKeys();

/** Starts the role's listener, which responds with the length of the query. */
async function listen(stack: AsyncDisposableStack, keys: InspectKeys): Promise<{ address: string; requests: number }> {
  const role = { address: "", requests: 0 };
  const listener = await startListener("127.0.0.1:0", keys, async ({ query }) => {
    role.requests++;
    return { contentType: "text/plain", body: new Blob([`${String(query).length}`]).stream() };
  }, silentLogger);
  stack.defer(listener.close);
  role.address = `127.0.0.1:${listener.port}`;
  return role;
}

/** Sends a request in virtual time. `announce` returns the content of the Lease at that number of milliseconds. */
async function request(
  announce: (now: number) => { address: string; renewedAt: number },
  query: Record<string, string> = {},
): Promise<{ result: string; waitedMs: number }> {
  let now = 0;
  const clock: Clock = {
    now: () => now,
    monotonic: () => now,
    after: (ms, run) => systemClock.after(0, () => (now += ms, run())),
  };
  async function listLeases(): Promise<Lease[]> {
    const { address, renewedAt } = announce(now);
    return [{
      apiVersion: "coordination.k8s.io/v1",
      kind: "Lease",
      metadata: { name: "convoy-inspect", annotations: formatAnnouncement({ address }, KEYS) },
      spec: { holderIdentity: address, leaseDurationSeconds: 30, renewTime: new Date(renewedAt).toISOString() },
    }];
  }
  const abort = new AbortController();
  const result = await forward(
    { clock, listLeases, ensureKeys: async () => KEYS },
    {
      namespace: "default",
      name: "web",
      subresource: "objects",
      query: new URLSearchParams(query),
      signal: abort.signal,
    },
    0,
  ).then(
    async ({ body }) => `200 ${(await Array.fromAsync(body)).join("")}`,
    ({ code, message }) => `${code} ${message}`,
  );
  abort.abort();
  return { result, waitedMs: now };
}

Deno.test("forward() and the listener each reject a certificate of another CA", async () => {
  await using stack = new AsyncDisposableStack();
  const otherServer = { ...OTHER_KEYS, "ca.crt": KEYS["ca.crt"] };
  const expectsOtherClient = { ...KEYS, "ca.crt": OTHER_KEYS["ca.crt"] };
  for (const keys of [otherServer, expectsOtherClient]) {
    const role = await listen(stack, keys);
    const { result } = await request(() => ({ address: role.address, renewedAt: -29_900 }));
    assert.match(result, /^503 .*does not respond/);
    assert.equal(role.requests, 0);
  }
});

Deno.test("forward() waits for the successor of a dead role, but not for a running role that it cannot reach", async () => {
  await using stack = new AsyncDisposableStack();
  const unreachable = await listen(stack, OTHER_KEYS);
  const successor = await listen(stack, KEYS);
  const failover = await request((now) =>
    now < 18_000 ? { address: unreachable.address, renewedAt: 0 } : { address: successor.address, renewedAt: now }
  );
  assert.equal(failover.result, "200 0");
  const blocked = await request((now) => ({ address: unreachable.address, renewedAt: now - now % 5_000 }));
  assert.match(blocked.result, /^503 .*does not respond.*--inspect-listen/);
  assert(blocked.waitedMs <= 6_000, `waited ${blocked.waitedMs} ms`);
});

Deno.test("forward() rejects a query that is too long, instead of reporting an outage", async () => {
  await using stack = new AsyncDisposableStack();
  const { address } = await listen(stack, KEYS);
  const send = (length: number) => request(() => ({ address, renewedAt: 0 }), { q: "x".repeat(length - 2) });
  assert.equal((await send(32_768)).result, "200 32768");
  assert.match((await send(200_000)).result, /^400 .*200000 characters.*32768/);
});
