/** Tests Docker credential helpers with a stand-in program and a local registry. */
import assert from "node:assert/strict";
import { text } from "node:stream/consumers";
import { OCI_REGISTRIES, type OCIRegistry } from "../../../shared/api/mod.ts";
import { PluginAllowlist } from "../../../shared/base/programs/mod.ts";
import { captureLogger } from "../../../tests/support/base/capture_logger.ts";
import { createTestCa } from "../../../tests/support/base/certs.ts";
import { FakeRegistry } from "../../../tests/support/base/mod.ts";
import { standInProgram } from "../../../tests/support/base/stand_in_program.ts";
import { RegistryHarness } from "../../../tests/support/sources/registry_harness.ts";
import { openSession } from "./session.ts";

const authority = await createTestCa();
const tls = await authority.server("127.0.0.1");
const LOGIN = `echo '{"Username": "robot", "Secret": "hunter2"}'`;

interface Case {
  /** The script of the helper. */
  script?: string;
  config?(host: string): object;
  /** Changes to the allowlist entry. */
  entry?: object;
  insecure?: boolean;
  before?: FakeRegistry["before"];
}

/** Pulls an artifact from a private registry. `call` is the helper's argument and input, if it ran. */
async function pull(
  { script = LOGIN, config = () => ({ credsStore: "cloud" }), entry, insecure = false, before }: Case,
) {
  await using registry = await FakeRegistry.start({ tls, login: { username: "robot", password: "hunter2" } });
  await using helper = await standInProgram("docker-credential-cloud", `echo "$* $(cat)" > "$DIR/call"\n${script}`);
  const { host } = registry;
  const logger = captureLogger();
  const credentialPlugins = PluginAllowlist.parse(
    JSON.stringify([{ command: helper.path, namespaces: ["t"], servers: [host], ...entry }]),
  );
  await using env = await RegistryHarness.create<OCIRegistry>(
    OCI_REGISTRIES,
    ({ server: { client }, store: artifacts, workDir }) => (object, _, signal) =>
      openSession({ client, artifacts, workDir, credentialPlugins, logger }, object, signal),
  );
  await registry.pushFiles("app", "latest", { a: "1" });
  registry.before = before;
  env.putSecret("s", { ".dockerconfigjson": JSON.stringify(config(host)), "ca.crt": authority.ca });
  env.put({ url: registry.url, secretRef: { name: "s" }, insecure });
  env.request({ oci: { registry: "r", repository: "app", path: "." } });
  await env.reconcile();
  assert.doesNotMatch(env.visibleOutput + JSON.stringify(logger.lines), /hunter2/);
  const call = await Deno.readTextFile(`${helper.dir}/call`).then(
    (line) => line.replace(host, "HOST"),
    () => undefined,
  );
  return { ready: `${env.ready.reason}: ${env.ready.message}`, call, log: logger.lines };
}

Deno.test("credsStore and credHelpers select a helper, which receives the registry's host", async () => {
  const configs = [
    (host: string) => ({ auths: { [host]: {} }, credsStore: "cloud" }),
    (host: string) => ({ credHelpers: { "other.test": "other", [host]: "cloud" }, credsStore: "other" }),
  ];
  for (const config of configs) {
    const { ready, call } = await pull({ config });
    assert.match(ready, /^Succeeded/);
    assert.equal(call, "get HOST\n");
  }
});

Deno.test("a login in the Docker configuration takes precedence over a helper", async () => {
  const config = (host: string) => ({ auths: { [host]: { auth: btoa("robot:hunter2") } }, credsStore: "desktop" });
  assert.match((await pull({ config })).ready, /^Succeeded/);
});

Deno.test("a helper's identity token is exchanged at the token server", async () => {
  let form = "";
  await pull({
    script: `echo '{"Username": "<token>", "Secret": "hunter2"}'`,
    before(request, response) {
      if (request.method !== "POST") return false;
      text(request).then((body) => (form = body, response.writeHead(401).end()));
      return true;
    },
  });
  assert.match(form, /grant_type=refresh_token&.*refresh_token=hunter2/);
});

Deno.test("a helper runs only for the namespaces and servers in the allowlist", async () => {
  const cases: [Case, RegExp][] = [
    [{ entry: { namespaces: ["other"] } }, /"docker-credential-cloud" is not allowed in namespace t; /],
    [{ entry: { servers: ["other.test"] } }, /is not allowed for the server 127/],
    [{ insecure: true }, /is not allowed for a server without TLS/],
    [
      { config: () => ({ credsStore: "x/../docker-credential-cloud" }) },
      /^SecretInvalid: .* invalid credential helper/,
    ],
  ];
  for (const [options, message] of cases) {
    const { ready, call } = await pull(options);
    assert.match(ready, message);
    assert.equal(call, undefined);
  }
});

Deno.test("a helper's failure is reported, and its output is only logged", async () => {
  const { ready, log } = await pull({ script: `echo token expired; ${LOGIN}; echo no role >&2; exit 1` });
  assert.match(
    ready,
    /^AuthFailed: .* docker-credential-cloud, as Secret t\/s specifies: the plugin exited with code 1; .* log /,
  );
  assert.doesNotMatch(ready, /token expired|no role/);
  assert.deepEqual(log.map(({ fields }) => [fields["stdout"], fields["stderr"]]), [
    ["token expired\n[redacted]", "no role"],
  ]);
  assert.match((await pull({ script: "echo hunter2" })).ready, /did not print JSON/);
});

Deno.test("a denied anonymous request names the helper that had no credentials", async () => {
  const denyAll: Case["before"] = (_, response) => (response.writeHead(403).end(), true);
  for (
    const script of ["echo credentials not found in native keychain; exit 1", `echo '{"Username":"","Secret":""}'`]
  ) {
    for (const before of [undefined, denyAll]) {
      const { ready } = await pull({ script, before });
      assert.match(ready, /^AuthFailed: .* denied access \(HTTP 40[13]\).* docker-credential-cloud has no credentials/);
      assert.match(ready, /run `docker-credential-cloud get`/);
      assert.doesNotMatch(ready, /set spec.secretRef/);
    }
  }
});
