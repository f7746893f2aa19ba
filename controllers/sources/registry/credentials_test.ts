import assert from "node:assert/strict";
import type { Secret } from "../../../shared/api/mod.ts";
import { SecretValues, SourceFailure } from "../common/mod.ts";
import { parseChallenges } from "./challenge.ts";
import { readCredentials } from "./credentials.ts";
import { parseRegistryAddress, repositoryPath } from "./mod.ts";

const location = { host: "registry.test:5000", path: "team/apps" };
function read(data: Record<string, string>, at = location) {
  const encoded = Object.fromEntries(Object.entries(data).map(([k, v]) => [k, btoa(v)]));
  const secret: Secret = { apiVersion: "v1", kind: "Secret", metadata: { name: "s", namespace: "t" }, data: encoded };
  return readCredentials(new SecretValues(secret), at);
}
const config = (auths: object) => ({ ".dockerconfigjson": JSON.stringify({ auths }) });
const entry = (user: string) => ({ auth: btoa(`${user}:pass:word`) });

Deno.test("readCredentials() selects the most specific Docker config entry", () => {
  const all = {
    "other.test": entry("no"),
    "https://registry.test:5000/v2/": entry("host"),
    "registry.test:5000/team": entry("team"),
    "registry.test:5000/te": entry("no"),
    "registry.test": entry("no"),
  };
  assert.deepEqual(read(config(all)), { username: "team", password: "pass:word" });
  const { "registry.test:5000/team": _, ...rest } = all;
  assert.deepEqual(read(config(rest)), { username: "host", password: "pass:word" });
  const token = { "registry.test:5000": { auth: btoa("id:"), identitytoken: "refresh" } };
  assert.deepEqual(read(config(token)), { identityToken: "refresh", username: "id" });
  assert.deepEqual(read(config({ "registry.test:5000": { username: "u", password: "p" } })), {
    username: "u",
    password: "p",
  });
});

Deno.test("readCredentials() finds a Docker login stored under the registry's legacy name", () => {
  const old = config({ "https://index.hub.test/v1/": entry("u") });
  assert.equal(read(old, { host: "registry-1.hub.test", path: "a" }).username, "u");
  assert.throws(() => read(old, { host: "registry-1.other.test", path: "a" }), { reason: "SecretMissing" });
});

Deno.test("readCredentials() reads plain credentials and strips a trailing newline", () => {
  assert.deepEqual(read({ username: "u\n", password: "p\n" }), { username: "u", password: "p" });
  assert.deepEqual(read({ bearerToken: "t" }), { bearerToken: "t" });
});

Deno.test("readCredentials() errors contain the Secret key but never its value", () => {
  const PEM = "-----BEGIN CERTIFICATE-----\nhunter2";
  const cases: [Record<string, string>, string, RegExp][] = [
    [{}, "SecretMissing", /neither username and password nor \.dockerconfigjson nor ca\.crt; add one/],
    [{ username: "hunter2" }, "SecretMissing", /"password" is missing/],
    [{ username: "a:b", password: "hunter2" }, "SecretInvalid", /"username" has a colon/],
    [{ username: "a", password: "hunter2\nhunter2" }, "SecretInvalid", /"password" has a line break/],
    [{ "ca.crt": "hunter2" }, "SecretInvalid", /"ca\.crt" has no PEM certificate/],
    [{ "tls.crt": PEM }, "SecretMissing", /"tls\.key" is missing/],
    [{ "tls.crt": PEM, "tls.key": "hunter2" }, "SecretInvalid", /"tls\.key" has no PEM private key/],
    [{ ".dockerconfigjson": "hunter2" }, "SecretInvalid", /has invalid JSON/],
    [{ ".dockerconfigjson": "{}" }, "SecretInvalid", /has no "auths"/],
    [config({ "other.test": entry("hunter2") }), "SecretMissing", /no entry for registry\.test:5000/],
    [config({ "registry.test:5000": { auth: btoa("hunter2") } }), "SecretInvalid", /"auth" that is not/],
    [config({ "registry.test:5000": {} }), "SecretInvalid", /credential helper/],
  ];
  for (const [data, reason, text] of cases) {
    assert.throws(() => read(data), (error: Error) => {
      assert.ok(error instanceof SourceFailure);
      assert.equal(error.reason, reason, error.message);
      assert.match(error.message, text);
      assert.match(error.message, /t\/s/);
      assert.doesNotMatch(error.message, /hunter2/);
      return true;
    });
  }
});

Deno.test("parseChallenges() reads multiple challenges and tolerates malformed headers", () => {
  const header =
    'Basic realm="a, b", Bearer realm="https://auth.test/token?x=\\"1\\"",service=reg , scope="r:a:pull,push", Negotiate';
  assert.deepEqual(parseChallenges(header).map((c) => [c.scheme, Object.fromEntries(c.params)]), [
    ["basic", { realm: "a, b" }],
    ["bearer", { realm: 'https://auth.test/token?x="1"', service: "reg", scope: "r:a:pull,push" }],
    ["negotiate", {}],
  ]);
  for (const malformed of ["", ",,,", "=x", 'Bearer realm="', "\x00"]) parseChallenges(malformed);
});

Deno.test("parseRegistryAddress() accepts only a host, port and path", () => {
  assert.deepEqual(parseRegistryAddress("oci://registry.test:5000/team/apps/", false), {
    origin: "https://registry.test:5000",
    host: "registry.test:5000",
    prefix: "team/apps",
  });
  assert.equal(parseRegistryAddress("oci://registry.test", true).origin, "http://registry.test");
  for (
    const bad of ["oci://", "https://x", "oci://u:p@x", "oci://x/a?b", "oci://x/a:v1", "oci://x/Team", "oci://x/a b"]
  ) {
    assert.throws(() => parseRegistryAddress(bad, false), { reason: "InvalidURL" }, bad);
  }
  const address = parseRegistryAddress("oci://x/team", false);
  assert.equal(repositoryPath(address, "a/b"), "team/a/b");
  for (const bad of ["A", "a:b", "../b", "a//../b"]) {
    assert.throws(() => repositoryPath(address, bad), { reason: "InvalidReference" }, bad);
  }
});

Deno.test("parseRegistryAddress() maps Docker Hub's short name to its API host", () => {
  for (const host of ["docker.io", "Docker.io:443", "registry-1.docker.io"]) {
    assert.equal(parseRegistryAddress(`oci://${host}/team`, false).origin, "https://registry-1.docker.io");
  }
  assert.equal(parseRegistryAddress("oci://docker.io.test/team", false).origin, "https://docker.io.test");
});
