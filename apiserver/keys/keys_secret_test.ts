/** Tests that encrypted data survives whatever happens to the keys Secret. A second Convoy server is the host. */
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { type Plan, PLANS, type Secret, SECRETS } from "../../shared/api/mod.ts";
import type { KubeClient } from "../../shared/kube/client/mod.ts";
import { connectWith, pastClock } from "../../tests/support/apiserver/keys.ts";
import { buildPlan } from "../../tests/support/apiserver/plans.ts";
import { withServer, withTempDir } from "../../tests/support/apiserver/server.ts";
import { captureLogger, eventually } from "../../tests/support/base/mod.ts";
import { type KeyOptions, startApiServer, type StartApiServerOptions } from "../mod.ts";
import { checkSqliteFile, EncryptionCodec, parseEncryptionConfig, SqliteStorage } from "../storage/mod.ts";
import { PROPAGATION_MS } from "./rotation.ts";

const VALUE = btoa("a-recognizable-password");
const DB = { namespace: "default", name: "db" };
const REWRITTEN = "Stored values were rewritten with the current encryption key";

const create = (client: KubeClient, metadata = DB, data: Record<string, string> = { value: VALUE }) =>
  client.create<Secret>(SECRETS, { apiVersion: "v1", kind: "Secret", metadata, data });
const assertReadable = async (client: KubeClient) =>
  assert.equal((await client.get<Secret>(SECRETS, DB)).data?.value, VALUE);

/** Returns helpers for an installation with its own database and keys Secret. */
function createInstallation(host: KubeClient, dir: string, name: string) {
  const key = { namespace: "convoy-system", name };
  const file = `${dir}/${name}.db`;
  const clock = pastClock(1);
  const logger = captureLogger();
  const options = (keys: KeyOptions = {}): StartApiServerOptions => ({
    storage: `sqlite:${file}`,
    hostKubeconfig: `${dir}/host`,
    keys: { secret: name, encrypt: true, clock, ...keys },
    logger,
  });
  const read = async () => (await host.get<Secret>(SECRETS, key)).data!;
  return {
    key,
    file,
    clock,
    logger,
    options,
    read,
    rules: async () => parseEncryptionConfig(atob((await read())["encryption.yaml"]!), name),
    patch: (body: object) => host.patch(SECRETS, key, { type: "merge", body }),
    run: (use: (client: KubeClient) => Promise<unknown>, keys?: KeyOptions) =>
      withServer(options(keys), async (_, as) => void await use(await as("root", "system:masters"))),
    async logged(text: string) {
      await eventually(() => logger.lines.some((line) => `${line.message} ${line.error}`.includes(text)), {
        on: text,
      });
      logger.lines.length = 0;
    },
    hasPlaintext: () => Buffer.from(Deno.readFileSync(file)).includes(VALUE),
  };
}

