import assert from "node:assert/strict";
import type { Cluster, ReleaseSet } from "../../api/mod.ts";
import { divideClusters } from "./layout.ts";

Deno.test("the clusters of earlier steps count toward upTo, whatever their names", () => {
  const clusters = [..."abcd"].map((name) => ({ metadata: { name } }) as Cluster);
  const divide = (canary: string) => {
    const steps = [{ clusters: { names: [canary] }, upTo: "100%" }, { upTo: "50%" }];
    return divideClusters({ spec: { strategy: { steps } } } as ReleaseSet, clusters).map(({ own }) =>
      own.map(({ metadata }) => metadata.name).join("")
    );
  };
  assert.deepEqual(divide("a"), ["a", "b", "cd"]);
  assert.deepEqual(divide("d"), ["d", "a", "bc"]);
});
