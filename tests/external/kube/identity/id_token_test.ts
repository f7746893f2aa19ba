/** Compares Convoy with a real kube-apiserver on ID tokens from an issuer on loopback. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { type AddressInfo, connect } from "node:net";
import { createOidcVerifier } from "../../../../apiserver/auth/tokens/oidc.ts";
import { silentLogger, systemClock } from "../../../../shared/base/runtime/mod.ts";
import { createKubeClient, kubeconfigFileTransport } from "../../../../shared/kube/client/mod.ts";
import { eventually } from "../../../support/base/mod.ts";
import {
  createSigningKey,
  type SigningKey,
  signToken,
  startIssuer,
  type TestIssuer,
} from "../../../support/base/oidc_issuer.ts";
import { startControlPlane } from "../control_plane.ts";
import type { UserInfo } from "./clients.ts";
import { ownControlPlane } from "../suite.ts";

/** The servers that accept a token. If only one does, the difference is documented. */
type Accepted = "both" | "neither" | "kube-apiserver" | "Convoy";
/** Tokens are created when they are sent, because some depend on the time. */
type Case = [accepted: Accepted, name: string, issuer: string, token: () => string];

const GOOGLE = "https://accounts.google.com";
const ALGORITHMS = ["RS", "PS", "ES"].flatMap((family) => [256, 384, 512].map((bits) => family + bits));
const now = () => Math.floor(Date.now() / 1000);

