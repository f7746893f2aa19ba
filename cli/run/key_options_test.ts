import assert from "node:assert/strict";
import { completeKeyOptions, type KeyFlags } from "./key_options.ts";

Deno.test("--tls-san accepts names, wildcards, addresses and lists", () => {
  const tlsSan = ["Convoy.Example., *.example", "192.0.2.1", "[2001:db8:0:0::1]"];
  assert.deepEqual(completeKeyOptions({ tlsSan, advertiseUrl: "https://convoy.example:443/" }), {
    hosts: ["convoy.example", "*.example", "192.0.2.1", "2001:db8::1"],
    advertiseUrl: "https://convoy.example:443",
  });
});

Deno.test("invalid key flags are rejected with the fix", () => {
  const advertiseUrl = "https://convoy.example";
  const cases: [KeyFlags, RegExp][] = [
    [{ encrypt: true }, /without --keys-secret.*use --encryption-provider-config/],
    [{ encrypt: true, keysSecret: "k", encryptionProviderConfig: "f" }, /choose one/],
    [{ keysSecret: "ns/k" }, /without a namespace/],
    [{ tlsSan: ["convoy.example:443"] }, /without a scheme or port/],
    [{ advertiseUrl: "convoy.example:443" }, /takes https:/],
    [{ advertiseUrl: "https://u:p@convoy.example" }, /without credentials/],
    [{ issueSecret: ["view=v"] }, /without --advertise-url/],
    [{ issueSecret: ["root=v"], advertiseUrl }, /one of admin/],
    [{ issueSecret: ["view=k"], keysSecret: "k", advertiseUrl }, /its own Secret/],
  ];
  for (const [flags, message] of cases) assert.throws(() => completeKeyOptions(flags), message);
});
