import assert from "node:assert/strict";
import { join } from "node:path";
import { API_VERSION, RELEASE_SETS, RELEASES, type ReleaseSet, SECRETS } from "../../../shared/api/mod.ts";
import { release, withServer, withTempDir } from "../../../tests/support/apiserver/server.ts";
import { assertRestored, seed, withCli } from "../../../tests/support/storage/backup.ts";
import { runCommandLine } from "../../program.ts";

Deno.test("backup and restore", (t) =>
  withTempDir(async (dir) => {
    const file = join(dir, "backup");
    const plain = join(dir, "plain");
    const oldKey = join(dir, "old");
    const newKey = join(dir, "new");
    for (const [path, letter] of [[oldKey, "a"], [newKey, "b"]] as const) {
      await Deno.writeTextFile(
        path,
        JSON.stringify({
          apiVersion: "apiserver.config.k8s.io/v1",
          kind: "EncryptionConfiguration",
          resources: [{
            resources: ["secrets"],
            providers: [{ aesgcm: { keys: [{ name: "k", secret: btoa(letter.repeat(32)) }] } }],
          }],
        }),
      );
    }
    const objects = await withCli(
      { storage: `sqlite:${dir}/source.db`, encryptionProviderConfig: oldKey },
      async (convoy, client) => {
        const objects = await seed(client);
        assert.match((await convoy("backup", file)).err, /needs the encryption key "k"/);
        assert.match((await convoy("backup", plain, "--plaintext")).err, /not encrypted/);
        assert.equal((await Deno.stat(file)).mode! & 0o777, 0o600);
        return objects;
      },
    );

    await t.step("an unusable backup or an occupied store is rejected before any write", () =>
      withCli({}, async (convoy, client) => {
        const text = await Deno.readTextFile(plain);
        const lines = text.split("\n");
        const bad = join(dir, "bad");
        const rejects = async (message: RegExp, ...args: string[]) => {
          const before = await client.list(RELEASES);
          const { code, err } = await convoy("restore", ...args);
          assert.equal(code, 1);
          assert.match(err, message);
          assert.deepEqual(await client.list(RELEASES), before);
        };
        for (
          const [content, message] of [
            ["", /empty/],
            ["SQLite format 3\0", /not written by convoy backup/],
            [text.slice(0, -20), /truncated/],
            [lines.slice(0, -2).join("\n"), /truncated/],
            [text.replace('"value":"e', '"value":"f'), /checksum/],
            [text + text, /follows the checksum/],
            [text.replace('"version":1', '"version":2'), /Upgrade Convoy/],
          ] as const
        ) {
          await Deno.writeTextFile(bad, content);
          await rejects(message, bad);
        }
        await rejects(/needs the encryption key "k"/, file);
        await Deno.writeTextFile(bad, "");
        await rejects(/the file is empty/, file, "--encryption-provider-config", bad);
        await rejects(/key is wrong/, file, "--encryption-provider-config", newKey);
        await rejects(/would not encrypt/, file, "--encryption-provider-config", oldKey);
        await client.create(SECRETS, {
          apiVersion: "v1",
          kind: "Secret",
          metadata: { namespace: "default", name: "git" },
        });
        await rejects(/already contains .*git/, plain);
        await client.create(RELEASES, release("mine"));
        await rejects(/already contains .*mine/, plain);
      }));

    await t.step("an interrupted restore stays hidden across a restart, and resumes under a new key", async () => {
      const options = { storage: `sqlite:${dir}/target.db`, encryptionProviderConfig: newKey };
      const restore = ["restore", file, "--encryption-provider-config", oldKey];
      await withCli({
        ...options,
        wrapStorage(storage) {
          const create = storage.create.bind(storage);
          storage.create = (key, value) =>
            key.includes("/releases/") ? Promise.reject(new Error("crash")) : create(key, value);
          return storage;
        },
      }, async (convoy) =>
        assert.match((await convoy(...restore)).err, /Run the command again/));
      await withCli(options, async (convoy, client, server) => {
        const user = { name: "admin", groups: ["system:masters"] };
        const list = await server.handler.handle({
          method: "GET",
          path: `/apis/${API_VERSION}/releases`,
          headers: {},
          user,
        });
        assert.equal(list.status, 503);
        const before = await Deno.readTextFile(plain);
        assert.match((await convoy("backup", plain)).err, /restore is in progress/);
        assert.equal(await Deno.readTextFile(plain), before);
        assert.match((await convoy("restore", plain)).err, /another backup is unfinished/);
        assert.equal((await convoy(...restore)).err, "");
        await server.settled();
        await assertRestored(client, objects);
      });
    });

    await t.step("a ReleaseSet is suspended if --overwrite changes its spec", () =>
      withCli({}, async (convoy, client) => {
        const { spec: { source }, ...base } = release("fleet");
        const key = base.metadata;
        await client.create(RELEASE_SETS, {
          ...base,
          kind: "ReleaseSet",
          spec: { clusters: { selector: {} }, template: { spec: { source } } },
        });
        await convoy("backup", file);
        const restore = async () => {
          assert.equal((await convoy("restore", file, "--overwrite")).err, "");
          return (await client.get<ReleaseSet>(RELEASE_SETS, key)).spec;
        };
        assert.equal((await restore()).suspend, false);
        await client.patch(RELEASE_SETS, key, {
          type: "merge",
          body: { spec: { template: { spec: { timeout: "7m" } } } },
        });
        assert.equal((await restore()).suspend, true);
      }));

    await t.step("a data directory is restored without a server", async () => {
      const io = { print() {}, printError: assert.fail, version: { convoy: "0", deno: "0", platform: "p" } };
      const storage = `sqlite:${dir}/data/convoy.db`;
      assert.equal(await runCommandLine(["restore", plain, "--data-dir", join(dir, "data"), "--dry-run"], io), 0);
      await assert.rejects(Deno.stat(join(dir, "data")), Deno.errors.NotFound);
      assert.equal(await runCommandLine(["restore", plain, "--data-dir", join(dir, "data")], io), 0);
      assert.equal(await runCommandLine(["storage", "check", "--storage", storage], io), 0);
      await withCli({ storage }, (_, client) =>
        assertRestored(client, objects));
    });
  }));

Deno.test("the standard roles and the loops may neither back up nor restore", () =>
  withServer({}, async (_, as) => {
    const admin = await as("root", "system:masters");
    const apiGroup = "rbac.authorization.k8s.io";
    await admin.raw({
      method: "POST",
      path: `/apis/${apiGroup}/v1/clusterrolebindings`,
      body: {
        metadata: { name: "dev" },
        roleRef: { apiGroup, kind: "ClusterRole", name: "admin" },
        subjects: [{ apiGroup, kind: "User", name: "dev" }],
      },
    });
    const post = (
      resource: string,
    ) => ({ method: "POST", path: `/apis/${API_VERSION}/${resource}`, body: {} } as const);
    const dev = await as("dev", "convoy:view", "convoy:controller-manager", "convoy:observer");
    for (const resource of ["backups", "restores"]) await assert.rejects(dev.raw(post(resource)), /cannot create/);
    await assert.rejects((await as("ops", "convoy:admin")).raw(post("restores")), /cannot escalate/);
  }));
