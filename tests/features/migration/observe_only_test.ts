/** `spec.observeOnly` compares objects that another tool manages, and changes nothing. */
import assert from "node:assert/strict";
import { API_VERSION, GRANTS, NAMESPACES, type Release, RELEASES } from "../../../shared/api/mod.ts";
import { parseYaml } from "../../../shared/base/yaml/mod.ts";
import { ignoreNotFound, type Unstructured } from "../../../shared/kube/client/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { createAs, TOOLS } from "../../support/cluster/other_tools.ts";
import { configMap, deployment } from "../../harness/manifests.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { condition, CONFIG_MAPS, DEPLOYMENTS, hasCondition, NS } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";

const OBSERVE = { spec: { observeOnly: true } };
const settings = (value: string, name = "settings") => configMap(name, { value }, NS);
const WEB = deployment("web", { namespace: NS });
const HOOK = settings("1", "hook").replace(
  "metadata: {",
  "metadata: {annotations: {convoy.kumodo.io/hook: PreApply}, ",
);
const is = (type: string, status: string, reason?: string) => (release: Release) =>
  hasCondition(release, type, status, reason);

async function start(files: Record<string, string>, deployed: readonly string[]) {
  const system = await startVirtualSystem();
  const target = await system.cluster().client();
  for (const text of deployed) {
    await createAs(TOOLS["flux-kustomize"], target, parseYaml(text).value as unknown as Unstructured);
  }
  await system.repository.commit(files);
  await system.addRepository();
  return {
    system,
    target,
    convoy: (...args: string[]) => runConvoy(system.ready.kubeconfig!, ...args),
    live: (name: string) => ignoreNotFound(target.get<Unstructured>(CONFIG_MAPS, { namespace: NS, name })),
    /** Returns everything that a write by Convoy would change. */
    async snapshot() {
      const lists = await Promise.all([CONFIG_MAPS, DEPLOYMENTS].map((r) => target.list<Unstructured>(r)));
      return lists.flatMap(({ items }) => items).map(({ metadata: m, data }) => [m.uid, m.generation, m.labels, data]);
    },
    async remove(name: string) {
      await system.client.delete(RELEASES, { namespace: NS, name });
      await eventually(async () => !await ignoreNotFound(system.release(name)), { on: "deletion", timeout: 60_000 });
    },
    async [Symbol.asyncDispose]() {
      target.close();
      await system[Symbol.asyncDispose]();
    },
  };
}

