import assert from "node:assert/strict";
import { createHmac } from "node:crypto";
import { createServer, type Server } from "node:https";
import { exportJWK, exportSPKI, generateKeyPair, SignJWT } from "jose";
import { FakeClock } from "../../../tests/support/base/fake_clock.ts";
import { createSigningKey, signToken, startIssuer } from "../../../tests/support/base/oidc_issuer.ts";
import { startProxy } from "../../../tests/support/base/proxies.ts";
import { silentLogger, systemClock } from "../../../shared/base/runtime/mod.ts";
import { generateCertificates } from "../../serving/mod.ts";
import { createOidcVerifier, type OidcOptions } from "./oidc.ts";

/** A fake OIDC issuer that serves HTTPS on the loopback interface. */
class Issuer {
  keys: { kid: string; alg: string; privateKey: CryptoKey; publicKey: CryptoKey }[] = [];
  requests = 0;
  down = false;
  /** The headers of the response while the issuer is down. */
  downHeaders: Record<string, string> = {};
  /** When true, the issuer starts each response but never finishes it. */
  stalls = false;
  #server!: Server;
  url = "";
  caPem = "";
  async start(): Promise<void> {
    const certificates = await generateCertificates(["localhost", "issuer.localhost", "127.0.0.1"], systemClock);
    this.caPem = certificates.caPem;
    const { keyPem, certPem } = certificates.server;
    this.#server = createServer({ key: keyPem, cert: certPem }, async (request, response) => {
      this.requests++;
      if (this.down) return void response.writeHead(503, this.downHeaders).end();
      if (this.stalls) return void response.writeHead(200, { "content-type": "application/json" }).write("{");
      const body = request.url === "/keys"
        ? {
          keys: await Promise.all(
            this.keys.map(async ({ kid, alg, publicKey }) => ({ ...await exportJWK(publicKey), kid, alg })),
          ),
        }
        : { issuer: this.url, jwks_uri: `${this.url}/keys` };
      response.writeHead(200, { "content-type": "application/json" }).end(JSON.stringify(body));
    });
    await new Promise<void>((resolve) => this.#server.listen(0, "127.0.0.1", () => resolve()));
    this.url = `https://localhost:${(this.#server.address() as { port: number }).port}`;
  }
  async addKey(kid: string, alg = "RS256"): Promise<void> {
    this.keys.push({ kid, alg, ...await generateKeyPair(alg, { extractable: true }) as CryptoKeyPair });
  }
  token(
    claims: Record<string, unknown>,
    options: { kid?: string; aud?: string; iss?: string; exp?: number; nbf?: number; now: number },
  ): Promise<string> {
    const key = this.keys.find((k) => k.kid === options.kid) ?? this.keys[0]!;
    const now = Math.floor(options.now / 1000);
    return new SignJWT(claims).setProtectedHeader({ alg: key.alg, kid: key.kid }).setIssuer(options.iss ?? this.url)
      .setAudience(options.aud ?? "convoy").setExpirationTime(options.exp ?? now + 60).setNotBefore(options.nbf ?? now)
      .sign(
        key.privateKey,
      );
  }
  close(): Promise<void> {
    this.#server.closeAllConnections();
    return new Promise((resolve) => this.#server.close(() => resolve()));
  }
}

async function withIssuer(
  run: (
    issuer: Issuer,
    clock: FakeClock,
    createCheck: (options?: Partial<OidcOptions>) => (token: string) => Promise<string>,
  ) => Promise<void>,
) {
  const issuer = new Issuer();
  await issuer.start();
  await issuer.addKey("one");
  const clock = new FakeClock();
  const createCheck = (options: Partial<OidcOptions> = {}) => {
    const verifier = createOidcVerifier({
      issuerUrl: issuer.url,
      clientId: "convoy",
      caPem: issuer.caPem,
      clock,
      logger: silentLogger,
      ...options,
    });
    return async (token: string) => {
      const result = await verifier.verify(token, ["convoy"]);
      if (!result) return "unrecognized";
      return "error" in result ? result.error : [result.user.name, ...result.user.groups].join(" ");
    };
  };
  try {
    await run(issuer, clock, createCheck);
  } finally {
    await issuer.close();
  }
}

