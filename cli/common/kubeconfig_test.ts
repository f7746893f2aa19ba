import assert from "node:assert/strict";
import { dirname, join } from "node:path";
import { toYaml } from "../../shared/base/yaml/mod.ts";
import {
  createKubeClient,
  kubeconfigFileTransport,
  kubeconfigTransport,
  parseKubeconfig,
} from "../../shared/kube/client/mod.ts";
import { FakeClock } from "../../tests/support/base/fake_clock.ts";
import { createSigningKey, serveRefresh, signToken, startIssuer } from "../../tests/support/base/oidc_issuer.ts";
import { loadKubeconfig } from "./kubeconfig.ts";

const KEY = createSigningKey("k", "P-256");

async function setUp() {
  const cleanup = new AsyncDisposableStack();
  const dir = cleanup.adopt(await Deno.makeTempDir(), (dir) => Deno.remove(dir, { recursive: true }));
  const clock = new FakeClock();
  const issuer = cleanup.use(await startIssuer());
  const idToken = (seconds: number) => signToken(KEY, { exp: clock.now() / 1000 + seconds }, { alg: "ES256" });
  const issued: string[] = [];
  issuer.publish("", []);
  issuer.routes.set(
    "/token-echo",
    ({ headers }) => Response.json({ token: headers.get("authorization")?.replace("Bearer ", "") }),
  );
  const base = {
    "current-context": "c",
    contexts: [{ name: "c", context: { cluster: "k", user: "u" } }],
    clusters: [{ name: "k", cluster: { server: issuer.url, "certificate-authority-data": btoa(issuer.ca) } }],
  };
  const config = {
    "idp-issuer-url": issuer.url,
    "idp-certificate-authority-data": btoa(issuer.ca),
    "client-id": "convoy",
    "id-token": idToken(-1),
    "refresh-token": "refresh-0",
  };
  function connect(text: string, options: Parameters<typeof kubeconfigTransport>[1]) {
    const transport = kubeconfigTransport(text, { ...options, clock, env: {} });
    const client = cleanup.adopt(createKubeClient(transport), (client) => client.close());
    return async () => (await client.raw<{ token: string }>({ method: "GET", path: "/token-echo" })).token;
  }
  return {
    dir,
    clock,
    issuer,
    base,
    issued,
    connect,
    redeemed: serveRefresh(issuer, () => issued[issued.push(idToken(3600)) - 1]!),
    user: (fields: object = {}) => ({
      name: "u",
      user: { "auth-provider": { name: "oidc", config: { ...config, ...fields } } },
    }),
    async write(name: string, document: object) {
      await Deno.mkdir(dirname(join(dir, name)), { recursive: true });
      await Deno.writeTextFile(join(dir, name), toYaml(document), { mode: 0o600 });
      return join(dir, name);
    },
    /** Returns a function that sends a request and resolves with its bearer token or other credentials. */
    async open(...files: string[]) {
      const loaded = await loadKubeconfig(files);
      return connect(loaded.text, loaded);
    },
    [Symbol.asyncDispose]: () => cleanup.disposeAsync(),
  };
}

Deno.test("the first file that defines a name wins entirely, and paths are relative to their own file", async () => {
  await using env = await setUp();
  const files = [
    await env.write("empty", { "current-context": "", clusters: null, kind: "" }),
    await env.write("a/config", { "current-context": "c", users: [{ name: "u", user: { tokenFile: "../token" } }] }),
    await env.write("b/config", {
      "current-context": "other",
      contexts: [{ name: "c", context: { cluster: "k", user: "u", namespace: 123 } }],
      clusters: [{ name: "k", cluster: { server: "https://b", "certificate-authority": "ca.crt" } }],
      users: [{ name: "u", user: { token: "t", as: "admin" } }],
    }),
    await env.write("c/config", { clusters: [{ name: "k", cluster: { server: "https://c" } }] }),
  ];
  const loaded = await loadKubeconfig(files);
  assert.deepEqual(parseKubeconfig(loaded.text, loaded), {
    server: "https://b",
    namespace: "123",
    tls: { ca: { file: join(env.dir, "b/ca.crt") } },
    user: { tokenFile: join(env.dir, "token") },
  });
});

