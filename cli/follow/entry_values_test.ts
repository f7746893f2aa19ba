import assert from "node:assert/strict";
import type { ConvertSettings } from "../../shared/api/mod.ts";
import type { JsonObject } from "../../shared/base/json/mod.ts";
import { hasUnusableEntryValue } from "../../shared/convert/follow/entry_values.ts";
import { extractEntryValues, type Repository } from "./entry_values.ts";

const repository: Repository = {
  findTexts: (texts) => Promise.resolve(texts.filter((text) => text === "in-git")),
  convert: () => Promise.resolve([{ spec: { render: { targetNamespace: "team-blue", helm: { values: "secret" } } } }]),
};
const application = (source: object): JsonObject =>
  ({ kind: "Application", metadata: { name: "root" }, spec: { source } }) as JsonObject;

/** Returns the stored object with `#` for each reference, and the values of the Secret. */
async function extract(object: JsonObject, tool = "ArgoCD", isReadable = true): Promise<[JsonObject, string[]]> {
  const live = [application({ targetRevision: "release-7", helm: { valuesObject: { a: "secret" } } })];
  const open = () => Promise.resolve(isReadable ? repository : undefined);
  const { settings, values } = await extractEntryValues({ tool, objects: [object] } as ConvertSettings, live, open);
  return [
    JSON.parse(JSON.stringify(settings.objects[0]).replace(/convoy_private_\w{12}/g, "#")),
    Object.values(values),
  ];
}

Deno.test("only values that are neither in Git nor in a setting move to the Secret", async () => {
  const kept = { a: "in-git", b: "blue", c: "release-7", d: 8443, e: "eu", f: "<redacted>" };
  const parameters = (value: string) => [{ name: "db.url", value }, { name: "port", value: "8443" }];
  const cases: [given: object, stored: object, values: string[]][] = [
    [{ valuesObject: { ...kept, g: ["secret", "12345"] } }, { valuesObject: { ...kept, g: ["#", "#"] } }, [
      "secret",
      "12345",
    ]],
    [{ values: "a:\n\tb: secret" }, { values: "a:\n\t#" }, ["b: secret"]],
    [{ values: "# old-secret\na: in-git\n" }, { values: "a: in-git\n" }, []],
    [{ values: "a: {{name}}\nb: 'x: secret'\nc: 8443" }, { values: "a: {{name}}\nb: '#'\nc: 8443" }, ["x: secret"]],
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
  assert.deepEqual((await extract(variables({ A: "staging", B: "Winter" }), "Flux", false))[1], ["Winter"]);
});

Deno.test("a reference that a Release cannot resolve is detected", () => {
  const reference = "convoy_private_0123456789ab";
  const inValues = (a: string) => hasUnusableEntryValue({ render: { helm: { values: { a } } } });
  assert.deepEqual([`x/${reference}`, reference.toUpperCase(), btoa(reference)].map(inValues), [false, false, false]);
  assert.deepEqual([reference.slice(0, 20), reference.replaceAll("_", "-")].map(inValues), [true, true]);
  assert.equal(hasUnusableEntryValue({ render: { targetNamespace: reference } }), true);
});
