/** Tests the errors of the installation of test programs. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { ROOT } from "../../../scripts/repository.ts";
import { hasMicromamba } from "../../support/programs/conda.ts";

Deno.test(
  "a failed installation gives micromamba's reason (needs micromamba)",
  { ignore: !hasMicromamba },
  async () => {
    await using stack = new AsyncDisposableStack();
    const dir = stack.adopt(await Deno.makeTempDir(), (dir) => Deno.remove(dir, { recursive: true }));
    const { code, stderr } = await new Deno.Command(Deno.execPath(), {
      args: ["run", "-A", join(ROOT, "tests/support/programs/install.ts"), "ui"],
      env: { CONVOY_CACHE: dir, CONDA_PKGS_DIRS: join(dir, "packages"), MAMBA_OFFLINE: "true" },
    }).output();
    assert.match(
      new TextDecoder().decode(stderr),
      /Cannot install traefik=\S+ from conda-forge.*traefik.*does not exist/s,
    );
    assert.equal(code, 1);
  },
);
