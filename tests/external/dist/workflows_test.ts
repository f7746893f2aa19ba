import assert from "node:assert/strict";
import { join } from "node:path";
import config from "../../../deno.json" with { type: "json" };
import { findFiles, ROOT } from "../../../scripts/repository.ts";
import { condaBin, hasMicromamba } from "../../support/programs/conda.ts";
import { startProgram } from "./artifacts.ts";

Deno.test("actionlint accepts the workflows", { ignore: !hasMicromamba }, async () => {
  const bin = await condaBin("actionlint");
  const command = [join(bin, "actionlint"), ...findFiles(/\.yaml$/, ".github/workflows/")];
  assert.deepEqual(await startProgram(command, ROOT, { PATH: bin }).exited, { code: 0, stdout: "", stderr: "" });
});

Deno.test("the workflows pin their actions and Deno, and run tasks that exist", () => {
  const text = findFiles(/\.yaml$/, ".github/").map((file) => Deno.readTextFileSync(join(ROOT, file))).join("");
  for (const action of text.match(/(?<=uses: )\S+/g)!) assert.match(action, /^\.\/|@[0-9a-f]{40}$/);
  for (const version of text.match(/(?<=deno-version: )\S+/g)!) assert.equal(version, Deno.version.deno);
  for (const task of text.match(/(?<=deno task )[\w:]+/g)!) assert.ok(task in config.tasks, task);
});
