import assert from "node:assert/strict";
import { stop } from "esbuild";
import { joinModules, sealModule } from "../../../scripts/build/seal.ts";

const PREAMBLE = 'import { createRequire as make } from "node:module";\nvar __require = make(import.meta.url);\n';

/** Bundles `code` as a chunk that the entry point loads on demand. */
function bundle(code: string): Promise<string> {
  const entry = 'export default await import("./chunk.js");';
  return joinModules("mod.js", new Map([["mod.js", entry], ["chunk.js", sealModule(PREAMBLE + code)]])).finally(stop);
}

Deno.test("the build fails on a module that would be loaded from outside the program", async () => {
  const cases: [string, RegExp][] = [
    ['import "left-pad";', /through left-pad in chunk\.js/],
    ['export * from "npm:left-pad";', /through npm:left-pad/],
    ['try { await import("left-pad"); } catch {}', /through left-pad/],
    ['try { __require("left-pad"); } catch {}', /through left-pad/],
    ['util.nodeRequire("left-pad");', /through left-pad/],
    ['require("left-pad");', /through left-pad/],
    ['import("./missing.js");', /through \.\/missing\.js/],
    ['import("../chunk.js");', /through \.\.\/chunk\.js/],
    ['import("https://modules.test/a.js");', /through https:/],
    ["try { await import(name); } catch {}", /through .*import\(name\)/],
    ["import(`./${name}.js`);", /Could not resolve import/],
    ['import module from "node:module";', /through node:module/],
  ];
  for (const [code, message] of cases) await assert.rejects(bundle(code), message, code);
});

Deno.test("bundled code loads built-in modules and its own chunks, and nothing else", async () => {
  const code = await bundle(`
    export { sep } from "node:path";
    export const load = (name) => __require(name);
    export const loadColors = () => __require("supports-color");
    export const loadKerberos = () => import("kerberos");
  `);
  const { default: chunk } = await import(`data:text/javascript;base64,${btoa(code)}`);
  assert.deepEqual([chunk.sep, chunk.load("path").sep, chunk.load("node:path").sep], ["/", "/", "/"]);
  assert.throws(() => chunk.load("left-pad"), /left-pad: it is not part of Convoy/);
  assert.throws(chunk.loadColors, /supports-color: it is not part of Convoy/);
  await assert.rejects(chunk.loadKerberos, /kerberos: it is not part of Convoy/);
});
