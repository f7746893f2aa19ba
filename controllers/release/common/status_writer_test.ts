import assert from "node:assert/strict";
import { type Release, RELEASES } from "../../../shared/api/mod.ts";
import { createMetrics } from "../../../shared/base/runtime/mod.ts";
import type { KubeClient } from "../../../shared/kube/client/mod.ts";
import { createWriterDeps } from "../../../shared/status/release/mod.ts";
import { FakeClock } from "../../../tests/support/base/fake_clock.ts";
import { StatusWriter } from "./status_writer.ts";

Deno.test("StatusWriter restores the first status if the informer receives a write before its response", async () => {
  const metadata = { name: "web", namespace: "n", uid: "u", resourceVersion: "1" };
  const status = { renderRef: "a", resolvedRetentionPolicy: { count: 10 } };
  let stored = { kind: "Release", metadata, spec: {}, status } as Release;
  const releases = { resource: RELEASES, get: () => stored, addHandler: () => () => {} };
  const apply = (_resource: unknown, { status }: Release) => {
    const resourceVersion = String(Number(stored.metadata.resourceVersion) + 1);
    return Promise.resolve(stored = { ...stored, metadata: { ...metadata, resourceVersion }, status: status! });
  };
  const client = { apply } as unknown as KubeClient;
  const writer = createWriterDeps({ client, metrics: createMetrics({ process: false }) });
  writer.writeCache.follow(releases);
  const statuses = new StatusWriter({ writer, releases, clock: new FakeClock() }, stored);
  await statuses.write({ renderRef: "b" });
  await statuses.write({ renderRef: "a" });
  assert.equal(stored.status?.renderRef, "a");
});
