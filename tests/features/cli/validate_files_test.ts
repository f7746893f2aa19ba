/** `convoy validate` reaches the API server's verdicts offline, and finds its way through a repository. */
import assert from "node:assert/strict";
import { dirname, join } from "node:path";
import { runCommandLine } from "../../../cli/program.ts";
import type { ValidationReport } from "../../../cli/validate/validate_files.ts";
import { API_VERSION, RELEASE_SET } from "../../../shared/api/mod.ts";
import { parseYaml, toYaml } from "../../../shared/base/yaml/mod.ts";
import { StatusError } from "../../../shared/kube/client/mod.ts";
import { withServer, withTempDir } from "../../support/apiserver/server.ts";
import { buildInvalidObject, INVALID_CASES, VALID_OBJECTS } from "../../support/apiserver/validation_cases.ts";
import { shareEngineWorker } from "../../support/base/reuse_engines.ts";

const HEAD = `apiVersion: ${API_VERSION}\nkind: Release\nmetadata: {name: web}\nspec:\n`;
const CLUSTER = "  cluster: {name: prod}\n";
const SOURCE = "  source:\n    git:\n      repository: apps\n      path: web\n";
const RELEASE = HEAD + CLUSTER + SOURCE;
const TYPO = RELEASE.replace("path", "pth");
const TYPO_ERROR = 'spec.source.git.pth: unknown field: did you mean "spec.source.git.path"?';

/** Runs a command on the files. `@` stands for their folder, which is removed from the output. */
async function run(files: Record<string, string | Uint8Array>, command = "validate @") {
  let code = -1;
  const lines: string[] = [];
  await withTempDir(async (folder) => {
    for (const [name, content] of Object.entries(files)) {
      await Deno.mkdir(dirname(join(folder, name)), { recursive: true });
      await Deno.writeFile(
        join(folder, name),
        typeof content === "string" ? new TextEncoder().encode(content) : content,
      );
    }
    const print = (text: string) => void lines.push(...text.replaceAll(`${folder}/`, "").split("\n"));
    const args = command.split(" ").map((arg) => arg.replace("@", folder));
    using _worker = shareEngineWorker();
    code = await runCommandLine(args, { print, printError: print, version: { convoy: "0", deno: "0", platform: "p" } });
  });
  return { code, lines, text: lines.join("\n") };
}

Deno.test("convoy validate reports the same verdicts and fields as the server's dry run", async () => {
  const valid = Object.entries(VALID_OBJECTS).map(([plural, object]) => ({ plural, object }));
  const unknown = valid.flatMap(({ plural }) => ["nope", "metadata.nope"].map((path) => ({ plural, path, value: 1 })));
  // Only admission rejects this one.
  const member = `${RELEASE.replace("web}", `web, labels: {${RELEASE_SET}: web}}`)}  hub: {serviceAccountName: a}\n`;
  const cases = [
    ...valid,
    ...[...INVALID_CASES, ...unknown].map((change) => ({ plural: change.plural, object: buildInvalidObject(change) })),
    { plural: "releases", object: parseYaml(member).value },
  ];
  const files = Object.fromEntries(cases.map(({ object }, index) => [`${index}.yaml`, toYaml(object)]));
  const report: ValidationReport = JSON.parse((await run(files, "validate @ -o json")).text);
  assert.equal(report.checked, cases.length);
  await withServer({}, async (_, as) => {
    const client = await as("admin", "system:masters");
    for (const [index, { plural, object }] of cases.entries()) {
      const scope = plural === "healthrules" ? "" : "/namespaces/default";
      const path = `/apis/${API_VERSION}${scope}/${plural}?dryRun=All&fieldValidation=Strict`;
      const response = await client.raw({ method: "POST", path, body: object }).catch((error) => error);
      const errors = report.errors.filter(({ file }) => file === `${index}.yaml`);
      assert.equal(response instanceof StatusError, index >= valid.length, `${index}: ${response}`);
      assert.equal(errors.length > 0, response instanceof StatusError, `${index}: ${response}`);
      const causes = response instanceof StatusError ? response.status.details?.causes : undefined;
      if (causes) {
        assert.deepEqual(
          errors.map(({ field }) => field ?? "<nil>").sort(),
          causes.map((c) => c.field).sort(),
        );
      }
    }
  });
});

Deno.test("convoy validate reports every error with its line, in documents, Lists and JSON", async () => {
  const json = (text: string) => JSON.stringify(parseYaml(text).value);
  const { code, lines } = await run({
    "a.yaml": `${RELEASE}---\n${TYPO}  waves:\n  - wave: 1\n  - wave: 2\n    timeout: 1ms\n`.replaceAll("\n", "\r\n"),
    "b.yml": `apiVersion: v1\nkind: List\nitems:\n- ${json(RELEASE)}\n- ${json(TYPO)}\n`,
    "c.json": `${json(RELEASE)}\n${json(TYPO)}\n`,
  });
  assert.equal(code, 1);
  assert.deepEqual(lines, [
    `a.yaml:19: Release web: ${TYPO_ERROR}`,
    'a.yaml:23: Release web: spec.waves[1].timeout: Invalid value: "1ms": must be at least 1s',
    `b.yml:5: Release web: ${TYPO_ERROR}`,
    `c.json:2: Release web: ${TYPO_ERROR}`,
    "Checked 6 objects: 4 errors.",
  ]);
});

