import assert from "node:assert/strict";
import { startGuide } from "./harness/guide.ts";

Deno.test("tutorial: a stepped rollout reaches production only with an approval, and a broken commit never", async () => {
  // The tutorial starts its own Convoy and clusters.
  await using guide = await startGuide("docs/tutorial/stepped-rollout.md", { clusters: [] });
  guide.background("convoy run");
  guide.expectExit("convoy diff", 1);
  guide.expectExit("convoy sync releaseset/web --wait", 1);
  await guide.run();

  // A Deployment leaves a ReplicaSet for each image that it ever had.
  async function listImages(cluster: string): Promise<string[]> {
    const text = await guide.sh(`kubectl --kubeconfig ${cluster}.kubeconfig get replicasets -o jsonpath='{..image}'`);
    return text.split(" ").sort();
  }
  assert.deepEqual(await listImages("sim-1"), ["nginx:1.27", "nginx:1.28", "nginx:broken"]);
  assert.deepEqual(await listImages("sim-2"), ["nginx:1.27"]);
  assert.deepEqual(await listImages("sim-3"), ["nginx:1.27"]);
});
