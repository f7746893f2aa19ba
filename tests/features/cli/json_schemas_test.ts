/** Checks the output of `convoy api schemas` with an independent JSON Schema validator. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { Ajv } from "ajv";
import { readManifests } from "../../../cli/demo/objects.ts";
import { runCommandLine } from "../../../cli/program.ts";
import type { JsonValue } from "../../../shared/base/json/mod.ts";
import { listAssets } from "../../../shared/base/runtime/mod.ts";
import { withTempDir } from "../../support/apiserver/server.ts";
import { buildInvalidObject, VALID_OBJECTS } from "../../support/apiserver/validation_cases.ts";

const EDITS: [isValid: boolean, plural: string, path: string, value: JsonValue | undefined][] = [
  [true, "releases", "spec.maxPrune", 3],
  [true, "releases", "spec.interval", undefined],
  [true, "releases", "spec.deletionPolicy", null],
  [true, "releases", "metadata.creationTimestamp", null],
  [true, "releases", "spec.render.helm.values.anything", [1]],
  [true, "releasesets", "spec.template.spec.render", { targetNamespace: "web-${{ item.name }}" }],
  [false, "releases", "spec.maxPrune", true],
  [false, "releases", "spec.source.oci.pth", "web"],
  [false, "releases", "metadata.lables", {}],
  [false, "releases", "spec.cluster", undefined],
  [false, "releases", "spec.deletionPolicy", "orphan"],
  [false, "releases", "apiVersion", "convoy.kumodo.io/v1"],
  [false, "releasesets", "spec.template.spec.prun", true],
];

Deno.test("the JSON Schemas accept valid objects, and reject unknown fields and wrong types", () =>
  withTempDir(async (folder) => {
    const io = { print() {}, printError: assert.fail, version: { convoy: "0", deno: "0", platform: "p" } };
    assert.equal(await runCommandLine(["api", "schemas", "--output-dir", folder], io), 0);
    const ajv = new Ajv({ strict: true, allowUnionTypes: true, allErrors: true });
    for (const { name } of Deno.readDirSync(folder)) {
      ajv.addSchema(JSON.parse(await Deno.readTextFile(join(folder, name))), name);
    }
    function check(object: { kind?: unknown }, expected: boolean, label: string): void {
      for (const file of ["all.json", `${String(object.kind).toLowerCase()}_v1alpha1.json`]) {
        assert.equal(ajv.validate(file, object), expected, `${label} with ${file}: ${ajv.errorsText()}`);
      }
    }
    for (const [plural, object] of Object.entries(VALID_OBJECTS)) check(object, true, plural);
    for (const [isValid, plural, path, value] of EDITS) {
      check(buildInvalidObject({ plural, path, value }), isValid, path);
    }
    for (const object of listAssets("examples").filter((path) => path.endsWith(".yaml")).flatMap(readManifests)) {
      assert.ok(ajv.validate("all.json", object), `${object.metadata.name}: ${ajv.errorsText()}`);
    }
    assert.equal(ajv.validate("all.json", { ...VALID_OBJECTS.releases, kind: "Relase" }), false);
  }));
