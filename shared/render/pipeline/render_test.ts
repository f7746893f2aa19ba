import assert from "node:assert/strict";
import type { Unstructured } from "../../kube/client/mod.ts";
import {
  createEngines,
  type Engines,
  isHook,
  isPrerequisite,
  ListedFiles,
  prepareRender,
  type RenderContext,
  RenderError,
  type RenderJob,
  renderJob,
  type RenderSettings,
  selectManagedObjects,
  type SourceFiles,
} from "./mod.ts";
import type { RenderedRelease } from "./render.ts";

const source = (texts: Record<string, string>) =>
  new ListedFiles(
    Object.entries(texts).map(([path, text]) => ({
      path,
      read: () => Promise.resolve(new TextEncoder().encode(text)),
    })),
  );
const configMap = (name: string, data = "{}") =>
  `apiVersion: v1\nkind: ConfigMap\nmetadata: {name: ${name}}\ndata: ${data}\n`;
const names = (objects: Unstructured[]) =>
  objects.map((o) => `${o.kind}/${o.metadata.namespace ?? ""}/${o.metadata.name}`);
const chart = (templates: Record<string, string>, more: Record<string, string> = {}) =>
  source({
    "web/Chart.yaml": "apiVersion: v2\nname: web\nversion: 1.0.0\n",
    ...Object.fromEntries(Object.entries(templates).map(([name, text]) => [`web/templates/${name}`, text])),
    ...more,
  });

interface Fixture {
  engines: Engines;
  job(
    files: SourceFiles,
    folder: string,
    settings?: RenderSettings,
    context?: Partial<RenderContext>,
  ): Promise<RenderJob>;
  render(
    files: SourceFiles,
    folder: string,
    settings?: RenderSettings,
    context?: Partial<RenderContext>,
  ): Promise<RenderedRelease>;
}

/** The steps share one engine, because starting it takes longer than all of them together. */
Deno.test("renderJob()", async (t) => {
  const engines: Engines = createEngines({ workers: 1 });
  const job: Fixture["job"] = (files, folder, settings = {}, context = {}) =>
    prepareRender(files, folder, settings, { releaseName: "r", ...context });
  const render: Fixture["render"] = async (...input) => await renderJob(await job(...input), { engines });
  try {
    for (const [name, step] of Object.entries(steps)) await t.step(name, () => step({ engines, job, render }));
  } finally {
    engines.close();
  }
});

