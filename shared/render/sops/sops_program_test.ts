/** Cloud keys are tested with a stand-in program, which records what it receives. */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import type { JsonObject } from "../../base/json/mod.ts";
import { PluginAllowlist } from "../../base/programs/mod.ts";
import { silentLogger } from "../../base/runtime/mod.ts";
import { FakeClock } from "../../../tests/support/base/fake_clock.ts";
import { eventually } from "../../../tests/support/base/mod.ts";
import { standInProgram } from "../../../tests/support/base/stand_in_program.ts";
import { readMetadata } from "./metadata.ts";
import { KeyServiceError, SopsProgram } from "./mod.ts";
import { TIMEOUT_MS } from "./sops_program.ts";

const ARN = "arn:aws:kms:eu-west-1:111122223333:key/shop";
const ROLE = "arn:aws:iam::111122223333:role/other";
const GCP = "projects/p/locations/l/keyRings/r/cryptoKeys/shop";
const VAULT = { vault_address: "https://vault.invalid", engine_path: "transit", key_name: "shop" };
const AZURE = { vault_url: "https://azure.invalid", name: "shop", version: "1" };
const KEYS = [ARN, GCP, "https://vault.invalid/v1/transit/keys/*", "https://azure.invalid/keys/shop/*"];

function createProgram(command: string, clock = new FakeClock()) {
  const allowlist = PluginAllowlist.parse(JSON.stringify([{ command, namespaces: ["shop"], keys: KEYS }]));
  const program = new SopsProgram({ allowlist, clock, logger: silentLogger });
  return (sops: JsonObject, secret: Record<string, string> = {}, namespace = "shop") =>
    program.decrypt(namespace, readMetadata(sops).serviceKeys, secret);
}

Deno.test("sops does not run for a key, role, host or namespace that is not listed", async () => {
  await using sops = await standInProgram("sops", 'touch "$DIR/ran"');
  const decrypt = createProgram(sops.path);
  const denied: JsonObject[] = [
    { kms: [{ arn: `${ARN}2` }, { arn: ARN, role: ROLE }] },
    { hc_vault: [{ ...VAULT, vault_address: "http://vault.invalid" }, { ...VAULT, key_name: ".." }] },
    { hc_vault: [{ ...VAULT, key_name: "../../other/decrypt/x" }, { ...VAULT, engine_path: "other" }] },
    { hc_vault: [{ ...VAULT, vault_address: "https://vault.invalid@other.invalid" }] },
    { azure_kv: [{ ...AZURE, vault_url: "https://azure.invalid.other.invalid" }, { ...AZURE, version: ".." }] },
  ];
  for (const metadata of denied) assert.equal(await decrypt(metadata), undefined);
  assert.equal(await decrypt({ kms: [{ arn: ARN }] }, {}, "bank"), undefined);
  assert.equal(existsSync(`${sops.dir}/ran`), false);

  const allowlist = PluginAllowlist.parse("[{command: sops, namespaces: [shop], keys: [a]}]");
  const request = { command: "sops", args: [], env: {}, namespace: "shop", server: new URL("https://a.invalid") };
  assert.throws(() => allowlist.authorize(request), /not allowed/, "a kubeconfig cannot select the entry");
  assert.throws(() => PluginAllowlist.parse("[{command: sops, namespaces: [a], keys: [a], servers: [a]}]"), /keys: /);
});

Deno.test("sops receives one validated key and only the credentials of its provider", async () => {
  await using sops = await standInProgram(
    "sops",
    'env > "$DIR/env"; cp "$5" "$DIR/file"; echo "$5" > "$DIR/path"; exit 1',
  );
  const decrypt = createProgram(sops.path);
  const read = (name: string) => Deno.readTextFileSync(`${sops.dir}/${name}`);
  const account = { type: "service_account", client_email: "a@b", private_key: "-----BEGIN x", token_uri: "dropped" };
  const secret = {
    "sops.aws-kms": "aws_access_key_id: id\naws_secret_access_key: aws-secret",
    "sops.azure-kv": '{"tenantId": "t", "clientId": "c", "clientSecret": "azure-secret"}',
    "sops.gcp-kms": JSON.stringify(account),
  };
  const kms = [{ arn: ARN, aws_profile: "dropped", context: { app: "shop" }, enc: "e" }, { arn: `${ARN}2` }];
  await assert.rejects(decrypt({ kms }, secret), KeyServiceError);
  const [{ created_at: _, ...key }, ...others] = JSON.parse(read("file")).sops.kms;
  assert.deepEqual([key, others], [{ arn: ARN, role: "", context: { app: "shop" }, enc: "e" }, []]);
  assert.match(read("env"), /^AWS_SECRET_ACCESS_KEY=aws-secret$/m);
  assert.doesNotMatch(read("env"), /azure-secret|GOOGLE_CREDENTIALS/);
  assert.equal(existsSync(read("path").trim()), false);

  await assert.rejects(decrypt({ azure_kv: [AZURE] }, secret), KeyServiceError);
  assert.match(read("env"), /^AZURE_CLIENT_SECRET=azure-secret$/m);
  await assert.rejects(decrypt({ gcp_kms: [{ resource_id: GCP }] }, secret), KeyServiceError);
  assert.doesNotMatch(/^GOOGLE_CREDENTIALS=.*/m.exec(read("env"))![0], /dropped/);
  const external = { "sops.gcp-kms": JSON.stringify({ ...account, type: "external_account" }) };
  await assert.rejects(
    decrypt({ gcp_kms: [{ resource_id: GCP }] }, external),
    /must contain the JSON key of a service/,
  );
});

Deno.test("a sops that hangs is killed", async () => {
  await using sops = await standInProgram("sops", 'touch "$DIR/ran"; sleep 600');
  const clock = new FakeClock();
  const rejected = assert.rejects(createProgram(sops.path, clock)({ hc_vault: [VAULT] }), /timed out after 30s/);
  await eventually(() => existsSync(`${sops.dir}/ran`));
  await clock.advance(TIMEOUT_MS);
  await rejected;
});
