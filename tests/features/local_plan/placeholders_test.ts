/** A local plan cannot read data that exists only on a cluster. Tests the placeholders that it renders instead. */
import assert from "node:assert/strict";
import {
  FLUX_INPUT,
  fluxHelmRelease,
  fluxKustomization,
  LocalClone,
  toDocuments,
} from "../../harness/fixtures/local_plans.ts";

const RELEASE = "apps/web/release.yaml";
const SECRET_VALUES = { valuesFrom: [{ kind: "Secret", name: "values" }] };

/** The Kustomization reads its variables from the ConfigMap `settings` and the Secret `private`. */
const WITH_VARIABLES = {
  ...FLUX_INPUT,
  "clusters/dev/apps.yaml": fluxKustomization("web", "apps/web", {
    postBuild: { substituteFrom: [{ kind: "ConfigMap", name: "settings" }, { kind: "Secret", name: "private" }] },
    decryption: { provider: "sops", secretRef: { name: "age" } },
  }),
};

function data(kind: string, name: string, entries: object, rest: object = {}): string {
  const field = kind === "Secret" ? "stringData" : "data";
  return toDocuments({
    apiVersion: "v1",
    kind,
    metadata: { name, namespace: "flux-system" },
    [field]: entries,
    ...rest,
  });
}

/** Returns a Secret in SOPS format. Its ciphertext is fake, so no key can decrypt it. */
function encrypted(ciphertext: string): string {
  const format = (text: string): string =>
    `ENC[AES256_GCM,data:${btoa(text)},iv:${btoa("i".repeat(32))},tag:${btoa("t".repeat(16))},type:str]`;
  const recipient = "age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p";
  const enc = "-----BEGIN AGE ENCRYPTED FILE-----\nAAAA\n-----END AGE ENCRYPTED FILE-----\n";
  const sops = {
    age: [{ recipient, enc }],
    lastmodified: "2024-01-01T00:00:00Z",
    mac: format("mac"),
    version: "3.9.0",
  };
  return data("Secret", "private", { TOKEN: format(ciphertext) }, {
    sops: { ...sops, encrypted_regex: "^stringData$" },
  });
}

/** Returns the new image, after checking that the plan is complete. */
async function planImage(clone: LocalClone, ...args: string[]): Promise<string> {
  const report = await clone.report(...args);
  assert.deepEqual([report.result, report.verdict], ["Changed", "PassedWithNotes"], JSON.stringify(report));
  return report.releases.flatMap(({ consequences }) => consequences).flatMap(({ image }) => image?.to ?? []).join();
}

Deno.test("a variable comes from Git, from --with or from its default, and otherwise gets a placeholder", async () => {
  await using clone = await LocalClone.open(WITH_VARIABLES);
  const change = { [RELEASE]: fluxHelmRelease("web", { tag: "${REGION}-${SIZE:=small}-${TOKEN}" }) };
  await clone.write(change);
  assert.match(await planImage(clone), /^web:placeholder\w+-small-placeholder\w+$/);

  const text = `${data("ConfigMap", "settings", { REGION: "given-region" })}---\n${
    data("Secret", "private", { TOKEN: "hunter2-x" })
  }`;
  const file = await clone.writeOutside("cluster.yaml", text);
  assert.match(await planImage(clone, "--with", file), /^web:given-region-small-placeholder\w+$/);

  await clone.push({ "clusters/dev/settings.yaml": data("ConfigMap", "settings", { REGION: "first-region" }) });
  await clone.write({ "clusters/dev/settings.yaml": data("ConfigMap", "settings", { REGION: "second-region" }) });
  assert.match(await planImage(clone), /^web:second-region-small-placeholder\w+$/);
});

Deno.test("a variable of the cluster in a Flux object does not fail the plan", async () => {
  const labeled = { commonMetadata: { labels: { owner: "${TOKEN}" } } };
  await using clone = await LocalClone.open({
    ...WITH_VARIABLES,
    [RELEASE]: fluxHelmRelease("web", { tag: "1" }, labeled),
  });
  await clone.write({ [RELEASE]: fluxHelmRelease("web", { tag: "2" }, labeled) });
  assert.equal(await planImage(clone), "web:2");

  await clone.write({ "apps/web/child.yaml": fluxKustomization("child", "regions/${REGION}") });
  const { code, out } = await clone.plan();
  assert.equal(code, 1, out);
  assert.match(out, /spec\.path needs the variable REGION .* pass it with --with/);
});

