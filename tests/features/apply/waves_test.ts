/** End-to-end tests of waves within a Release, pins and rollout history. */
import assert from "node:assert/strict";
import { type Release, RELEASES } from "../../../shared/api/mod.ts";
import { hasReason, type KubeObject } from "../../../shared/kube/client/mod.ts";
import { configMap, deployment, namespace } from "../../harness/manifests.ts";
import { condition, CONFIG_MAPS, DEPLOYMENTS, hasCondition, NS, type System } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";

const inWave = (manifest: string, wave: number, annotation = "convoy.kumodo.io/wave") =>
  manifest.replace("metadata: {", `metadata: {annotations: {${annotation}: "${wave}"}, `);

const results = (r: Release) => r.status?.history?.map((h) => h.result);

async function request(system: System, method: string, subresource: string, body?: object): Promise<void> {
  await system.client.raw({
    method: method as "PUT",
    path: `/apis/${RELEASES.group}/${RELEASES.version}/namespaces/${NS}/releases/web/${subresource}`,
    ...(body ? { body } : {}),
  });
}

Deno.test("an unhealthy wave blocks the next wave until a new revision fixes it", async () => {
  await using system = await startVirtualSystem();
  const target = await system.cluster().client();
  const configMapExists = async (name: string) => {
    try {
      await target.get<KubeObject>(CONFIG_MAPS, { namespace: "apps", name });
      return true;
    } catch (error) {
      if (hasReason(error, "NotFound")) return false;
      throw error;
    }
  };
  await system.repository.commit({
    "web/ns.yaml": inWave(namespace(), -5),
    "web/app.yaml": deployment("web", { image: "img:broken" }),
    "web/after.yaml": inWave(configMap("after", { a: "1" }), 1, "argocd.argoproj.io/sync-wave"),
  });
  await system.addRepository();
  await system.addRelease("web", { spec: { timeout: "1h" } });
  const held = await system.until(
    "web",
    (r) => r.status?.waves?.[1]?.applied === 1 && hasCondition(r, "Applied", "Unknown", "Progressing"),
    "wave 0 applied",
  );
  assert.match(condition(held, "Applied")!.message, /2 of 3 objects .* after wave 0 wait for Deployment apps\/web/);
  assert.deepEqual(held.status!.waves!.map((w) => [w.wave, w.applied, w.startedAt !== undefined]), [
    [-5, 1, true],
    [0, 1, true],
    [1, 0, false],
  ]);
  assert.equal(await configMapExists("after"), false);

  await system.repository.commit({ "web/app.yaml": deployment("web", { image: "img:2" }) });
  const release = await system.untilRolledOut("web");
  assert.equal(await configMapExists("after"), true);
  assert.ok(release.status!.waves!.every((w) => w.finishedAt !== undefined));
  assert.deepEqual([results(release)!.length, results(release)!.at(-1)], [2, "Succeeded"]);
  target.close();
});

Deno.test("a pin holds a retained Render despite new commits, and unpinning rolls out the latest commit", async () => {
  await using system = await startVirtualSystem();
  const target = await system.cluster().client();
  const image = async () => {
    const live = await target.get<KubeObject & { spec: { template: { spec: { containers: { image: string }[] } } } }>(
      DEPLOYMENTS,
      { namespace: "apps", name: "web" },
    );
    return live.spec.template.spec.containers[0]!.image;
  };
  await system.repository.commit({ "web/ns.yaml": namespace(), "web/app.yaml": deployment("web", { image: "img:1" }) });
  await system.addRepository();
  await system.addRelease("web");
  const first = (await system.untilRolledOut("web")).status!.source!.revision;
  const commit = async (tag: string) => {
    return await system.repository.commit({ "web/app.yaml": deployment("web", { image: `img:${tag}` }) });
  };
  await commit("2");
  await system.until(
    "web",
    (r) => r.status?.history?.length === 2 && hasCondition(r, "RolloutSucceeded", "True"),
    "second",
  );

  await request(system, "PUT", "pin", { revision: first, reason: "2 is slow" });
  const pinned = await system.until(
    "web",
    (r) => r.status?.history?.length === 3 && hasCondition(r, "RolloutSucceeded", "True"),
    "pinned",
  );
  assert.equal(await image(), "img:1");
  assert.equal(pinned.status!.source!.revision, first);
  assert.equal(pinned.status!.pin!.reason, "2 is slow");
  assert.equal(pinned.status!.history!.at(-1)!.by, pinned.status!.pin!.by);

  const third = await commit("3");
  const next = await system.until(
    "web",
    (r) => r.status?.next?.revision.endsWith(third) ?? false,
    "next",
  );
  assert.equal(next.status!.history!.length, 3);
  assert.equal(await image(), "img:1");

  await request(system, "DELETE", "pin");
  const unpinned = await system.until(
    "web",
    (r) => r.status?.history?.length === 4 && hasCondition(r, "RolloutSucceeded", "True"),
    "unpinned",
  );
  assert.equal(await image(), "img:3");
  assert.deepEqual([unpinned.status!.pin, unpinned.status!.next], [undefined, undefined]);
  assert.deepEqual(results(unpinned), ["Succeeded", "Succeeded", "Succeeded", "Succeeded"]);
  target.close();
});

Deno.test("a spec change that affects no object is reported as applied during a rollout", async () => {
  await using system = await startVirtualSystem();
  const broken = deployment("web", { image: "img:broken" });
  await system.repository.commit({ "web/ns.yaml": namespace(), "web/app.yaml": broken });
  await system.addRepository();
  await system.addRelease("web", { spec: { timeout: "1h" } });
  await system.until("web", (r) => hasCondition(r, "Applied", "True") && hasCondition(r, "InSync", "True"), "applied");
  await system.addRelease("web", { spec: { timeout: "1h", interval: "11m" } });
  const isObserved = (r: Release) => condition(r, "Applied")?.observedGeneration === r.metadata.generation;
  await system.until(
    "web",
    (r) => hasCondition(r, "Applied", "True") && isObserved(r),
    "Applied at the new generation",
  );
});