Deno.test("refreshed tokens are saved in the file that defines the user, and nothing else changes", async () => {
  await using env = await setUp();
  const rest = { preferences: { colors: true }, extensions: [{ name: "no", extension: { version: "1.10" } }] };
  const users = (user: object) => [{ name: "other", user: { "client-key": "relative.key" } }, user];
  const file = await env.write("users", { ...rest, users: users(env.user()) });
  const link = join(env.dir, "link");
  await Deno.symlink(file, link);
  const hidden = await env.write("hidden", { users: [env.user()] });
  const request = await env.open(await env.write("base", env.base), link, hidden);
  assert.deepEqual(await Promise.all([request(), request()]), [env.issued[0], env.issued[0]]);
  await env.clock.advance(3_595_000);
  assert.equal(await request(), env.issued[1]);
  const saved = env.user({ "id-token": env.issued[1], "refresh-token": "refresh-2" });
  assert.equal(await Deno.readTextFile(file), toYaml({ ...rest, users: users(saved) }));
  assert.equal((await Deno.stat(file)).mode! & 0o777, 0o600);
  assert.equal(await Deno.readTextFile(hidden), toYaml({ users: [env.user()] }));
});

Deno.test("clients that share a file redeem its refresh token once", async () => {
  await using env = await setUp();
  const file = await env.write("config", { ...env.base, users: [env.user()] });
  const requests = await Promise.all([1, 2, 3].map(() => env.open(file)));
  assert.deepEqual(await Promise.all(requests.map((request) => request())), Array(3).fill(env.issued[0]));
  assert.deepEqual(env.redeemed, ["refresh-0"]);
});

Deno.test("a kubeconfig from a Secret keeps its refreshed tokens in memory, and may not name a CA file", async () => {
  await using env = await setUp();
  const connect = (fields?: object) => env.connect(toYaml({ ...env.base, users: [env.user(fields)] }), { label: "s" });
  const request = connect();
  assert.equal(await request(), env.issued[0]);
  await env.clock.advance(3_600_000);
  assert.equal(await request(), env.issued[1]);
  assert.throws(
    () => connect({ "idp-certificate-authority-data": "", "idp-certificate-authority": "ca.crt" }),
    /references a local file \(idp-certificate-authority\)/,
  );
});

Deno.test("a failed refresh names its cause, contains no token and leaves the file unchanged", async () => {
  await using env = await setUp();
  const fails = async (fields: object, message: RegExp) => {
    const document = { ...env.base, users: [env.user(fields)] };
    const file = await env.write("config", document);
    await assert.rejects(env.open(file).then((request) => request()), (error: Error) => {
      assert.match(error.message, message);
      assert.doesNotMatch(error.message, /hunter2|eyJ|refresh-0/);
      return true;
    });
    assert.equal(await Deno.readTextFile(file), toYaml(document));
  };
  await fails({ "refresh-token": "hunter2" }, /user "u".*HTTP 400 \(invalid_grant\); log in again/);
  await fails({ "client-secret": "hunter2" }, /HTTP 401 \(invalid_client\)/);
  await fails({ "refresh-token": "" }, /no valid id-token and no refresh-token; log in again/);
  await fails({ "client-id": "" }, /auth-provider of user "u" has no client-id/);
  await fails({ "idp-issuer-url": "hunter2" }, /idp-issuer-url .* is not an http or https address/);
  await fails({ "idp-issuer-url": `${env.issuer.url}/other` }, /HTTP 404/);
  await fails({ "idp-certificate-authority-data": "" }, /certificate/);
});

Deno.test("a new refresh token is saved even if the response has no ID token", async () => {
  await using env = await setUp();
  env.issuer.routes.set("/token", () => Response.json({ access_token: "a", refresh_token: "next" }));
  const file = await env.write("config", { ...env.base, users: [env.user()] });
  await assert.rejects((await env.open(file))(), /returned no id_token; log in again with the scope openid/);
  assert.match(await Deno.readTextFile(file), /refresh-token: next\n/);
});

Deno.test("the --kubeconfig of a role is refreshed and saved too", async () => {
  await using env = await setUp();
  const file = await env.write("config", { ...env.base, users: [env.user()] });
  using cleanup = new DisposableStack();
  const transport = cleanup.adopt(await kubeconfigFileTransport(file, { clock: env.clock, env: {} }), (t) => t.close());
  for (const index of [0, 1]) {
    const response = await transport.request({ method: "GET", path: "/token-echo" });
    assert.deepEqual(JSON.parse(await response.text()), { token: env.issued[index] });
    assert.match(await Deno.readTextFile(file), new RegExp(`refresh-token: refresh-${index + 1}\n`));
    await env.clock.advance(3_600_000);
  }
});

Deno.test("a username and password are sent with basic authentication", async () => {
  await using env = await setUp();
  const users = [{ name: "u", user: { username: "ada", password: "a:b" } }];
  const request = await env.open(await env.write("config", { ...env.base, users }));
  assert.equal(await request(), `Basic ${btoa("ada:a:b")}`);
});
