/**
 * Compiles the render engines to WebAssembly and collects their license notices. The output in
 * `shared/render/engines/gen/` is committed, so running Convoy does not require Go.
 * @module
 */
import { createHash } from "node:crypto";
import { dirname, join, relative } from "node:path";
import { constants, zstdCompressSync, zstdDecompressSync } from "node:zlib";
import { createCommand } from "./command.ts";
import { limitMemory, splitData } from "./wasm_memory.ts";
import { ROOT } from "./repository.ts";

/** The Go version is pinned to make the build reproducible. `go` downloads it if necessary. */
const TOOLCHAIN = "go1.27.5";
/** The memory limit of one render. Go's linker does not set one. */
const MEMORY_BYTES = 512 * 2 ** 20;
const ENGINES = join(ROOT, "shared/render/engines");

const { check } = createCommand("engines", "Compile the render engines to WebAssembly (requires Go)")
  .option("--check", "write nothing, and exit with status 1 if the committed engines or notices are out of date")
  .parse(Deno.args, { from: "user" })
  .opts<{ check?: boolean }>();

const MODULE = join(ENGINES, "gen/engines.wasm.zst");
const MEMORY = join(ENGINES, "gen/memory.bin.zst");
const NOTICES = join(ENGINES, "gen/THIRD_PARTY_NOTICES.txt");
const OPENAPI = "vendor/sigs.k8s.io/kustomize/kyaml/openapi";
const LEGAL_FILE = /^(?!.*\.go$)(licen[cs]e|copying|notice|patents)\b/i;

/** A text and its replacement, in which `$&` stands for that text. */
type Patch = [original: string, replacement: string];

const USE_TEMPLATE_COPY: Patch = ['"text/template"', '"convoy.kumodo.io/engines/template"'];
const PATCHES: Record<string, Patch[]> = {
  "template/exec.go": [
    ['"internal/fmtsort"', '"convoy.kumodo.io/engines/template/fmtsort"'],
    ["n := len(ident)", "Observe.Select(ident); $&"],
    ["v, err := safeCall(fun, argv)", "Observe.Call(name, argv); $&"],
    ["return s.evalCall(dot, method,", "Observe.Method(receiver); $&"],
    ["val, _ := indirect(s.evalPipeline(dot, r.Pipe))", "$&; Observe.Range(val)"],
    ["iface, ok := printableValue(v)", "Observe.Print(v); $&"],
  ],
  "template/template.go": [["parse.Parse(t.name,", "parseCached(t.name,"]],
  "vendor/github.com/Masterminds/sprig/v3/functions.go": [USE_TEMPLATE_COPY],
  // Copy byte slices in one step, instead of byte by byte through reflection. This matters when a Helm template calls
  // `deepCopy .`, which copies the contents of all files of the chart.
  "vendor/github.com/mitchellh/copystructure/copystructure.go": [[
    "newS = wrapPtr(reflect.MakeSlice(s.Type(), s.Len(), s.Cap()))",
    "$&; if s.Type().Elem().Kind() == reflect.Uint8 { reflect.Copy(newS.Elem(), s) }",
  ]],
  "vendor/github.com/mitchellh/reflectwalk/reflectwalk.go": [[
    "if err := sw.Slice(v); err != nil {",
    "err := sw.Slice(v); if v.Type().Elem().Kind() == reflect.Uint8 { v = v.Slice(0, 0) }; if err != nil {",
  ]],
  // Compile the metaschema of a JSON Schema draft on first use, instead of compiling all five at startup.
  "vendor/github.com/santhosh-tekuri/jsonschema/v6/draft.go": [
    ["func init() {", "func (d *Draft) compile() { if d.sch != nil { return }"],
    ["[]*Draft{Draft4, Draft6, Draft7, Draft2019, Draft2020}", "[]*Draft{d}"],
    ["vocabs := d.activeVocabs(", "d.draft.compile(); $&"],
  ],
  // `deferDefinitions` stores each OpenAPI definition as a JSON string. Kustomize reads definitions in only two places,
  // and these patches parse the string there.
  [`${OPENAPI}/openapi.go`]: [
    ["return &ResourceSchema{Schema: rs}", "parseDeferred(rs); $&"],
    ["res, _, err := ref.GetPointer().Get(root)", "parseReferenced(root, ref); $&"],
  ],
  "vendor/sigs.k8s.io/kustomize/api/internal/target/kusttarget.go": [[
    "y, err = yaml.Marshal(c)",
    "y, err = marshalConfig(c)",
  ], ['"sigs.k8s.io/yaml"', ""]],
  "vendor/helm.sh/helm/v4/pkg/chart/v2/loader/load.go": [
    ["LoadValues(bytes.NewReader(f.Data))", "loadDefaults(c.Name(), f.Data)"],
  ],
  "vendor/helm.sh/helm/v4/pkg/engine/funcs.go": [USE_TEMPLATE_COPY],
  "vendor/helm.sh/helm/v4/pkg/engine/engine.go": [
    USE_TEMPLATE_COPY,
    // A custom `tpl` could not call the original.
    ["return func(tpl string, vals any) (string, error) {", "$& OnTpl(tpl)"],
    // Text without actions needs no copy of all templates and functions.
    [
      "t, err := parent.Clone()",
      'if !strings.Contains(tpl, "{{") { return strings.ReplaceAll(tpl, "<no value>", ""), nil }; $&',
    ],
  ],
};

