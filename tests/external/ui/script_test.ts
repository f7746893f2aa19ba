import assert from "node:assert/strict";
import { gzipSync } from "node:zlib";
import { bundleUi } from "../../../apiserver/ui/mod.ts";

Deno.test("the browser's script has at most 150 KB gzipped, and neither zod nor re2js", async () => {
  const { length } = gzipSync((await bundleUi()).script);
  assert.ok(length <= 150_000, `it has ${length} bytes`);
  // Without minification, a comment names the file of each module.
  const modules = (await bundleUi({ minify: false })).script.match(/^\/\/ \S+\.m?js$/gm)!;
  assert.ok(modules.some((path) => path.includes("/preact/")));
  assert.deepEqual(modules.filter((path) => /\/(zod|re2js)\//.test(path)), []);
});
