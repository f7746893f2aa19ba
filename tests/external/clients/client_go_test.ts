/** Tests Convoy's API server with client-go and controller-runtime. Each check of the Go program becomes a test. */
import assert from "node:assert/strict";
import { goProgram } from "../kube/binaries.ts";
import { canRun, run, startTarget } from "./target.ts";

const CHECKS = [
  "typed errors",
  "update conflict and RetryOnConflict",
  "apply conflict and force",
  "delete with preconditions",
  "pager reads pages",
  "watch delivers events in order",
  "SharedInformer with resync",
  "dynamic informer",
  "leader election fails over",
  "discovery and RESTMapper",
  "metadata client",
  "protobuf content type",
  "controller-runtime: update conflict, apply, delete",
  "controller-runtime: cached list and DeleteAllOf",
  "recorder of core/v1",
  "recorder of events.k8s.io/v1, with a series",
  "recorder of events.k8s.io/v1 in protobuf",
  "controller-runtime: a manager sets a Release condition and records an event",
  "reflector lists, then watches (WatchListClient off)",
  "reflector gets its list from the watch (WatchListClient on)",
  "leader election: a disconnected leader is replaced after its lease expires",
];

interface Line {
  check: string;
  ok: boolean;
  error?: string;
}

const go = await canRun("go", "version");
let lines: Line[] = [];

Deno.test.beforeAll(async () => {
  if (!go) return;
  const program = await goProgram("clientgo");
  // The short history makes the server respond with 410 to a client that was disconnected for a while.
  const target = await startTarget(["--history=100"]);
  try {
    const { code, out, err } = await run(program, [], {
      KUBECONFIG: target.kubeconfig,
      SHORT_HISTORY: target.isConvoy ? "yes" : "",
    });
    assert.equal(code, 0, err);
    lines = out.trim().split("\n").map((line) => JSON.parse(line));
  } finally {
    await target.stop();
  }
});

for (const name of CHECKS) {
  Deno.test({
    name: `client-go: ${name}${go ? "" : " (skipped: no go on PATH)"}`,
    ignore: !go,
    fn() {
      const line = lines.find((l) => l.check === name);
      assert.ok(line, "the Go program did not run this check");
      assert.ok(line.ok, line.error);
    },
  });
}

Deno.test({
  name: `client-go: every check of the program is a test${go ? "" : " (skipped: no go on PATH)"}`,
  ignore: !go,
  fn: () => assert.deepEqual(lines.map((l) => l.check), CHECKS),
});
