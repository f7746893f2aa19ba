/** Tests the summary and the exit code of an import. */
import assert from "node:assert/strict";
import { application, documents, importFiles, importObjects } from "../../tests/support/import/argocd.ts";
import { configMap } from "../../tests/harness/manifests.ts";
import { summarizeFindings } from "./summary.ts";

const FILES = { "argocd.yaml": documents(application("web")), "web/a.yaml": configMap("a", {}) };
const BROKEN_APPLICATION = "apiVersion: argoproj.io/v1alpha1\nkind: Application\nspec: [";

Deno.test("a file that nothing deploys does not affect the exit code", async () => {
  const { code, err } = await importFiles({
    ...FILES,
    ".devcontainer/devcontainer.json": '{\n  // A comment\n  "a": 1,\n  "b": [\n}',
    "tests/invalid.yaml": BROKEN_APPLICATION,
    "ansible/play.yaml": "a: [",
    "web/kustomization.yaml": "{resources: [a.yaml], configMapGenerator: [{name: b, files: [settings.json]}]}",
    "web/settings.json": "{ [",
  });
  assert.equal(code, 0, err);
  assert.match(err, /note: skipped, because no Release needs it as a manifest: .*devcontainer\.json/);
});

for (
  const [path, text] of Object.entries({
    "web/b.yaml": "apiVersion: v1\nkind: Secret\nmetadata: [",
    "apps/search.yaml": BROKEN_APPLICATION,
  })
) {
  Deno.test(`an unreadable ${path}, which would be deployed, fails the import`, async () => {
    const { code, err } = await importFiles({ ...FILES, [path]: text });
    assert.equal(code, 1, err);
    assert.match(err, /Not converted or not read:\n +1 /);
  });
}

Deno.test("the report ends with each cause once, and its number of objects", async () => {
  const { err } = await importObjects(...["a", "b", "c"].map((name) => application(name, {}, { unknown: name })));
  const summary = err.slice(err.indexOf("\nSummary"));
  assert.match(
    summary,
    /Can change what is deployed, or when:\n(.*\n)* +3 {2}spec\.unknown: Convoy has no equivalent\n/,
  );
  assert.match(summary, /\n3 objects: 0 converted, 3 converted with .*\n$/);
});

Deno.test("what can delete data comes first, and only minor causes are left out", () => {
  const words = ["one", "two", "three", "four", "five"];
  const lines = summarizeFindings([
    ...words.flatMap((text) => (["Minor", "Deployment"] as const).map((section) => ({ section, text, subject: "a" }))),
    ...["shop/a", "shop/b"].map((subject) => ({ section: "DataLoss" as const, text: `deletes ${subject}`, subject })),
  ]);
  assert.deepEqual(lines.map((line) => line.trim()), [
    "Can delete data:",
    "2  deletes shop/a (and similar)",
    "Can change what is deployed, or when:",
    ...words.map((word) => `1  ${word}`),
    "Without effect on what is deployed:",
    ...words.slice(0, 3).map((word) => `1  ${word}`),
    "and 2 other causes",
  ]);
});