Deno.test("an observe-only Release reports differences and health, and no request changes the target", async () => {
  await using t = await start({ "web/a.yaml": [settings("1"), WEB, HOOK].join("---\n") }, [settings("1"), WEB]);
  const { system, convoy } = t;
  const before = await t.snapshot();
  await system.addRelease("web", {
    spec: { observeOnly: true, drift: { mode: "Correct" }, createNamespace: {}, render: { targetNamespace: "new" } },
  });
  const release = await system.until("web", (r) => is("InSync", "True")(r) && is("Healthy", "True")(r), "results");
  assert.ok(["Applied", "RolloutSucceeded"].every((type) => hasCondition(release, type, "Unknown", "ObserveOnly")));
  assert.match((await convoy("tree", "web")).out, /Deployment.*web.*Healthy.*InSync/);
  assert.match((await convoy("status", "web")).out, /show what a takeover would change/);
  assert.match((await convoy("wait", "web")).err, /was not applied: ObserveOnly/);
  assert.deepEqual(await convoy("diff", "web"), { code: 0, out: "", err: "" });

  await system.repository.commit({ "web/a.yaml": [settings("2"), WEB, settings("1", "absent")].join("---\n") });
  const drifted = await system.until("web", (r) => /^2 of 3/.test(condition(r, "InSync")!.message), "differences");
  assert.match(condition(drifted, "InSync")!.message, /absent \(missing\)/);
  const { code, out } = await convoy("diff", "web");
  assert.equal(code, 1);
  assert.match(out, /^- +value: ['"]1['"]\n\+ +value: ['"]2['"]$/m);
  assert.doesNotMatch(out, /^[-+].*fluxcd/m);

  for (const action of ["restart", "suspend", "resume", "rollback", "retire"]) {
    const { code, err } = await convoy(action, "web");
    assert.deepEqual([code, /spec.observeOnly is true/.test(err)], [1, true], `${action}: ${err}`);
  }
  const patch = (spec: object) =>
    system.client.patch(RELEASES, { namespace: NS, name: "web" }, { type: "merge", body: { spec } });
  const lifecycle = { action: "Restart", id: "1" };
  for (const spec of [{ desiredState: "Retired" }, { desiredState: "Suspended" }, { lifecycle }]) {
    await assert.rejects(patch(spec), /Forbidden: .*spec.observeOnly is true/);
    if ("lifecycle" in spec) continue;
    await assert.rejects(system.addRelease("new", { spec: { ...spec, observeOnly: true } }), /observeOnly is true/);
  }
  assert.deepEqual((await system.release("web")).spec, release.spec);

  await patch({ observeOnly: false, desiredState: "Retired" });
  const retired = await system.until("web", is("Applied", "Unknown", "Retired"), "the retirement");
  assert.match(condition(retired, "Applied")!.message, /^Nothing was removed/);
  assert.doesNotMatch(condition(retired, "RolloutSucceeded")!.message, /observeOnly/);
  await patch({ observeOnly: true });
  const held = await system.until("web", is("Applied", "Unknown", "ObserveOnly"), "observation");
  assert.match(condition(held, "Applied")!.message, /Retired takes effect when/);
  await patch({ desiredState: "Running" });
  await t.remove("web");
  assert.deepEqual(await t.snapshot(), before);
  await assert.rejects(t.target.raw({ method: "GET", path: "/api/v1/namespaces/new" }), /not found/);
});

Deno.test("an observe-only Release follows changes by the other tool, and takes over only what it renders", async () => {
  const files = { "web/a.yaml": settings("2"), "web/b.yaml": settings("1", "dropped"), "late/a.yaml": WEB };
  await using t = await start(files, [settings("1"), settings("1", "dropped")]);
  const { system } = t;
  const key = { namespace: NS, name: "settings" };
  await system.addRelease("web", OBSERVE);
  await system.until("web", is("InSync", "False"), "a difference");
  await system.addRelease("late", { spec: { clusterWave: 1 } });
  await system.untilRolledOut("late");
  await t.target.patch(CONFIG_MAPS, key, { type: "merge", body: { data: { value: "2" } } });
  await system.until("web", is("InSync", "True"), "no difference");

  await system.addRelease("web", { spec: { maxPrune: 0, render: { exclude: ["b.yaml"] } } });
  const { status } = await system.untilRolledOut("web");
  assert.equal(status?.observedSince, undefined);
  assert.deepEqual(Object.keys((await t.live("settings"))!.metadata.labels!), ["convoy.kumodo.io/release-uid"]);
  await t.remove("web");
  assert.equal(await t.live("settings"), undefined);
  assert.equal((await t.live("dropped"))?.metadata.labels?.["kustomize.toolkit.fluxcd.io/name"], "app");
});

Deno.test("a managed Release that becomes observe-only keeps its objects and never reapplies its old Render", async () => {
  await using t = await start({ "web/a.yaml": settings("1"), "web/b.yaml": settings("1", "old") }, []);
  const { system } = t;
  await system.addRelease("web");
  await system.untilRolledOut("web");
  await system.addRelease("web", OBSERVE);
  await system.until("web", is("RolloutSucceeded", "Unknown", "ObserveOnly"), "observation");
  await system.repository.commit({ "web/a.yaml": settings("2"), "web/b.yaml": "" });
  await system.until("web", (r) => /^1 of 1 /.test(condition(r, "InSync")!.message), "the new Render");
  await t.target.patch(CONFIG_MAPS, { namespace: NS, name: "settings" }, {
    type: "merge",
    body: { data: { value: "2" } },
  });

  await system.addRelease("web", { spec: { syncPolicy: "Manual" } });
  await system.until("web", (r) => is("Applied", "Unknown", "WaitingForSync")(r) && is("InSync", "True")(r), "a wait");
  assert.deepEqual((await t.live("settings"))?.data, { value: "2" });
  assert.ok(await t.live("old"));
  assert.equal((await t.convoy("sync", "web", "--wait")).code, 0);
  assert.equal(await t.live("old"), undefined);

  await system.addRelease("web", OBSERVE);
  const before = await t.snapshot();
  await t.remove("web");
  assert.deepEqual(await t.snapshot(), before);
});

Deno.test("an observe-only Release is handed no object, and observes under a Grant", async () => {
  const files = {
    "web/a.yaml": settings("1"),
    "web/b.yaml": settings("1", "moved"),
    "peer/a.yaml": settings("1", "moved"),
  };
  await using t = await start(files, []);
  const { system } = t;
  await system.addRelease("web");
  await system.untilRolledOut("web");
  await system.addRelease("peer", OBSERVE);
  await system.until("peer", is("InSync", "Unknown", "CheckFailed"), "the other owner");
  await system.repository.commit({ "web/b.yaml": "" });
  await system.until("peer", is("InSync", "False"), "the prune");
  assert.equal(await t.live("moved"), undefined);

  const key = { namespace: "team", name: "peer" };
  const apiVersion = API_VERSION;
  await system.apply(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name: "team" } });
  const sources = [{ kind: "GitRepository", name: "apps" }];
  await system.apply(GRANTS, {
    apiVersion,
    kind: "Grant",
    metadata: { namespace: NS, name: "team" },
    spec: { namespaces: ["team"], clusters: { selector: {} }, targetNamespaces: [NS], sources },
  });
  const source = { namespace: NS, git: { repository: "apps", path: "peer" } };
  const spec = { observeOnly: true, cluster: { namespace: NS, name: "c1" }, source };
  await system.apply(RELEASES, { apiVersion, kind: "Release", metadata: key, spec });
  const untilResults = (status: string) =>
    eventually(async () => {
      const release = await system.client.get<Release>(RELEASES, key);
      return is("InSync", status)(release) && is("Healthy", status)(release);
    }, { on: `results that are ${status}`, timeout: 60_000 });
  await untilResults("False");
  await createAs(
    TOOLS["argocd-server-side"],
    t.target,
    parseYaml(settings("1", "moved")).value as unknown as Unstructured,
  );
  await untilResults("True");
});
