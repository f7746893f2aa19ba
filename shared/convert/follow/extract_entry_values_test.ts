import assert from "node:assert/strict";
import type { ConvertSettings } from "../../api/mod.ts";
import type { JsonObject } from "../../base/json/mod.ts";
import { restoreTexts } from "./entry_texts.ts";
import { hasUnusableEntryValue } from "./entry_values.ts";
import { extractEntryValues, type Repository } from "./extract_entry_values.ts";

const repository: Repository = {
  findTexts: (texts) => Promise.resolve(texts.filter((text) => text === "in-git")),
  convert: () =>
    Promise.resolve([{
      apiVersion: "v1",
      kind: "Release",
      metadata: { name: "web" },
      spec: { render: { targetNamespace: "team-blue", helm: { values: "secret" } } },
    }]),
};
const application = (source: object): JsonObject =>
  ({ kind: "Application", metadata: { name: "root" }, spec: { source } }) as JsonObject;

/**
 * Runs `extractEntryValues` on `object`. Returns the object as the settings would store it, and the values that were
 * moved to the Secret. In that object, `#` replaces each reference to a string, and 0 each reference to a number.
 */
async function extract(object: JsonObject, tool = "ArgoCD", isReadable = true): Promise<[JsonObject, string[]]> {
  const live = [application({ targetRevision: "release-7", helm: { valuesObject: { a: "secret" } } })];
  const open = () => Promise.resolve(isReadable ? repository : undefined);
  const { settings, values } = await extractEntryValues({ tool, objects: [object] } as ConvertSettings, live, open);
  return [
    JSON.parse(JSON.stringify(settings.objects[0]).replace(/convoy_private_\w{12}/g, "#").replace(/908172\d{9}/g, "0")),
    Object.values(values),
  ];
}

Deno.test("only values that are neither in Git nor in a setting move to the Secret", async () => {
  const kept = { a: "in-git", b: "blue", c: "release-7", d: 443, h: true, e: "eu", f: "<redacted>" };
  const parameters = (value: string) => [{ name: "db.url", value }, { name: "port", value: "443" }];
  const cases: [given: object, stored: object, values: string[]][] = [
    [{ valuesObject: { ...kept, g: ["secret", "12345"] } }, { valuesObject: { ...kept, g: ["#", "#"] } }, [
      "secret",
      "12345",
    ]],
    [{ values: "a:\n\tb: secret" }, { values: "a:\n\t#" }, ["b: secret"]],
    [{ values: "# old-secret\na: in-git\n" }, { values: "a: in-git\n" }, []],
    [{ values: "a: {{name}}\nb: 'x: secret'\nc: 8443" }, { values: "a: {{name}}\nb: '#'\nc: 0" }, [
      "x: secret",
      "8443",
    ]],
    [{ valuesObject: { a: 73914628, b: 0.25 } }, { valuesObject: { a: 0, b: 0.25 } }, ["73914628"]],
    [{ parameters: parameters("secret/$ARGOCD_APP_NAME") }, { parameters: parameters("#$ARGOCD_APP_NAME") }, [
      "secret/",
    ]],
  ];
  for (const [given, stored, values] of cases) {
    assert.deepEqual(await extract(application({ helm: given })), [application({ helm: stored }), values]);
  }
  const variables = (data: JsonObject) => ({ kind: "ConfigMap", metadata: { name: "settings" }, data });
  assert.deepEqual(await extract(variables({ A: "secret", B: "[secret, 1]", C: "true" }), "Flux"), [
    variables({ A: "#", B: '["#",1]', C: "true" }),
    ["secret", "secret"],
  ]);
  assert.deepEqual((await extract(variables({ A: "staging", B: "Winter" }), "Flux", false))[1], ["staging", "Winter"]);
});

Deno.test("every scalar and comment of templated YAML is hidden, and its structure stays", async () => {
  const lines: [given: string, stored: string, ...values: string[]][] = [
    ["name: {{name}}-suffix", "name: {{name}}#", "-suffix"],
    ["items:", "items:"],
    ["  - first item # old word", "  - # # #", "first item", "old word"],
    ["  - &anchor !!str a,b#c", "  - &anchor !!str #", "a,b#c"],
    [
      `flow: {long-key: [word, 8443, true], "json":"a\\"b\\n", url: http://host/x}`,
      `flow: {long-key: [#, 0, true], "json":"#", url: #}`,
      ...["word", "8443", 'a"b\n', "http://host/x"],
    ],
    ["{{- if .enabled }}", "{{- if .enabled }}"],
    ["quoted: 'it''s\n  folded'", "quoted: '#\n  #'", "it's", "folded"],
    ["{{- end }}", "{{- end }}"],
    ["file: |-\n  key: [text\n\n{{ .more }}\n    last", "file: |-\n  #\n\n{{ .more }}\n    #", "key: [text", "last"],
    ["after: in-git", "after: in-git"],
    ["password: <redacted>", "password: <redacted>"],
  ];
  const join = (column: 0 | 1) => application({ helm: { values: lines.map((line) => line[column]).join("\n") } });
  assert.deepEqual(await extract(join(0)), [join(1), lines.flatMap((line) => line.slice(2))]);
});

Deno.test("values return to the place of their references, with the quotes that they need", async () => {
  const objects = [
    application({ helm: { values: `a: 'x: secret'\nb: "12345"\nc: 8443\n`, valuesObject: { a: 9007199254740993n } } }),
    application({ helm: { values: `a: {{name}}\nb: 'it''s'\nc: "a\\"b\\n"\nd: plain word\ne: 8443` } }),
    application({
      helm: { parameters: [{ name: "a", value: "secret/$ARGOCD_APP_NAME" }, { name: "b", value: "8443" }] },
    }),
  ];
  for (const object of objects) {
    const given = { tool: "ArgoCD", objects: [object] } as ConvertSettings;
    const { settings, values } = await extractEntryValues(given, [], () => Promise.resolve(undefined));
    assert.notDeepEqual(settings.objects, [object]);
    assert.deepEqual(restoreTexts(settings, values), [object]);
  }
});

Deno.test("a reference that a Release cannot resolve is detected", () => {
  const reference = "convoy_private_0123456789ab";
  const inValues = (a: string) => hasUnusableEntryValue({ render: { helm: { values: { a } } } });
  assert.deepEqual([`x/${reference}`, reference.toUpperCase(), btoa(reference)].map(inValues), [false, false, false]);
  assert.deepEqual([reference.slice(0, 20), reference.replaceAll("_", "-")].map(inValues), [true, true]);
  assert.equal(hasUnusableEntryValue({ render: { targetNamespace: reference } }), true);
});
