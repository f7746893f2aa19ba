import assert from "node:assert/strict";
import type { HelmRegistry, OCIRegistry, Release } from "../../api/mod.ts";
import { assertBlocked, unblocked } from "../../../tests/support/release/blocked.ts";
import { entryChanged } from "../../../controllers/release/triggers/predicates.ts";
import { findSource } from "./source.ts";

const release = (source: object, status?: object) =>
  ({ metadata: { namespace: "t", name: "x" }, spec: { source }, status }) as unknown as Release;
const chart = { chart: { registry: "r", name: "web", version: "1.x" } };
const oci = { oci: { registry: "r", repository: "app", path: "deploy" } };
const fetched = { digest: "sha256:a", revision: "1.2.0@sha256:b", lastUpdateTime: "2026-01-01T00:00:00Z" };
const entry = (fields: object = fetched) => ({ name: "web", reference: "1.x", ...fields });
function registry(artifacts: object[], options: { observed?: number; suspend?: boolean } = {}): HelmRegistry {
  const status = { observedGeneration: options.observed ?? 2, artifacts };
  const metadata = { namespace: "t", name: "r", generation: 2 };
  return { metadata, spec: { suspend: options.suspend ?? false }, status } as unknown as HelmRegistry;
}
function find(subject: Release, found: HelmRegistry | OCIRegistry | undefined) {
  return findSource(subject, { repository: () => undefined, registry: () => found });
}

Deno.test("findSource() returns the registry artifact that the Release requests", () => {
  assert.deepEqual(
    find(release(chart), registry([entry({ digest: "no", revision: "no", reference: "2.x" }), entry()])),
    {
      artifact: fetched,
      path: ".",
    },
  );
  const app = { name: "app", reference: "tag:latest", ...fetched, url: "http://x/" };
  assert.deepEqual(find(release(oci), registry([app])), { artifact: { ...fetched, url: "http://x/" }, path: "deploy" });
});

Deno.test("findSource() waits for the first fetch, and for the fetch of a changed spec unless the Release is deployed", () => {
  const waits = ["Progressing", /^Waiting for HelmRegistry t\/r to fetch web 1\.x$/] as const;
  assertBlocked(find(release(chart), registry([])), ...waits);
  assertBlocked(find(release(chart), registry([entry({})])), ...waits);
  assertBlocked(find(release(chart), registry([entry()], { observed: 1 })), ...waits);
  assert.equal(unblocked(find(release(chart, { renderRef: "r" }), registry([entry()], { observed: 1 }))).path, ".");
  assertBlocked(find(release(chart), registry([], { suspend: true })), "Progressing", /is suspended/);
});

Deno.test("findSource() reports a failure of the Release's artifact and ignores failures of other artifacts", () => {
  const failed = { reason: "NotFound", message: "Cannot fetch it; push it" };
  assertBlocked(
    find(release(chart, { source: { revision: "1.0.0" } }), registry([entry({ ...fetched, ...failed })])),
    "SourceFailed",
    /^HelmRegistry t\/r: NotFound: Cannot fetch it; push it; revision 1\.0\.0 remains applied$/,
  );
  const other = { name: "web", reference: "2.x", ...failed };
  assert.equal(unblocked(find(release(chart), registry([other, entry()]))).artifact.digest, "sha256:a");
  const none = [
    "SourceFailed",
    /OCIRegistry t\/r not found: create it or correct spec\.source\.oci\.registry/,
  ] as const;
  assertBlocked(find(release(oci), undefined), ...none);
});

Deno.test("entryChanged() selects only the Releases whose registry artifact changed", () => {
  const old = registry([entry(), { name: "db", reference: "*", ...fetched }]);
  const web = release(chart);
  const db = release({ chart: { registry: "r", name: "db", version: "*" } });
  const findAffected = (next: HelmRegistry) => [web, db].map(entryChanged(old, next));
  assert.deepEqual(findAffected(structuredClone(old)), [false, false]);
  const newer = { name: "db", reference: "*", ...fetched, revision: "2" };
  assert.deepEqual(findAffected(registry([entry(), newer])), [false, true]);
  assert.deepEqual(findAffected(registry([newer])), [true, true]);
  assert.deepEqual(findAffected(registry([entry({ ...fetched, reason: "X" }), old.status!.artifacts![1]!])), [
    true,
    false,
  ]);
  assert.deepEqual(findAffected(registry(old.status!.artifacts!, { observed: 1 })), [true, true]);
});
