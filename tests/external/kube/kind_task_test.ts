/** Tests `deno task test:kind` with stand-ins for kind and the suites. */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../../../scripts/repository.ts";
import { eventually } from "../../support/base/eventually.ts";

/** Records each call, and fails or hangs on request. As in kind, three commands change the file in KUBECONFIG. */
const STAND_IN = `#!/bin/sh
echo "$*" >>calls
[ "$1 $2" != "$FAIL" ] || { echo "ERROR: the cause" >&2; exit 1; }
[ "$1 $2" != "$HANG" ] || { /bin/sleep 999 & : >hanging; wait; }
case "$1 $2" in
  "get clusters") echo mine ;;
  "get nodes") printf '%s\\n' control-plane $WORKER ;;
  "create cluster" | "export kubeconfig" | "delete cluster") echo "$1" >"$KUBECONFIG" ;;
  suite*) [ -s "$KUBECONFIG" ] && echo "archive=$CONVOY_IMAGE_ARCHIVE" ;;
esac
`;

const DRIVER = `
import { main } from ${JSON.stringify(import.meta.resolve("../../../scripts/kind.ts"))};
const suite = (name) => ({
  prepare: () => Deno.writeTextFile("calls", "prepare " + name + "\\n", { append: true }),
  command: ["kind", "suite", name],
});
Deno.exit(await main(Deno.args, { kube: suite("kube"), e2e: suite("e2e") }));
`;

const PREPARE = ["get clusters", "prepare kube", "prepare e2e"];
const CREATE = "create cluster --wait 5m --retain --name NEW";
const TEST = ["get nodes --name NEW", "suite kube", "suite e2e"];
const DELETE = "delete cluster --name NEW";

/** Runs the task, interrupts it if a stand-in hangs, and checks that it leaves no file and keeps the user's kubeconfig. */
async function runTask(args: string[], env: Record<string, string> = {}, programs = ["kind", "podman"]) {
  await using stack = new AsyncDisposableStack();
  const dir = stack.adopt(await Deno.makeTempDir(), (dir) => Deno.remove(dir, { recursive: true }));
  for (const name of programs) await Deno.writeTextFile(join(dir, name), STAND_IN, { mode: 0o755 });
  for (const name of ["calls", "own", "file"]) await Deno.writeTextFile(join(dir, name), "");
  await Deno.writeTextFile(join(dir, "driver.js"), DRIVER);
  const unset = { KIND_EXPERIMENTAL_PROVIDER: "", CONVOY_IMAGE_ARCHIVE: "" };
  const child = new Deno.Command(Deno.execPath(), {
    args: ["run", "-A", "--quiet", "--config", join(ROOT, "deno.json"), join(dir, "driver.js"), ...args],
    env: { ...unset, PATH: dir, INIT_CWD: dir, TMPDIR: dir, KUBECONFIG: join(dir, "own"), ...env },
    stdout: "piped",
    stderr: "piped",
  }).spawn();
  if (env["HANG"]) {
    await eventually(() => existsSync(join(dir, "hanging")), { on: env["HANG"], timeout: 120_000, every: 50 });
    child.kill("SIGINT");
  }
  // The pipes close only when the stand-in's own child has ended too.
  const { code, stdout, stderr } = await child.output();
  assert.equal(await Deno.readTextFile(join(dir, "own")), "");
  assert.deepEqual([...Deno.readDirSync(dir)].filter(({ name }) => name.startsWith("convoy-kind-")), []);
  const log = await Deno.readTextFile(join(dir, "calls"));
  const calls = log.replaceAll(/convoy-\w{8}/.exec(log)?.[0] ?? "NEW", "NEW").split("\n").filter(Boolean);
  return { code, calls, output: await new Blob([stdout, stderr]).text() };
}

Deno.test("test:kind creates a cluster with kind's options, runs both suites, exports the logs and deletes it", async () => {
  const args = ["--image", "node:1", "--config", "file", "--logs", "out"];
  const { code, calls, output } = await runTask(args, { CONVOY_IMAGE_ARCHIVE: "file" });
  const create = CREATE.replace("--name", "--image node:1 --config file --name");
  assert.deepEqual([code, calls], [0, [...PREPARE, create, ...TEST, "export logs out --name NEW", DELETE]], output);
  assert.match(output, /archive=\/.*\/file/);
});

Deno.test("test:kind keeps an existing cluster", async () => {
  const { code, calls } = await runTask(["--cluster=mine", "--suite=e2e"], { KIND_EXPERIMENTAL_PROVIDER: "podman" });
  const expected = [
    "get clusters",
    "prepare e2e",
    "export kubeconfig --name mine",
    "get nodes --name mine",
    "suite e2e",
  ];
  assert.deepEqual([code, calls], [0, expected]);
});

for (
  const [name, env, exitCode, between, message] of [
    ["a failed suite", { FAIL: "suite kube" }, 1, TEST, /Failed: test:kube\n$/],
    ["a failed creation", { FAIL: "create cluster" }, 1, [], /the cause\nFailed: kind create cluster/],
    ["a failed deletion", { FAIL: "delete cluster" }, 1, TEST, /Failed: kind delete cluster --name convoy-/],
    ["a second node", { WORKER: "worker" }, 1, TEST.slice(0, 1), /one node, but convoy-\w+ has 2/],
    ["Ctrl-C during the creation", { HANG: "create cluster" }, 130, [], /^$/],
    ["Ctrl-C during a suite", { HANG: "suite kube" }, 130, TEST.slice(0, 2), /^$/],
  ] as const
) {
  Deno.test(`test:kind fails, and asks kind to delete the cluster: ${name}`, async () => {
    const { code, calls, output } = await runTask([], env);
    assert.deepEqual([code, calls], [exitCode, [...PREPARE, CREATE, ...between, DELETE]]);
    assert.match(output, message);
  });
}

Deno.test("test:kind names what is missing before it starts any work", async () => {
  const cases: [Parameters<typeof runTask>, RegExp][] = [
    [[[], {}, []], /kind is not on the PATH.*\n.*Install docker, podman or nerdctl/],
    [[[], { KIND_EXPERIMENTAL_PROVIDER: "nerdctl" }], /selects nerdctl, which is not on the PATH/],
    [[[], { FAIL: "get clusters" }], /the cause\nCheck that the container engine is running/],
    [[["--config=none"], { CONVOY_IMAGE_ARCHIVE: "none" }], /--config names none.*\nCONVOY_IMAGE_ARCHIVE names/],
    [[["--cluster=other"]], /no cluster "other". Its clusters: mine/],
  ];
  for (const [args, message] of cases) {
    const { code, calls, output } = await runTask(...args);
    assert.match(output, message);
    assert.deepEqual([code, calls.filter((call) => call !== "get clusters")], [1, []]);
  }
});
