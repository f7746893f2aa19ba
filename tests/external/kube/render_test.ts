/** Convoy renders the same objects as the `helm` and `kustomize` programs. */
import assert from "node:assert/strict";
import { cp, mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DiskFiles } from "../../../cli/local/disk_files.ts";
import { runCommandLine } from "../../../cli/program.ts";
import { type JsonValue, parseJson, stringifyJson } from "../../../shared/base/json/mod.ts";
import {
  createEngines,
  type Engines,
  prepareRender,
  type RenderContext,
  renderObjects,
  type RenderSettings,
} from "../../../shared/render/pipeline/mod.ts";
import { parseDocuments } from "../../../shared/base/yaml/mod.ts";
import { CHARTS_DIR, KUSTOMIZE_DIR } from "../../inputs/mod.ts";
import { kubernetesVersion, pinnedProgram } from "./binaries.ts";
import { CHARTS, KUSTOMIZE_SETTINGS, VALUES } from "./render_cases.ts";

async function run(program: "helm" | "kustomize", args: string[]): Promise<string> {
  const { code, stdout, stderr } = await new Deno.Command(await pinnedProgram(program), { args }).output();
  assert.equal(code, 0, new TextDecoder().decode(stderr));
  return new TextDecoder().decode(stdout);
}

/** Indexes objects by identity, so that their order is not compared. */
function byIdentity(objects: readonly unknown[]): Record<string, unknown> {
  const out: Record<string, unknown> = {};
  for (const object of objects) {
    const { apiVersion, kind, metadata } = object as Record<string, { name: string; namespace?: string }>;
    const key = `${apiVersion} ${kind} ${metadata?.namespace ?? ""}/${metadata?.name}`;
    // Helm prints the CRDs of a subchart once per alias.
    if (key in out) assert.deepEqual([kind, object], ["CustomResourceDefinition", out[key]], `${key} is a duplicate`);
    out[key] = object;
  }
  return out;
}

const parseObjects = (text: string) =>
  parseDocuments(text, { duplicates: "report" }).map((d) => d.value).filter((v) => v !== null);

async function renderWithConvoy(
  engines: Engines,
  folder: string,
  settings: RenderSettings,
  context: Partial<RenderContext> = {},
) {
  const job = await prepareRender(new DiskFiles(), folder.slice(1), settings, { releaseName: "web", ...context });
  const { objects, hooks } = await renderObjects(job, { engines });
  return [...objects, ...hooks].map((p) => p.object);
}

function withEngines(run: (engines: Engines, t: Deno.TestContext, folder: string) => Promise<void>) {
  return async (t: Deno.TestContext) => {
    const engines = createEngines({ workers: 1 });
    const folder = await mkdtemp(join(tmpdir(), "convoy-render-"));
    try {
      await run(engines, t, folder);
    } finally {
      engines.close();
      await rm(folder, { recursive: true });
    }
  };
}

Deno.test(
  "charts render the same objects as helm template, with default and overridden values",
  withEngines(async (engines, t, folder) => {
    for (const [path, { base, variants }] of Object.entries(CHARTS)) {
      const chart = join(CHARTS_DIR, path);
      for (const [name, variant] of Object.entries({ "default values": "", ...variants })) {
        const text = base + variant;
        await t.step(`${path} with ${name}`, async () => {
          const file = join(folder, "values.yaml");
          await writeFile(file, text);
          const args = ["template", "web", chart, "--namespace", "team", "--include-crds", "--skip-tests", "-f", file];
          const expected = byIdentity(parseObjects(await run("helm", args)));
          assert.ok(Object.keys(expected).length > 3);
          const actual = await renderWithConvoy(engines, chart, {}, {
            namespace: "team",
            values: [{ name: "v", text }],
          });
          assert.deepEqual(byIdentity(actual), expected);
        });
      }
    }
  }),
);

Deno.test(
  "kustomizations render the same objects as kustomize build",
  withEngines(async (engines, t) => {
    for (const name of ["base", "production", "legacy"]) {
      await t.step(name, async () => {
        const expected = byIdentity(parseObjects(await run("kustomize", ["build", join(KUSTOMIZE_DIR, name)])));
        assert.ok(Object.keys(expected).length > 0);
        assert.deepEqual(byIdentity(await renderWithConvoy(engines, join(KUSTOMIZE_DIR, name), {})), expected);
      });
    }
  }),
);

Deno.test(
  "a SOPS-encrypted file is rejected with the field that enables decryption",
  withEngines(async (engines) => {
    const folder = join(KUSTOMIZE_DIR, "encrypted");
    await assert.rejects(renderWithConvoy(engines, folder, {}), /sops.*spec\.render\.decryption/is);
  }),
);