Deno.test("the keys Secret", (t) =>
  withTempDir((dir) =>
    withServer({}, async (hostServer, as) => {
      await hostServer.writeKubeconfig(`${dir}/host`, { user: "root", groups: ["system:masters"] });
      const host = await as("root", "system:masters");

      await t.step("--encrypt can be turned on and off over existing data", async () => {
        const it = createInstallation(host, dir, "toggle");
        await it.run(create, { secret: undefined, encrypt: false });
        for (const encrypt of [true, false]) {
          await it.run((client) => it.logged(REWRITTEN).then(() => assertReadable(client)), { encrypt });
          assert.equal(it.hasPlaintext(), !encrypt);
        }
        await it.run(assertReadable, { secret: undefined, encrypt: false });
      });

      await t.step("--encrypt covers Plans, also with a Secret from before that kind", async () => {
        const it = createInstallation(host, dir, "plans");
        await it.run(create);
        const config = atob((await it.read())["encryption.yaml"]!).replace(/ *- plans\.convoy.*\n/, "");
        assert.doesNotMatch(config, /plans/);
        await it.patch({ data: { "encryption.yaml": btoa(config) } });
        const plan = buildPlan("a", { files: [{ path: "secret.yaml", content: VALUE }] });
        await it.run(async (client) => {
          await client.create(PLANS, plan);
          assert.deepEqual((await client.get<Plan>(PLANS, plan.metadata)).spec.files, plan.spec.files);
        });
        assert.ok(!it.hasPlaintext());
      });

      await t.step("a missing, different or damaged Secret stops the start and is left unchanged", async () => {
        const it = createInstallation(host, dir, "lost");
        await it.run(create);
        const saved = await it.read();
        const config = atob(saved["encryption.yaml"]!);
        await host.delete(SECRETS, it.key);
        for (const encrypt of [true, false]) {
          await assert.rejects(
            startApiServer(it.options({ encrypt })),
            /core\/secrets.*convoy-system\/lost does not exist. Restore/,
          );
        }
        await create(host, it.key, saved);
        for (
          const [entry, text, message] of [
            ["encryption.yaml", config.replace("name: key-", "name: other-"), /has different keys/],
            ["encryption.yaml", config.replace(/secret: .*/, `secret: ${btoa("x".repeat(32))}`), /has different keys/],
            ["encryption.yaml", "", /encryption.yaml in Secret convoy-system\/lost/],
            ["ca.pem", "damaged", /ca.pem in Secret convoy-system\/lost/],
            [
              "service-account-keys.json",
              '{"keys":[{"pem":"x","createdAt":1}]}',
              /service-account-keys.json in Secret/,
            ],
          ] as const
        ) {
          const data = { ...saved, [entry]: btoa(text) };
          await it.patch({ data });
          await assert.rejects(startApiServer(it.options()), message);
          assert.deepEqual(await it.read(), data);
        }
        // An editor may change the line endings of a restored file.
        await it.patch({ data: { ...saved, "ca.pem": btoa(atob(saved["ca.pem"]!).replaceAll("\n", " \r\n")) } });
        await it.run(assertReadable);
      });

      await t.step("one corrupt value does not stop the start", async () => {
        const it = createInstallation(host, dir, "corrupt");
        await it.run(create);
        const codec = new EncryptionCodec(await it.rules());
        const storage = new SqliteStorage(it.file, {
          codec: { encode: (key, value) => codec.encode(`${key}x`, value), decode: () => "" },
        });
        await storage.create("/core/secrets/default/a", "{}").finally(() => storage.close());
        await it.run(assertReadable);
      });

      await t.step("a running server adds its encryption key to a Secret that was replaced", async () => {
        const it = createInstallation(host, dir, "replaced");
        const other = createInstallation(host, dir, "other");
        await other.run(create);
        await it.run(async (client) => {
          await create(client);
          const [original] = (await it.rules())[0]!.providers;
          await it.patch({ data: await other.read() });
          await eventually(async () => (await it.rules())[0]!.providers.length === 3);
          assert.deepEqual((await it.rules())[0]!.providers[1], original);
        });
        await it.run(assertReadable);
      });

      await t.step("a rotation survives a restart and re-encrypts the data", async () => {
        const it = createInstallation(host, dir, "rotate");
        const request = (types: string) =>
          it.patch({ metadata: { annotations: { "convoy.kumodo.io/rotate": types } } });
        const check = async (provider: number) => {
          const rules = (await it.rules()).map((rule) => ({ ...rule, providers: [rule.providers[provider]!] }));
          return checkSqliteFile(it.file, { codec: new EncryptionCodec(rules) }).problems.length;
        };
        await it.run(async (client) => {
          await request("everything");
          await it.logged("takes a comma-separated list of ca, signing, encryption");
          await request("encryption");
          await it.logged("Key rotation started");
          await create(client);
        });
        assert.equal(await check(0), 0, "the new key is not used yet");
        it.clock.time += PROPAGATION_MS;
        await it.run((client) => it.logged(REWRITTEN).then(() => assertReadable(client)));
        assert.equal(await check(0), 0);
        assert.notEqual(await check(1), 0, "the old key no longer decrypts the data");
      });

      await t.step("DATA-DIR/pki and an existing encryption configuration are adopted", async () => {
        const it = createInstallation(host, dir, "import");
        const dataDir = `${dir}/data`;
        const config = JSON.stringify({
          apiVersion: "apiserver.config.k8s.io/v1",
          kind: "EncryptionConfiguration",
          resources: [{
            resources: ["*.*"],
            providers: [{ aesgcm: { keys: [{ name: "mine", secret: btoa("k".repeat(32)) }] } }],
          }],
        });
        await Deno.writeTextFile(`${dir}/config`, config);
        let kubeconfig = "";
        await withServer(
          { storage: `sqlite:${it.file}`, dataDir, encryptionProviderConfig: `${dir}/config` },
          async (server, as) => {
            await create(await as("root", "system:masters"));
            kubeconfig = await server.adminKubeconfig();
          },
        );
        await create(host, it.key, { "encryption.yaml": btoa(config) });
        await withServer({ ...it.options(), dataDir }, async (server, as) => {
          await connectWith(kubeconfig, server.url);
          await assertReadable(await as("root", "system:masters"));
        });
        for (const file of ["ca.pem", "service-account-keys.json"]) {
          assert.equal(atob((await it.read())[file]!), await Deno.readTextFile(`${dataDir}/pki/${file}`));
        }
      });

      await t.step("--issue-secret does not overwrite a kubeconfig from another source", async () => {
        const it = createInstallation(host, dir, "prod");
        const issueSecrets = [{ name: "prod", identity: { user: "u", groups: [] } }];
        await create(host, it.key, { kubeconfig: VALUE });
        await assert.rejects(startApiServer(it.options({ secret: undefined, issueSecrets })), /Convoy did not issue/);
        assert.deepEqual(await it.read(), { kubeconfig: VALUE });
      });
    })
  ));