function listCases(server: TestIssuer): Case[] {
  const rsa = createSigningKey("rsa");
  const other = createSigningKey("other");
  const short = createSigningKey("short", 1024);
  const curves: Record<string, SigningKey> = Object.fromEntries(
    [["ES256", "P-256"], ["ES384", "P-384"], ["ES512", "P-521"]].map(([alg, c]) => [alg, createSigningKey(alg!, c)]),
  );
  const main = server.publish("/main", [rsa, short, ...Object.values(curves)].map(({ jwk }) => jwk));
  const email = server.publish("/email", [rsa.jwk]);
  const base = (iss: string) => ({ iss, aud: "convoy", sub: "u", email: "a@b", tenant: "t", exp: now() + 3600 });
  const claims = (accepted: Accepted, fields: object | (() => object), issuer = main): Case => {
    const read = () => typeof fields === "function" ? fields() : fields;
    const name = JSON.stringify(read(), (_, value) => value === undefined ? "(missing)" : value);
    return [accepted, name, issuer, () => signToken(rsa, { ...base(issuer), ...read() })];
  };
  const header = (accepted: Accepted, fields: object, key = rsa): Case => {
    const name = `the key ${key.jwk.kid} with the header ${JSON.stringify(fields)}`;
    return [accepted, name, main, () => signToken(key, base(main), fields)];
  };
  const edited = (accepted: Accepted, name: string, edit: (token: string) => string): Case => {
    return [accepted, name, main, () => edit(signToken(rsa, base(main)))];
  };
  let count = 0;
  const keySet = (accepted: Accepted, name: string, keys: unknown[], document?: object): Case => {
    const issuer = server.publish(`/set${count++}`, keys, document);
    return [accepted, name, issuer, () => signToken(rsa, base(issuer))];
  };
  const redirect = (from: string, location: string) => {
    server.routes.set(from, () => new Response(null, { status: 302, headers: { location } }));
    return server.url + from;
  };
  const distributed = (accepted: Accepted, name: string, body: () => string, fields: object = {}): Case => {
    const path = `/claims${count++}`;
    server.routes.set(path, ({ headers }) => {
      return headers.get("authorization") === "Bearer a" ? new Response(body()) : new Response("", { status: 401 });
    });
    const sources = { s: { endpoint: server.url + path, access_token: "a" } };
    const token = () =>
      signToken(rsa, { ...base(main), _claim_names: { groups: "s" }, _claim_sources: sources, ...fields });
    return [accepted, `distributed groups ${name}`, main, token];
  };
  const groupsToken = (fields: object = {}, key = rsa) => () =>
    signToken(key, { ...base(main), groups: ["far"], ...fields });
  const slash = server.publish("/slash/", [rsa.jwk]);
  const moved = `${server.url}/moved`;
  server.publish("/target", [rsa.jwk], { issuer: moved });
  redirect("/moved/.well-known/openid-configuration", "/target/.well-known/openid-configuration");
  server.publish("", [rsa.jwk], { issuer: GOOGLE, jwks_uri: `${server.url}/keys` });
  return [
    ...ALGORITHMS.map((alg) => header("both", { alg }, curves[alg])),
    ["kube-apiserver", "PS256 with a long salt", main, () => signToken(rsa, base(main), { alg: "PS256" }, 222)],
    header("kube-apiserver", {}, short),
    header("kube-apiserver", { typ: "logout+jwt" }),
    ...[{ kid: undefined }, { kid: "" }, { kid: null }, { typ: "at+jwt" }, { x5t: "a" }].map((h) => header("both", h)),
    ...[{ kid: "unknown" }, { kid: 1 }, { alg: "HS256" }, { alg: "none" }, { alg: "rs256" }, { alg: "ES256" }]
      .map((fields) => header("neither", fields)),
    header("neither", { crit: ["x"], x: 1 }),
    header("neither", { alg: "RS256" }, curves.ES256),
    header("neither", { kid: "rsa" }, other),
    header("neither", { kid: undefined, jwk: other.jwk }, other),
    edited("neither", "no signature", (token) => token.replace(/[^.]*$/, "")),
    edited("neither", "a fourth part", (token) => `${token}.a`),
    edited("neither", "a signature with other characters", (token) => `${token}!`),
    ...[["other", "convoy"], ["convoy", null]].map((aud) => claims("both", { aud, azp: "other" })),
    ...[undefined, null, "other", "Convoy", [], ["convoy", 1], "a convoy"].map((aud) => claims("neither", { aud })),
    ...[`${main}/`, main.toUpperCase(), [main], undefined].map((iss) => claims("neither", { iss })),
    claims("both", {}, slash),
    claims("neither", { iss: slash.slice(0, -1) }, slash),
    claims("both", {}, moved),
    claims("both", {}, GOOGLE),
    claims("both", { iss: "accounts.google.com" }, GOOGLE),
    claims("neither", { iss: main.replace("https://", "") }),
    ...[now() + 3600.5, String(now() + 3600), "4e9", now() * 1000].map((exp) => claims("both", { exp })),
    ...[undefined, null, 0, now() - 2, "", "soon", "0xFFFFFFFF", true, [4e9]].map((exp) => claims("neither", { exp })),
    ...[null, 0, String(now())].map((nbf) => claims("both", { nbf })),
    claims("both", () => ({ nbf: now() + 55 })),
    claims("Convoy", () => ({ nbf: now() + 120 })),
    claims("neither", () => ({ nbf: now() + 360 })),
    claims("neither", { nbf: "soon" }),
    ...[now() + 3600, String(now()), 1.5].map((iat) => claims("both", { iat })),
    ...[null, "today"].map((iat) => claims("neither", { iat })),
    ...["Zoë 李", "system:admin", "a b"].map((sub) => claims("both", { sub })),
    ...[undefined, 42, ["u"]].map((sub) => claims("neither", { sub })),
    ...["", null].map((sub) => claims("kube-apiserver", { sub })),
    ...[{ sub: undefined }, { sub: null }, { email_verified: true }].map((fields) => claims("both", fields, email)),
    ...[false, "true", null, 1].map((email_verified) => claims("neither", { email_verified }, email)),
    ...[{ sub: 42 }, { email: undefined }].map((fields) => claims("neither", fields, email)),
    claims("both", { email_verified: "no", nonce: null, auth_time: "x" }),
    ...[{ nonce: 1 }, { at_hash: {} }].map((fields) => claims("neither", fields)),
    ...[null, [], "one", "a,b", "", ["a", "a", ""], ["a", null]].map((groups) => claims("both", { groups })),
    ...[1, ["a", 1], { a: "b" }, [["a"]], true].map((groups) => claims("neither", { groups })),
    ...["id", "", 7, null].map((jti) => claims("both", { jti })),
    ...[undefined, "T", ["t"], null].map((tenant) => claims("neither", { tenant })),
    distributed("both", "from the issuer", groupsToken()),
    distributed("both", "from another issuer", groupsToken({ iss: email })),
    distributed("both", "and groups in the token", () => "", { groups: ["near"] }),
    distributed("both", "for another claim", () => "", { _claim_names: { address: "s" } }),
    distributed("both", "without an endpoint", () => "", { _claim_sources: { s: { JWT: "a.b.c" } } }),
    distributed("Convoy", "without their source", groupsToken(), { _claim_names: { groups: "missing" } }),
    distributed("Convoy", "in JSON", () => '{"value": ["far"]}'),
    distributed("Convoy", "that are missing", groupsToken({ groups: undefined })),
    distributed("Convoy", "for another audience", groupsToken({ aud: "other" })),
    distributed("Convoy", "that have expired", groupsToken({ exp: 1 })),
    distributed("Convoy", "with an unknown key", groupsToken({}, other)),
    claims("Convoy", { _claim_names: { groups: "s" }, _claim_sources: { s: { endpoint: `${server.url}/missing` } } }),
    keySet("kube-apiserver", "a key for another algorithm", [{ ...rsa.jwk, alg: "RS512" }]),
    keySet("kube-apiserver", "a key with an empty use", [{ ...rsa.jwk, use: "", alg: "" }]),
    keySet("kube-apiserver", "a key for encryption", [{ ...rsa.jwk, use: "enc" }]),
    keySet("kube-apiserver", "a key with key_ops", [{ ...rsa.jwk, key_ops: ["sign", "verify"] }]),
    keySet("both", "a modulus with a leading zero", [{ ...rsa.jwk, n: `AAAA${rsa.jwk.n}` }]),
    keySet("both", "two keys with one ID", [{ ...other.jwk, kid: "rsa" }, rsa.jwk]),
    keySet("both", "a symmetric key next to the key", [{ kty: "oct", kid: "rsa", k: "AAAA" }, rsa.jwk]),
    keySet("Convoy", "an unknown key type next to the key", [{ kty: "new" }, rsa.jwk]),
    keySet("neither", "a key without an ID", [{ ...rsa.jwk, kid: undefined }]),
    keySet("neither", "no keys", []),
    keySet("both", "keys behind a redirect", [], { jwks_uri: redirect("/redirect", `${main}/keys`) }),
    keySet("neither", "keys behind endless redirects", [], { jwks_uri: redirect("/loop", "/loop") }),
    keySet("both", "other advertised algorithms", [rsa.jwk], { id_token_signing_alg_values_supported: ["ES256"] }),
    keySet("neither", "another issuer in the discovery document", [rsa.jwk], { issuer: main }),
  ];
}