Deno.test("createOidcVerifier: maps claims to a user and groups with kube-apiserver's prefix rules", () =>
  withIssuer(async (issuer, clock, createCheck) => {
    const now = clock.now();
    const claims = { sub: "42", email: "a@b", groups: ["dev", "ops"], email_verified: true };
    const token = await issuer.token(claims, { now });
    assert.equal(await createCheck()(token), `${issuer.url}#42`);
    assert.equal(await createCheck({ usernameClaim: "email", groupsClaim: "groups" })(token), "a@b dev ops");
    assert.equal(await createCheck({ usernamePrefix: "-" })(token), "42");
    assert.equal(
      await createCheck({ usernamePrefix: "oidc:", groupsClaim: "groups", groupsPrefix: "g:" })(token),
      "oidc:42 g:dev g:ops",
    );
    const unverified = await issuer.token({ ...claims, email_verified: false, groups: "one" }, { now });
    assert.match(await createCheck({ usernameClaim: "email" })(unverified), /email not verified/);
    assert.equal(await createCheck({ usernamePrefix: "-", groupsClaim: "groups" })(unverified), "42 one");
    assert.match(await createCheck({ usernameClaim: "nope" })(token), /claim not present/);
    assert.match(await createCheck({ requiredClaims: { hd: "corp" } })(token), /required claim hd/);
    assert.equal(await createCheck({ requiredClaims: { email: "a@b" }, usernamePrefix: "-" })(token), "42");
  }));

Deno.test("createOidcVerifier: rejects an invalid audience, issuer, validity period, signature or algorithm", () =>
  withIssuer(async (issuer, clock, createCheck) => {
    const check = createCheck({ usernamePrefix: "-" });
    const now = clock.now();
    const seconds = Math.floor(now / 1000);
    assert.equal(await check(await issuer.token({ sub: "u" }, { now })), "u");
    assert.match(
      await check(await issuer.token({ sub: "u" }, { now, aud: "other" })),
      /^oidc: verify token: .*"aud" claim/,
    );
    assert.equal(await check(await issuer.token({ sub: "u" }, { now, iss: "https://elsewhere" })), "unrecognized");
    assert.equal(await check("no.jwt.at-all"), "unrecognized");
    assert.match(await check(await issuer.token({ sub: "u" }, { now, exp: seconds - 1 })), /token has expired/);
    assert.match(await check(await issuer.token({ sub: "u" }, { now, nbf: seconds + 302 })), /^oidc: verify token/);
    assert.equal(
      await check(await issuer.token({ sub: "u" }, { now, nbf: seconds + 300 })),
      "u",
      "clock skew within the leeway must be accepted",
    );
    const [head, body, signature] = (await issuer.token({ sub: "u" }, { now })).split(".");
    const b64 = (value: unknown) =>
      btoa(JSON.stringify(value)).replace(/=+$/, "").replaceAll("+", "-").replaceAll("/", "_");
    assert.match(await check(`${b64({ alg: "none", kid: "one" })}.${body}.`), /^oidc: verify token/);
    // A token signed with the public key as an HMAC secret must be rejected.
    const spki = await exportSPKI(issuer.keys[0]!.publicKey);
    const hs = `${b64({ alg: "HS256", kid: "one" })}.${body}`;
    assert.match(
      await check(`${hs}.${createHmac("sha256", spki).update(hs).digest("base64url")}`),
      /^oidc: verify token/,
    );
    const other = b64({ ...JSON.parse(atob(body!.replaceAll("-", "+").replaceAll("_", "/"))), sub: "root" });
    assert.match(await check(`${head}.${other}.${signature}`), /^oidc: verify token/);
    await issuer.addKey("ec", "ES256");
    await clock.advance(600_000);
    const later = clock.now();
    assert.match(await check(await issuer.token({ sub: "u" }, { now: later, kid: "ec" })), /^oidc: verify token/);
    assert.equal(
      await createCheck({ usernamePrefix: "-", signingAlgs: ["RS256", "ES256"] })(
        await issuer.token({ sub: "u" }, { now: later, kid: "ec" }),
      ),
      "u",
    );
    assert.throws(() => createCheck({ signingAlgs: ["HS256"] }), /Cannot use --oidc-signing-algs "HS256"/);
    assert.throws(() => createCheck({ issuerUrl: "http://x" }), /https/);
  }));

