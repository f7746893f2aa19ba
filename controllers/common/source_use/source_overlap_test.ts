import assert from "node:assert/strict";
import type { Release } from "../../../shared/api/mod.ts";
import { sourceOverlap } from "./source_overlap.ts";

Deno.test("sourceOverlap(): Releases that ReleaseSets hold at different digests of one tag can hand over objects", () => {
  const at = (resolved: string) =>
    ({
      metadata: { namespace: "n" },
      spec: { source: { oci: { registry: "r", repository: "app", resolved } } },
    }) as Release;
  const none = { get: () => undefined };
  const sources = { repositories: none, registries: { HelmRegistry: none, OCIRegistry: none } };
  assert.equal(sourceOverlap(at("latest@sha256:aa"), at("latest@sha256:bb"), sources), "ref");
});