/** Starts a proxy that connects every tunnel to `port` on loopback, where Convoy then finds Google's issuer. */
async function startFixedProxy(port: number): Promise<{ url: string } & Disposable> {
  const proxy = createServer().on("connect", (_request, client) => {
    const server = connect(port, "127.0.0.1").on("error", () => client.destroy());
    client.on("error", () => server.destroy()).write("HTTP/1.1 200 OK\r\n\r\n");
    client.pipe(server).pipe(client);
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  return { url: `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`, [Symbol.dispose]: () => proxy.close() };
}

ownControlPlane.test("Convoy accepts the ID tokens that kube-apiserver accepts, as the same user, and rejects the others", async () => {
  await using cleanup = new AsyncDisposableStack();
  const server = cleanup.use(await startIssuer("accounts.google.com"));
  const proxy = cleanup.use(await startFixedProxy(server.port));
  const cases = listCases(server);
  const issuers = [...new Set(cases.map(([, , issuer]) => issuer))];
  const getUsernameClaim = (issuer: string) => issuer.endsWith("/email") ? "email" : "sub";
  const file = cleanup.adopt(await Deno.makeTempFile(), (file) => Deno.remove(file));
  const jwt = issuers.map((url) => ({
    issuer: {
      url,
      audiences: ["convoy"],
      certificateAuthority: server.ca,
      ...(url === GOOGLE && { discoveryURL: `${server.url}/.well-known/openid-configuration` }),
    },
    claimValidationRules: [{ claim: "tenant", requiredValue: "t" }],
    claimMappings: {
      username: { claim: getUsernameClaim(url), prefix: "u:" },
      groups: { claim: "groups", prefix: "g:" },
    },
  }));
  const config = { apiVersion: "apiserver.config.k8s.io/v1beta1", kind: "AuthenticationConfiguration", jwt };
  await Deno.writeTextFile(file, JSON.stringify(config));
  const plane = await startControlPlane({ controllers: false, apiServerFlags: [`--authentication-config=${file}`] });
  cleanup.defer(plane.stop);
  const client = cleanup.adopt(createKubeClient(await kubeconfigFileTransport(plane.kubeconfig)), (c) => c.close());
  const askKubernetes = async (token: string) =>
    (await client.raw<{ status: { authenticated?: boolean; user: UserInfo; error?: string } }>({
      method: "POST",
      path: "/apis/authentication.k8s.io/v1/tokenreviews",
      body: { apiVersion: "authentication.k8s.io/v1", kind: "TokenReview", spec: { token } },
    })).status;
  const verifiers = new Map(issuers.map((issuerUrl) => [
    issuerUrl,
    createOidcVerifier({
      issuerUrl,
      clientId: "convoy",
      usernameClaim: getUsernameClaim(issuerUrl),
      usernamePrefix: "u:",
      groupsClaim: "groups",
      groupsPrefix: "g:",
      requiredClaims: { tenant: "t" },
      signingAlgs: ALGORITHMS,
      caPem: server.ca,
      env: issuerUrl === GOOGLE ? { HTTPS_PROXY: proxy.url } : {},
      clock: systemClock,
      logger: silentLogger,
    }),
  ]));

  const differences: string[] = [];
  for (const [expected, name, issuer, createToken] of cases) {
    const token = createToken();
    // kube-apiserver contacts an issuer in the background.
    const review = await eventually(async () => {
      const status = await askKubernetes(token);
      return (expected === "neither" || !status.error?.includes("not initialized")) && status;
    }, { timeout: 60_000, every: 100, on: name }) as Awaited<ReturnType<typeof askKubernetes>>;
    const result = await verifiers.get(issuer)!.verify(token, []);
    const { username, groups = [], extra } = review.user;
    const theirs = review.authenticated && JSON.stringify([username, groups.slice(0, -1), extra]);
    const ours = result && "user" in result &&
      JSON.stringify([result.user.name, result.user.groups, result.user.extra]);
    const accepted = theirs ? ours ? "both" : "kube-apiserver" : ours ? "Convoy" : "neither";
    // Convoy accepts a token whose groups it cannot resolve, but must take none from it.
    if (accepted === "Convoy") assert.ok(!String(ours).includes("g:"), name);
    if (accepted === expected && (accepted !== "both" || theirs === ours)) continue;
    differences.push(`${name}: kube-apiserver ${theirs || review.error}, Convoy ${ours || JSON.stringify(result)}`);
  }
  assert.equal(differences.join("\n"), "");
});
