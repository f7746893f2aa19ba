/** Tests a ReleaseSet's writes against a real kube-apiserver with Convoy's CustomResourceDefinitions. */
import assert from "node:assert/strict";
import { deleteIfUnchanged, writeRelease } from "../../../controllers/releaseset/members.ts";
import { customResourceDefinitions } from "../../../apiserver/convoy/mod.ts";
import { type Release, RELEASES, type ReleaseSet } from "../../../shared/api/mod.ts";
import { hasReason, type KubeObject } from "../../../shared/kube/client/mod.ts";
import { buildReleaseContent } from "../../../shared/api/releaseset/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { targetResource } from "../../harness/system.ts";
import { realCluster } from "./suite.ts";

const CRDS = targetResource(
  "apiextensions.k8s.io",
  "v1",
  "customresourcedefinitions",
  "CustomResourceDefinition",
  false,
);
const KEY = { namespace: "default", name: "web-a" };
const signal = new AbortController().signal;

Deno.test("ReleaseSet writes on kube-apiserver preserve other managers' changes and remove dropped fields", async () => {
  await using real = await realCluster();
  const { client } = real;
  const crd = customResourceDefinitions().find((c) => (c["metadata"] as { name: string }).name.startsWith("releases."));
  await client.apply(CRDS, crd as unknown as KubeObject, { fieldManager: "test", force: true });
  await eventually(() => client.list(RELEASES, { namespace: "default" }), {
    timeout: 20_000,
    on: "releases are served",
  });
  const set = { metadata: { name: "web", namespace: "default" } } as ReleaseSet;
  const write = (live: Release | undefined, spec: object = {}) => {
    const template = { spec: { source: { git: { repository: "apps", path: "web" } }, ...spec } };
    const content = buildReleaseContent(
      { name: "web", template } as unknown as Parameters<typeof buildReleaseContent>[0],
      "a",
      [],
    );
    assert.ok("digest" in content, String(content));
    const step = {
      update: { revision: "a1", step: 1 },
      cause: { by: "admin", reason: "test" },
      freezeOverride: undefined,
    };
    return writeRelease(
      client,
      {
        set,
        name: KEY.name,
        item: undefined,
        content,
        live,
        now: Date.now(),
        backupMarks: {},
        renders: new Map(),
        isRollback: false,
        ...step,
      },
      signal,
    );
  };
  const isConflict = (error: unknown) => hasReason(error, "Conflict");

  const created = await write(undefined, { serviceAccountName: "deployer" });
  await assert.rejects(write(undefined), isConflict, "an existing Release is not overwritten");
  const body = { spec: { suspend: true, pin: { revision: "1" }, serviceAccountName: "other" } };
  const changed = await client.patch<Release>(RELEASES, KEY, { type: "merge", body });
  await assert.rejects(write(created), isConflict, "a Release that changed since it was read is not overwritten");
  const restored = await write(changed, { serviceAccountName: "deployer" });
  assert.deepEqual([restored.spec.suspend, restored.spec.pin?.revision, restored.spec.serviceAccountName], [
    true,
    "1",
    "deployer",
  ]);
  const dropped = await write(restored);
  assert.deepEqual([dropped.spec.suspend, dropped.spec.serviceAccountName], [true, undefined]);

  await deleteIfUnchanged(client, RELEASES, restored, signal);
  assert.equal(
    (await client.get<Release>(RELEASES, KEY)).metadata.uid,
    created.metadata.uid,
    "a Release that changed since it was read is not deleted",
  );
  await deleteIfUnchanged(client, RELEASES, dropped, signal);
  await assert.rejects(write(dropped), isConflict, "a late write does not recreate a deleted Release");
});
