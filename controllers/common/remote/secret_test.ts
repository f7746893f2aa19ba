import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import type { Secret } from "../../../shared/api/mod.ts";
import { SecretValues } from "./secret.ts";

function createValues(password: Buffer): SecretValues {
  const data = { password: password.toString("base64") };
  return new SecretValues({ metadata: { namespace: "shop", name: "git" }, data } as unknown as Secret);
}

Deno.test("a Secret's value is read from a file that Windows tools saved", () => {
  for (const encoding of ["utf8", "utf16le"] as const) {
    assert.equal(createValues(Buffer.from("\ufeffGrüße\r\n", encoding)).line("password"), "Grüße");
  }
  assert.throws(
    () => createValues(Buffer.from("Grüße", "latin1")).line("password"),
    /Secret shop\/git: key "password" has an unsupported encoding; save it as UTF-8$/,
  );
});
