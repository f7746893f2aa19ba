import assert from "node:assert/strict";
import type { Release, ReleaseSpec } from "../../api/mod.ts";
import type { Unstructured } from "../../kube/client/mod.ts";
import { ensureNamespace } from "./mod.ts";
import { release, TestTarget } from "../../../tests/support/cluster/apply.ts";

function newNamespace(labels: Record<string, string> = {}): Unstructured {
  return { apiVersion: "v1", kind: "Namespace", metadata: { name: `shared-${crypto.randomUUID()}`, labels } };
}

function creator(namespace: Unstructured, name: string, createNamespace: ReleaseSpec["createNamespace"]): Release {
  return release({ render: { type: "Auto", targetNamespace: namespace.metadata.name }, createNamespace }, name);
}

async function getLabels(t: TestTarget, namespace: Unstructured): Promise<Record<string, string>> {
  const { labels = {} } = (await t.live(namespace)).metadata;
  return Object.fromEntries(Object.entries(labels).filter(([key]) => !key.includes("/")));
}

Deno.test("concurrent Releases create one namespace, and each maintains its own labels", async () => {
  await using t = await TestTarget.start();
  const namespace = newNamespace();
  const names = [..."abcdefgh"];
  const releases = names.map((name) => creator(namespace, name.repeat(200), { labels: { [name]: "1", all: "1" } }));
  await Promise.all(releases.map((r) => ensureNamespace(t.target, r)));
  assert.deepEqual(Object.keys(await getLabels(t, namespace)).sort(), [...names, "all"].sort());
  t.requests.length = 0;
  for (const r of releases) await ensureNamespace(t.target, r);
  assert.deepEqual(t.requests, names.map(() => "GET namespaces"));
  for (const r of releases.slice(0, -1)) await ensureNamespace(t.target, creator(namespace, r.metadata.name, {}));
  assert.deepEqual(await getLabels(t, namespace), { h: "1", all: "1" });
});

Deno.test("a label changes once all Releases that set it agree, and a disagreement is reported", async () => {
  await using t = await TestTarget.start();
  const namespace = newNamespace();
  const ensure = (name: string, team: string) =>
    ensureNamespace(t.target, creator(namespace, name, { labels: { team } }));
  await ensure("a", "red");
  await ensure("b", "red");
  assert.match(await ensure("a", "blue") ?? "", /did not set labels\[team\] on Namespace shared-/);
  assert.deepEqual(await getLabels(t, namespace), { team: "red" });
  assert.equal(await ensure("b", "blue"), undefined);
  assert.equal(await ensure("a", "blue"), undefined);
  assert.deepEqual(await getLabels(t, namespace), { team: "blue" });
});

Deno.test("an existing namespace needs no write, and a rendered one is protected from pruning", async () => {
  await using t = await TestTarget.start();
  const namespace = newNamespace({ team: "red" });
  await t.client.create(t.resource(namespace), namespace);
  await ensureNamespace(t.target, creator(namespace, "a", { labels: { team: "red" } }));
  assert.deepEqual(t.requests, ["GET namespaces"]);
  await t.apply(namespace);
  await ensureNamespace(t.target, creator(namespace, "a", { labels: { team: "blue", tier: "1" } }));
  assert.equal((await t.apply(namespace)).kind, "unchanged");
  assert.deepEqual(await getLabels(t, namespace), { team: "red", tier: "1" });
  assert.equal((await t.live(namespace)).metadata.annotations?.["convoy.kumodo.io/prune"], "Disabled");
});
