import assert from "node:assert/strict";
import { MAX_CONCURRENT_PLUGINS, runProgram } from "../../../base/programs/mod.ts";
import { FakeClock } from "../../../../tests/support/base/fake_clock.ts";
import { createKubeClient, kubeconfigTransport } from "../mod.ts";

const API_VERSION = "client.authentication.k8s.io/v1";

Deno.test("a wait for other plugins counts toward no time limit, and ends when the client is closed", async () => {
  await using server = Deno.serve(
    { hostname: "127.0.0.1", port: 0, onListen() {} },
    () => Response.json({ gitVersion: "v1" }),
  );
  using cleanup = new DisposableStack();
  const clock = new FakeClock();
  const output = JSON.stringify({ apiVersion: API_VERSION, kind: "ExecCredential", status: { token: "t" } });
  const kubeconfig = JSON.stringify({
    clusters: [{ name: "k", cluster: { server: `http://127.0.0.1:${server.addr.port}` } }],
    users: [{ name: "u", user: { exec: { apiVersion: API_VERSION, command: "/bin/echo", args: [output] } } }],
    contexts: [{ name: "c", context: { cluster: "k", user: "u" } }],
    "current-context": "c",
  });
  const connect = () => {
    const options = { label: "x", allowExec: true, execNamespace: "b", clock, env: {} };
    return cleanup.adopt(createKubeClient(kubeconfigTransport(kubeconfig, options), { clock }), (c) => c.close());
  };
  const hang = cleanup.adopt(new AbortController(), (abort) => abort.abort());
  const hanging = Promise.allSettled(Array.from(
    { length: MAX_CONCURRENT_PLUGINS },
    () => runProgram({ command: "sleep", args: ["600"], env: {} }, { namespace: "a", signal: hang.signal }),
  ));
  const version = { method: "GET", path: "/version" } as const;
  const client = connect();
  const deleted = connect();
  const responses = Promise.all([client.raw(version), client.raw(version)]);
  const canceled = assert.rejects(deleted.raw(version), /because the client was closed/);
  await clock.advance(1);
  await clock.advance(600_000);
  deleted.close();
  await canceled;
  hang.abort();
  await hanging;
  assert.deepEqual(await responses, [{ gitVersion: "v1" }, { gitVersion: "v1" }]);
});
