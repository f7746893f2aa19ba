import assert from "node:assert/strict";
import type { Release } from "../../api/mod.ts";
import { hasOtherValuesCommit } from "./shared_values.ts";

const chart = (valuesRepository: string, valuesRevision: string) =>
  ({
    metadata: { namespace: "team" },
    spec: { source: { chart: { registry: "charts" } }, render: { helm: { valuesRepository } } },
    status: { source: { revision: "1.0.0", valuesRevision } },
  }) as Release;
const folder = (repository: string, revision: string) =>
  ({
    metadata: { namespace: "team" },
    spec: { source: { git: { repository } } },
    status: { source: { revision } },
  }) as Release;

Deno.test("a values commit waits for the Releases that read the same repository, as values or as their source", () => {
  const waits = (release: Release, other: Release) => hasOtherValuesCommit(other, release, release.status!.source!);
  const others = [
    chart("apps", "old"),
    folder("apps", "old"),
    chart("apps", "new"),
    folder("apps", "new"),
    chart("x", "old"),
  ];
  assert.deepEqual(others.map((other) => waits(chart("apps", "new"), other)), [true, true, false, false, false]);
  assert.equal(waits(folder("apps", "new"), chart("apps", "old")), true);
});
