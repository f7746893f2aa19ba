import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import {
  EncryptionCodec,
  parseEncryptionConfig,
  SqliteStorage,
  StorageUnreadable,
} from "../../../apiserver/storage/mod.ts";
import { runCommandLine } from "../../program.ts";

const CONFIG = `apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources:
- resources: [secrets]
  providers: [{aesgcm: {keys: [{name: k1, secret: ${Buffer.alloc(32, 7).toString("base64")}}]}}]
`;
const KEY = "/core/secrets/default/s";
const VALUE = '{"apiVersion":"v1","kind":"Secret","metadata":{"name":"s","namespace":"default"}}';

/** Runs `convoy storage check` and returns its exit code and combined output. */
async function check(...args: string[]): Promise<{ code: number; output: string }> {
  const output: string[] = [];
  const print = (text: string) => void output.push(text);
  const version = { convoy: "0", deno: "0", platform: "test" };
  const code = await runCommandLine(["storage", "check", ...args], { print, printError: print, version });
  return { code, output: output.join("\n") };
}

Deno.test("storage check reports an encrypted store as encrypted, not damaged, when the keys are missing", async () => {
  const folder = await Deno.makeTempDir({ prefix: "convoy-check-cli-" });
  try {
    const file = `${folder}/convoy.db`;
    const config = `${folder}/enc.yaml`;
    await Deno.writeTextFile(config, CONFIG);
    const store = new SqliteStorage(file, { codec: new EncryptionCodec(parseEncryptionConfig(CONFIG, config)) });
    await store.create(KEY, VALUE);
    await store.close();

    const without = await check("--storage", `sqlite:${file}`);
    assert.equal(without.code, 1);
    assert.match(without.output, /\/core\/secrets\/default\/s: .*it is encrypted.*--encryption-provider-config/);
    assert.doesNotMatch(without.output, /is damaged|--salvage/);
    assert.equal((await check("--storage", `sqlite:${file}`, "--encryption-provider-config", config)).code, 0);

    const plain = new SqliteStorage(file);
    await assert.rejects(
      async () => await plain.get(KEY),
      (e) =>
        e instanceof StorageUnreadable && /it is encrypted.*--encryption-provider-config/.test(e.message) &&
        !/damaged/.test(e.message),
    );
    await plain.close();
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
});

Deno.test("storage check treats a missing file or a directory as a usage error", async () => {
  const folder = await Deno.makeTempDir({ prefix: "convoy-check-cli-" });
  try {
    assert.deepEqual(await check("--storage", `sqlite:${folder}/none.db`), {
      code: 2,
      output: `error: Cannot check the store ${folder}/none.db: there is no such file`,
    });
    assert.deepEqual(await check("--storage", `sqlite:${folder}`), {
      code: 2,
      output: `error: Cannot check the store ${folder}: it is not a file`,
    });
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
});
