import assert from "node:assert/strict";
import { once } from "node:events";
import http2 from "node:http2";
import { join } from "node:path";
import type { TLSSocket } from "node:tls";
import { RELEASES, SECRETS } from "../../shared/api/mod.ts";
import { createKubeClient, kubeconfigFileTransport, type KubeObject } from "../../shared/kube/client/mod.ts";
import { FakeClock } from "../../tests/support/base/fake_clock.ts";
import { silentLogger, systemClock } from "../../shared/base/runtime/mod.ts";
import { generateCertificates } from "../serving/mod.ts";
import { withServer, withTempDir } from "../../tests/support/apiserver/server.ts";
import { startApiServer } from "../start.ts";
import { watchTlsFiles } from "./tls_files.ts";

Deno.test("watchTlsFiles: reloads only after the new certificate and key match", () =>
  withTempDir(async (folder) => {
    const [certFile, keyFile] = [join(folder, "tls.crt"), join(folder, "tls.key")];
    const one = await generateCertificates(["localhost"], systemClock);
    const two = await generateCertificates(["localhost"], systemClock);
    const write = (cert: typeof one, key: typeof one) =>
      Promise.all([Deno.writeTextFile(certFile, cert.server.certPem), Deno.writeTextFile(keyFile, key.server.keyPem)]);
    await write(one, one);
    const clock = new FakeClock();
    const seen: (string | undefined)[] = [];
    let changed = () => {};
    const files = await watchTlsFiles({ certFile, keyFile }, {
      clock,
      logger: silentLogger,
      onChange: (state) => (seen.push(state.server?.certPem), changed()),
    });
    assert.equal(files.state.server?.certPem, one.server.certPem);
    await write(two, one);
    await clock.advance(5_000);
    while (clock.pending === 0) await new Promise((resolve) => setTimeout(resolve, 1));
    await write(two, two);
    const reloaded = new Promise<void>((resolve) => changed = resolve);
    await clock.advance(5_000);
    await reloaded;
    assert.deepEqual(seen, [two.server.certPem]);
    files.stop();
    await write(two, one);
    await assert.rejects(
      watchTlsFiles({ certFile, keyFile }, { clock, logger: silentLogger, onChange() {} }),
      /the key does not match the certificate/,
    );
    await assert.rejects(
      watchTlsFiles({ certFile }, { clock, logger: silentLogger, onChange() {} }),
      /--tls-private-key-file/,
    );
  }));

Deno.test("startApiServer: serves a rotated certificate to new connections and keeps existing ones open", () =>
  withTempDir(async (folder) => {
    const [certFile, keyFile] = [join(folder, "tls.crt"), join(folder, "tls.key")];
    const write = async () => {
      const { server, caPem } = await generateCertificates(["localhost", "127.0.0.1"], systemClock);
      await Deno.writeTextFile(keyFile, server.keyPem);
      await Deno.writeTextFile(certFile, server.certPem);
      return caPem;
    };
    const firstCa = await write();
    const tokenFile = join(folder, "tokens");
    await Deno.writeTextFile(tokenFile, "t,root,1,system:masters");
    const server = await startApiServer({ tls: { certFile, keyFile }, tokenFile });
    const connect = async (ca: string) => {
      const session = http2.connect(server.url, { ca });
      await once(session, "connect");
      return session;
    };
    const status = (session: http2.ClientHttp2Session) =>
      new Promise<number>((resolve, reject) => {
        const stream = session.request({ ":path": "/api/v1/namespaces", authorization: "Bearer t" });
        stream.on("response", (h) => resolve(Number(h[":status"]))).on("error", reject).resume();
      });
    const serial = (s: http2.ClientHttp2Session) => (s.socket as TLSSocket).getPeerCertificate().serialNumber;
    const old = await connect(firstCa);
    try {
      assert.equal(await status(old), 200);
      const secondCa = await write();
      const first = serial(old);
      let fresh: http2.ClientHttp2Session | undefined;
      while (!fresh) {
        fresh = await connect(secondCa).catch(() => undefined);
        if (fresh) {
          assert.notEqual(serial(fresh), first);
          assert.equal(await status(fresh), 200);
          fresh.destroy();
        } else await new Promise((resolve) => setTimeout(resolve, 200));
      }
      assert.equal(await status(old), 200, "the existing connection must stay open");
    } finally {
      old.destroy();
      await server.close();
    }
  }));

