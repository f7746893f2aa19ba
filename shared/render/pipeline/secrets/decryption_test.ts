/** Tests rendering with the SOPS-encrypted fixtures in shared/render/sops/testdata. */
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import {
  createEngines,
  ListedFiles,
  prepareRender,
  type RenderContext,
  RenderError,
  renderJob,
  type RenderSettings,
} from "../mod.ts";
import { createRedactor } from "../../../masking/mod.ts";

const fixture = (name: string) => Deno.readTextFileSync(new URL(`../../sops/testdata/${name}`, import.meta.url));
const ageKey = fixture("ours.agekey");
const source = (texts: Record<string, string>) =>
  new ListedFiles(
    Object.entries(texts).map(([path, text]) => ({ path, read: () => Promise.resolve(Buffer.from(text)) })),
  );
const withDecryptionDisabled = (name: string) =>
  fixture("secret.yaml").replace("name: login", `name: login\n    annotations: {${name}: disabled}`);

Deno.test("SOPS-encrypted files", async (t) => {
  const engines = createEngines({ workers: 1 });
  const render = async (
    texts: Record<string, string>,
    folder: string,
    context: Partial<RenderContext> = {},
    settings: RenderSettings = {},
  ) => {
    const job = await prepareRender(source(texts), folder, settings, {
      releaseName: "r",
      ageKeys: [ageKey],
      ...context,
    });
    const { objects } = await renderJob(job, { engines });
    return { job, objects: Object.fromEntries(objects.map((o) => [`${o.kind}/${o.metadata.name}`, o])) };
  };
  const assertRejected = async (message: RegExp, ...input: Parameters<typeof render>) => {
    await assert.rejects(render(...input), (error) => {
      assert.ok(error instanceof RenderError, String(error));
      assert.match(error.message, message);
      return true;
    });
  };
  try {
    await t.step("are decrypted in plain manifests, and the job digest depends only on the plaintext", async () => {
      const { job, objects } = await render({ "a/s.yaml": fixture("secret.yaml") }, "a");
      assert.deepEqual(objects["Secret/login"]!.stringData, { user: "admin", password: "correct horse" });
      assert.equal(objects["Secret/login"]!.sops, undefined);
      assert.equal((await render({ "a/s.yaml": fixture("secret.yaml.plain") }, "a")).job.digest, job.digest);
      assert.equal(
        createRedactor({ hasSecretInputs: false, secrets: job.secrets })("it is correct horse"),
        "it is [redacted]",
      );
    });

    await t.step("are decrypted in Kustomize resources, patches and secretGenerator inputs", async () => {
      const { objects } = await render({
        "k/kustomization.yaml":
          "resources: [secret.yaml]\nnamePrefix: x-\npatches: [{path: mac.yaml, target: {kind: Secret}}]\n" +
          "secretGenerator:\n- {name: env, envs: [app.env]}\n- {name: files, files: [token.bin, c=config.json]}\n" +
          "configMapGenerator: [{name: open, files: [conf=all.yaml]}]\ngeneratorOptions: {disableNameSuffixHash: true}\n",
        "k/secret.yaml": fixture("secret.yaml"),
        "k/mac.yaml": fixture("mac-only.yaml"),
        "k/app.env": fixture("app.env"),
        "k/token.bin": fixture("token.bin"),
        "k/config.json": fixture("config.json"),
        "k/all.yaml": fixture("all.yaml"),
      }, "k");
      const { stringData, data } = objects["Secret/x-login"]!;
      assert.deepEqual([stringData, data], [{ user: "admin", password: "correct horse" }, { a: "eA==" }]);
      const env = objects["Secret/x-env"]!.data as Record<string, string>;
      assert.equal(atob(env.PASSWORD!), "correct horse=battery # staple");
      const files = objects["Secret/x-files"]!.data as Record<string, string>;
      const bytes = Deno.readFileSync(new URL("../../sops/testdata/token.bin.plain", import.meta.url));
      assert.deepEqual(Buffer.from(files["token.bin"]!, "base64"), Buffer.from(bytes));
      assert.equal(atob(files.c!), fixture("config.json.plain"));
      const open = objects["ConfigMap/x-open"]!.data as Record<string, string>;
      assert.equal(open.conf, fixture("all.yaml"), "configMapGenerator inputs must stay encrypted");
    });

    await t.step("are decrypted in chart values, Release values and files that templates read", async () => {
      const chart = {
        "c/Chart.yaml": "apiVersion: v2\nname: c\nversion: 1.0.0\n",
        "c/values.yaml": fixture("all.yaml"),
        "c/files/ours.json": fixture("config.json"),
        "c/files/foreign.yaml": fixture("foreign.yaml"),
        "c/templates/a.yaml": "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\ndata:\n" +
          '  values: {{ printf "%s %s" .Values.text .Values.stringData.user | quote }}\n' +
          '  ours: {{ .Files.Get "files/ours.json" | quote }}\n  foreign: {{ .Files.Get "files/foreign.yaml" | quote }}\n',
      };
      const values = [{ name: "given", text: fixture("secret.yaml") }];
      const helm = { includeCRDs: true, valuesFiles: ["../secret.yaml"] };
      const files = { ...chart, "secret.yaml": fixture("secret.yaml") };
      const { data } = (await render(files, "c", {}, { helm })).objects["ConfigMap/a"]!;
      assert.equal((data as Record<string, string>).values, "plain words admin");
      const { objects } = await render(chart, "c", { values });
      assert.deepEqual(objects["ConfigMap/a"]!.data, {
        values: "plain words admin",
        ours: fixture("config.json.plain"),
        foreign: fixture("foreign.yaml"),
      });
      const foreign = [{ name: "the key k of Secret s", text: fixture("foreign.yaml") }];
      await assertRejected(/the key k of Secret s: the file is encrypted for age1/, chart, "c", { values: foreign });
    });

    await t.step("fail the render without a matching key, unless the object disables decryption", async () => {
      const files = { "a/s.yaml": fixture("secret.yaml"), "a/t.yaml": fixture("foreign.yaml") };
      await assertRejected(
        /a\/s\.yaml: the file is encrypted by SOPS: reference a Secret.*\(and 1 more\)/,
        files,
        "a",
        {
          ageKeys: undefined,
        },
      );
      await assertRejected(
        /a\/t\.yaml: the file is encrypted for age1\w+, but no matching key is configured/,
        files,
        "a",
      );
      for (const name of ["convoy.kumodo.io/decrypt", "kustomize.toolkit.fluxcd.io/decrypt"]) {
        const { objects } = await render({ "a/s.yaml": withDecryptionDisabled(name) }, "a", { ageKeys: undefined });
        assert.match((objects["Secret/login"]!.stringData as Record<string, string>).user!, /^ENC\[/);
        assert.notEqual(objects["Secret/login"]!.sops, undefined);
      }
    });
  } finally {
    engines.close();
  }
});
