import assert from "node:assert/strict";
import type { JsonObject } from "../../../../shared/base/json/mod.ts";
import { listSecretPermissions } from "../secret_access.ts";

const listNames = (spec: JsonObject, old?: JsonObject) =>
  listSecretPermissions("ReleaseSet", { spec }, old && { spec: old }).map(({ name }) => name);

Deno.test("ReleaseSet: an expression in a Secret reference requires access to every Secret that it could name", () => {
  const name = "${{ vars.name }}";
  const cases: [JsonObject, string][] = [
    [{ helm: { valuesFrom: [{ kind: "Secret", name }] } }, ""],
    [{ substitute: { variablesFrom: [{ kind: "${{ vars.kind }}", name: "prod" }] } }, "prod"],
    [{ decryption: { secretRef: { name } } }, ""],
  ];
  for (const [render, expected] of cases) {
    const spec = { variables: { name: "own" }, template: { spec: { render } } };
    assert.deepEqual(listNames(spec), [expected]);
    assert.deepEqual(listNames({ variables: {}, overrides: [{ spec: { render } }] }), [expected]);
    assert.deepEqual(listNames({ ...spec, variables: { name: "prod" } }, spec), [expected]);
    assert.deepEqual(listNames({ ...spec, items: { list: [] } }, spec), [expected]);
  }
});

Deno.test("a Secret needs no permission only if it is certain to be on the target cluster", () => {
  const list = (clusterNamespace: string) => {
    const render = { helm: { valuesFrom: [{ kind: "Secret", name: "db", clusterNamespace }] } };
    return listNames({ variables: {}, template: { spec: { render } } });
  };
  assert.deepEqual(["shop", "", "${{ fromYaml('null') }}"].map(list), [[], ["db"], ["db"]]);
});
