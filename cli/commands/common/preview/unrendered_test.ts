import assert from "node:assert/strict";
import { describeUnrendered } from "./unrendered.ts";

/** Describes a Release that has fully applied v1 and has then read v2. */
function describe(reason: string, rendered: string[]): Promise<string | undefined> {
  const status = {
    observedGeneration: 1,
    source: { revision: "v1" },
    attemptedRevision: "v2",
    renders: rendered.map((revision) => ({ revision, renderRef: `render-${revision}` })),
    conditions: [{ type: "Applied", status: "False", reason, message: "the cause" }],
  };
  return describeUnrendered(undefined as never, { metadata: { name: "web", generation: 1 }, status } as never);
}

Deno.test("a revision that is rendered but failed to apply is the latest Render", async () => {
  assert.equal(await describe("ApplyFailed", ["v1", "v2"]), undefined);
  assert.match((await describe("EmptyRender", ["v1"]))!, /newest revision has no Render: the cause/);
  assert.match((await describe("RenderFailed", ["v1", "v2"]))!, /newest revision has no Render: the cause/);
});
