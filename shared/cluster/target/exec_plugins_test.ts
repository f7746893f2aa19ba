/** Tests the exec plugins of target clusters with stand-in programs. */
import assert from "node:assert/strict";
import { PluginAllowlist } from "../../base/programs/mod.ts";
import { captureLogger } from "../../../tests/support/base/capture_logger.ts";
import { standInProgram } from "../../../tests/support/base/stand_in_program.ts";
import { CONFIG_MAP_KEY, createFixture, MAPS } from "../../../tests/support/cluster/target.ts";
import type { TargetsOptions } from "./targets.ts";

/** Sends a request with a kubeconfig whose plugin fails or is rejected, and returns the error message. */
async function requestError(options: Partial<TargetsOptions>, exec: object, cluster: object = {}): Promise<string> {
  const env = createFixture({ connect: undefined, ...options } as never);
  env.set("prod");
  env.secret("prod", {
    kubeconfig: JSON.stringify({
      clusters: [{ name: "k", cluster: { server: "https://cluster.invalid", ...cluster } }],
      users: [{ name: "u", user: { exec: { apiVersion: "client.authentication.k8s.io/v1", ...exec } } }],
      contexts: [{ name: "c", context: { cluster: "k", user: "u" } }],
      "current-context": "c",
    }),
  });
  const request = env.targets.get("fleet", "prod").then(({ client }) => client.get(MAPS, CONFIG_MAP_KEY));
  return await request.then(() => "", ({ message }) => message).finally(() => env.end());
}

const allow = (command: string): Partial<TargetsOptions> => ({
  credentialPlugins: PluginAllowlist.parse(
    JSON.stringify([{ command, namespaces: ["fleet"], servers: ["cluster.invalid"] }]),
  ),
});

Deno.test("a plugin runs only if it is allowed and its credentials go to an allowed server", async () => {
  await using plugin = await standInProgram("plugin", 'touch "$DIR/ran"; exit 1');
  const rejected = /^Cluster fleet\/prod cannot be used: .* key "kubeconfig": the plugin "plugin" is not allowed in/;
  assert.match(await requestError(allow("other"), { command: plugin.path }), rejected);
  const settings = {
    server: "https://other.invalid",
    "proxy-url": "http://proxy.invalid",
    "insecure-skip-tls-verify": true,
    "tls-server-name": "other.invalid",
  };
  for (const [name, value] of Object.entries(settings)) {
    const message = await requestError(allow(plugin.path), { command: "plugin" }, { [name]: value });
    assert.match(message, new RegExp(`is not allowed (together with|for the) ${name}`));
  }
  await assert.rejects(Deno.stat(`${plugin.dir}/ran`));
  assert.match(await requestError(allow(plugin.path), { command: "plugin" }), /exited with code 1/);
});

Deno.test("an allowed plugin gets a minimal environment, and --allow-exec-plugins the full one", async () => {
  await using plugin = await standInProgram("plugin", 'env > "$DIR/env"; exit 1');
  const variables = async (options: Partial<TargetsOptions>) => {
    await requestError(options, { command: plugin.path });
    return (await Deno.readTextFile(`${plugin.dir}/env`)).match(/^\w+(?==)/gm)!;
  };
  const isExpected = (name: string) =>
    /^(PATH|HOME|TMPDIR|LANG|PWD|SHLVL|_|SSL_CERT_.*|(https?|no)_proxy)$/i.test(name);
  assert.deepEqual((await variables(allow(plugin.path))).filter((name) => !isExpected(name)), ["KUBERNETES_EXEC_INFO"]);
  const all = await variables({ allowExecPlugins: true });
  assert.deepEqual(Object.keys(Deno.env.toObject()).filter((name) => /^\w+$/.test(name) && !all.includes(name)), []);
});

Deno.test("a failed plugin's standard error reaches only the log, bounded and redacted", async () => {
  await using plugin = await standInProgram(
    "kubelogin",
    `echo from-stdout
    yes filler | head -c 300000 >&2
    echo "login of role/a-name-that-is-longer-than-32-characters denied: $3 $AZURE_CLIENT_SECRET" >&2
    echo "Bearer abcdefghij eyJhbGciOiJSUzI1NiJ9.eyJpc3MiOiIxMjMifQ.c2ln" >&2
    exit 254`,
  );
  for (const options of [allow(plugin.path), { allowExecPlugins: true }]) {
    const logger = captureLogger();
    const message = await requestError({ ...options, logger }, {
      command: plugin.path,
      args: ["get-token", "--client-secret", "first"],
      env: [{ name: "AZURE_CLIENT_SECRET", value: "second" }],
    });
    assert.match(message, /the plugin exited with code 254/);
    assert.doesNotMatch(message, /denied|from-stdout/);
    const { stderr, source } = logger.lines.find((line) => line.message === "Credential plugin failed")!.fields;
    assert.equal(source, 'Secret fleet/prod-kubeconfig, key "kubeconfig"');
    assert.match(String(stderr), /32-characters denied: \[redacted\] \[redacted\]\nBearer \[redacted\] \[redacted\]$/);
    assert.ok(String(stderr).length < 2100);
    assert.doesNotMatch(JSON.stringify(logger.lines), /from-stdout/);
  }
});
