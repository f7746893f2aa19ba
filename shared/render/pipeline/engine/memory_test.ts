import assert from "node:assert/strict";
import { FakeClock } from "../../../../tests/support/base/fake_clock.ts";
import { decodeResult, encodeJob } from "./frame.ts";
import { getWorkerUrl, readBinary, readMemory } from "./load.ts";
import { EnginePool } from "./pool.ts";

/** The real worker on a machine so busy that 30 ms pass between any two readings of the clock. */
const BUSY_WORKER = `import ${JSON.stringify(getWorkerUrl())};
let now = 0;
performance.now = () => now += 30;`;

Deno.test("the engine collects its garbage on a busy machine", async () => {
  const pool = new EnginePool({
    program: new URL(`data:text/javascript,${encodeURIComponent(BUSY_WORKER)}`),
    binary: readBinary,
    memory: readMemory,
    workers: 1,
    maxReuseBytes: 64 * 2 ** 20,
    outputBytes: 2 ** 20,
    hasSpareCores: false,
    clock: new FakeClock(),
  });
  const files = Object.entries({
    "Chart.yaml": "{apiVersion: v2, name: a, version: 1.0.0}",
    "templates/a.yaml": '{{ range until 8000 }}{{ $garbage := repeat 10000 "x" }}{{ end }}a: b',
  }).map(([path, text]) => ({ path, data: new TextEncoder().encode(text) }));
  const job = encodeJob("helm", { releaseName: "a", namespace: "a", values: [], revision: 1 }, files);
  try {
    const result = decodeResult(await pool.run({ job, timeoutMs: 600_000 }));
    assert.equal(new TextDecoder().decode(result.files[0]!.data), "a: b");
    assert.equal(pool.size, 1, "80 MB of garbage must fit into a worker of 64 MiB");
  } finally {
    pool.close();
  }
});
