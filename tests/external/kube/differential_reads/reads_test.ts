/** Compares the responses of Convoy and kube-apiserver to read requests. */
import { Comparison } from "./compare.ts";
import { createObjects } from "./objects.ts";
import { ServerPair } from "./pair.ts";
import { readCases } from "./read_cases.ts";
import { ownControlPlane } from "../suite.ts";

ownControlPlane.test("reads: every response matches kube-apiserver", async (t) => {
  const pair = await ServerPair.start();
  try {
    await createObjects(pair);
    for (const [name, requests] of Object.entries(readCases())) {
      await t.step(name, async () => {
        const comparison = new Comparison(pair);
        // Send requests concurrently, because kube-apiserver waits several seconds for a future resourceVersion.
        const pending = [...requests];
        await Promise.all(Array.from({ length: 16 }, async () => {
          for (let request = pending.shift(); request; request = pending.shift()) await comparison.send(request);
        }));
        comparison.assertNoDifferences();
      });
    }
  } finally {
    await pair.close();
  }
});
