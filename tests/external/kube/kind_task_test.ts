/** Tests `deno task test:kind` with stand-ins for kind, kubectl and the suites. */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../../../scripts/repository.ts";
import { eventually } from "../../support/base/eventually.ts";
import { hasDefaultStorage } from "../e2e/cluster_defaults.ts";

/** Records each call, and fails or hangs on request. As in kind, three commands change the file in KUBECONFIG. */
const STAND_IN = `#!/bin/sh
printf '%s\\n' "$*" >>calls
[ "$1 $2" != "$FAIL" ] || { echo "ERROR: the cause" >&2; exit 1; }
[ "$1 $2" != "$HANG" ] || { /bin/sleep 999 & : >hanging; wait; }
case "$1 $2" in
  "get clusters") echo mine ;;
  "get nodes") printf '%s\\n' control-plane $WORKER ;;
  "create cluster" | "export kubeconfig" | "delete cluster") echo "$1" >"$KUBECONFIG" ;;
  "get deployments") printf '%s\\n' default/other $ADD_ONS ;;
  describe*) echo "the state of the $2" ;;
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
const WAIT_FOR_NODE = "wait nodes --all --for=condition=Ready --timeout=1m";
const LIST_ADD_ONS =
  'get deployments -A -o jsonpath={range .items[*]}{.metadata.namespace}/{.metadata.name}{"\\n"}{end}';
const ADD_ONS = "kube-system/coredns local-path-storage/local-path-provisioner";
const WAIT_FOR_DNS = "rollout status deployment/coredns -n kube-system --timeout=5m";
const CHECK = ["get nodes --name NEW", WAIT_FOR_NODE, LIST_ADD_ONS];
const TEST = [...CHECK, "suite kube", "suite e2e"];
const DELETE = "delete cluster --name NEW";

/** Runs the task, interrupts it if a stand-in hangs, and checks that it leaves no file and keeps the user's kubeconfig. */
async function runTask(args: string[], env: Record<string, string> = {}, programs = ["kind", "kubectl", "podman"]) {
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
  const calls = log.replaceAll(/convoy-\w{8}/.exec(log)?.[0] ?? "NEW", "NEW").split("\n").filter(Boolean)
    .map((call) => call.replace(/ tests\/.*/, ""));
  return {
    code,
    calls,
    files: log.match(/(?<=tests\/external\/)\S+/g) ?? [] as string[],
    output: await new Blob([stdout, stderr]).text(),
  };
}

Deno.test("test:kind creates a cluster with kind's options, runs both suites, exports the logs and deletes it", async () => {
  const args = ["--image", "node:1", "--config", "file", "--logs", "out"];
  const { code, calls, output } = await runTask(args, { CONVOY_IMAGE_ARCHIVE: "file" });
  const create = CREATE.replace("--name", "--image node:1 --config file --name");
  assert.deepEqual([code, calls], [0, [...PREPARE, create, ...TEST, "export logs out --name NEW", DELETE]], output);
  assert.match(output, /archive=\/.*\/file/);
});

Deno.test("test:kind runs only the files that use the cluster, or the named ones", async () => {
  const { files } = await runTask([]);
  const runs = (name: string): boolean => files.includes(`${name}_test.ts`);
  assert.deepEqual(["kube/prune", "kube/pod_evidence", "e2e/chart"].map(runs), [true, true, true]);
  assert.deepEqual(["history", "render", "shared_repository"].map((name) => runs(`kube/${name}`)), [
    false,
    false,
    false,
  ]);

  const named = await runTask(["tests/external/kube/prune_test.ts", "tests/external/kube/drift"]);
  assert.deepEqual(named.files, ["kube/prune_test.ts", "kube/drift/drift_test.ts"]);
  assert.deepEqual(named.calls.filter((call) => /e2e/.test(call)), []);
  const unused = await runTask(["tests/external/kube/history_test.ts"]);
  assert.deepEqual([unused.code, unused.calls], [1, []]);
  assert.match(unused.output, /history_test.ts has no test .* that uses the cluster/);
});

Deno.test("test:kind keeps an existing cluster", async () => {
  const { code, calls } = await runTask(["--cluster=mine", "--suite=e2e"], { KIND_EXPERIMENTAL_PROVIDER: "podman" });
  const expected = [
    "get clusters",
    "prepare e2e",
    "export kubeconfig --name mine",
    "get nodes --name mine",
    WAIT_FOR_NODE,
    LIST_ADD_ONS,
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
    [
      "a node that is not ready",
      { FAIL: "wait nodes" },
      1,
      [...CHECK.slice(0, 2), "describe nodes"],
      /state of the nodes.*the node is not ready/s,
    ],
    ["an add-on that is not ready", { ADD_ONS, FAIL: "rollout status" }, 1, [
      ...CHECK,
      WAIT_FOR_DNS,
      "describe pods -n kube-system coredns",
    ], /state of the pods.*kube-system\/coredns is not ready/s],
    ["Ctrl-C while waiting for the node", { HANG: "wait nodes" }, 130, CHECK.slice(0, 2), /^$/],
    ["Ctrl-C during the creation", { HANG: "create cluster" }, 130, [], /^$/],
    ["Ctrl-C during a suite", { HANG: "suite kube" }, 130, TEST.slice(0, -1), /^$/],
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
    [[[], {}, ["kind", "podman"]], /kubectl is not on the PATH/],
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

Deno.test("test:kind waits for DNS and the volume provisioner before the first suite", async () => {
  const { code, calls } = await runTask(["--suite=e2e"], { ADD_ONS });
  const waitForStorage = "rollout status deployment/local-path-provisioner -n local-path-storage --timeout=5m";
  assert.deepEqual([code, calls.slice(-4)], [0, [WAIT_FOR_DNS, waitForStorage, "suite e2e", DELETE]]);
});

Deno.test("the scenarios require a volume if the provisioner is installed, even without a running Pod", async () => {
  for (const deployments of ["deployment.apps/local-path-provisioner", ""]) {
    const outputs: Record<string, string> = { storageclasses: "rancher.io/local-path", deployments };
    const kubectl = async (line: string): Promise<string> => outputs[line.split(" ")[1]!] ?? "";
    assert.equal(await hasDefaultStorage({ kubectl }), deployments !== "");
  }
});
