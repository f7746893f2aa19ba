/**
 * Tests the store and the migration command against etcd with TLS, client certificates and password authentication.
 * @module
 */
import assert from "node:assert/strict";
import { EtcdStorage } from "../../../apiserver/storage/etcd/mod.ts";
import { SqliteStorage, StorageUnavailable } from "../../../apiserver/storage/mod.ts";
import { createTestCa, eventually } from "../../support/base/mod.ts";
import { callAuthApi, ETCD_VERSIONS, restrictToPrefix, startEtcd } from "../../support/storage/etcd.ts";
import { eventuallyUnavailable, migrate } from "../../support/storage/migration.ts";

const noSanitizers = { sanitizeOps: false, sanitizeResources: false };

async function withSourceStore(run: (folder: string) => Promise<void>): Promise<void> {
  const folder = await Deno.makeTempDir({ prefix: "convoy-etcd-access-" });
  try {
    const store = new SqliteStorage(`${folder}/convoy.db`);
    for (const name of ["a", "b"]) await store.create(`/core/configmaps/d/${name}`, `{"metadata":{"name":"${name}"}}`);
    await store.close();
    await run(folder);
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
}

Deno.test(
  "without --etcd-cafile, the machine's roots verify etcd",
  noSanitizers,
  () =>
    withSourceStore(async (folder) => {
      await using cleanup = new AsyncDisposableStack();
      const authority = await createTestCa();
      for (const [name, text] of Object.entries({ ca: authority.ca, ...await authority.server("127.0.0.1") })) {
        await Deno.writeTextFile(`${folder}/${name}`, text, { mode: 0o600 });
      }
      const etcd = await startEtcd({
        tls: true,
        args: ["--cert-file", `${folder}/cert`, "--key-file", `${folder}/key`],
      });
      cleanup.defer(() => etcd.stop());
      const before = Deno.env.get("SSL_CERT_FILE");
      cleanup.defer(() => before ? Deno.env.set("SSL_CERT_FILE", before) : Deno.env.delete("SSL_CERT_FILE"));
      Deno.env.set("SSL_CERT_FILE", `${folder}/ca`);
      const store = cleanup.adopt(new EtcdStorage([etcd.url], { compactEveryMs: 0 }), (store) => store.close());
      assert.ok(await store.currentRevision() > 0);
    }),
);

Deno.test(
  "etcd's certificate must match the endpoint address or --etcd-server-name",
  noSanitizers,
  () =>
    withSourceStore(async (folder) => {
      const authority = await createTestCa();
      const caFile = `${folder}/ca`;
      await Deno.writeTextFile(caFile, authority.ca);
      const cases: [certificateFor: string, serverName: string | undefined, fits: boolean][] = [
        ["127.0.0.1", undefined, true],
        ["127.0.0.2", undefined, false],
        ["127.0.0.2", "127.0.0.2", true],
        ["127.0.0.1", "127.0.0.2", false],
        ["etcd", undefined, false],
        ["etcd", "etcd", true],
        ["etcd.example", "etcd.example", true],
        ["127.0.0.1", "etcd.example", false],
      ];
      for (const [name, serverName, matches] of cases) {
        const { cert, key } = await authority.server(name);
        await Deno.writeTextFile(`${folder}/cert`, cert);
        await Deno.writeTextFile(`${folder}/key`, key, { mode: 0o600 });
        const etcd = await startEtcd({
          tls: true,
          args: ["--cert-file", `${folder}/cert`, "--key-file", `${folder}/key`],
        });
        const named = serverName === undefined ? {} : { serverName };
        const store = new EtcdStorage([etcd.url], {
          caFile,
          ...named,
          compactEveryMs: 0,
          timeoutMs: matches ? 30_000 : 500,
        });
        try {
          if (matches) await store.currentRevision();
          else {
            await eventuallyUnavailable(
              () => store.currentRevision(),
              /etcd is unavailable: .*(altnames|certificate)/,
            );
          }
        } finally {
          await store.close();
          await etcd.stop();
        }
      }
    }),
);

Deno.test(
  "EtcdStorage uses rotated certificates when it reconnects",
  noSanitizers,
  () =>
    withSourceStore(async (folder) => {
      const file = (name: string) => `${folder}/${name}`;
      const renew = async () => {
        const authority = await createTestCa();
        const server = await authority.server("127.0.0.1");
        const client = await authority.client("convoy");
        const texts = {
          ca: authority.ca,
          "s.crt": server.cert,
          "s.key": server.key,
          "c.crt": client.cert,
          "c.key": client.key,
        };
        for (const [name, text] of Object.entries(texts)) await Deno.writeTextFile(file(name), text, { mode: 0o600 });
      };
      await renew();
      const etcd = await startEtcd({
        tls: true,
        args: [
          ...["--cert-file", file("s.crt"), "--key-file", file("s.key")],
          ...["--client-cert-auth", "--trusted-ca-file", file("ca")],
        ],
      });
      const access = { caFile: file("ca"), certFile: file("c.crt"), keyFile: file("c.key") };
      const store = new EtcdStorage([etcd.url], { ...access, compactEveryMs: 0 });
      try {
        const { revision } = await store.create("/a/b/c", "1");
        const seen: string[] = [];
        await store.watch("/a/", revision, (e) => seen.push(e.value));
        await etcd.kill();
        await renew();
        await etcd.start();
        // The client reloads the certificates only after the connection has been failing for a while.
        await eventually(
          () => store.update("/a/b/c", "2", revision).then(() => true, (e) => !(e instanceof StorageUnavailable)),
          {
            timeout: 60_000,
            on: "a write with the new certificate",
          },
        );
        await eventually(() => seen.includes("2"), { timeout: 60_000, on: "the watch to resume" });
      } finally {
        await store.close();
        await etcd.stop();
      }
    }),
);

for (const version of ETCD_VERSIONS) {
  Deno.test(`etcd ${version} with TLS and client certificates`, noSanitizers, () =>
    withSourceStore(async (folder) => {
      const write = async (name: string, text: string) => {
        await Deno.writeTextFile(`${folder}/${name}`, text, { mode: 0o600 });
        return `${folder}/${name}`;
      };
      const authority = await createTestCa();
      const other = await createTestCa();
      const server = await authority.server("127.0.0.1");
      const client = await authority.client("convoy");
      const caFile = await write("ca", authority.ca);
      const wrongCa = await write("wrong-ca", other.ca);
      const certFile = await write("cert", client.cert);
      const keyFile = await write("key", client.key);
      const etcd = await startEtcd({
        version,
        tls: true,
        args: [
          ...["--cert-file", await write("server", server.cert), "--key-file", await write("server-key", server.key)],
          ...["--client-cert-auth", "--trusted-ca-file", caFile],
        ],
      });
      try {
        const args = ["--from", `sqlite:${folder}/convoy.db`, "--to", `etcd:${etcd.url}`];
        const flags = ["--etcd-cafile", caFile, "--etcd-certfile", certFile, "--etcd-keyfile", keyFile];
        const migrated = await migrate(...args, ...flags);
        assert.equal(migrated.code, 0, migrated.err);
        const store = new EtcdStorage([etcd.url], { caFile, certFile, keyFile, compactEveryMs: 0 });
        assert.deepEqual((await store.list("")).items.map((i) => i.key), [
          "/core/configmaps/d/a",
          "/core/configmaps/d/b",
        ]);
        await store.close();

        for (const access of [{ caFile }, { caFile: wrongCa, certFile, keyFile }]) {
          const rejected = new EtcdStorage([etcd.url], { ...access, compactEveryMs: 0, timeoutMs: 1_500 });
          await assert.rejects(rejected.list(""), StorageUnavailable);
          await rejected.close();
        }
        const rejected = await migrate(...args, "--etcd-cafile", wrongCa);
        assert.equal(rejected.code, 1);
        assert.match(rejected.err, /etcd is unavailable: .*certificate/);
      } finally {
        await etcd.stop();
      }
    }));

  Deno.test(
    `etcd ${version} with a user that is restricted to the prefix`,
    noSanitizers,
    () =>
      withSourceStore(async (folder) => {
        const etcd = await startEtcd({ version });
        try {
          await restrictToPrefix(etcd);
          const passwordFile = `${folder}/password`;
          await Deno.writeTextFile(passwordFile, "wrong\n");
          const args = ["--from", `sqlite:${folder}/convoy.db`, "--to", `etcd:${etcd.url}`];
          const flags = ["--etcd-user", "convoy", "--etcd-password-file", passwordFile];
          for (
            const [extraFlags, message] of [[[], /user name is empty/], [
              flags,
              /authentication failed, invalid user ID or password/,
            ]] as const
          ) {
            const rejected = await migrate(...args, ...extraFlags);
            assert.equal(rejected.code, 1);
            assert.match(rejected.err, message);
          }
          await Deno.writeTextFile(passwordFile, "s3cret\n");
          const elsewhere = await migrate(...args, ...flags, "--etcd-prefix", "/other");
          assert.match(elsewhere.err, /permission denied/);
          const migrated = await migrate(...args, ...flags);
          assert.equal(migrated.code, 0, migrated.err);
          const store = new EtcdStorage([etcd.url], { user: "convoy", passwordFile, compactEveryMs: 0 });
          const seen: string[] = [];
          const lost: Error[] = [];
          const revision = await store.currentRevision();
          await store.watch("/core/", revision, (e) => seen.push(e.value), (error) => lost.push(error));
          let { items: [current] } = await store.list("");
          const write = async (value: string) => {
            current = await store.update(current!.key, value, current!.revision);
            await eventually(() => seen.at(-1) === value, { timeout: 60_000, on: `the watch to deliver ${value}` });
          };
          await write("1");
          // Restarting etcd invalidates its tokens.
          await etcd.kill();
          await etcd.start();
          await write("2");
          // Changing a password or a role also invalidates existing tokens.
          await Deno.writeTextFile(passwordFile, "other");
          const { token } = await callAuthApi(etcd, "authenticate", { name: "root", password: "r" });
          await callAuthApi(etcd, "user/changepw", { name: "convoy", password: "other" }, token);
          await write("3");
          await callAuthApi(etcd, "role/add", { name: "more" }, token);
          await write("4");
          assert.deepEqual([seen, lost], [["1", "2", "3", "4"], []]);
          await store.compact(await store.currentRevision());
          await store.close();
        } finally {
          await etcd.stop();
        }
      }),
  );
}
