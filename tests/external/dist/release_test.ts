import assert from "node:assert/strict";
import { join } from "node:path";
import { VERSION } from "../../../shared/base/version/mod.ts";
import { run, withTempDir } from "../../../scripts/build/run.ts";
import { ROOT } from "../../../scripts/repository.ts";
import { condaBin, hasMicromamba } from "../../support/programs/conda.ts";
import { ensurePackage } from "./artifacts.ts";

Deno.test(
  "the chart and manifest of a release use the published image",
  { ignore: !hasMicromamba },
  () =>
    withTempDir(async (dir) => {
      await ensurePackage();
      const bin = await condaBin("node");
      const image = "registry.test/team/convoy";
      const release = (version: string) =>
        run(["env", `PATH=${bin}:${Deno.env.get("PATH")}`, "scripts/package/release.sh", version, image, dir], ROOT);
      await assert.rejects(release("0.0.0"), /Cannot release 0\.0\.0/);
      await release(VERSION);
      const rendered = await run([join(bin, "helm"), "template", "convoy", `convoy-chart-${VERSION}.tgz`], dir);
      for (const manifest of [rendered, await Deno.readTextFile(join(dir, "install.yaml"))]) {
        assert.deepEqual([...new Set(manifest.match(/(?<= image: "?)[^"\s]+/g))], [`${image}:${VERSION}`]);
      }
      assert.match(await run(["tar", "-tzf", `convoy-${VERSION}.tgz`], dir), /^package\/dist\/lib\/mod\.js$/m);
    }),
);
