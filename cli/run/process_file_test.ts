import assert from "node:assert/strict";
import { UsageError } from "../common/output.ts";
import { parseProcessFile } from "./process_file.ts";

const assertInvalid = (text: string, message: RegExp) =>
  assert.throws(() => parseProcessFile(text, "d.yaml", {}), (e) => e instanceof UsageError && message.test(e.message));

Deno.test("parseProcessFile() names each replica and substitutes its variables", () => {
  const specs = parseProcessFile(
    `
defaults: {PORT: "1"}
processes:
- name: server
  args: [run, "--listen=h:\${PORT}"]
- name: worker
  after: server
  replicas: 2
  args: [run, "--data-dir=\${DATA}/\${REPLICA}"]
`,
    "d.yaml",
    { DATA: "/x", PORT: "7" },
  );
  assert.deepEqual(specs.map((s) => [s.name, s.args.at(-1), s.after]), [
    ["server", "--listen=h:7", undefined],
    ["worker-0", "--data-dir=/x/0", "server"],
    ["worker-1", "--data-dir=/x/1", "server"],
  ]);
});

Deno.test("parseProcessFile() names the invalid field or missing variable", () => {
  assertInvalid("processes: [{name: a, args: [run], replica: 2}]", /processes\.0: .*replica/);
  assertInvalid("processes: [{name: a, args: ['${NOPE}']}]", /NOPE has no value; pass --set NOPE=VALUE/);
  assertInvalid("processes: [{name: a, args: [run], after: b}]", /"after" must name another process, got "b"/);
  assertInvalid("processes: [", /Cannot read the deployment file/);
  assertInvalid("x: 1", /processes/);
});

Deno.test("deploy/three-processes.yaml defines the API server, two controller managers and the observer", async () => {
  const text = await Deno.readTextFile(new URL("../../deploy/three-processes.yaml", import.meta.url));
  const specs = parseProcessFile(text, "three-processes.yaml", { DATA: "/d" });
  assert.deepEqual([...new Set(specs.map((s) => s.group))], ["apiserver", "controller-manager", "observer"]);
  assert.equal(specs.filter((s) => s.group === "controller-manager").length, 2);
});
