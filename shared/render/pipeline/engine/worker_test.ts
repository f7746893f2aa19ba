import assert from "node:assert/strict";

/** Counts the engines' threads, so it needs a process of its own. */
const SCRIPT = `
import assert from "node:assert/strict";
import { createEngines } from "${import.meta.resolve("./mod.ts")}";
import { eventually } from "${import.meta.resolve("../../../../tests/support/base/eventually.ts")}";
// An engine also starts without a working directory.
Deno.chdir(Deno.makeTempDirSync());
Deno.removeSync(Deno.cwd());
const engines = createEngines({});
const render = (template, limits) => {
  const files = Object.entries({ "Chart.yaml": "{apiVersion: v2, name: a, version: 1.0.0}", "templates/a.yaml": template })
    .map(([path, text]) => ({ path, data: new TextEncoder().encode(text) }));
  return engines.helm({ files, releaseName: "a", namespace: "a", values: [] }, limits);
};
const countThreads = () => [...Deno.readDirSync("/proc/self/task")]
  .filter(({ name }) => Deno.readTextFileSync("/proc/self/task/" + name + "/comm").startsWith("worker-")).length;
const nest = (list) => ("{{ range " + list + " }}").repeat(8) + "{{ end }}".repeat(8);
for (const [template, getLimits] of [
  [nest("until 5000"), () => ({ timeoutMs: 3_600_000, signal: AbortSignal.timeout(500) })],
  // This loop allocates nothing, so the engine never calls its host.
  ["{{ $list := until 200 }}" + nest("$list"), () => ({ timeoutMs: 300 })],
  ["{{ $all := until 200 }}" + nest("$all"), () => ({ timeoutMs: 3_600_000, signal: AbortSignal.timeout(500) })],
]) {
  await render("a: " + template.length);
  assert.equal(countThreads(), 1);
  await assert.rejects(render(template, getLimits()), /time/);
  await eventually(() => assert.equal(countThreads(), 0, template) ?? true);
}
engines.close();`;

Deno.test("the thread of a canceled or timed-out render ends", { ignore: Deno.build.os !== "linux" }, async () => {
  const { success, stderr } = await new Deno.Command(Deno.execPath(), { args: ["eval", SCRIPT] }).output();
  assert.ok(success, new TextDecoder().decode(stderr));
});
