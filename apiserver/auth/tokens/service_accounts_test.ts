import assert from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { join } from "node:path";
import { decodeJwt, decodeProtectedHeader, SignJWT } from "jose";
import { FakeClock } from "../../../tests/support/base/fake_clock.ts";
import { silentLogger } from "../../../shared/base/runtime/mod.ts";
import { servedKinds } from "../../served_kinds.ts";
import { withTempDir } from "../../../tests/support/apiserver/server.ts";
import { type AccessFixture, withAccess } from "../../../tests/support/apiserver/auth.ts";
import { loadFileKeys, openGeneratedKeys, type TokenKeys } from "./keys.ts";
import { createServiceAccountTokens, type ServiceAccountTokens } from "./service_accounts.ts";

const ACCOUNTS = "/api/v1/namespaces/default/serviceaccounts";
const DAY = 86_400_000;

async function withTokens(
  run: (fixture: AccessFixture, tokens: ServiceAccountTokens, clock: FakeClock) => Promise<void>,
  keys?: (clock: FakeClock) => Promise<TokenKeys>,
) {
  const clock = new FakeClock();
  const tokenKeys = await (keys?.(clock) ?? openGeneratedKeys({ maxTokenMs: DAY, clock }));
  let tokens!: ServiceAccountTokens;
  await withAccess((fixture) => run(fixture, tokens, clock), {
    kinds(storage) {
      tokens = createServiceAccountTokens({
        storage,
        keys: tokenKeys,
        issuer: "https://i",
        audiences: ["convoy"],
        maxSeconds: 86_400,
        clock,
      });
      return servedKinds(tokens.action);
    },
    verifier: { verify: (token, audiences) => tokens.verifier.verify(token, audiences) },
  });
}

Deno.test("serviceaccounts/token: issues standard claims and checks expiry, audience and the account's UID", () =>
  withTokens(async ({ post, send, remove }, { verifier }, clock) => {
    const account = await post(ACCOUNTS, { metadata: { name: "bot" } });
    const response = await send("POST", `${ACCOUNTS}/bot/token`, { spec: { expirationSeconds: 600 } });
    assert.equal(response.status, 201);
    const { token, expirationTimestamp } = response.body["status"] as { token: string; expirationTimestamp: string };
    assert.equal(Date.parse(expirationTimestamp), clock.now() + 600_000);
    const claims = decodeJwt(token);
    assert.deepEqual([claims.iss, claims.sub, claims.aud], ["https://i", "system:serviceaccount:default:bot", [
      "convoy",
    ]]);
    assert.deepEqual(claims["kubernetes.io"], {
      namespace: "default",
      serviceaccount: { name: "bot", uid: account.metadata.uid },
    });
    const verify = async (audience = "convoy", t = token) => {
      const result = await verifier.verify(t, [audience]);
      return result && "user" in result ? result.user.name : result?.error;
    };
    assert.equal(await verify(), "system:serviceaccount:default:bot");
    assert.match(String(await verify("other")), /audiences/);
    const review = await send("POST", "/apis/authentication.k8s.io/v1/tokenreviews", { spec: { token } });
    assert.deepEqual((review.body["status"] as { user: { groups: string[] } }).user.groups, [
      "system:serviceaccounts",
      "system:serviceaccounts:default",
      "system:authenticated",
    ]);
    const [head, body] = token.split(".");
    assert.match(String(await verify("convoy", `${head}.${body}.AAAA`)), /not valid/);
    await clock.advance(600_000);
    assert.match(String(await verify()), /expired/);
    const second = (await send("POST", `${ACCOUNTS}/bot/token`, { spec: {} })).body["status"] as { token: string };
    await remove(`${ACCOUNTS}/bot`);
    assert.match(String(await verify("convoy", second.token)), /has been deleted/);
    await post(ACCOUNTS, { metadata: { name: "bot" } });
    assert.match(
      String(await verify("convoy", second.token)),
      /has been deleted/,
      "recreating the ServiceAccount must not make its old tokens valid",
    );
  }));

