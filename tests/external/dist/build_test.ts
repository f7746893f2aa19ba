import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { V8_FLAGS } from "../../../cli/common/self.ts";
import { compileBinary, runDenoCompile } from "../../../scripts/build/binary.ts";
import { buildBundle, DIST } from "../../../scripts/build/bundle.ts";
import { CLIENT_PROGRAMS, getProgramName } from "../../../scripts/build/client_programs.ts";
import { digestFiles } from "../../../scripts/build/digest.ts";
import { run, withTempDir } from "../../../scripts/build/run.ts";
import { findFiles, ROOT } from "../../../scripts/repository.ts";
import { ensureBundle } from "./artifacts.ts";
import { readEmbedded } from "./embedded.ts";

/** With this, deno compile downloads nothing. Its output contains Convoy, but behaves as `deno`. */
const STAND_IN = { DENORT_BIN: Deno.execPath() };

function setEnvironment(variables: Record<string, string>): Disposable {
  const restore = new DisposableStack();
  for (const [name, value] of Object.entries(variables)) {
    const previous = Deno.env.get(name);
    restore.defer(() => previous === undefined ? Deno.env.delete(name) : Deno.env.set(name, previous));
    Deno.env.set(name, value);
  }
  return restore;
}

Deno.test("the bundle is ASCII, has no path of the build machine and credits the components of its SBOM", async () => {
  const bundle = await ensureBundle();
  const text = await Deno.readTextFile(bundle);
  assert.equal(text.match(/[\u0080-\uffff]|\.\.\/[\w./-]*\/npm\//)?.[0], undefined);
  const { components } = JSON.parse(await Deno.readTextFile(join(bundle, "../convoy.cdx.json")));
  const versions = new Map(components.map((c: Record<string, string>) => [c.name, c.version]));
  for (const name of ["openpgp", "@grpc/grpc-js", "long", "helm.sh/helm/v4", "sigs.k8s.io/kustomize/api"]) {
    assert.ok(text.includes(` ${name} ${versions.get(name)} (`), name);
  }
  assert.ok(text.includes("GNU LESSER GENERAL PUBLIC LICENSE"));
  assert.ok(!versions.has("fast-check"), "test dependencies are omitted");
});

/** Returns the code of the named files in the build, and of every file that they import statically, directly or not. */
function readImportGraph(names: readonly string[]): string[] {
  const files = new Set(names);
  return Array.from(files.values(), (name) => {
    const code = readFileSync(join(DIST, "lib", name), "utf8");
    for (const [, imported] of code.matchAll(/(?:from|import)"\.\/([\w.-]+\.js)"/g)) files.add(imported!);
    return code;
  });
}

Deno.test("a command that only reads loads little code, and no library for schemas, CEL, metrics or proxies", async () => {
  await ensureBundle();
  for (const command of ["status", "wait", "history", "tree", "logs", "get", "events"] as const) {
    const entry = `${getProgramName(CLIENT_PROGRAMS.find((commands) => commands.includes(command))!)}.js`;
    const lazy = readImportGraph([entry]).join().match(new RegExp(`(?<="\\./)(clock|${command})-[\\w-]+\\.js`, "g"))!;
    assert.equal(new Set(lazy).size, 2);
    const files = readImportGraph(["mod.js", entry, ...lazy]);
    const code = files.join();
    assert.equal(/\$ZodType|class RE2JS|CelError|prom-client\/|socks\/build/.exec(code)?.[0], undefined, command);
    assert.ok(files.length <= 30 && code.length < 1e6, `${command}: ${code.length} bytes in ${files.length} files`);
  }
});

Deno.test("a binary that does not run Convoy is discarded, along with the previous one", () =>
  withTempDir(async (dir) => {
    const binary = join(dir, "convoy");
    await Deno.mkdir(join(dir, "lib"));
    for (const file of [join(dir, "lib/mod.js"), binary]) await Deno.writeTextFile(file, "");
    using _ = setEnvironment(STAND_IN);
    await assert.rejects(compileBinary(dir, binary), /Discarded the binary.*DENORT_BIN is denort, not deno/);
    assert.ok(!existsSync(binary));
  }));

Deno.test("a binary embeds the split bundle and its flags, and nothing from the build machine", () =>
  withTempDir(async (dir) => {
    await ensureBundle();
    await Deno.writeTextFile(join(dir, "package.json"), '{"type": "commonjs"}');
    using _ = setEnvironment({
      ...STAND_IN,
      DENO_COMPAT: "1",
      DENO_V8_FLAGS: "--expose-gc",
      OTEL_PROPAGATORS: "baggage",
    });
    const { files, modules, settings } = readEmbedded(await runDenoCompile(DIST, dir, Deno.build.target));

    const names = [...files.keys()].sort();
    assert.deepEqual(names.map((name) => `dist/lib/${name}`), findFiles(/./, "dist/lib/"));
    for (const [name, content] of files) assert.ok(content.equals(readFileSync(join(DIST, "lib", name))), name);
    for (
      const part of ["/worker.ts", "/engines.wasm.zst", "/memory.bin.zst", "/ui/files.json", "/examples/", "openpgp-"]
    ) {
      assert.ok(names.some((name) => name.includes(part)), part);
    }
    assert.match(modules, /^\0+$/, "no npm package or remote module");

    const { permissions, v8_flags, vfs_case_sensitivity: _case, ...others } = settings;
    const kinds = ["env", "ffi", "import", "net", "read", "run", "sys", "write"];
    assert.deepEqual(
      Object.fromEntries(Object.entries(permissions as object).filter(([, value]) => Array.isArray(value))),
      Object.fromEntries(kinds.map((kind) => [`allow_${kind}`, []])),
    );
    // Skip the first three flags, which are Deno's defaults.
    assert.equal(`--v8-flags=${(v8_flags as string[]).slice(3).join()}`, V8_FLAGS);
    assert.equal(others.code_cache_key, null);
    // No certificate, variable, argument, import map or unstable feature is stored.
    const omitEmpty = (_: string, value: unknown) =>
      /^(null|false|\[\]|\{\})$/.test(JSON.stringify(value)) ? undefined : value;
    assert.deepEqual(JSON.parse(JSON.stringify(others, omitEmpty)), {
      app_name: "convoy",
      entrypoint_key: "mod.js",
      log_level: "ERROR",
      otel_config: { console: "Ignore" },
      unstable_config: {},
      workspace_resolver: { pkg_json_resolution: "Enabled" },
    });
  }));

Deno.test("with --no-compile, the build downloads no runtime, compiles no binary and reuses an unchanged bundle", () =>
  withTempDir(async (dir) => {
    const bundle = await ensureBundle();
    const { mtime } = await Deno.stat(bundle);
    let requests = 0;
    await using proxy = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, () => {
      requests++;
      return new Response(null, { status: 403 });
    });
    const env = ["-u", "DENORT_BIN", "DENO_NO_UPDATE_CHECK=1", `HTTPS_PROXY=http://127.0.0.1:${proxy.addr.port}`];
    assert.match(await run(["env", ...env, Deno.execPath(), "task", "build", "--no-compile"], ROOT), /^bundle: .*\n$/);
    assert.equal(requests, 0);
    assert.deepEqual((await Deno.stat(bundle)).mtime, mtime);
    await buildBundle(join(dir, "copy"));
    assert.equal(digestFiles(join(dir, "copy"), ["lib"]), digestFiles(DIST, ["lib"]));
  }));

Deno.test("the digest of a build changes when a file is added, edited or renamed, unless it is a test", () =>
  withTempDir(async (dir) => {
    const digests = new Set([digestFiles(dir, ["a"])]);
    const countDigests = (): number => digests.add(digestFiles(dir, ["a"])).size;
    await Deno.mkdir(join(dir, "a/b"), { recursive: true });
    await Deno.writeTextFile(join(dir, "a/b/c.ts"), "1");
    assert.equal(countDigests(), 2);
    await Deno.writeTextFile(join(dir, "a/b/c.ts"), "2");
    assert.equal(countDigests(), 3);
    await Deno.rename(join(dir, "a/b/c.ts"), join(dir, "a/b/d.ts"));
    assert.equal(countDigests(), 4);
    await Deno.writeTextFile(join(dir, "a/b/d_test.ts"), "1");
    assert.equal(countDigests(), 4);
  }));