Deno.test(
  "spec.render.kustomize renders the same objects as an equivalent overlay",
  withEngines(async (engines, t, folder) => {
    await cp(KUSTOMIZE_DIR, folder, { recursive: true });
    await mkdir(join(folder, "top"));
    for (const [name, kustomize] of Object.entries(KUSTOMIZE_SETTINGS)) {
      await t.step(name, async () => {
        const { components = [], ...rest } = kustomize;
        const overlay = {
          resources: ["../base"],
          components: components.map((c) => `../base/${c}`),
          ...rest,
        };
        await writeFile(join(folder, "top/kustomization.yaml"), stringifyJson(overlay));
        const expected = byIdentity(parseObjects(await run("kustomize", ["build", join(folder, "top")])));
        const actual = await renderWithConvoy(engines, join(folder, "base"), { kustomize });
        assert.deepEqual(byIdentity(actual), expected);
      });
    }
  }),
);

Deno.test(
  "templates receive the same values and built-in objects as under helm template",
  withEngines(async (engines, _t, folder) => {
    const files = {
      "Chart.yaml": "apiVersion: v2\nname: probe\nversion: 1.2.3\nappVersion: '4'\n",
      "values.yaml": VALUES.chart,
      // Test the lines that depend on Helm's version only in the run with the newest Kubernetes. The other runs use
      // conda-forge's Helm, which is older than the Helm embedded in Convoy.
      "templates/a.yaml": VALUES.template + (kubernetesVersion() === "newest" ? VALUES.versioned : ""),
    };
    await mkdir(join(folder, "probe/templates"), { recursive: true });
    for (const [path, text] of Object.entries(files)) await writeFile(join(folder, "probe", path), text);
    const valuesFiles = await Promise.all(VALUES.files.map(async (text, i) => {
      await writeFile(join(folder, `${i}.yaml`), text);
      return join(folder, `${i}.yaml`);
    }));
    const capabilityArgs = ["--kube-version", "v1.29.3", "--api-versions", "demo.example/v1,demo.example/v1/Thing"];
    const valuesArgs = valuesFiles.flatMap((f) => ["-f", f]);
    const chart = join(folder, "probe");
    const output = await run("helm", ["template", "web", chart, "-n", "team", ...valuesArgs, ...capabilityArgs]);
    const expected = parseObjects(output);
    const printed: string[] = [];
    const code = await runCommandLine(
      ["render", chart, "--release-name", "web", "-n", "team", ...valuesArgs, ...capabilityArgs, "-o", "json"],
      {
        print: (text) => void printed.push(text),
        printError: (text) => assert.fail(text),
        version: { convoy: "", deno: "", platform: "" },
      },
    );
    assert.equal(code, 0);
    const { items } = parseJson(printed.join("\n")) as { items: JsonValue[] };
    assert.deepEqual(items, expected);
    assert.deepEqual(await renderWithConvoy(engines, chart, {}, { namespace: "team" }).then((o) => o.length), 1);
  }),
);

Deno.test(
  "folded scalars change as under kustomize build, but only in a converted application",
  withEngines(async (engines, _t, folder) => {
    const lines = ["a", "b c", "  d", "\te", "", "f ", "é", "🙂"];
    const texts = [">", ">-", ">+"].flatMap((style) =>
      lines.flatMap((a) => lines.flatMap((b) => lines.map((c) => [a, b, c])))
        // Skip texts that start with a tab, because Kustomize's YAML library cannot parse its own output for them.
        .filter((text) => !text.find(Boolean)?.startsWith("\t"))
        .flatMap((text) => [text, ["  first", ...text]])
        .map((text) => `${style}2\n${text.map((line) => line && `    ${line}`).join("\n")}\n`)
    );
    const configMap = (name: string, values: string[]): string =>
      `apiVersion: v1\nkind: ConfigMap\nmetadata: {name: ${name}}\ndata:\n` +
      values.map((text, i) => `  k${i}: ${text}`).join("");
    const folded = (word: string): string[] => [`>-\n    ${word}(\n      x)\n`];
    const patches = [
      { target: { name: "json" }, patch: "- {op: add, path: /data/added, value: x}" },
      { patch: configMap("merged", folded("merged")) },
    ];
    const files = {
      "json.yaml": configMap("json", folded("json")),
      "merged.yaml": configMap("merged", []),
      "own.yaml": configMap("own", folded("own")),
      "kustomization.yaml": stringifyJson({ resources: ["all.yaml", "json.yaml", "merged.yaml", "own.yaml"], patches }),
      // Make each text unique, because Convoy finds the folded scalars in the rendered output by their text.
      "all.yaml": configMap("all", texts.map((text, i) => text.replace(/[a-f]/, `$&${i}`))),
    };
    for (const [path, text] of Object.entries(files)) await writeFile(join(folder, path), text);
    const converted = await renderWithConvoy(engines, folder, {}, { convertedKind: "Application" });
    assert.deepEqual(byIdentity(converted), byIdentity(parseObjects(await run("kustomize", ["build", folder]))));
    assert.deepEqual((await renderWithConvoy(engines, folder, {})).at(-1)!.data, { k0: "own(\n  x)" });
    const plain = { type: "Manifests" as const, include: ["own.yaml"] };
    const [own] = await renderWithConvoy(engines, folder, plain, { convertedKind: "Application" });
    assert.deepEqual(own!.data, { k0: "own(\n  x)" });
  }),
);
