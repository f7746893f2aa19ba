import assert from "node:assert/strict";
import http from "node:http";
import type { AddressInfo } from "node:net";
import { rename, rm, writeFile } from "node:fs/promises";
import { FakeClock } from "../../../../tests/support/base/fake_clock.ts";
import { eventually } from "../../../../tests/support/base/mod.ts";
import { PausableTimer } from "../../../base/runtime/mod.ts";
import {
  KubeconfigError,
  kubeconfigFileTransport,
  kubeconfigTransport,
  type Transport,
  TransportError,
} from "../mod.ts";
import { inClusterTransport } from "./connect.ts";
import { execCredentials, type ExecSpec } from "./exec_plugin.ts";

/** Starts a server that echoes the URL and the headers of each request. As an access review, the echo has this result. */
async function startEchoServer(allowed = true) {
  const server = http.createServer((request, response) => {
    request.resume();
    response.end(JSON.stringify({ url: request.url, headers: request.headers, status: { allowed } }));
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    async [Symbol.asyncDispose]() {
      server.closeAllConnections();
      await new Promise((resolve) => server.close(resolve));
    },
  };
}

async function getVersion(transport: Transport): Promise<{ url: string; headers: Record<string, string> }> {
  return JSON.parse(await (await transport.request({ method: "GET", path: "/version" })).text());
}

const config = (server: string, user: object) =>
  JSON.stringify({
    clusters: [{ name: "k", cluster: { server } }],
    users: [{ name: "u", user }],
    contexts: [{ name: "c", context: { cluster: "k", user: "u" } }],
    "current-context": "c",
  });

Deno.test("kubeconfigTransport() sends the token, impersonates, and keeps the path of the server", async () => {
  await using server = await startEchoServer();
  const transport = kubeconfigTransport(config(server.url + "/k8s/", { token: "t\n", as: "bot", "as-groups": ["g"] }), {
    label: "x",
  });
  const { url, headers } = await getVersion(transport);
  assert.equal(url, "/k8s/version");
  assert.equal(headers.authorization, "Bearer t");
  assert.equal(headers["impersonate-user"], "bot");
  assert.equal(headers["impersonate-group"], "g");
  transport.close();
});

Deno.test("kubeconfigTransport() replaces all kubeconfig impersonation headers when a request impersonates a user", async () => {
  await using server = await startEchoServer();
  const user = { token: "t", as: "bot", "as-uid": "7", "as-groups": ["admins"], "as-user-extra": { "a/b(c)": ["x"] } };
  const transport = kubeconfigTransport(config(server.url, user), { label: "x" });
  const impersonated = async (headers: Record<string, string>) => {
    const response = await transport.request({ method: "GET", path: "/", headers });
    const got = JSON.parse(await response.text()).headers;
    return Object.fromEntries(Object.entries(got).filter(([name]) => name.startsWith("impersonate-")));
  };
  assert.deepEqual(await impersonated({}), {
    "impersonate-user": "bot",
    "impersonate-uid": "7",
    "impersonate-group": "admins",
    "impersonate-extra-a%2fb%28c%29": "x",
  });
  assert.deepEqual(await impersonated({ "impersonate-user": "other" }), { "impersonate-user": "other" });
  transport.close();
});

Deno.test("a request cannot impersonate a user that the kubeconfig's own user may not impersonate", async () => {
  await using server = await startEchoServer(false);
  const transport = kubeconfigTransport(config(server.url, { token: "t", as: "bot" }), { label: "x" });
  const response = await transport.request({ method: "GET", path: "/", headers: { "impersonate-user": "other" } });
  assert.equal(response.status, 403);
  assert.match(JSON.parse(await response.text()).message, /acts as "bot", which may not impersonate "other"/);
  transport.close();
});

Deno.test("kubeconfigFileTransport() reads a token file relative to the kubeconfig and picks up rotations", async () => {
  await using server = await startEchoServer();
  const dir = await Deno.makeTempDir();
  const clock = new FakeClock();
  try {
    await writeFile(`${dir}/token`, "one\n");
    await writeFile(`${dir}/config`, config(server.url, { token: "no", tokenFile: "token" }));
    const transport = await kubeconfigFileTransport(`${dir}/config`, { clock });
    assert.equal((await getVersion(transport)).headers.authorization, "Bearer one");
    await writeFile(`${dir}/next`, "two");
    await rename(`${dir}/next`, `${dir}/token`);
    await clock.advance(10_001);
    assert.equal((await getVersion(transport)).headers.authorization, "Bearer two");
    await rm(`${dir}/token`);
    await clock.advance(10_001);
    assert.equal((await getVersion(transport)).headers.authorization, "Bearer two");
    transport.close();
    await assert.rejects(kubeconfigFileTransport(`${dir}/none`), /Cannot read the kubeconfig .*none: ENOENT/);
  } finally {
    await Deno.remove(dir, { recursive: true });
  }
});

Deno.test("inClusterTransport() uses the pod's address, token and CA, and fails outside a pod", async () => {
  const dir = await Deno.makeTempDir();
  try {
    await writeFile(`${dir}/ca.crt`, "-----BEGIN CERTIFICATE-----\n-----END CERTIFICATE-----\n");
    await writeFile(`${dir}/token`, "t");
    const env = { KUBERNETES_SERVICE_HOST: "fd00::1", KUBERNETES_SERVICE_PORT: "443" };
    const transport = inClusterTransport({ env, folder: dir });
    assert.equal(transport.server, "https://[fd00::1]");
    transport.close();
    assert.throws(() => inClusterTransport({ env: {}, folder: dir }), (error: unknown) => {
      return error instanceof KubeconfigError && /run in a pod, or use a kubeconfig/.test(error.message);
    });
  } finally {
    await Deno.remove(dir, { recursive: true });
  }
});

const SPEC: ExecSpec = {
  apiVersion: "client.authentication.k8s.io/v1beta1",
  command: "get-token",
  args: ["x"],
  env: { A: "b" },
  provideClusterInfo: true,
  installHint: "Install get-token",
};

Deno.test("execCredentials() runs the plugin once and caches the result until it expires or is invalidated", async () => {
  const clock = new FakeClock();
  const runs: { args: string[]; info: { spec: { cluster: { server: string } } } }[] = [];
  const source = execCredentials(SPEC, { server: "https://h" }, {
    clock,
    label: "x",
    run({ command, args, env }) {
      assert.equal(command, "get-token");
      assert.equal(env.A, "b");
      runs.push({ args, info: JSON.parse(env.KUBERNETES_EXEC_INFO!) });
      return Promise.resolve(JSON.stringify({
        apiVersion: SPEC.apiVersion,
        kind: "ExecCredential",
        status: { token: `t${runs.length}`, expirationTimestamp: new Date(clock.now() + 60_000).toISOString() },
      }));
    },
  });
  const both = await Promise.all([source.get(), source.get()]);
  assert.deepEqual(both, [{ authorization: "Bearer t1" }, { authorization: "Bearer t1" }]);
  assert.equal(runs[0]!.info.spec.cluster.server, "https://h");
  await clock.advance(59_999);
  assert.deepEqual(await source.get(), { authorization: "Bearer t1" });
  await clock.advance(1);
  assert.deepEqual(await source.get(), { authorization: "Bearer t2" });
  assert.equal(source.invalidate(), true);
  assert.deepEqual(await source.get(), { authorization: "Bearer t3" });
});

Deno.test("execCredentials() describes invalid plugin output without quoting it", async () => {
  const secret = "s3cr3t";
  const cases: [string, RegExp][] = [
    [secret, /did not print JSON/],
    [JSON.stringify({ token: secret }), /did not print an ExecCredential/],
    [JSON.stringify({ kind: "ExecCredential", apiVersion: "x/v2", status: { token: secret } }), /apiVersion/],
    [
      JSON.stringify({ kind: "ExecCredential", apiVersion: SPEC.apiVersion, status: { clientKeyData: secret } }),
      /neither a token nor/,
    ],
  ];
  for (const [output, message] of cases) {
    const source = execCredentials(SPEC, { server: "https://h" }, {
      clock: new FakeClock(),
      label: "file x",
      run: () => Promise.resolve(output),
    });
    await assert.rejects(source.get(), (error: Error) => {
      assert(error instanceof TransportError);
      assert.match(error.message, message);
      assert.match(error.message, /^Cannot get credentials for file x from "get-token": /);
      assert(!error.message.includes(secret));
      return true;
    });
  }
});

Deno.test("execCredentials() handles real programs that succeed, fail or do not exist", async () => {
  const createSource = (command: string, args: string[]) =>
    execCredentials({ ...SPEC, command, args }, { server: "https://h" }, { clock: new FakeClock(), label: "x" });
  const response = JSON.stringify({ apiVersion: SPEC.apiVersion, kind: "ExecCredential", status: { token: "real" } });
  assert.deepEqual(await createSource("/bin/echo", [response]).get(), { authorization: "Bearer real" });
  await assert.rejects(createSource("/bin/sh", ["-c", "echo s3cr3t; exit 3"]).get(), (error: Error) => {
    return /the plugin exited with code 3$/.test(error.message) && !error.message.includes("s3cr3t");
  });
  await assert.rejects(createSource("/no/such/program", []).get(), /executable not found; Install get-token$/);
});

Deno.test("execCredentials() lets a user sign in for longer than the plugin's and the request's time limits", async () => {
  const clock = new FakeClock();
  const { promise, resolve } = Promise.withResolvers<string>();
  const source = execCredentials({ ...SPEC, interactive: true }, { server: "https://h" }, {
    clock,
    label: "x",
    run: () => promise,
  });
  const request = new AbortController();
  const result = new PausableTimer(clock, 60_000, () => request.abort()).run(() => source.get(request.signal));
  await clock.advance(170_000);
  resolve(JSON.stringify({ apiVersion: SPEC.apiVersion, status: { token: "t" } }));
  assert.deepEqual(await result, { authorization: "Bearer t" });
});

/** Reports whether the process whose PID is stored in `file` is running. */
async function runs(file: string): Promise<boolean> {
  const pid = (await Deno.readTextFile(file)).trim();
  const stat = await Deno.readTextFile(`/proc/${pid}/stat`).catch(() => "");
  return stat !== "" && !/\) Z/.test(stat);
}

