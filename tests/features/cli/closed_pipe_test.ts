import assert from "node:assert/strict";
import { convoyCommand } from "../../../cli/common/self.ts";

Deno.test("a command whose reader has closed the pipe ends without a message and without success", async () => {
  const [program, ...args] = [...convoyCommand(), "version"];
  const child = new Deno.Command(program!, { args, stdin: "null", stdout: "piped", stderr: "piped" }).spawn();
  await child.stdout.cancel();
  assert.equal(await new Response(child.stderr).text(), "");
  assert.equal((await child.status).code, 141);
});