const tempDir = await Deno.makeTempDir({ prefix: "convoy-engines-" });
try {
  const folder = join(tempDir, "engines");
  const built = limitMemory(await build(folder), MEMORY_BYTES);
  const notices = await collectNotices(folder);
  console.log(`engines: ${built.length} bytes, sha256 ${digest(built)}`);
  if (notices !== await Deno.readTextFile(NOTICES).catch(() => undefined)) {
    await updateFile(NOTICES, () => new TextEncoder().encode(notices));
  }
  // V8 retains a module's binary, so data in it would stay in memory in addition to each worker's copy.
  const { module, memory } = splitData(built);
  await updateCompressed(MODULE, module);
  await updateCompressed(MEMORY, memory);
} finally {
  await Deno.remove(tempDir, { recursive: true });
}

/** Rewrites an outdated file. With `--check`, reports the file instead. */
async function updateFile(path: string, generate: () => Uint8Array): Promise<void> {
  if (!check) return await Deno.writeFile(path, generate());
  console.error(`${path} is out of date: run \`deno task engines\` and commit the result`);
  Deno.exitCode = 1;
}

/**
 * Compresses `content` and writes it to `path`, unless the file is up to date. It compares the uncompressed contents,
 * because compression is slow and its output depends on the library's version.
 */
async function updateCompressed(path: string, content: Uint8Array): Promise<void> {
  const committed = await Deno.readFile(path).then((data) => zstdDecompressSync(data), () => undefined);
  if (!committed?.equals(content)) await updateFile(path, () => compress(content));
}

/** Copies the sources to `folder`, patches their vendored dependencies and compiles them. */
async function build(folder: string): Promise<Uint8Array> {
  const file = join(tempDir, "program");
  await run("cp", ["-r", ENGINES, folder], tempDir);
  // -e tolerates missing packages that only other platforms import.
  await run("go", ["mod", "vendor", "-e"], folder);
  await stubClients(join(folder, "vendor"));
  await copyTemplatePackage(folder);
  await applyPatches(folder);
  await deferDefinitions(join(folder, OPENAPI, "kubernetesapi/data"));
  const flags = ["-mod=vendor", "-trimpath", "-buildvcs=false", "-buildmode=c-shared", "-ldflags=-s -w"];
  await run("go", ["build", ...flags, "-o", file, "."], folder);
  return await Deno.readFile(file);
}

/** Returns the license and notice files of the Go runtime and of every linked module. Identical texts appear once. */
async function collectNotices(folder: string): Promise<string> {
  const goRoot = await run("go", ["env", "GOROOT"], folder);
  const modules = new Map([[`Go runtime ${TOOLCHAIN}`, { root: goRoot, directories: new Set([goRoot]) }]]);
  // The main module and the stubs, which are replaced with local directories, are Convoy's own code.
  const format = "{{with .Module}}{{with or .Replace .}}{{if .Version}}" +
    "{{$.Module.Path}} {{.Version}} {{$.ImportPath}}{{end}}{{end}}{{end}}";
  const packages = await run("go", ["list", "-mod=vendor", "-deps", "-f", format, "."], folder);
  for (const line of packages.split("\n").sort()) {
    const [path, version, importPath] = line.split(" ") as [string, string, string];
    const name = `${path} ${version}`;
    const root = join(folder, "vendor", path);
    const module = modules.get(name) ?? { root, directories: new Set<string>() };
    modules.set(name, module);
    // Code that a module copied from another project has its own license in a subdirectory.
    for (let dir = join(folder, "vendor", importPath); dir.startsWith(root); dir = dirname(dir)) {
      module.directories.add(dir);
    }
  }

  const originsByText = new Map<string, string[]>();
  for (const [name, { root, directories }] of modules) {
    const files = [...directories].flatMap((dir) =>
      [...Deno.readDirSync(dir)].filter((entry) => !entry.isDirectory && LEGAL_FILE.test(entry.name))
        .map((entry) => join(dir, entry.name))
    );
    if (files.length === 0) throw new Error(`Cannot collect the third-party notices: ${name} has no license file`);
    for (const file of files.sort()) {
      const text = (await Deno.readTextFile(file)).replace(/[ \t\r]+$/gm, "").replace(/^\n+/, "").trimEnd();
      originsByText.set(text, [...originsByText.get(text) ?? [], `${name} (${relative(root, file)})`]);
    }
  }
  const rule = "=".repeat(80);
  return [
    "Licenses and notices of the third-party software in engines.wasm.zst.\nGenerated by `deno task engines`. Do not edit.\n",
    ...[...originsByText].map(([text, origins]) => [rule, ...origins, rule, "", text, ""].join("\n")),
  ].join("\n");
}

