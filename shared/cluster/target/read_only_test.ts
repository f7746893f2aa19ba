import assert from "node:assert/strict";
import { type Release, SECRETS } from "../../api/mod.ts";
import type { KubeClient } from "../../kube/client/mod.ts";
import { getReleaseTarget, unconfined } from "./confine.ts";
import type { Targets } from "./contract.ts";

Deno.test("the target of an observe-only Release sends only reads and dry runs", async () => {
  const sent: string[] = [];
  const recorder = new Proxy({}, {
    get: (_, method: string) => () => Promise.resolve(sent.push(method)),
  }) as KubeClient;
  const targets = { get: () => Promise.resolve({ client: recorder }) } as unknown as Targets;
  const key = { namespace: "a", name: "b" };
  const object = { apiVersion: "v1", kind: "Secret", metadata: key };
  const release = { metadata: key, spec: { cluster: { name: "c" }, observeOnly: true } } as Release;
  const deps = { targets, clusters: { get: () => undefined }, listGrants: () => [] };
  const { client } = unconfined(await getReleaseTarget(deps, release));
  const write = (options: { dryRun?: boolean }) => [
    client.create(SECRETS, object, options),
    client.update(SECRETS, object, options),
    client.patch(SECRETS, key, { type: "merge", body: {} }, options),
    client.apply(SECRETS, object, { ...options, fieldManager: "test" }),
  ];
  const writes = [...write({}), client.delete(SECRETS, key), client.raw({ method: "POST", path: "/api/v1" })];
  await Promise.all(writes.map((request) => assert.rejects(request, /spec.observeOnly/)));
  await Promise.all([client.get(SECRETS, key), ...write({ dryRun: true })]);
  assert.deepEqual(sent, ["get", "create", "update", "patch", "apply"]);
});
