import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import type { Unstructured } from "../../../kube/client/mod.ts";
import { createCounterpartFinder } from "./keep_generated.ts";
import type { KeptValues } from "./preserve_values.ts";
import { createEngines, ListedFiles, prepareRender, renderJob } from "../mod.ts";

const secret = (name: string, body: string) => `apiVersion: v1\nkind: Secret\nmetadata: {name: ${name}}\n${body}\n`;
const pod = (annotations: string, spec = "{}") =>
  `apiVersion: v1\nkind: Pod\nmetadata:\n  name: p\n  annotations: {${annotations}}\nspec: ${spec}\n`;
const include = (file: string) => `include (print $.Template.BasePath "/${file}") .`;
const text = (object: Unstructured | undefined) => object!.stringData as Record<string, string>;

Deno.test("generated values are preserved", async (t) => {
  const engines = createEngines({ workers: 1 });
  using _ = { [Symbol.dispose]: () => engines.close() };
  const render = async (
    templates: Record<string, string>,
    values: object,
    earlier: Unstructured[] = [],
    keeps: KeptValues = "All",
  ) => {
    const texts = Object.entries(templates).map(([name, text]) => [`templates/${name}`, text] as const);
    const files = [["Chart.yaml", "{apiVersion: v2, name: c, version: 1.0.0}"] as const, ...texts]
      .map(([path, text]) => ({ path, read: async () => new TextEncoder().encode(text) }));
    const settings = {
      helm: { includeCRDs: true, ...keeps === "All" && { keepGenerated: true }, values: { ...values } },
    };
    const job = await prepareRender(new ListedFiles(files), ".", settings, { releaseName: "r" });
    return await renderJob(job, {
      engines,
      keeps,
      earlier: async (object) => createCounterpartFinder(earlier)(object),
    });
  };

  await t.step("a checksum changes exactly when the Secret that it covers does", async () => {
    const chart = {
      "a.yaml": secret("a", 'stringData: {password: "{{ randAlphaNum 16 }}", user: {{ .Values.a }}}'),
      "b.yaml": secret("b", 'data: {token: "{{ randBytes 16 }}", host: {{ b64enc .Values.b }}}'),
      "p.yaml": pod(
        `a: "{{ ${include("a.yaml")} | sha256sum }}", other: {{ .Values.other }}, ` +
          `b: "{{ pick (${include("b.yaml")} | fromYaml) "data" | toYaml | sha1sum | trunc 12 }}", ` +
          'token: "{{ randAlphaNum 9 | sha256sum }}"',
      ),
    };
    const values = { a: "one", b: "one", other: "one" };
    const first = await render(chart, values);
    assert.deepEqual(first.notes, []);
    assert.deepEqual((await render(chart, values, first.objects)).objects, first.objects);
    for (const key of Object.keys(values)) {
      const { objects } = await render(chart, { ...values, [key]: "two" }, first.objects);
      const [before, after] = [first.objects, objects].map((all) => all[2]!.metadata.annotations!);
      assert.deepEqual(Object.keys(before!).filter((name) => before![name] !== after![name]), [key]);
      assert.equal(text(objects[0]).password, text(first.objects[0]).password);
      assert.deepEqual((await render(chart, { ...values, [key]: "two" }, first.objects)).objects, objects);
    }
  });

  await t.step("fixed text around a generated value is updated, and a new field gets the same value", async () => {
    const chart = {
      "a.yaml": "{{ $p := randAlphaNum 16 }}\n" + secret(
        "a",
        `stringData:
  password: "{{ $p }}"
  url: "db://{{ .Values.user }}:{{ $p }}@{{ .Values.user }}.example"
  own: "db://{{ .Values.user }}:{{ randAlphaNum 16 | lower }}@host"
  config: "user = {{ .Values.user }} ü\\nkey = {{ randAlphaNum 20 }}\\nsalt = {{ randAlphaNum 20 }}\\n"
  {{ .Values.user }}: "{{ $p }}"`,
      ),
    };
    const first = await render(chart, { user: "first-user" });
    const expected = JSON.parse(JSON.stringify(text(first.objects[0])).replaceAll("first-user", "second"));
    const second = await render(chart, { user: "second" }, first.objects);
    assert.deepEqual([text(second.objects[0]), second.notes], [expected, []]);
  });

  await t.step("a list with a generated item can grow", async () => {
    const chart = {
      "p.yaml": pod(
        "",
        '{env: [{{ .Values.env }} {name: KEY, value: "{{ uuidv4 }}"}], ' +
          'args: [{{ .Values.arg }} "--key={{ uuidv4 }}", --salt, "{{ uuidv4 }}"]}',
      ),
    };
    const first = await render(chart, {});
    const { env, args } = first.objects[0]!.spec as Record<string, unknown[]>;
    const second = await render(chart, { env: "{name: A, value: a},", arg: "-v," }, first.objects);
    assert.deepEqual(second.objects[0]!.spec, { env: [{ name: "A", value: "a" }, ...env!], args: ["-v", ...args!] });
  });

  await t.step("by default, what derives from a Secret's value follows it, and the rest is renewed", async () => {
    const chart = {
      "a.yaml": `{{ $p := randAlphaNum 16 }}{{ $key := uuidv4 | replace "-" "" }}{{ $pin := randNumeric 4 }}
${
        secret(
          "a",
          'stringData: {password: "{{ $p }}", pin: "{{ $pin }}", config: "host = {{ .Values.host }}\\nkey = {{ $key }}/{{ .Values.host }}"}',
        )
      }---
apiVersion: v1
kind: ConfigMap
metadata: {name: copies}
data:
  url: "db://app:{{ $p }}@{{ .Values.host }}"
  basic: {{ printf "%s:%s" .Values.host $p | b64enc }}
  users: "host {{ .Values.host }} hash {{ sha256sum $p }}"
  others: "{{ $key }} {{ $pin }}"
  own: {{ randAlpha 12 }}
---
apiVersion: v1
kind: Pod
metadata: {name: "migrate-{{ randAlpha 8 | lower }}"}
spec: {args: ["{{ $p }}"]}`,
      "p.yaml": pod('a: "{{ randAlphaNum 5 }}", b: "{{ randAlphaNum 7 | sha256sum }}", c: "{{ randInt 0 999999999 }}"'),
    };
    const first = await render(chart, { host: "first.example" }, [], "Secrets");
    const { objects, notes } = await render(chart, { host: "second" }, first.objects, "Secrets");
    const find = (all: Unstructured[], name: string) => all.find(({ metadata }) => metadata.name.startsWith(name))!;
    const { password, pin, config } = text(find(first.objects, "a"));
    assert.deepEqual([text(find(objects, "a")), notes], [{
      password,
      pin,
      config: config!.replaceAll("first.example", "second"),
    }, []]);
    const { own, ...copies } = find(objects, "copies").data as Record<string, string>;
    assert.deepEqual(copies, {
      url: `db://app:${password}@second`,
      basic: btoa(`second:${password}`),
      users: `host second hash ${createHash("sha256").update(password!).digest("hex")}`,
      others: `${/key = (\w+)/.exec(config!)![1]} ${pin}`,
    });
    assert.notEqual(own, (find(first.objects, "copies").data as Record<string, string>).own);
    assert.deepEqual(find(objects, "migrate").spec, { args: [password] });
    const [before, after] = [first.objects, objects].map((all) => find(all, "p").metadata.annotations!);
    assert.deepEqual(Object.keys(before!).filter((name) => before![name] !== after![name]), ["a", "b", "c"]);
  });

  await t.step("by default, a salted hash follows its password, and a file can gain a value", async () => {
    const chart = {
      "a.yaml": "{{ $p := randAlphaNum 16 }}\n" + secret(
        "a",
        `stringData:
  password: "{{ $p }}"
  generated: {{ htpasswd "app" $p | quote }}
  supplied: {{ htpasswd "app" .Values.password | quote }}
  config: "first = {{ randAlphaNum 20 }}\\n{{ if .Values.more }}second: {{ randAlphaNum 24 }}{{ end }}"`,
      ),
    };
    const first = await render(chart, { password: "one" }, [], "Secrets");
    const before = text(first.objects[0]);
    for (const [keeps, more] of [["Secrets", true], ["AllIfValid", false]] as const) {
      const after = text((await render(chart, { password: "two", more }, first.objects, keeps)).objects[0]);
      assert.deepEqual(Object.keys(before).filter((key) => before[key] !== after[key]), [
        "supplied",
        ...more ? ["config"] : [],
      ]);
      assert.ok(after.config!.startsWith(before.config!));
    }
  });

  await t.step("a field whose generated part cannot be located is kept whole, with a warning", async () => {
    const chart = {
      "a.yaml": secret(
        "a",
        'stringData: {config: "{{ .Values.user }}\\n{{ randAlpha 4 }}"}',
      ),
    };
    const first = await render(chart, { user: "one" });
    const second = await render(chart, { user: "two" }, first.objects);
    assert.deepEqual(second.objects, first.objects);
    assert.match(second.notes[0]!.message, /Secret "a" stringData.config was not updated/);
  });
});
