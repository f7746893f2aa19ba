import assert from "node:assert/strict";
import { join } from "node:path";
import { withServer, withTempDir } from "../../tests/support/apiserver/server.ts";
import { convoyCommand } from "./self.ts";

Deno.test("a command warns only if .convoy/kubeconfig takes precedence over another Convoy kubeconfig", () =>
  withTempDir((cwd) =>
    withServer({}, async (server) => {
      const local = await server.adminKubeconfig();
      await Deno.mkdir(join(cwd, ".convoy"));
      await Deno.writeTextFile(join(cwd, ".convoy/kubeconfig"), local);
      async function warnings(kubeconfig: string) {
        await Deno.writeTextFile(join(cwd, "other"), kubeconfig);
        const [program, ...args] = convoyCommand();
        const env = { KUBECONFIG: "other", CONVOY_KUBECONFIG: "" };
        const { code, stderr } = await new Deno.Command(program!, { args: [...args, "get"], cwd, env }).output();
        assert.equal(code, 0);
        return new TextDecoder().decode(stderr);
      }
      assert.match(await warnings(await server.kubeconfigFor("other", [])), /using .convoy\/kubeconfig instead of/);
      assert.equal(await warnings(local), "");
      assert.equal(await warnings("current-context: prod\n"), "");
    })
  ));

Deno.test("a command that finds no Convoy names the kubeconfig of a demo in its directory", () =>
  withTempDir(async (cwd) => {
    await Deno.mkdir(join(cwd, ".convoy/demo"), { recursive: true });
    await Deno.writeTextFile(join(cwd, ".convoy/demo/kubeconfig"), "");
    const [program, ...args] = convoyCommand();
    const env = { KUBECONFIG: join(cwd, "missing"), CONVOY_KUBECONFIG: "" };
    const { code, stderr } = await new Deno.Command(program!, { args: [...args, "status"], cwd, env }).output();
    assert.equal(code, 2);
    assert.match(new TextDecoder().decode(stderr), /export CONVOY_KUBECONFIG=.convoy\/demo\/kubeconfig/);
  }));
