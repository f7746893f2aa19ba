import assert from "node:assert/strict";
import type { ReleaseSet } from "../../../shared/api/mod.ts";
import type { PreviewContext } from "./context.ts";
import { listUnpinWarnings } from "./steps.ts";

Deno.test("an unpin names the approval that can still deploy, and a command that works in the set's namespace", () => {
  const describe = (namespace: string, approval?: string): string => {
    const set = {
      metadata: { name: "web", namespace },
      spec: { strategy: { steps: [{ approval }] } },
      status: {
        revision: "b",
        steps: [{ step: 1, repeatsRollback: { b: true } }],
        records: [{ step: 1, rolledBack: ["b"] }],
      },
    } as unknown as ReleaseSet;
    return listUnpinWarnings({ query: new URLSearchParams(), now: 0 } as PreviewContext, set, set, () => true).join();
  };
  assert.match(describe("default"), /will not be deployed to step 1\. .* --revision b"$/);
  assert.match(describe("payments", "Required"), /unless it gets a new approval\. .* --revision b -n payments"$/);
});