Deno.test("a changed ciphertext is a change, and no format shows Secret data", async () => {
  await using clone = await LocalClone.open({
    ...WITH_VARIABLES,
    [RELEASE]: fluxHelmRelease("web", { tag: "${TOKEN}" }),
    "apps/web/private.yaml": encrypted("first"),
    "apps/web/plain.yaml": data("Secret", "plain", { password: "hunter2-old" }),
  });
  await clone.write({
    "apps/web/private.yaml": encrypted("second"),
    "apps/web/plain.yaml": data("Secret", "plain", { password: "hunter2-new" }),
  });
  assert.match(await planImage(clone), /^web:placeholder\w+$/);
  for (const format of ["text", "markdown", "json", "yaml"]) {
    const { out } = await clone.plan("-o", format, "--full");
    assert.match(out, /\+ +TOKEN: [^]*|\+ +password: /);
    assert.doesNotMatch(out, /hunter2|aHVudGVy|ENC\[/);
  }
});

Deno.test("a generated ConfigMap supplies the values of its HelmRelease", async () => {
  await using clone = await LocalClone.open({
    ...FLUX_INPUT,
    [RELEASE]: fluxHelmRelease("web", {}, { valuesFrom: [{ kind: "ConfigMap", name: "values" }] }),
    "apps/web/values.yaml": "tag: one",
    "apps/web/kustomization.yaml": toDocuments({
      namespace: "default",
      resources: ["release.yaml"],
      configMapGenerator: [{ name: "values", files: ["values.yaml"] }],
      configurations: ["names.yaml"],
    }),
    "apps/web/names.yaml":
      "nameReference: [{kind: ConfigMap, version: v1, fieldSpecs: [{path: spec/valuesFrom/name, kind: HelmRelease}]}]",
  });
  await clone.write({ "apps/web/values.yaml": "tag: two" });
  assert.equal(await planImage(clone), "web:two");

  await clone.push({});
  const template = "charts/web/templates/deployment.yaml";
  await clone.write({ [template]: FLUX_INPUT[template]!.replace('"web:', '"shop:') });
  assert.equal(await planImage(clone), "shop:two");
});

Deno.test("a generated value is no change, and an empty diff names what the render has assumed", async () => {
  await using clone = await LocalClone.open({
    ...FLUX_INPUT,
    [RELEASE]: fluxHelmRelease("web", { tag: "1" }, SECRET_VALUES),
    "charts/web/templates/secret.yaml": data("Secret", "random", { password: "{{ randAlphaNum 20 }}" }),
  });
  await clone.write({
    "charts/web/templates/monitor.yaml": `{{ if .Capabilities.APIVersions.Has "example.com/v1" }}
${data("ConfigMap", "monitor", { version: "{{ .Capabilities.KubeVersion.Version }}" })}{{ end }}`,
  });
  const { code, out } = await clone.plan();
  assert.equal(code, 0, out);
  assert.match(out, /diff is empty.*placeholders for the values in Secret default\/values.*default capabilities/);
  const given = await clone.plan("--api-versions", "a.com/v1,example.com/v1", "--kube-version", "1.31.2");
  assert.match(given.out, /: 1 added\n[^]*^\+ +version: v1\.31\.2$/m);
});

Deno.test("a chart that fails only for missing values passes, and one that the change breaks does not", async () => {
  await using clone = await LocalClone.open({
    ...FLUX_INPUT,
    [RELEASE]: fluxHelmRelease("web", { tag: "1" }, SECRET_VALUES),
  });
  await clone.write({ "charts/web/templates/check.yaml": '# {{ fail "no" }}' });
  assert.equal((await clone.plan("--check")).code, 1);

  await clone.push({ "charts/web/templates/check.yaml": '# {{ required "set a password" .Values.password }}' });
  await clone.write({ [RELEASE]: fluxHelmRelease("web", { tag: "2" }, SECRET_VALUES) });
  const { code, out } = await clone.plan("--check");
  assert.equal(code, 0, out);
  assert.match(out, /with placeholders, it fails with and without the change: .*set a password/);
  assert.notEqual((await clone.plan()).code, 2);
});
