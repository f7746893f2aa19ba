/** Files that the real sops encrypted with PGP and with a real Vault. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { SECRETS } from "../../../shared/api/mod.ts";
import { PluginAllowlist } from "../../../shared/base/programs/mod.ts";
import { silentLogger, systemClock } from "../../../shared/base/runtime/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { decryptFile, Keyring, SopsProgram } from "../../../shared/render/sops/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { freePort } from "../../support/base/ports.ts";
import { condaBin, hasMicromamba } from "../../support/programs/conda.ts";
import { condition, NS, startSystem } from "../../harness/system.ts";

const PASSWORD = "correct horse";
const TOKEN = "dummy-token";
const MANIFEST = `apiVersion: v1\nkind: Secret\nmetadata:\n    name: login\nstringData:\n    password: ${PASSWORD}\n`;

async function run(command: string, args: string[], env: Record<string, string>): Promise<string> {
  const options = { args, clearEnv: true, env: { PATH: Deno.env.get("PATH")!, ...env } };
  const { success, stdout, stderr } = await new Deno.Command(command, options).output();
  assert.ok(success, new TextDecoder().decode(stderr));
  return new TextDecoder().decode(stdout);
}

/** Starts an in-memory Vault with the transit engine, which creates a key on first use. Returns its URL. */
async function startVault(dir: string, resources: AsyncDisposableStack): Promise<string> {
  const address = `127.0.0.1:${await freePort()}`;
  const config = {
    storage: { inmem: {} },
    listener: [{ tcp: { address, tls_disable: true } }],
    disable_mlock: true,
    disable_clustering: true,
  };
  await Deno.writeTextFile(join(dir, "vault.json"), JSON.stringify(config));
  const options = { cwd: dir, clearEnv: true, env: { HOME: dir }, stdout: "null", stderr: "null" } as const;
  resources.use(
    new Deno.Command(join(await condaBin("vault"), "vault"), { args: ["server", "-config=vault.json"], ...options })
      .spawn(),
  );
  const post = async (path: string, body: object, token = ""): Promise<string> => {
    const init = { method: "POST", headers: { "x-vault-token": token }, body: JSON.stringify(body) };
    const response = await fetch(`http://${address}/v1/${path}`, init);
    const text = await response.text();
    assert.ok(response.ok, text);
    return text;
  };
  const wait = { timeout: 60_000, every: 100, on: "Vault" };
  const { keys, root_token } = JSON.parse(
    await eventually(() => post("sys/init", { secret_shares: 1, secret_threshold: 1 }), wait),
  );
  await post("sys/unseal", { key: keys[0] });
  await eventually(() => post("auth/token/create", { id: TOKEN }, root_token), wait);
  await post("sys/mounts/transit", { type: "transit" }, TOKEN);
  return `http://${address}`;
}

/** A temporary folder with the real sops. `decrypted` lists the paths of the decryption requests that Vault received. */
async function startFixture({ hasVault = true } = {}) {
  const sops = join(await condaBin("sops"), "sops");
  await using resources = new AsyncDisposableStack();
  const dir = resources.adopt(await Deno.makeTempDir(), (dir) => Deno.remove(dir, { recursive: true }));
  const vault = hasVault ? await startVault(dir, resources) : undefined;
  const decrypted: string[] = [];
  const server = resources.use(Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, async (request) => {
    const { pathname } = new URL(request.url);
    if (pathname.includes("/decrypt/")) decrypted.push(pathname);
    return await fetch(vault + pathname, {
      method: request.method,
      headers: request.headers,
      body: await request.text(),
    });
  }));
  const env = { HOME: dir, GNUPGHOME: dir, VAULT_TOKEN: TOKEN };
  resources.defer(async () => void await run("gpgconf", ["--kill", "gpg-agent"], env));
  const owned = resources.move();
  return {
    sops,
    dir,
    decrypted,
    key: (name: string) => `http://127.0.0.1:${server.addr.port}/v1/transit/keys/${name}`,
    gpg: (...args: string[]) => run("gpg", ["--batch", "--pinentry-mode", "loopback", ...args], env),
    async encrypt(name: string, text: string, ...args: string[]) {
      await Deno.writeTextFile(join(dir, name), text);
      return await run(sops, ["encrypt", ...args, join(dir, name)], env);
    },
    [Symbol.asyncDispose]: () => owned.disposeAsync(),
  };
}

async function decrypt(name: string, text: string, keys: Keyring): Promise<string> {
  const found = await decryptFile(name, new TextEncoder().encode(text), { identities: () => keys });
  return new TextDecoder().decode(found!.content);
}