Deno.test("startApiServer: trusts added client CAs and rejects removed ones after the CA file changes", () =>
  withTempDir(async (folder) => {
    const clientCaFile = join(folder, "clients.crt");
    const [one, two] = [
      await generateCertificates(["localhost"], systemClock),
      await generateCertificates(["localhost"], systemClock),
    ];
    await Deno.writeTextFile(clientCaFile, one.caPem);
    await withServer({ tls: { clientCaFile } }, async (server) => {
      const status = async (ca: typeof one) => {
        const { certPem: cert, keyPem: key } = await ca.issueClient("root", ["system:masters"]);
        const session = http2.connect(server.url, { ca: server.caPem, cert, key });
        try {
          return await new Promise<number>((resolve, reject) => {
            session.on("error", reject).request({ ":path": "/api/v1/secrets" })
              .on("response", (h) => resolve(Number(h[":status"]))).on("error", reject).resume();
          });
        } finally {
          session.destroy();
        }
      };
      assert.deepEqual([await status(one), await status(two)], [200, 401]);
      await Deno.writeTextFile(clientCaFile, two.caPem);
      while (await status(two) !== 200) await new Promise((resolve) => setTimeout(resolve, 200));
      assert.equal(await status(one), 401);
    });
  }));

Deno.test("startApiServer: a token kubeconfig has only its ServiceAccount's permissions, until the account is deleted", () =>
  withTempDir(async (folder) => {
    await withServer({ dataDir: folder }, async (server, as) => {
      const file = join(folder, "observer");
      await server.writeTokenKubeconfig(file, "convoy-observer");
      assert.equal((await Deno.stat(`${file}.token`)).mode! & 0o777, 0o600);
      const observer = createKubeClient(await kubeconfigFileTransport(file));
      try {
        await observer.list(RELEASES);
        await observer.list(SECRETS);
        await assert.rejects(
          observer.create(
            SECRETS,
            { apiVersion: "v1", kind: "Secret", metadata: { name: "s", namespace: "default" } } as KubeObject,
          ),
          /User "system:serviceaccount:convoy-system:convoy-observer" cannot create resource "secrets"/,
        );
        const admin = await as("root", "system:masters");
        await admin.raw({ method: "DELETE", path: "/api/v1/namespaces/convoy-system/serviceaccounts/convoy-observer" });
        await assert.rejects(observer.list(RELEASES), /Unauthorized/);
      } finally {
        observer.close();
      }
    });
  }));

Deno.test("startApiServer: audits 401 responses without the token and rejects an invalid timeout parameter", () =>
  withTempDir(async (folder) => {
    const path = join(folder, "audit.log");
    await withServer({ audit: { path }, limits: { watchesPerUser: 1 } }, async (server, as) => {
      const view = await as("viewer", "convoy:view");
      const watch = await view.watch(RELEASES, { resourceVersion: "0" });
      const reading = watch[Symbol.asyncIterator]();
      const next = reading.next().catch(() => undefined);
      await assert.rejects(
        view.raw({ method: "GET", path: "/apis/convoy.kumodo.io/v1alpha1/releases?timeout=bogus" }),
        /invalid timeout specified in the request URL - time: invalid duration "bogus"/,
      );
      const session = http2.connect(server.url, { ca: server.caPem });
      const status = await new Promise<number>((resolve, reject) => {
        session.request({ ":path": "/api/v1/secrets", authorization: "Bearer WRONGTOKEN" })
          .on("response", (h) => resolve(Number(h[":status"]))).on("error", reject).resume();
      });
      session.destroy();
      assert.equal(status, 401);
      view.close();
      await next;
    });
    const text = await Deno.readTextFile(path);
    assert.match(text, /"code":401/);
    assert.ok(!text.includes("WRONGTOKEN"));
    assert.match(text, /"username":"viewer"/);
  }));