Deno.test("createOidcVerifier: follows key rotation, rate-limits fetches and recovers from issuer outages", () =>
  withIssuer(async (issuer, clock, createCheck) => {
    issuer.down = true;
    const check = createCheck({ usernamePrefix: "-" });
    const token = () => issuer.token({ sub: "u" }, { now: clock.now() });
    assert.match(await check(await token()), /keys are unavailable/);
    issuer.down = false;
    assert.match(await check(await token()), /keys are unavailable/, "a failed fetch must not be retried immediately");
    await clock.advance(10_000);
    assert.equal(await check(await token()), "u");
    await clock.advance(10_000);
    issuer.keys = [];
    await issuer.addKey("two");
    assert.equal(await check(await token()), "u", "an unknown key must trigger a fetch");
    issuer.keys = [];
    await issuer.addKey("three");
    const requests = issuer.requests;
    for (let i = 0; i < 20; i++) assert.match(await check(await token()), /^oidc: verify token/);
    assert.equal(issuer.requests, requests, "fetches for unknown keys must be rate-limited");
    issuer.down = true;
    issuer.keys = [];
    await clock.advance(10_000);
    await issuer.addKey("four");
    assert.match(await check(await token()), /keys are unavailable/);
  }));

Deno.test("createOidcVerifier: times out a stalled response and fetches the keys again", () =>
  withIssuer(async (issuer, clock, createCheck) => {
    const check = createCheck({ usernamePrefix: "-" });
    const token = () => issuer.token({ sub: "u" }, { now: clock.now() });
    issuer.stalls = true;
    const waiting = check(await token());
    while (issuer.requests === 0) await new Promise((resolve) => setTimeout(resolve, 1));
    await clock.advance(10_000);
    assert.match(await waiting, /keys are unavailable/);
    issuer.stalls = false;
    await clock.advance(10_000);
    assert.equal(await check(await token()), "u");
    // New keys are still fetched after the clock is set back by a day.
    issuer.keys = [];
    await issuer.addKey("new");
    clock.shiftWallClock(-86_400_000);
    await clock.advance(10_000);
    assert.equal(await check(await token()), "u");
  }));

Deno.test("createOidcVerifier: tries every key for a token without a key ID", () =>
  withIssuer(async (issuer, clock, createCheck) => {
    await issuer.addKey("two");
    const check = createCheck({ usernamePrefix: "-" });
    const now = Math.floor(clock.now() / 1000);
    const signWithoutKid = (key: CryptoKey) =>
      new SignJWT({ sub: "u" }).setProtectedHeader({ alg: "RS256" }).setIssuer(issuer.url).setAudience("convoy")
        .setExpirationTime(now + 60).sign(key);
    assert.equal(await check(await signWithoutKid(issuer.keys[0]!.privateKey)), "u");
    assert.equal(await check(await signWithoutKid(issuer.keys[1]!.privateKey)), "u");
    const other = await generateKeyPair("RS256") as CryptoKeyPair;
    assert.match(await check(await signWithoutKid(other.privateKey)), /no key of the issuer matches the signature/);
  }));