Deno.test("serviceaccounts/token: rejects invalid requests as kube-apiserver does", () =>
  withTokens(async ({ post, send }) => {
    await post(ACCOUNTS, { metadata: { name: "bot" } });
    const requestToken = async (body: object, name = "bot") => {
      const response = await send("POST", `${ACCOUNTS}/${name}/token`, body);
      return `${response.status} ${String(response.body["message"])}`;
    };
    assert.equal(await requestToken({}, "nope"), '404 serviceaccounts "nope" not found');
    assert.equal(
      await requestToken({ spec: { expirationSeconds: 5 } }),
      '422 TokenRequest.authentication.k8s.io "" is invalid: spec.expirationSeconds: Invalid value: 5: may not specify a duration less than 10 minutes',
    );
    assert.match(
      await requestToken({ spec: { expirationSeconds: "abc" } }),
      /^400 spec.expirationSeconds must be an integer/,
    );
    assert.match(await requestToken({ spec: { expirationSeconds: 600.5 } }), /^400 /);
    assert.match(
      await requestToken({ metadata: { uid: "x" } }),
      /^409 .*does not match the UID of the service account/,
    );
    assert.match(
      await requestToken({ spec: { boundObjectRef: { kind: "Pod", apiVersion: "v1", name: "p" } } }),
      /^400 cannot bind token/,
    );
    await post("/api/v1/namespaces/default/secrets", { metadata: { name: "s" } });
    assert.match(
      await requestToken({ spec: { boundObjectRef: { kind: "Secret", apiVersion: "v1", name: "s" } } }),
      /^201/,
    );
    const denied = await send("POST", `${ACCOUNTS}/bot/token`, {}, { name: "ann", groups: [] });
    assert.equal(
      denied.body["message"],
      'serviceaccounts "bot" is forbidden: User "ann" cannot create resource "serviceaccounts/token" in API group "" in the namespace "default"',
    );
  }));

Deno.test("openGeneratedKeys: rotates after 90 days and accepts the old key until its last token expires", () =>
  withTempDir(async (folder) => {
    const clock = new FakeClock();
    const keys = await openGeneratedKeys({ folder, maxTokenMs: DAY, clock });
    const first = (await keys.current()).signing.kid;
    assert.equal((await Deno.stat(join(folder, "service-account-keys.json"))).mode! & 0o777, 0o600);
    assert.equal((await (await openGeneratedKeys({ folder, maxTokenMs: DAY, clock })).current()).signing.kid, first);
    await clock.advance(90 * DAY);
    const rotated = await keys.current();
    assert.notEqual(rotated.signing.kid, first);
    assert.deepEqual(rotated.verifying.map((k) => k.kid), [rotated.signing.kid, first]);
    await clock.advance(DAY + 1);
    assert.deepEqual((await keys.current()).verifying.map((k) => k.kid), [rotated.signing.kid]);
    await Deno.writeTextFile(join(folder, "service-account-keys.json"), "{");
    await assert.rejects(openGeneratedKeys({ folder, maxTokenMs: DAY, clock }), /Cannot use the keys in .*damaged/);
  }));

Deno.test("loadFileKeys: loads RSA and EC keys with stable IDs, reloads changes and ignores an invalid file", () =>
  withTempDir(async (folder) => {
    const clock = new FakeClock();
    const [signingFile, extra] = [join(folder, "sign.pem"), join(folder, "more.pem")];
    const rsa = generateKeyPairSync("rsa", { modulusLength: 2048 });
    const ec = generateKeyPairSync("ec", { namedCurve: "P-384" });
    const pem = (key: typeof rsa.privateKey) => key.export({ type: "pkcs8", format: "pem" }) as string;
    await Deno.writeTextFile(signingFile, pem(rsa.privateKey));
    await Deno.writeTextFile(extra, ec.publicKey.export({ type: "spki", format: "pem" }) as string);
    const open = () => loadFileKeys({ signingFile, keyFiles: [extra], clock, logger: silentLogger });
    const [a, b] = [await open(), await open()];
    await withTokens(async ({ post, send }, { verifier }) => {
      await post(ACCOUNTS, { metadata: { name: "bot" } });
      const { token } = (await send("POST", `${ACCOUNTS}/bot/token`, {})).body["status"] as { token: string };
      assert.equal(decodeProtectedHeader(token).alg, "RS256");
      assert.equal(decodeProtectedHeader(token).kid, (await b.current()).signing.kid);
      assert.ok("user" in (await verifier.verify(token, ["convoy"]))!);
    }, () => Promise.resolve(a));
    assert.deepEqual((await a.current()).verifying.map((k) => k.alg), ["RS256", "ES384"]);
    await Deno.writeTextFile(signingFile, "broken");
    await clock.advance(5_000);
    assert.equal((await a.current()).signing.alg, "RS256");
    await Deno.writeTextFile(signingFile, pem(ec.privateKey));
    await clock.advance(5_000);
    assert.equal((await a.current()).signing.alg, "ES384");
    await Deno.writeTextFile(signingFile, ec.publicKey.export({ type: "spki", format: "pem" }) as string);
    await assert.rejects(open(), /signing requires a private key, but this is a public key/);
  }));