Deno.test("PGP keys that gpg exported decrypt what sops encrypted", { ignore: !hasMicromamba }, async () => {
  await using fixture = await startFixture({ hasVault: false });
  const create = async (name: string, algorithm: string, passphrase = "") => {
    await fixture.gpg("--passphrase", passphrase, "--quick-generate-key", name, algorithm, "default", "never");
    const fingerprint = /^fpr:+(\w+)/m.exec(await fixture.gpg("--with-colons", "--list-keys", name))![1]!;
    const text = await fixture.gpg("--passphrase", passphrase, "--armor", "--export-secret-keys", name);
    return { text, file: await fixture.encrypt("a.yaml", MANIFEST, "--pgp", fingerprint) };
  };
  const rsa = await create("first", "default");
  const curve = await create("second", "future-default");
  const both = new Keyring({ pgpKeys: { "keys.asc": (rsa.text + curve.text).replaceAll("\n", "\r\n"), "x.asc": "x" } });
  for (const { file } of [rsa, curve]) assert.equal(await decrypt("a.yaml", file, both), MANIFEST);

  const publicKey = new Keyring({
    pgpKeys: { "pub.asc": await fixture.gpg("--armor", "--export"), "b.asc": curve.text },
  });
  await assert.rejects(
    decrypt("a.yaml", rsa.file, publicKey),
    /the PGP key \w{40}.*"pub.asc" contains no valid PGP private/,
  );
  const locked = await create("third", "future-default", "passphrase");
  await assert.rejects(
    decrypt("a.yaml", locked.file, new Keyring({ pgpKeys: { "c.asc": locked.text } })),
    /passphrase/,
  );
});

Deno.test("sops is given only the keys that the namespace may use", { ignore: !hasMicromamba }, async () => {
  await using fixture = await startFixture();
  const allowlist = PluginAllowlist.parse(
    JSON.stringify([{ command: fixture.sops, namespaces: ["shop"], keys: [fixture.key("shop-*")], inheritEnv: [] }]),
  );
  const program = new SopsProgram({ allowlist, clock: systemClock, logger: silentLogger });
  const as = (namespace: string, token = TOKEN) =>
    new Keyring({ keyService: (keys) => program.decrypt(namespace, keys, { "sops.vault-token": `${token}\n` }) });
  const recipients = ["--hc-vault-transit", `${fixture.key("bank")},${fixture.key("shop-1")}`];
  for (const [name, text] of [["a.yaml", MANIFEST], ["a.env", "A=secret\n"], ["a.bin", "bytes"]] as const) {
    const file = await fixture.encrypt(name, text, ...recipients);
    for (let i = 0; i < 2; i++) assert.equal(await decrypt(name, file, as("shop")), text);
    assert.deepEqual(fixture.decrypted.splice(0), ["/v1/transit/decrypt/shop-1"], "one request, for the allowed key");
    await assert.rejects(decrypt(name, file, as("bank")), /have an administrator allow the key/);
    assert.deepEqual(fixture.decrypted, []);
    await assert.rejects(
      decrypt(name, file, as("shop", "wrong")),
      /sops cannot decrypt the data key with .*shop-1: .*code/,
    );
    fixture.decrypted.length = 0;
  }
});

Deno.test(
  "a Release with a Vault key deploys as soon as its token is correct",
  { ignore: !hasMicromamba },
  async () => {
    await using fixture = await startFixture();
    const credentialPlugins = join(fixture.dir, "plugins.yaml");
    const key = fixture.key("web");
    const entry = { command: fixture.sops, namespaces: [NS], keys: [key], inheritEnv: [] };
    await Deno.writeTextFile(credentialPlugins, JSON.stringify([entry]));
    await using system = await startSystem({ flags: { credentialPlugins } });
    const setToken = (token: string) =>
      system.apply(SECRETS, {
        apiVersion: "v1",
        kind: "Secret",
        metadata: { name: "vault", namespace: NS },
        stringData: { "sops.vault-token": token },
      });
    await setToken("wrong");
    await system.repository.commit({
      "web/a.yaml": await fixture.encrypt("a.yaml", MANIFEST, "--hc-vault-transit", key),
    });
    await system.addRepository();
    await system.addRelease("web", { spec: { render: { decryption: { secretRef: { name: "vault" } } } } });
    await system.until(
      "web",
      (r) => /web\/a.yaml: sops cannot/.test(condition(r, "Applied")?.message ?? ""),
      "the failure",
    );
    await setToken(TOKEN);
    await system.untilRolledOut("web");
    const target = await system.cluster().client();
    const login = await target.get<Unstructured>(SECRETS, { namespace: NS, name: "login" }).finally(target.close);
    assert.deepEqual(login.data, { password: btoa(PASSWORD) });
  },
);
