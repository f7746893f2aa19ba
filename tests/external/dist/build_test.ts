import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { compileBinary } from "../../../scripts/build/binary.ts";
import { withTempDir } from "../../../scripts/build/run.ts";
import { ensureBundle } from "./artifacts.ts";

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

Deno.test("a binary that does not run Convoy is discarded, along with the previous one", () =>
  withTempDir(async (dir) => {
    const bundle = join(dir, "convoy.js");
    const binary = join(dir, "convoy");
    const previous = Deno.env.get("DENORT_BIN");
    for (const file of [bundle, binary]) await Deno.writeTextFile(file, "");
    // deno compile accepts any executable as the runtime.
    Deno.env.set("DENORT_BIN", Deno.execPath());
    try {
      await assert.rejects(compileBinary(bundle, binary), /Discarded the binary.*DENORT_BIN is denort, not deno/);
      assert.ok(!existsSync(binary));
    } finally {
      if (previous) Deno.env.set("DENORT_BIN", previous);
      else Deno.env.delete("DENORT_BIN");
    }
  }));
