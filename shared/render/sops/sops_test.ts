/** Tests decryption with fixtures that testdata/make.sh generated using the `sops` binary. */
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { parseDocuments } from "../../base/yaml/mod.ts";
import { AgeIdentities, decryptFile, Keyring, SopsError } from "./mod.ts";
import type { DecryptOptions } from "./structured.ts";

const file = (name: string) => Deno.readFileSync(new URL(`./testdata/${name}`, import.meta.url));
const decode = (data: Uint8Array) => new TextDecoder().decode(data);
const text = (name: string) => decode(file(name));
const testIdentities = new Keyring({ ageKeys: [text("quantum.agekey"), text("ours.agekey")] });
const decrypt = (name: string, data: Uint8Array | string = file(name), options: Partial<DecryptOptions> = {}) =>
  decryptFile(name, typeof data === "string" ? Buffer.from(data) : data, {
    identities: () => testIdentities,
    ...options,
  });

/** Decrypts a file and returns its plaintext. */
async function plain(name: string, data: string): Promise<string> {
  const found = await decrypt(name, data);
  assert.ok(found, `${name} is encrypted`);
  return decode(found.content);
}

async function assertRejected(name: string, data: string, message: RegExp): Promise<void> {
  await assert.rejects(decrypt(name, data), (error) => {
    assert.ok(error instanceof SopsError, String(error));
    assert.match(error.message, message);
    assert.doesNotMatch(error.message, /correct horse|admin/, "the error must not contain decrypted values");
    return true;
  });
}

const encrypted = [...Deno.readDirSync(new URL("./testdata/", import.meta.url))].map((e) => e.name)
  .filter((name) => name.endsWith(".plain") && !/^(foreign|layout)/.test(name)).map((name) =>
    name.replace(/\.plain$/, "")
  );

for (const name of encrypted) {
  Deno.test(`decryptFile() matches the output of sops decrypt exactly: ${name}`, async () => {
    assert.deepEqual(Buffer.from((await decrypt(name))!.content), Buffer.from(file(`${name}.plain`)));
  });
}

Deno.test("decryptFile() returns the same values as sops decrypt when comments and exponents are formatted differently", async () => {
  const values = (yaml: string) => parseDocuments(yaml).map((d) => d.value);
  assert.deepEqual(values(await plain("layout.yaml", text("layout.yaml"))), values(text("layout.yaml.plain")));
});

Deno.test("only the values that were encrypted are returned for redaction", async () => {
  assert.deepEqual((await decrypt("secret.yaml"))!.secrets, ["admin", "correct horse"]);
  assert.deepEqual((await decrypt("open-regex.yaml"))!.secrets, ["eA=="]);
});

Deno.test("errors list the recipients if no key matches, and identify unsupported key providers", async () => {
  const recipient = /recipient: (age1\w+)/.exec(text("foreign.yaml"))![1]!;
  await assertRejected(
    "foreign.yaml",
    text("foreign.yaml"),
    new RegExp(`encrypted for ${recipient}, but no matching key`),
  );
  const pgp = text("secret.yaml").replace(
    / {4}age:\n(?: {8}.*\n)+/,
    "    pgp:\n        - fp: AB12\n          enc: x\n",
  );
  await assertRejected(
    "secret.yaml",
    pgp,
    /encrypted for the PGP key .*no matching key is configured: add the armored private key/,
  );
  const groups = text("secret.yaml").replace(/ {4}age:\n/, "    key_groups: [{age: []}, {pgp: []}]\n    x:\n");
  await assertRejected("secret.yaml", groups, /several key groups/);
});

Deno.test("a file is rejected if its values were changed, moved, removed or reordered after encryption", async () => {
  const secret = text("secret.yaml");
  const [, user, password] = /user: (.*)\n +password: (.*)\n/.exec(secret) as unknown as [string, string, string];
  const swapped = secret.replace(user, "X").replace(password, user).replace("X", password);
  await assertRejected("secret.yaml", swapped, /^stringData\.user was changed or moved.*sops edit/);
  await assertRejected("secret.yaml", secret.replace(password, "hunter2"), /^stringData\.password is not encrypted/);
  await assertRejected("secret.yaml", secret.replace(/ +password: .*\n/, ""), /changed after it was encrypted/);
  const reordered = secret.replace(/( +user: .*\n)( +password: .*\n)/, "$2$1");
  await assertRejected("secret.yaml", reordered, /changed after it was encrypted/);
  await assertRejected("secret.yaml", secret.replace("name: login", "name: other"), /changed after it was encrypted/);
  await assertRejected(
    "secret.yaml",
    secret.replace(/lastmodified: "2/, 'lastmodified: "1'),
    /changed after it was encrypted/,
  );
  await assertRejected(
    "secret.yaml",
    secret.replace("name: login", "name: [login"),
    /not valid YAML or JSON \(line \d+\)/,
  );
  await assertRejected(
    "secret.yaml",
    secret.replace("name: login", "name: &a login\n    x: *a"),
    /metadata\.x is the alias/,
  );
  // With mac_only_encrypted, the MAC does not cover unencrypted values.
  const open = text("mac-only.yaml").replace("name: x", "name: other");
  assert.match(await plain("mac-only.yaml", open), /name: other/);
});

Deno.test("one file can mix separately encrypted documents with unencrypted ones", async () => {
  const other = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: c}\n";
  const all = await plain("a.yaml", [text("secret.yaml"), other, text("several.yaml")].join("---\n"));
  const names = parseDocuments(all).map((d) => (d.value as { metadata: { name: string } }).metadata.name);
  assert.deepEqual(names, ["login", "c", "one", "two"]);
  assert.doesNotMatch(all, /ENC\[|sops/);
});

Deno.test("only SOPS documents are decrypted, and a document can opt out", async () => {
  const inside = `kind: ConfigMap\ndata:\n  a: |\n    ${text("secret.yaml").replaceAll("\n", "\n    ")}\n`;
  assert.equal(await decrypt("a.yaml", inside), undefined);
  assert.equal(await decrypt("values.yaml", "sops: {enabled: true}\nnote: ENC[AES256_GCM,\n"), undefined);
  assert.equal(await decrypt("README.md", "{{ ENC[AES256_GCM, }} [\n"), undefined);
  assert.equal(
    await decrypt("a.yaml", "a: b\n", { identities: () => assert.fail("identities must not be loaded") }),
    undefined,
  );
  const shouldSkip: DecryptOptions["shouldSkip"] = (d) => d.some((s) => s.path.join(".") === "metadata.name");
  assert.equal(await decrypt("secret.yaml", undefined, { shouldSkip }), undefined);
  await assertRejected("a.ini", "[a]\nb = ENC[AES256_GCM,x]\n[sops]\nmac = x\n", /INI file/);
});

Deno.test("a file's regular expressions are validated and cannot cause catastrophic backtracking", async () => {
  const rule = (regex: string) => text("open-regex.yaml").replace(/(unencrypted_regex: ).*/, (_, name) => name + regex);
  await assertRejected(
    "a.yaml",
    rule("'^(a+)+$'").replace("kind: Secret", `${"a".repeat(1000)}b: x`),
    /is not encrypted/,
  );
  await assertRejected("a.yaml", rule("'('"), /not a valid regular expression/);
});

Deno.test("AgeIdentities skips comments and rejects an invalid key without quoting it", () => {
  assert.equal(new AgeIdentities([`# a\n\n${text("ours.agekey")}`, text("other.agekey")]).size, 2);
  assert.throws(() => new AgeIdentities(["age1notsecret"]), (e) => e instanceof SopsError && !/age1/.test(e.message));
});