for (
  const [name, end] of [
    ["is killed when it times out", (clock: FakeClock) => clock.advance(60_000)],
    ["is killed when its connection is closed", (_: FakeClock, close: () => void) => close()],
  ] as const
) {
  Deno.test({
    name: `execCredentials(): a program ${name}, along with its child processes`,
    ignore: Deno.build.os !== "linux",
    async fn() {
      const dir = await Deno.makeTempDir();
      try {
        // The script ignores SIGTERM, and its child keeps the output pipe open.
        const script = `trap "" TERM; sleep 600 & echo $! >${dir}/new; mv ${dir}/new ${dir}/child; wait`;
        const clock = new FakeClock();
        const source = execCredentials({ ...SPEC, command: "/bin/sh", args: ["-c", script] }, { server: "https://h" }, {
          clock,
          label: "x",
        });
        const pending = source.get();
        const failed = assert.rejects(
          pending,
          /the plugin was killed (after 60 s|because the client was closed)$/,
        );
        // One caller aborts, but the plugin keeps running for the other caller.
        const abort = new AbortController();
        const aborted = assert.rejects(source.get(abort.signal), /enough/);
        abort.abort(new Error("enough"));
        await aborted;
        await eventually(() => runs(`${dir}/child`), { on: "the program's child" });
        await end(clock, () => source.close!());
        await failed;
        await eventually(async () => !await runs(`${dir}/child`), { on: "the child process to exit" });
      } finally {
        await Deno.remove(dir, { recursive: true });
      }
    },
  });
}

Deno.test("kubeconfigTransport() reports the path of an unreadable CA file", () => {
  const text = config("https://h", {}).replace('"server"', '"certificate-authority":"/no/ca","server"');
  assert.throws(() => kubeconfigTransport(text, { label: "x", allowFiles: true }), /certificate-authority \/no\/ca/);
});
