/** Tests the listener of --ui-listen and the OIDC relay without a browser. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { request } from "node:http";
import { text as readText } from "node:stream/consumers";
import { inspect } from "node:util";
import { startApiServer } from "../../../apiserver/mod.ts";
import type { LiveTree } from "../../../shared/api/live/mod.ts";
import { createKubeClient, kubeconfigTransport, TransportError } from "../../../shared/kube/client/mod.ts";
import { kubeconfigText } from "../kube/control_plane.ts";
import { withServer, withTempDir } from "../../support/apiserver/server.ts";
import { captureLogger } from "../../support/base/capture_logger.ts";
import { eventually } from "../../support/base/mod.ts";
import { freePort } from "../../support/base/ports.ts";
import { followLog } from "../../harness/fixtures/followed_log.ts";
import { deployment } from "../../harness/manifests.ts";
import { startSystem } from "../../harness/system.ts";
import { CLIENT_SECRET, startIssuer } from "../../support/ui/issuer.ts";

const LIST = "/apis/convoy.kumodo.io/v1alpha1/namespaces/default/releases";

Deno.test("the shared UI's listener", (t) =>
  withTempDir(async (dir) => {
    await using issuer = await startIssuer(dir);
    issuer.groups = { ann: ["convoy:view", "system:masters"] };
    const { url: issuerUrl, caFile, clientSecretFile } = issuer;
    const claims = { usernamePrefix: "-", groupsClaim: "groups" };
    const oidc = { issuerUrl, clientId: "confidential", caFile, clientSecretFile, ...claims };
    const logger = captureLogger();
    const tokenFile = `${dir}/tokens.csv`;
    const admin = { authorization: "Bearer a-static-token-for-the-test" };
    await Deno.writeTextFile(tokenFile, "a-static-token-for-the-test,root,1,system:masters\n");
    await withServer({ uiListen: "127.0.0.1:0", tokenFile, tokens: { oidc }, logger }, async (server) => {
      const origin = server.uiUrl!;
      issuer.register(origin);
      /** Sends the path as it is written. */
      async function send(line: string, headers: Record<string, string> = {}, body?: string) {
        const [method, path] = line.split(" ");
        const [response] = await once(request(origin, { method, path, headers, agent: false }).end(body), "response");
        return { status: response.statusCode, headers: response.headers, text: await readText(response) };
      }
      const refresh = (token: string) =>
        send("POST /ui/oidc/token", {}, `grant_type=refresh_token&refresh_token=${token}`);

      await t.step("serves only the UI's requests, even to an administrator", async () => {
        assert.match((await send("GET /")).text, /<title>Convoy/);
        assert.equal((await send(`GET ${LIST}`)).status, 401);
        assert.equal((await send(`GET ${LIST}`, admin)).headers["x-accel-buffering"], "no");
        assert.equal((await send(`GET ${LIST}`, { ...admin, "sec-fetch-site": "same-site" })).status, 403);
        assert.equal((await send(`GET ${LIST}`, { ...admin, "impersonate-user": "ann" })).status, 403);
        const unused = [
          "GET /api/v1/secrets",
          "GET /api/v1/secrets/../events",
          "GET /metrics",
          "POST /hook/token",
          `GET ${LIST}/web/render`,
          `GET ${LIST}/web/render/../diff`,
          `DELETE ${LIST}/web`,
        ];
        for (const line of unused) assert.equal((await send(line, admin)).status, 403, line);
      });

      await t.step("the issuer cannot name a system user or group", async () => {
        const signIn = async (user: string) => ({ authorization: `Bearer ${await issuer.fetchIdToken(origin, user)}` });
        const review = (headers: Record<string, string>) =>
          send("POST /apis/authentication.k8s.io/v1/selfsubjectreviews", {
            ...headers,
            "content-type": "application/json",
          }, JSON.stringify({ apiVersion: "authentication.k8s.io/v1", kind: "SelfSubjectReview" }));
        const { userInfo } = JSON.parse((await review(await signIn("ann"))).text).status;
        assert.deepEqual([userInfo.username, userInfo.groups], ["ann", ["convoy:view", "system:authenticated"]]);
        assert.equal((await review(await signIn("system:convoy:controller-manager"))).status, 401);
      });

      await t.step("relays no other grant, and no credential reaches an error or the log", async () => {
        const other = await send("POST /ui/oidc/token", {}, "grant_type=client_credentials");
        assert.deepEqual([other.status, JSON.parse(other.text).error], [400, "unsupported_grant_type"]);
        issuer.alter = (response) => response.body["error_description"] = `Bad my-token for ${CLIENT_SECRET}`;
        assert.equal(JSON.parse((await refresh("my-token")).text).error_description, "Bad [redacted] for [redacted]");
        issuer.alter = (response) => Object.assign(response, { status: 200, body: "my-token" });
        assert.equal((await refresh("my-token")).status, 502);
        issuer.alter = () => {};
        await Deno.writeTextFile(clientSecretFile, "outdated-secret");
        assert.equal(JSON.parse((await refresh("my-token")).text).error, "invalid_client");
        const log = inspect(logger.lines, { depth: 9 });
        assert.match(log, /rejected the client/);
        const secrets = [CLIENT_SECRET, "outdated-secret", "my-token", ...issuer.tokens];
        assert.deepEqual(secrets.filter((secret) => log.includes(secret)), []);
      });

      await t.step("a port in use or an empty secret stops the start", async () => {
        await assert.rejects(startApiServer({ uiListen: new URL(origin).host }), /Cannot listen on 127.0.0.1:/);
        await Deno.writeTextFile(clientSecretFile, "\n");
        await assert.rejects(startApiServer({ tokens: { oidc } }), /--oidc-client-secret-file .* is empty/);
      });
    });
  }));

Deno.test("the shared UI's listener streams a log, and aborts one that breaks", () =>
  withTempDir(async (dir) => {
    const token = "a-static-token-for-the-test";
    const tokenFile = `${dir}/tokens.csv`;
    await Deno.writeTextFile(tokenFile, `${token},root,1,system:masters\n`);
    const uiListen = `127.0.0.1:${await freePort()}`;
    await using system = await startSystem({ flags: { uiListen, tokenFile } });
    await system.repository.commit({
      "web/web.yaml": deployment("web").replace("namespace: apps", "namespace: default"),
    });
    await system.addRepository();
    await system.addRelease("web");
    await system.untilRolledOut("web");
    await using stack = new AsyncDisposableStack();
    const client = createKubeClient(
      kubeconfigTransport(kubeconfigText(`http://${uiListen}`, token), { label: "test" }),
    );
    stack.defer(client.close);
    const { namespace, name } = await eventually(async () => {
      const { objects } = await client.raw<LiveTree>({ method: "GET", path: `${LIST}/web/objects` });
      return objects.find(({ kind, status }) => kind === "Pod" && status === "Running");
    }, { timeout: 60_000, on: "a running Pod" });

    const follow = () =>
      followLog(system.cluster("c1"), client, { namespace: "default", name: "web" }, { namespace, pod: name });
    const ended = await follow();
    ended.writer.write("last\n");
    ended.writer.close();
    assert.equal(await ended.readRest(), "last\n");
    const broken = await follow();
    broken.writer.abort(new Error("The node is lost"));
    await assert.rejects(broken.readRest(), TransportError);
    const left = await follow();
    left.leave();
    await left.targetClosed;
  }));