const steps: Record<string, (fixture: Fixture) => Promise<void>> = {
  "type Auto prefers a chart, then a kustomization, then plain manifests": async ({ render }) => {
    const files = source({
      "all/Chart.yaml": "apiVersion: v2\nname: c\nversion: 1.0.0\n",
      "all/templates/a.yaml": configMap("{{ .Release.Name }}-{{ .Release.Namespace }}"),
      "all/kustomization.yaml": "resources: [templates/a.yaml]\n",
      "kust/kustomization.yaml": "resources: [../plain]\nnamePrefix: x-\n",
      "plain/kustomization.yaml": "resources: [a.yaml]\n",
      "plain/a.yaml": configMap("a"),
      "just/a.yaml": configMap("a"),
    });
    assert.deepEqual(names((await render(files, "all", { targetNamespace: "t" })).objects), ["ConfigMap/t/r-t"]);
    assert.deepEqual(names((await render(files, "./kust/")).objects), ["ConfigMap/default/x-a"]);
    assert.deepEqual(names((await render(files, "just")).objects), ["ConfigMap/default/a"]);
    assert.deepEqual(names((await render(files, "just", { type: "Manifests" })).objects), ["ConfigMap/default/a"]);
    await assert.rejects(render(files, "just", { type: "Helm" }), /just: there is no Chart\.yaml/);
  },

  "both engines produce the same scalar types as kubectl": async ({ render }) => {
    const data = "apiVersion: demo.example/v1\nkind: Lease\n" +
      'metadata: {name: big, namespace: t1, annotations: {build: "1e3"}}\n' +
      "spec: {expiryMs: 3600000, serial: 9007199254740993, mode: 0644, flag: on, word: 'on', zero: '0123'}\n";
    const files = source({
      "k/kustomization.yaml": "resources: [a.yaml]\n",
      "k/a.yaml": data,
      "h/Chart.yaml": "apiVersion: v2\nname: h\nversion: 1.0.0\n",
      "h/templates/a.yaml": data,
    });
    for (const folder of ["k", "h"]) {
      const [object] = (await render(files, folder)).objects;
      assert.deepEqual(object!.spec, {
        expiryMs: 3600000,
        serial: 9007199254740993n,
        mode: 420,
        // Kustomize parses an unquoted `on` as a string, as does `kubectl apply -k`.
        flag: folder === "k" ? "on" : true,
        word: "on",
        zero: "0123",
      }, folder);
      assert.equal(object!.metadata.annotations?.build, "1e3");
    }
  },

  "later values take precedence, helm.values overrides them, and Secret values are redacted from errors": async (
    { render },
  ) => {
    const files = chart({
      "a.yaml": configMap("a", '{v: "{{ .Values.a }}{{ .Values.b }}{{ .Values.c }}"}'),
      "b.yaml": '{{ if .Values.bad }}{{ fail (printf "cannot use %s" .Values.password) }}{{ end }}',
    }, { "web/values.yaml": "a: 1\nb: 1\nc: 1\n" });
    const values = [{ name: "one", text: "a: 2\nb: 2" }, { name: "two", text: "password: hunter22", isSecret: true }];
    const { objects } = await render(files, "web", { helm: { values: { b: 3 }, includeCRDs: true } }, { values });
    assert.deepEqual(objects[0]!.data, { v: "231" });
    await assert.rejects(
      render(files, "web", { helm: { values: { bad: true }, includeCRDs: true } }, { values }),
      (e) => e instanceof RenderError && /cannot use \[redacted\]/.test(e.message) && !e.message.includes("hunter22"),
    );
  },

  "variables are substituted for all render types and are part of the job digest": async (
    { job, render },
  ) => {
    const data = '{num: "${N}", text: "${T:=none}", spared: "$${N} $N"}';
    const files = source({
      "h/Chart.yaml": "apiVersion: v2\nname: h\nversion: 1.0.0\n",
      "h/templates/a.yaml": `${configMap("a", data)}---\n${
        configMap("'${T}'", data).replace("'}", "', annotations: {helm.sh/hook: pre-install}}")
      }`,
      "k/kustomization.yaml": "resources: [a.yaml]\nconfigMapGenerator: [{name: g, literals: ['v=${T}']}]\n",
      "k/a.yaml": configMap("a", data),
      "m/a.yaml": configMap("a", data),
    });
    const settings = { substitute: { variables: { T: "own" }, strict: true } };
    const variables = [{ name: "N", value: "1" }, { name: "T", value: "given" }, { name: "N", value: "2" }];
    for (const folder of ["h", "k", "m"]) {
      const { objects } = await render(files, folder, settings, { variables });
      assert.deepEqual(objects[0]!.data, { num: "2", text: "own", spared: "${N} $N" }, folder);
      if (folder === "k") assert.deepEqual(objects[1]!.data, { v: "own" });
      if (folder === "h") assert.equal(objects[1]!.metadata.name, "own");
      assert.equal(
        (await render(files, folder)).objects[0]!.data!["num" as never],
        "${N}",
        "variables must not be substituted unless render.substitute is set",
      );
      const [one, same, other] = await Promise.all(
        [variables, variables.slice(1), variables.slice(0, 2)].map((v) =>
          job(files, folder, settings, { variables: v })
        ),
      );
      assert.equal(one!.digest, same!.digest);
      assert.notEqual(one!.digest, other!.digest);
    }
  },

  "substitution errors report their location, and strict: false treats unset variables as empty": async (
    { render },
  ) => {
    const files = source({
      "m/a.yaml": `${configMap("a", "{a: '${NO}', b: '${NO}', c: '${arr[0]}'}")}---\n${
        configMap("b").replace("v1", "'${ONE}'")
      }`,
    });
    const variables = [{ name: "ONE", value: "1" }];
    const message = async (strict: boolean) => {
      const error = await render(files, "m", { substitute: { strict } }, { variables }).catch((e) => e);
      assert.ok(error instanceof RenderError);
      return error.problems.map((p) => `${p.file}:${p.line}: ${p.message}`);
    };
    const [unset, unreadable, label, ...more] = await message(true);
    assert.match(
      unset!,
      /^m\/a\.yaml:1: ConfigMap "a": data\.a needs the variable NO \(2 references in total\), which is not set/,
    );
    assert.match(
      unreadable!,
      /^m\/a\.yaml:1: ConfigMap "a": data\.c has an invalid or unterminated expression after \$\{arr/,
    );
    assert.match(label!, /^m\/a\.yaml:6: .*has a value of apiVersion that is not a string/);
    assert.deepEqual([more, await message(false)], [[], [unreadable, label]]);
  },

  "a chart's hooks are included, its tests are skipped, and its CRDs are optional": async ({ render }) => {
    const hook = (name: string, on: string) =>
      `apiVersion: v1\nkind: ConfigMap\nmetadata: {name: ${name}, annotations: {helm.sh/hook: "${on}"}}\n`;
    const crd =
      "apiVersion: apiextensions.k8s.io/v1\nkind: CustomResourceDefinition\nmetadata: {name: x.demo.example}\n";
    const files = chart({
      "a.yaml": `${configMap("a")}---\n${hook("h", "pre-install, post-upgrade")}---\n${
        hook("t", "test")
      }---# a team\napiVersion: v1\nkind: Namespace\nmetadata: {name: team}\n`,
      "b.yaml": hook("odd", "some-day"),
    }, { "web/crds/x.yaml": crd });
    const { objects, notes } = await render(files, "web");
    const hooks = objects.filter(isHook);
    assert.deepEqual(names(objects.filter(isPrerequisite)), ["CustomResourceDefinition//x.demo.example"]);
    assert.deepEqual(names([...selectManagedObjects(objects)]), [
      "ConfigMap/default/a",
      "Namespace//team",
    ]);
    assert.deepEqual(hooks.map((h) => h.metadata.name), ["h"]);
    assert.equal(hooks[0]!.metadata.annotations?.["helm.sh/hook"], "pre-install, post-upgrade");
    assert.deepEqual(hooks[0]!.metadata.namespace, "default");
    assert.deepEqual(notes.map((n) => n.message), ['ConfigMap was skipped: unknown Helm hook "some-day"']);
    const without = await render(files, "web", { helm: { includeCRDs: false } });
    assert.equal(without.objects.length, 3);
  },

  "chart hooks may share a name unless their phases overlap, and Convoy's hook annotation is validated": async (
    { render },
  ) => {
    const hook = (annotations: string, name = "h") =>
      `apiVersion: v1\nkind: ConfigMap\nmetadata: {name: ${name}, annotations: {${annotations}}}\n`;
    const both = (one: string, other: string) => render(chart({ "a.yaml": hook(one), "b.yaml": hook(other) }), "web");
    const { objects } = await both("helm.sh/hook: pre-install", "helm.sh/hook: pre-upgrade");
    assert.deepEqual(names(objects), ["ConfigMap/default/h", "ConfigMap/default/h"]);
    await assert.rejects(
      both("helm.sh/hook: pre-install", 'helm.sh/hook: "pre-install,pre-upgrade"'),
      /ConfigMap default\/h is defined twice: also at /,
    );
    const invalid = source({ "a/x.yaml": hook("convoy.kumodo.io/hook: Before") });
    await assert.rejects(
      render(invalid, "a"),
      /a\/x\.yaml:1: annotation convoy\.kumodo\.io\/hook of ConfigMap "h" must/,
    );
  },

  "the last of a chart's duplicate objects is used, and a warning reports both locations": async ({ render }) => {
    const files = chart({ "a.yaml": configMap("a"), "b.yaml": `# b\n${configMap("a", "{from: b}")}` });
    const { objects, notes } = await render(files, "web");
    assert.deepEqual(objects.map((o) => o.data), [{ from: "b" }]);
    assert.deepEqual(notes.map((n) => `${n.file}: ${n.message}`), [
      'web/templates/a.yaml: ConfigMap "a" is defined twice: web/templates/b.yaml:2 is used',
    ]);
  },

  "as in Helm, an indented first line is accepted and a hook without a name is skipped": async ({ render }) => {
    const hook = configMap("b, annotations: {helm.sh/hook: }");
    const { objects } = await render(chart({ "a.yaml": `  ${configMap("a")}---\n${hook}` }), "web");
    assert.deepEqual(names(objects), ["ConfigMap/default/a"]);
  },

  "overrideNamespace moves objects and the references to them": async ({ render }) => {
    const files = source({
      "m/a.yaml": `{apiVersion: v1, kind: ServiceAccount, metadata: {name: app, namespace: default}}
---
{apiVersion: demo.example/v1, kind: Thing, metadata: {name: t, namespace: other}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: b}
subjects: [{kind: ServiceAccount, name: app, namespace: default}, {kind: ServiceAccount, name: x, namespace: monitoring}]
`,
    });
    const { objects } = await render(files, "m", { targetNamespace: "shop", overrideNamespace: true });
    assert.deepEqual(names(objects), ["ServiceAccount/shop/app", "Thing/shop/t", "ClusterRoleBinding//b"]);
    assert.deepEqual((objects[2]!.subjects as { namespace: string }[]).map((s) => s.namespace), ["shop", "monitoring"]);
    assert.equal((await render(files, "m", { targetNamespace: "shop" })).objects[0]!.metadata.namespace, "default");
  },

  "a warning identifies lookups, and a generated value causes none": async ({ render }) => {
    const files = chart({
      "a.yaml": configMap("a", "{p: {{ randAlphaNum 9 }}}"),
      "b.yaml": configMap("b", '{p: "{{ len (lookup "v1" "Secret" "x" "y") }}"}'),
    });
    const { notes } = await render(files, "web");
    assert.deepEqual(notes.map((n) => n.file), ["Chart.yaml"]);
    assert.match(notes[0]!.message, /v1\/Secret\/x\/y/);
  },

  "a chart receives the revision and capabilities, which are loaded only if the chart uses them": async (
    { render },
  ) => {
    let loads = 0;
    const capabilities = () => {
      loads++;
      return Promise.resolve({ kubeVersion: "v1.30.2", apiVersions: ["v1", "demo.example/v1/Lease"] });
    };
    const staticChart = chart({ "a.yaml": configMap("a") });
    const one = await prepareRender(staticChart, "web", {}, { releaseName: "r", capabilities, rollout: 1 });
    const two = await prepareRender(staticChart, "web", {}, { releaseName: "r", capabilities, rollout: 2 });
    assert.equal(one.digest, two.digest);
    assert.equal(loads, 0);
    const files = chart({
      "a.yaml": configMap(
        "a",
        '{k: "{{ .Capabilities.KubeVersion.Minor }} {{ .Capabilities.APIVersions.Has "demo.example/v1/Lease" }} ' +
          '{{ .Capabilities.APIVersions.Has "apps/v1" }} {{ .Release.Revision }} {{ .Release.IsInstall }}"}',
      ),
    });
    const { objects } = await render(files, "web", {}, { capabilities, rollout: 3 });
    assert.deepEqual(objects[0]!.data, { k: "30 true false 3 false" });
  },

  "helm.valuesFiles override the chart's defaults in order, and helm.values overrides them": async ({ render }) => {
    const files = source({
      "web/Chart.yaml": "apiVersion: v2\nname: web\nversion: 1.0.0\n",
      "web/templates/a.yaml": configMap("{{ .Values.a }}-{{ .Values.b }}-{{ .Values.c }}-{{ .Values.d }}"),
      "web/values.yaml": "{a: own, b: own, c: own, d: own}",
      "web/values-prod.yaml": "{b: prod, c: prod, d: prod}",
      "common/values.yaml": "{c: common, d: common}",
    });
    const valuesFiles = ["values-prod.yaml", "../common/values.yaml"];
    const helm = { includeCRDs: true, valuesFiles, values: { d: "mine" } };
    const { objects } = await render(files, "web", { helm });
    assert.deepEqual(names(objects), ["ConfigMap/default/own-prod-common-mine"]);
    await assert.rejects(
      render(files, "web", { helm: { ...helm, valuesFiles: ["prod.yaml", "../../x"] } }),
      /valuesFiles references "prod.yaml", which does not exist at web\/prod.yaml \(and 1 more\)/,
    );
  },

  "file:// dependencies are read from the source": async ({ render }) => {
    const files = source({
      "apps/web/Chart.yaml": "apiVersion: v2\nname: web\nversion: 1.0.0\n" +
        "dependencies: [{name: lib, version: 1.0.0, repository: 'file://../../lib'}]\n",
      "apps/web/templates/a.yaml": '{{ include "lib.map" . }}',
      "lib/Chart.yaml": "apiVersion: v2\nname: lib\nversion: 1.0.0\ntype: library\n",
      "lib/templates/_map.tpl": `{{ define "lib.map" }}${configMap("from-lib")}{{ end }}`,
    });
    assert.deepEqual(names((await render(files, "apps/web")).objects), ["ConfigMap/default/from-lib"]);
  },

  "as in Helm, the dependencies of a file:// dependency are not resolved": async ({ render }) => {
    const chart = (name: string, ...dependencies: string[]) => ({
      [`${name}/Chart.yaml`]: `apiVersion: v2\nname: ${name}\nversion: 1.0.0\ndependencies:\n` +
        dependencies.map((d) => `- {name: ${d}, version: 1.0.0, repository: "file://../${d}"}\n`).join(""),
      [`${name}/templates/a.yaml`]: configMap(name),
    });
    // The vendored chart lib-two must not be mistaken for lib.
    const vendored = { "web/charts/lib-two-1.0.0/Chart.yaml": "name: lib-two\nversion: 1.0.0\napiVersion: v2\n" };
    const files = source({ ...chart("web", "lib", "lib-two"), ...chart("lib", "deep"), ...chart("deep"), ...vendored });
    const { objects } = await render(files, "web");
    assert.deepEqual(names(objects).sort(), ["ConfigMap/default/lib", "ConfigMap/default/web"]);
  },

  "dependencies of older charts are read from requirements.yaml": async ({ render }) => {
    const files = source({
      "web/Chart.yaml": "name: web\nversion: 1.0.0\n",
      "web/requirements.yaml": "dependencies: [{name: lib, version: 1, repository: 'file://../lib'}]\n",
      "lib/Chart.yaml": "name: lib\nversion: 1.0.0\n",
      "lib/templates/a.yaml": configMap("lib"),
    });
    assert.deepEqual(names((await render(files, "web")).objects), ["ConfigMap/default/lib"]);
  },

  "spec.render.kustomize adds components, a name prefix, a name suffix and image overrides": async ({ render }) => {
    const pod = "apiVersion: v1\nkind: Pod\nmetadata: {name: p}\nspec: {containers: [{name: c, image: 'app:1'}]}\n";
    const files = source({
      "apps/web/kustomization.yaml": "resources: [pod.yaml]\nconfigMapGenerator: [{name: g, files: [k=data.txt]}]\n" +
        "generatorOptions: {disableNameSuffixHash: true}\n",
      "apps/web/pod.yaml": pod,
      "apps/web/data.txt": "x",
      "apps/extra/kustomization.yaml": "apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: Component\n" +
        "resources: [more.yaml]\n",
      "apps/extra/more.yaml": configMap("more"),
    });
    const { objects } = await render(files, "apps/web", {
      kustomize: {
        components: ["../extra"],
        namePrefix: "a-",
        nameSuffix: "-z",
        images: [{ name: "app", newName: "other", newTag: "2" }],
      },
      commonLabels: { team: "x" },
    });
    assert.deepEqual(names(objects).sort(), [
      "ConfigMap/default/a-g-z",
      "ConfigMap/default/a-more-z",
      "Pod/default/a-p-z",
    ]);
    assert.deepEqual(objects.find((o) => o.kind === "Pod")!.spec, { containers: [{ image: "other:2", name: "c" }] });
    assert.ok(objects.every((o) => o.metadata.labels?.team === "x"));
  },

  "spec.render.kustomize.namespace moves namespaced objects, whatever the source specifies": async ({ render }) => {
    const files = source({
      "web/kustomization.yaml": "namespace: base\nresources: [a.yaml]\n",
      "web/a.yaml": `${configMap("a")}\n---\napiVersion: v1\nkind: PersistentVolume\nmetadata: {name: v}\n`,
    });
    const { objects } = await render(files, "web", { kustomize: { namespace: "moved" }, targetNamespace: "other" });
    assert.deepEqual(objects.map(({ metadata }) => [metadata.name, metadata.namespace]).sort(), [
      ["a", "moved"],
      ["v", undefined],
    ]);
  },

  "spec.render.kustomize post-renders a chart's objects and hooks, except hooks with a duplicate name": async (
    { render },
  ) => {
    const hook = (name: string) =>
      `---\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: ${name}, annotations: {helm.sh/hook: pre-install}}\n`;
    const files = chart({ "a.yaml": configMap("a", "{number: 1e3, word: 'on'}") + hook("h") + hook("a") }, {
      "extra/kustomization.yaml": "apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: Component\n" +
        "patches: [{target: {kind: ConfigMap}, patch: '{kind: x, metadata: {name: x}, data: {more: x}}'}]\n",
    });
    const { objects } = await render(files, "web", { kustomize: { components: ["../extra"], namePrefix: "p-" } });
    assert.deepEqual(objects.map((o) => [o.metadata.name, isHook(o), o.data]), [
      ["p-a", false, { more: "x", number: 1000, word: "on" }],
      ["p-h", true, { more: "x" }],
      ["a", true, undefined],
    ]);
  },

  "the wording of a warning is not redacted, but what it quotes is": async ({ render }) => {
    const files = chart({
      "a.yaml": configMap("a", "{password: {{ randAlphaNum 12 }}}"),
      "b.yaml": "{apiVersion: argoproj.io/v1alpha1, kind: Application, metadata: {name: {{ .Values.name | upper }} }}",
    });
    const settings = { argocd: { application: "web" }, helm: { includeCRDs: true, keepGenerated: true } };
    const values = [{ name: "login", text: "name: hunter22", isSecret: true }];
    const { notes } = await render(files, "web", settings, { values });
    assert.doesNotMatch(JSON.stringify(notes), /hunter22/i);
    assert.match(
      notes[0]!.message,
      /^Application "\[redacted\]": this app .* root \(convoy bootstrap --from argocd\)$/,
    );
    assert.match(notes[1]!.message, /^Convoy keeps the chart's generated values, whereas Argo CD generates new ones/);
  },

  "the wording of a problem is not redacted, even if a Secret has its words": async ({ render }) => {
    const name = "{{ .Values.name | upper }}";
    const values = [{ name: "login", text: "name: hunter22\nphrase: digits rename twice", isSecret: true }];
    const twice = chart({ "a.yaml": configMap(name, "{a: b}"), "b.yaml": configMap(name, "{a: c}") });
    const { notes } = await render(twice, "web", { substitute: { variables: { "a-b": "c" } } as never }, { values });
    assert.deepEqual(notes.map(({ message }) => message.replace(/ \S+\.yaml:\d+/, " FILE")), [
      'spec.render.substitute.variables["a-b"] has no effect, because a name must consist of letters, digits and _, ' +
      "and not start with a digit: rename it",
      'ConfigMap "[redacted]" is defined twice: FILE is used',
    ]);
  },

  "helm.keepGenerated preserves only the generated values of the previous Render": async ({ job, engines }) => {
    const files = (version: number) =>
      chart({
        "a.yaml": configMap("a", `{password: {{ randAlphaNum 12 }}, version: "${version}"}`),
        "b.yaml": version > 1 ? configMap("b", "{password: {{ randAlphaNum 12 }}}") : "",
      });
    const render = async (version: number, keepGenerated: boolean, previous?: Unstructured[]) => {
      const settings = { helm: { includeCRDs: true, keepGenerated } };
      const rendered = await renderJob(await job(files(version), "web", settings), {
        engines,
        previous: () => Promise.resolve(previous),
      });
      return rendered.objects;
    };
    const first = await render(1, true);
    const { password } = first[0]!.data as Record<string, string>;
    const second = await render(2, true, first);
    assert.deepEqual(second[0]!.data, { password, version: "2" });
    assert.match((second[1]!.data as Record<string, string>).password!, /^\w{12}$/);
    assert.notEqual(((await render(2, false, first))[0]!.data as Record<string, string>).password, password);
  },

  "a kustomization with missing or invalid references is rejected": async ({ render }) => {
    const files = source({
      "a/kustomization.yaml": "resources:\n- host.example/team/repo//base?ref=v1\n" +
        "- ../../../etc\n- gone.yaml\n- ../b\n",
      "b/x.yaml": configMap("x"),
    });
    const error = await render(files, "a").then(() => undefined, (e) => e);
    assert.ok(error instanceof RenderError);
    assert.deepEqual(error.problems.map((p) => p.message.replace(/;.*/, "")).sort(), [
      'resources references "../../../etc", which is outside the source',
      'resources references "gone.yaml", which does not exist',
      'resources references "host.example/team/repo//base", which is not a valid URL',
      'there is no kustomization.yaml in "b"',
    ]);
  },
};

Deno.test("prepareRender() does not follow directory symlinks under the path for plain manifests", async () => {
  const file = (path: string, linkedAt?: string) => ({
    path,
    read: () => Promise.resolve(new TextEncoder().encode(configMap("a"))),
    ...(linkedAt ? { linkedAt } : {}),
  });
  const files = new ListedFiles([file("v2/a.yaml"), file("v2/lib/b.yaml", "v2/lib"), file("now/a.yaml", "now")]);
  const paths = async (folder: string) => {
    const job = await prepareRender(files, folder, {}, { releaseName: "r" });
    return job.type === "Manifests" ? job.files.map((f) => f.path) : [];
  };
  assert.deepEqual(await paths("v2"), ["v2/a.yaml"]);
  assert.deepEqual(await paths("now"), ["now/a.yaml"]);
  assert.deepEqual(await paths("."), ["v2/a.yaml"]);
});

Deno.test("the job digest of a kustomization depends only on the files that it references", async () => {
  const texts = {
    "apps/web/kustomization.yaml": "resources: [../../base]\npatches: [{path: p.yaml}]\n" +
      "transformers:\n- t\n- |\n  apiVersion: builtin\n  kind: PatchTransformer\n  metadata: {name: n}\n  path: q.yaml\n",
    "apps/web/p.yaml": "a: 1",
    "apps/web/q.yaml": "a: 1",
    "apps/web/README.md": "about",
    "apps/web/t/kustomization.yaml": "resources: [t.yaml]\n",
    "apps/web/t/t.yaml": "a: 1",
    "base/kustomization.yaml": "resources: [a.yaml]\n",
    "base/a.yaml": configMap("a"),
    "other/a.yaml": configMap("a"),
  };
  const digest = async (changed: Record<string, string>) =>
    (await prepareRender(source({ ...texts, ...changed }), "apps/web", {}, { releaseName: "r" })).digest;
  const first = await digest({});
  for (const path of Object.keys(texts)) {
    const isUsed = !path.startsWith("other/") && !path.endsWith(".md");
    assert.equal(await digest({ [path]: `${texts[path as keyof typeof texts]}# changed\n` }) !== first, isUsed, path);
  }
});
