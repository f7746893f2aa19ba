/** Tests the requests that the spec of a ReleaseSet stores, through the API server with its RBAC. */
import assert from "node:assert/strict";
import { API_VERSION, RELEASE_SETS, type ReleaseSet } from "../../../shared/api/mod.ts";
import { findApproval } from "../../../shared/api/state/mod.ts";
import { createKubeClient, type KubeClient, type Unstructured } from "../../../shared/kube/client/mod.ts";
import { suspendIfChanged } from "../../backup/objects.ts";
import { inProcessTransport } from "../../generic/mod.ts";
import { startApiServer } from "../../mod.ts";

const KEY = { namespace: "default", name: "web" };
const PATH = `/apis/${API_VERSION}/namespaces/default/releasesets/web`;
const AT = "2026-01-01T00:00:00Z";
const STEPS = ["dev", "staging", "prod"].map((name) => ({ name, approval: "Required" }));
const MANIFEST = {
  apiVersion: API_VERSION,
  kind: "ReleaseSet",
  metadata: KEY,
  spec: {
    clusters: { selector: {} },
    template: { spec: { source: { git: { repository: "apps" } } } },
    strategy: { steps: STEPS, onChange: "Queue" },
  },
};

/** Revision c waits for staging and b for prod, which runs a. The inputs of z are no longer stored. */
const STATUS = {
  revision: "c",
  revisions: Object.entries({ c: 1, b: 2, a: 4, z: 4 }).map(([revision, passedSteps]) => ({
    revision,
    passedSteps,
    createdAt: AT,
    ...revision !== "z" && { renderRef: revision },
  })),
  steps: [
    { state: "Done", revision: "c" },
    { state: "WaitingForApproval", revision: "b", nextRevision: "c" },
    { state: "WaitingForApproval", revision: "a", nextRevision: "b" },
  ].map((step, i) => ({ ...step, step: i + 1, clusters: 1, updated: 1 })),
};

Deno.test("the approvals and pins of a ReleaseSet", async (t) => {
  const server = await startApiServer({});
  await using _ = { [Symbol.asyncDispose]: () => server.close() };
  const connect = (name: string, ...groups: string[]): KubeClient =>
    createKubeClient(inProcessTransport(server.handler, { name, groups: [...groups, "system:authenticated"] }));
  const admin = connect("ann", "system:masters");
  const send = (method: "POST" | "PUT" | "DELETE", path: string, body?: object): Promise<ReleaseSet> =>
    admin.raw<ReleaseSet>({ method, path: `${PATH}/${path}`, ...body && { body } });
  const patch = (client: KubeClient, spec: object): Promise<ReleaseSet> =>
    client.patch<ReleaseSet>(RELEASE_SETS, KEY, { type: "merge", body: { spec } });
  const listApproved = ({ spec }: ReleaseSet): string[] =>
    [1, 2, 3].flatMap((step) => ["b", "c"].filter((id) => findApproval(spec, step, id)).map((id) => `${step}${id}`));
  const created = await admin.apply(RELEASE_SETS, MANIFEST, { fieldManager: "kubectl" });
  await send("PUT", "status", { ...created, status: STATUS });

  await t.step("each waiting step keeps the approval of its own revision", async () => {
    await assert.rejects(send("POST", "approve"), { code: 409, message: /several steps .*step 2 \(staging\), step 3/ });
    await assert.rejects(send("POST", "approve", { step: "staging", revision: "a" }), { code: 409 });
    await assert.rejects(send("POST", "approve", { step: 2, skip: true }), { code: 422, message: /needs a reason/ });
    await send("POST", "approve", { revision: "b" });
    const set = await send("POST", "approve", { step: "staging" });
    assert.deepEqual(set.spec.approvals!.steps!.map(({ step, revision }) => `${step}${revision}`), ["2c", "3b"]);
  });

  await t.step("a pin needs a retained revision, and voids only the approvals and skips of its step", async () => {
    await assert.rejects(send("PUT", "pin", { revision: "z" }), { code: 422, message: /include c, b, a \(/ });
    await assert.rejects(send("PUT", "pin", { revision: "a", step: 5 }), { code: 409 });
    await send("POST", "approve", { step: 2, skip: true, reason: "no cluster" });
    const set = await send("PUT", "pin", { revision: "a", step: "staging" });
    assert.deepEqual([listApproved(set), set.spec.approvals!.skips], [["1c", "3b"], undefined]);
    await assert.rejects(send("POST", "approve", { step: 2, skip: true, reason: "x" }), /remove the pin first/);
    const applied = await admin.apply<ReleaseSet>(RELEASE_SETS, MANIFEST as unknown as ReleaseSet, {
      fieldManager: "kubectl",
    });
    assert.deepEqual(applied.spec, set.spec);
  });

  await t.step("a direct write needs the permission of the subresource, and cannot name another user", async () => {
    const rbac = "rbac.authorization.k8s.io";
    const create = (plural: string, body: object): Promise<unknown> =>
      admin.raw({
        method: "POST",
        path: `/apis/${rbac}/v1/namespaces/default/${plural}`,
        body: { metadata: KEY, ...body },
      });
    await create("roles", { rules: [{ apiGroups: [RELEASE_SETS.group], resources: ["releasesets"], verbs: ["*"] }] });
    await create("rolebindings", {
      roleRef: { apiGroup: rbac, kind: "Role", name: KEY.name },
      subjects: [{ apiGroup: rbac, kind: "User", name: "bob" }],
    });
    const writer = connect("bob");
    const { spec: { pins = [] } } = await patch(writer, { maxDelete: 5 });
    const entry = { step: 3, revision: "c", by: "eve" };
    await assert.rejects(patch(writer, { pins: [...pins, entry] }), /cannot update resource "releasesets\/pin"/);
    await assert.rejects(patch(writer, { pins: null }), /cannot delete resource "releasesets\/pin"/);
    for (const field of ["steps", "skips"]) {
      await assert.rejects(
        patch(writer, { approvals: { [field]: [entry] } }),
        /cannot create resource "releasesets\/approve"/,
      );
    }
    const set = await patch(connect("cleo", "system:masters"), { pins: [...pins, entry] });
    assert.deepEqual([set.spec.pins!.map(({ by }) => by), listApproved(set)], [["ann", "cleo"], ["1c"]]);
  });

  await t.step("a restore that would remove a pin suspends the set", async () => {
    const pinned = await admin.get<ReleaseSet>(RELEASE_SETS, KEY);
    const backup = await send("DELETE", "pin");
    assert.equal(backup.spec.pins, undefined);
    suspendIfChanged(backup as unknown as Unstructured, pinned as unknown as Unstructured);
    assert.equal(backup.spec.suspend, true);
  });
});