Deno.test("createOidcVerifier: follows a key rotation that keeps the key ID", () =>
  withIssuer(async (issuer, clock, createCheck) => {
    const check = createCheck({ usernamePrefix: "-" });
    const old = await issuer.token({ sub: "u" }, { now: clock.now() });
    assert.equal(await check(old), "u");
    issuer.keys = [];
    await issuer.addKey("one");
    await clock.advance(10_000);
    assert.equal(await check(await issuer.token({ sub: "u" }, { now: clock.now() })), "u");
    assert.match(await check(old), /no key of the issuer matches/);
  }));

Deno.test("createOidcVerifier: waits as long as the issuer's Retry-After requests", () =>
  withIssuer(async (issuer, clock, createCheck) => {
    const check = createCheck({ usernamePrefix: "-" });
    const login = async () => await check(await issuer.token({ sub: "a" }, { now: clock.now() }));
    Object.assign(issuer, { down: true, downHeaders: { "retry-after": "120" } });
    assert.match(await login(), /unavailable/);
    issuer.down = false;
    await clock.advance(119_000);
    assert.match(await login(), /unavailable/);
    await clock.advance(1000);
    assert.equal(await login(), "a");
  }));

Deno.test("createOidcVerifier: reaches the issuer through HTTPS_PROXY", () =>
  withIssuer(async (issuer, clock, createCheck) => {
    await using proxy = await startProxy("http");
    issuer.url = issuer.url.replace("localhost", "issuer.localhost");
    const check = createCheck({ usernamePrefix: "-", env: { HTTPS_PROXY: proxy.url } });
    assert.equal(await check(await issuer.token({ sub: "a" }, { now: clock.now() })), "a");
    assert.equal(proxy.targets.length, 2);
  }));

Deno.test("createOidcVerifier: rejects weak keys, keys for another purpose and logout tokens, and says why", async () => {
  await using server = await startIssuer();
  const rsa = createSigningKey("rsa");
  const logout = { "http://schemas.openid.net/event/backchannel-logout": {} };
  const cases = [
    { expected: /^ann$/, jwk: { use: "sig", alg: "RS256", key_ops: ["verify"] }, header: { typ: "JWT" } },
    { expected: /^ann$/, jwk: { n: `AAAA${rsa.jwk.n}` }, header: { kid: undefined }, claims: { events: ["party"] } },
    { expected: /^ann$/, key: createSigningKey("ec", "P-521"), header: { alg: "ES512" } },
    { expected: /^ann$/, header: { alg: "PS256" } },
    { expected: /no key of the issuer matches/, header: { alg: "PS256" }, salt: 222 },
    { expected: /key cannot be used: .*2048 bits/, key: createSigningKey("short", 1024) },
    { expected: /key cannot be used: .*"use"/, jwk: { use: "enc" } },
    { expected: /key cannot be used: .*"use"/, jwk: { use: "" } },
    { expected: /key cannot be used: .*"alg"/, jwk: { alg: "RS512" } },
    { expected: /key cannot be used: .*"key_ops"/, jwk: { key_ops: ["encrypt"] } },
    { expected: /key cannot be used/, jwk: { key_ops: ["sign", "verify"] } },
    { expected: /logout token/, header: { typ: "application/Logout+JWT" } },
    { expected: /logout token/, claims: { events: logout } },
  ];
  for (const { expected, key = rsa, jwk, header, claims, salt } of cases) {
    const issuerUrl = server.publish("", [{ ...rsa.jwk, kid: "other", use: "enc" }, { ...key.jwk, ...jwk }]);
    const options = { issuerUrl, clientId: "convoy", usernamePrefix: "-", signingAlgs: ["RS256", "PS256", "ES512"] };
    const verifier = createOidcVerifier({ ...options, caPem: server.ca, clock: systemClock, logger: silentLogger });
    const token = signToken(key, { iss: issuerUrl, aud: "convoy", sub: "ann", exp: 4e9, ...claims }, header, salt);
    const result = (await verifier.verify(token, []))!;
    assert.match("error" in result ? result.error : result.user.name, expected);
  }
});
