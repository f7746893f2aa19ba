import assert from "node:assert/strict";
import { createTestCa } from "../../../../tests/support/base/mod.ts";
import { credentialExpiry } from "./credential_expiry.ts";

const token = (claims: unknown) => {
  const part = (value: unknown) =>
    new TextEncoder().encode(JSON.stringify(value)).toBase64({ alphabet: "base64url", omitPadding: true });
  return `${part({ alg: "RS256" })}.${part(claims)}.c2lnbmF0dXJl`;
};

Deno.test("credentialExpiry() returns the certificate or token that expires first", async () => {
  const { cert: pem } = await (await createTestCa()).client("ä", ["ops"]);
  const certificate = credentialExpiry({ cert: { pem } })!;
  assert.equal(certificate.type, "client certificate");
  assert.equal(certificate.notAfter - certificate.notBefore, 25 * 3_600_000);
  const short = token({ iat: 1000, exp: 4600, sub: "ü" });
  assert.deepEqual(credentialExpiry({ token: short, cert: { pem } }), {
    type: "token",
    notBefore: 1_000_000,
    notAfter: 4_600_000,
  });
  assert.equal(credentialExpiry({ token: token({ exp: 9_999_999_999 }), cert: { pem } })?.type, "client certificate");
});

Deno.test("credentialExpiry() returns undefined for credentials without a known expiry", () => {
  const unknown = [{}, { token: "opaque" }, { token: "a.b.c" }, { token: token({ sub: "x" }) }, { token: token([]) }];
  for (const user of [...unknown, { cert: { pem: "no" } }, { cert: { file: "/x" } }]) {
    assert.equal(credentialExpiry(user), undefined, JSON.stringify(user));
  }
});