Deno.test("convoy validate fails for a misspelled type or an unreadable Convoy file next to a valid one", async () => {
  const cases: [string | Uint8Array, RegExp][] = [
    [RELEASE.replace("Release", "Relase"), /:2: Relase web: kind: .* did you mean "Release"/],
    [RELEASE.replace("kind", "Kind"), /kind: Required value/],
    [RELEASE.replace("apiVersion", "apiversion"), /apiVersion: Required value/],
    ...["convoy.komodo.io/v1alpha1", "convoy.io/v1alpha1", "convoy.kumodo.io/v1", "convoy.kumodo.io", "v1alpha1"]
      .map((
        version,
      ): [string, RegExp] => [RELEASE.replace(API_VERSION, version), /:1: .* use "convoy.kumodo.io\/v1alpha1"/]),
    [`${RELEASE}\tprune: true\n`, /:10: invalid YAML/],
    [RELEASE.replace("web}", "web, labels: {v: 1}}"), /:3: Release web: metadata.labels: .*put quotes/],
    [RELEASE + CLUSTER, /:10: .*occurs twice/],
    [`apiVersion:${API_VERSION}\nkind:Release\n`, /put a space/],
    [`{\n// The shop\n"apiVersion": "${API_VERSION}", "kind": "Release"}`, /^bad.yaml:/],
    [new Uint8Array([...new TextEncoder().encode(`${RELEASE}# `), 0xe9, 0]), /^bad.yaml:/],
  ];
  for (const [content, expected] of cases) {
    const { code, text } = await run({ "bad.yaml": content, "good.yaml": RELEASE });
    assert.equal(code, 1, text);
    assert.match(text, expected);
  }
});

Deno.test("convoy validate skips what belongs to other tools, but fails if nothing remains", async () => {
  const others = {
    "flux.yaml": "apiVersion: source.toolkit.fluxcd.io/v1\nkind: GitRepository\nmetadata: {name: a}\n",
    "kind.yaml": "apiVersion: kind.x-k8s.io/v1alpha4\nkind: Cluster\n",
    "tsconfig.json": '// Settings: strict\n{\n  "a": 1 /* b */\n}\n',
    "chart/Chart.yaml": "apiVersion: v2\nname: c\nversion: 1.0.0\n",
    "chart/templates/apps/web.yaml": `{{- if .Values.web }}\n${RELEASE}{{- end }}\n`,
  };
  const { code, lines } = await run(
    { ...others, "web.yaml": RELEASE, "old/a.yaml": TYPO },
    "validate -f @ --exclude @/old",
  );
  assert.deepEqual(lines, [
    'chart/templates/apps/web.yaml: not checked: it is a Helm template. Run "convoy render chart | convoy validate -"',
    "Checked 1 object: 0 errors. Skipped 2 objects of other API groups, 1 Helm template, 1 unreadable file without Convoy objects.",
  ]);
  assert.equal(code, 0);
  const empty = await run(others);
  assert.equal(empty.code, 1);
  assert.match(empty.text, /Nothing was checked/);
  assert.equal((await run({}, "validate @/missing")).code, 2);
});

Deno.test("convoy validate checks bases and patches as their kustomization assembles them", async () => {
  const overlay = "resources: [../base]\npatches: [{path: patch.yaml}]\n";
  const files = {
    "base/kustomization.yaml": "resources: [web.yaml]\n",
    "base/web.yaml": HEAD + SOURCE,
    "prod/kustomization.yaml": overlay,
    "prod/patch.yaml": `${HEAD}${CLUSTER}  drift: {$patch: delete}\n`,
  };
  assert.equal((await run(files)).text, "Checked 1 object: 0 errors.");
  assert.equal((await run(files, "validate @/prod/patch.yaml")).text, "Checked 1 object: 0 errors.");
  const broken = await run({ ...files, "prod/patch.yaml": `${HEAD}${CLUSTER}  prun: true\n  timeout: 1ms\n` });
  assert.deepEqual(broken.lines, [
    'prod/patch.yaml:6: Release web: spec.prun: unknown field: did you mean "spec.prune"?',
    'prod/kustomization.yaml: Release web: spec.timeout: Invalid value: "1ms": must be at least 1s',
    "Checked 1 object: 2 errors.",
  ]);
  const incomplete = await run({ ...files, "dev/kustomization.yaml": "resources: [../base]\n" });
  assert.match(incomplete.text, /base\/web.yaml:4: Release web: spec.cluster: Required value: add this field/);
  const withResource = (entry: string) =>
    run({ "web.yaml": RELEASE, "kustomization.yaml": `resources: [web.yaml, "${entry}"]` });
  assert.match((await withResource("gone.yaml")).text, /cannot be built: .*gone.yaml[^]*1 error/);
  assert.match(
    (await withResource("https://git.invalid/a/b//c?ref=v1")).text,
    /not checked: .*remote base[^]*0 errors/,
  );
});

Deno.test("convoy render warns about an invalid Convoy object, without quoting a variable from a file", async () => {
  assert.ok((await run({ "web.yaml": TYPO }, "render @")).lines[0]!.endsWith(`Release web is invalid: ${TYPO_ERROR}`));
  const files = { "app/web.yaml": `${RELEASE}  timeout: \${A}\n`, "vars.yaml": "A: hunter2" };
  const [warning] = (await run(files, "render @/app --vars-file @/vars.yaml")).lines;
  assert.match(warning!, /^warning: .* is invalid: spec.timeout: to see the cause, pass the output/);
});

Deno.test("convoy validate does not require the objects that another one references", async () => {
  const plan = `${HEAD.replace("Release", "Plan")}  source: {name: apps, namespace: other}\n  ref: change\n`;
  const release = RELEASE.replace("prod}", "prod, namespace: other}");
  assert.equal((await run({ "plan.yaml": plan, "web.yaml": release })).text, "Checked 2 objects: 0 errors.");
});
