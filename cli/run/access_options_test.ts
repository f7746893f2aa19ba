import assert from "node:assert/strict";
import { Command } from "commander";
import { type AccessFlags, addAccessFlags, completeAccessOptions } from "./access_options.ts";
import { UsageError } from "../common/output.ts";

const parse = (...args: string[]) =>
  completeAccessOptions(addAccessFlags(new Command()).parse(args, { from: "user" }).opts<AccessFlags>(), true);

Deno.test("completeAccessOptions() converts kube-apiserver style flags to server options", () => {
  assert.deepEqual(parse(), { tls: {}, tokens: {}, limits: {} });
  const options = parse(
    "--tls-cert-file=c",
    "--tls-private-key-file=k",
    "--client-ca-file=ca",
    "--service-account-signing-key-file=s",
    "--service-account-key-file=a",
    "--service-account-key-file=b",
    "--api-audiences=x, y",
    "--oidc-issuer-url=https://i",
    "--oidc-client-id=convoy",
    "--oidc-required-claim=hd=corp=x",
    "--oidc-signing-algs=RS256,ES256",
    "--oidc-username-prefix=-",
    "--oidc-client-secret-file=secret",
    "--oidc-extra-scope=offline_access",
    "--oidc-scopes=openid, email roles",
    "--max-logs=9",
    "--max-logs-per-user=3",
    "--audit-log-path=-",
    "--audit-log-maxage=0",
    "--max-requests-inflight=7",
    "--anonymous-auth",
  );
  assert.deepEqual(options, {
    tls: { certFile: "c", keyFile: "k", clientCaFile: "ca" },
    tokens: {
      signingKeyFile: "s",
      keyFiles: ["a", "b"],
      audiences: ["x", "y"],
      oidc: {
        issuerUrl: "https://i",
        clientId: "convoy",
        usernamePrefix: "-",
        clientSecretFile: "secret",
        extraScopes: ["offline_access"],
        scopes: ["openid", "email", "roles"],
        requiredClaims: { hd: "corp=x" },
        signingAlgs: ["RS256", "ES256"],
      },
    },
    audit: { path: "-", maxAgeDays: 0 },
    limits: { inFlight: 7, logs: 9, logsPerUser: 3 },
    anonymousAuth: true,
  });
});

Deno.test("completeAccessOptions() names the invalid flag", () => {
  const assertInvalid = (args: string[], message: RegExp) =>
    assert.throws(() => parse(...args), (e) => e instanceof UsageError && message.test(e.message));
  assertInvalid(["--oidc-client-id=x"], /--oidc-client-id without --oidc-issuer-url/);
  assertInvalid(["--audit-policy-file=x"], /--audit-policy-file without --audit-log-path/);
  assertInvalid(["--oidc-issuer-url=https://i", "--oidc-scopes=email"], /--oidc-scopes must include openid/);
  assertInvalid(["--max-watches=none"], /--max-watches takes an integer of at least 1/);
  assertInvalid(["--oidc-issuer-url=https://i", "--oidc-required-claim=x"], /CLAIM=VALUE/);
  const flags = addAccessFlags(new Command()).parse(["--anonymous-auth"], { from: "user" }).opts<AccessFlags>();
  assert.throws(() => completeAccessOptions(flags, false), /--anonymous-auth without the apiserver role/);
});
