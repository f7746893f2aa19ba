import assert from "node:assert/strict";
import { StatusError } from "../../../shared/kube/client/mod.ts";
import type { ManagedEntry } from "../../../shared/status/inventory/mod.ts";
import { MAX_DELETIONS, removeEntries } from "./remove.ts";
import type { RemoveContext } from "../../../shared/release/changes/removal.ts";

const entry = (name: string, wave = 0): ManagedEntry => ({
  group: "",
  kind: "ConfigMap",
  namespace: "apps",
  name,
  renderRef: "R1",
  wave,
});

/** Returns a context whose target cluster has no objects. */
function emptyCluster(): RemoveContext {
  const missing = () => {
    throw new StatusError({
      apiVersion: "v1",
      kind: "Status",
      metadata: {},
      status: "Failure",
      code: 404,
      reason: "NotFound",
      message: "not found",
      details: { name: "x" },
    });
  };
  const resource = { group: "", version: "v1", plural: "configmaps", kind: "ConfigMap", namespaced: true };
  return {
    target: { resourceFor: () => Promise.resolve(resource), client: { get: missing } },
    release: { metadata: { name: "web", namespace: "default", uid: "u" }, spec: {} },
    peers: { listAll: () => [], listObservers: () => [] },
    signal: new AbortController().signal,
  } as unknown as RemoveContext;
}

Deno.test("removeEntries() stops after MAX_DELETIONS objects and reports how many remain", async () => {
  let remaining = [
    ...Array.from({ length: MAX_DELETIONS + 20 }, (_, i) => entry(`a${i}`)),
    ...Array.from({ length: 30 }, (_, i) => entry(`b${i}`, 1)),
  ];
  const first = await removeEntries(emptyCluster(), remaining, {
    cause: "prune",
    manifests: { find: () => undefined, count: 0 },
  });
  assert.deepEqual([first.done.length, first.pending], [MAX_DELETIONS, ["50 objects"]]);
  assert.equal(first.done.filter((m) => m.wave === 1).length, 30, "the last wave must be deleted first");
  remaining = remaining.filter((m) => !first.done.includes(m));
  const second = await removeEntries(emptyCluster(), remaining, {
    cause: "prune",
    manifests: { find: () => undefined, count: 0 },
  });
  assert.deepEqual([second.done.length, second.pending], [50, []]);
});