/**
 * Replaces the HTTP and Kubernetes clients in the vendored libraries with stubs. A render never uses them, and they
 * would make up a third of the binary.
 */
async function stubClients(vendor: string): Promise<void> {
  for await (const path of walkFiles(vendor)) {
    const text = path.endsWith(".go") ? await Deno.readTextFile(path) : "";
    const patched = text.replace(/^(import |\t)"net\/http"$/m, '$1http "convoy.kumodo.io/engines/http"');
    if (patched !== text) await Deno.writeTextFile(path, patched);
  }
  const overlay = join(ENGINES, "overlay");
  for await (const path of walkFiles(overlay)) await Deno.copyFile(path, join(vendor, relative(overlay, path)));
}

/** Copies Go's text/template, because the files of a downloaded toolchain cannot be patched or overlaid. */
async function copyTemplatePackage(folder: string): Promise<void> {
  const source = join(await run("go", ["env", "GOROOT"], folder), "src");
  const copy = async (from: string, to: string): Promise<void> =>
    await Deno.writeFile(join(folder, "template", to), await Deno.readFile(join(source, from)));
  for (const name of ["exec.go", "funcs.go", "option.go", "template.go"]) await copy(`text/template/${name}`, name);
  await Deno.mkdir(join(folder, "template/fmtsort"));
  await copy("internal/fmtsort/sort.go", "fmtsort/sort.go");
}

async function applyPatches(folder: string): Promise<void> {
  for (const [file, patches] of Object.entries(PATCHES)) {
    let text = await Deno.readTextFile(join(folder, file));
    for (const [original, replacement] of patches) {
      if (text.split(original).length !== 2) {
        throw new Error(`Cannot patch ${file}: it must contain \`${original}\` exactly once, so update PATCHES`);
      }
      text = text.replace(original, replacement);
    }
    await Deno.writeTextFile(join(folder, file), text);
  }
}

/**
 * Rewrites Kustomize's OpenAPI schema of Kubernetes so that each definition is a JSON string. A Kustomize build needs
 * few definitions, so `deferred.go` (in shared/render/engines/overlay) parses each on its first use.
 *
 * Descriptions are cut to one character, because nothing reads them. Removing them could leave a schema empty, which
 * Kustomize treats as missing.
 */
async function deferDefinitions(folder: string): Promise<void> {
  const kinds = "x-kubernetes-group-version-kind";
  const shorten = (key: string, value: unknown): unknown =>
    key === "description" && typeof value === "string" ? value.slice(0, 1) : value;
  for await (const path of walkFiles(folder)) {
    const bundle: { definitions: Record<string, Record<string, unknown>> } = JSON.parse(await Deno.readTextFile(path));
    for (const [name, schema] of Object.entries(bundle.definitions)) {
      bundle.definitions[name] = { [kinds]: schema[kinds], "x-convoy-deferred": JSON.stringify(schema, shorten) };
    }
    await Deno.writeTextFile(path, JSON.stringify(bundle));
  }
}

async function* walkFiles(folder: string): AsyncGenerator<string> {
  for await (const entry of Deno.readDir(folder)) {
    const path = join(folder, entry.name);
    if (entry.isDirectory) yield* walkFiles(path);
    else yield path;
  }
}

async function run(program: string, args: string[], cwd: string): Promise<string> {
  const env = { GOOS: "wasip1", GOARCH: "wasm", GOWASM: "", GOFLAGS: "", GOWORK: "off", GOTOOLCHAIN: TOOLCHAIN };
  const { code, stdout, stderr } = await new Deno.Command(program, { args, cwd, env, stderr: "piped" }).output()
    .catch((error) => {
      throw new Error(`Cannot build the engines: failed to start "${program}": ${error.message}`);
    });
  if (code === 0) return new TextDecoder().decode(stdout).trim();
  const details = new TextDecoder().decode(stderr).slice(-4000);
  throw new Error(`Cannot build the engines: ${program} ${args[0]} ${args[1]} failed: ${details}`);
}

function digest(data: Uint8Array): string {
  return createHash("sha256").update(data).digest("hex");
}

/** Compresses with zstd. The header records the uncompressed size, so the decoder needs no intermediate buffer. */
function compress(data: Uint8Array): Uint8Array {
  // Deno's types lack `pledgedSrcSize`. The type checker rejects it in an inline argument, but not in a variable.
  const options = { pledgedSrcSize: data.length, params: { [constants.ZSTD_c_compressionLevel]: 19 } };
  return zstdCompressSync(data, options);
}
