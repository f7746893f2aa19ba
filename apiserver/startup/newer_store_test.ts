/** A later version of Convoy is simulated by editing the store while the server is stopped. */
import assert from "node:assert/strict";
import { RELEASES } from "../../shared/api/mod.ts";
import { systemClock } from "../../shared/base/runtime/mod.ts";
import { runWithClock } from "../../tests/harness/run_convoy.ts";
import { release, withTempDir } from "../../tests/support/apiserver/server.ts";
import { withCli } from "../../tests/support/storage/backup.ts";
import { listStoragePages, openStorage, VERSION_KEY } from "../storage/mod.ts";

const KEY = "/convoy.kumodo.io/releases/default/web";

type Changes = Record<string, (old: { spec?: object }) => object>;

async function edit(url: string, changes: Changes) {
  const storage = await openStorage(url);
  try {
    for (const [key, change] of Object.entries(changes)) {
      const stored = await storage.get(key);
      const value = JSON.stringify(change(stored && JSON.parse(stored.value)));
      await (stored ? storage.update(key, value, stored.revision) : storage.create(key, value));
    }
    return (await Array.fromAsync(listStoragePages(storage))).flat();
  } finally {
    await storage.close();
  }
}

function withNewerStore(changes: Changes, run: (storage: string, dir: string, before: unknown) => Promise<void>) {
  return withTempDir(async (dir) => {
    const storage = `sqlite:${dir}/convoy.db`;
    await withCli({ storage }, async (convoy, client) => {
      await client.create(RELEASES, release("web"));
      assert.equal((await convoy("backup", `${dir}/before`)).code, 0);
    });
    await run(
      storage,
      dir,
      await edit(storage, { [VERSION_KEY]: (old) => ({ ...old, version: "99.1.0" }), ...changes }),
    );
  });
}

const ADDITIONS: Record<string, [Changes, RegExp]> = {
  "a field": [
    { [KEY]: (old) => ({ ...old, status: { history: [{ future: "dummy-value" }] } }) },
    /the field status\.history\[0\]\.future of Release default\/web/,
  ],
  "a value": [
    { [KEY]: (old) => ({ ...old, spec: { ...old.spec, syncPolicy: "dummy-value" } }) },
    /the value of spec\.syncPolicy of Release default\/web/,
  ],
  "a kind": [
    { "/convoy.kumodo.io/windows/default/night": () => ({ kind: "Window", metadata: { name: "night" } }) },
    /the kind Window/,
  ],
};

for (const [name, [changes, expected]] of Object.entries(ADDITIONS)) {
  Deno.test(`a store with ${name} of a later version is refused and unchanged`, () =>
    withNewerStore(changes, async (storage, _dir, before) => {
      const error = await withCli<never>({ storage }, () => assert.fail("the server started")).catch((error: Error) =>
        error
      );
      assert.match(error.message, expected);
      assert.match(error.message, /Start Convoy 99\.1\.0 or later again, or .*convoy restore/);
      assert.doesNotMatch(error.message, /dummy-value/);
      assert.deepEqual(await edit(storage, {}), before);
    }));
}

Deno.test("a store to which a later version added nothing opens, and its backups can be restored", () =>
  withNewerStore({}, async (storage, dir) => {
    await withCli({ storage }, async (convoy, client) => {
      await client.create(RELEASES, release("api"));
      assert.equal((await convoy("backup", `${dir}/after`)).code, 0);
    });
    await withCli({}, async (convoy, client) => {
      assert.equal((await convoy("restore", `${dir}/after`)).code, 0);
      assert.equal((await client.list(RELEASES)).items.length, 2);
    });
  }));

Deno.test("the backup of a later version is refused, and the one from before the upgrade is the way back", () =>
  withNewerStore(ADDITIONS["a field"]![0], (storage, dir) =>
    withCli({}, async (convoy, client) => {
      assert.equal((await runWithClock(systemClock, ["backup", `${dir}/after`, "--storage", storage])).code, 0);
      assert.match((await convoy("restore", `${dir}/after`)).err, /backup is from Convoy 99\.1\.0/);
      assert.deepEqual((await client.list(RELEASES)).items, []);
      assert.equal((await convoy("restore", `${dir}/before`)).code, 0);
      assert.equal((await client.list(RELEASES)).items.length, 1);
    })));