Deno.test("serviceaccounts/token: allows 60 seconds of clock skew and 60 seconds after the account starts terminating", () =>
  withTokens(async ({ post, send, storage }, { verifier }, clock) => {
    await post(ACCOUNTS, { metadata: { name: "bot" } });
    const response = await send("POST", `${ACCOUNTS}/bot/token`, { spec: { expirationSeconds: 600 } });
    const { token } = response.body["status"] as { token: string };
    const verify = async () => "user" in (await verifier.verify(token, ["convoy"]))!;
    await clock.advance(-59_000);
    assert.equal(await verify(), true);
    await clock.advance(-2_000);
    assert.equal(await verify(), false);
    await clock.advance(61_000);
    const key = "/core/serviceaccounts/default/bot";
    const stored = (await storage.get(key))!;
    const object = JSON.parse(stored.value);
    object.metadata.deletionTimestamp = new Date(clock.now()).toISOString();
    object.metadata.finalizers = ["a.b/hold"];
    await storage.update(key, JSON.stringify(object), stored.revision);
    await clock.advance(59_000);
    assert.equal(await verify(), true);
    await clock.advance(1_000);
    assert.equal(await verify(), false);
  }));

Deno.test("serviceaccounts/token: rejects a correctly signed token that is bound to a Pod or Node", async () => {
  let tokenKeys!: TokenKeys;
  await withTokens(async ({ post }, { verifier }, clock) => {
    const { metadata: { uid } } = await post(ACCOUNTS, { metadata: { name: "bot" } });
    const { signing } = await tokenKeys.current();
    const verify = async (extra: object) => {
      const claims = { namespace: "default", serviceaccount: { name: "bot", uid }, ...extra };
      const now = Math.floor(clock.now() / 1000);
      const token = await new SignJWT({ "kubernetes.io": claims }).setProtectedHeader({
        alg: signing.alg,
        kid: signing.kid,
      })
        .setIssuer("https://i").setSubject("system:serviceaccount:default:bot").setAudience("convoy")
        .setNotBefore(now).setExpirationTime(now + 600).sign(signing.key);
      return "user" in (await verifier.verify(token, ["convoy"]))!;
    };
    assert.equal(await verify({}), true);
    for (const kind of ["pod", "node"]) assert.equal(await verify({ [kind]: { name: "p", uid: "1" } }), false, kind);
  }, async (clock) => tokenKeys = await openGeneratedKeys({ maxTokenMs: DAY, clock }));
});

Deno.test("openGeneratedKeys: keeps the old key and retries when a new key cannot be saved", () =>
  withTempDir(async (parent) => {
    const clock = new FakeClock();
    const folder = join(parent, "pki");
    const keys = await openGeneratedKeys({ folder, maxTokenMs: DAY, clock });
    const first = (await keys.current()).signing.kid;
    await Deno.rename(folder, join(parent, "away"));
    await Deno.writeTextFile(folder, "no folder");
    await clock.advance(90 * DAY);
    assert.equal((await keys.current()).signing.kid, first);
    await Deno.remove(folder);
    await Deno.rename(join(parent, "away"), folder);
    assert.equal((await keys.current()).signing.kid, first, "rotation must not be retried on every request");
    await clock.advance(5_000);
    assert.notEqual((await keys.current()).signing.kid, first);
  }));
