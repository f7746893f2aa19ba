/** `convoy switch` with Flux's objects on a simulated cluster. `tests/external/switch` runs the real controllers. */
import assert from "node:assert/strict";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import type { KubeObject, Resource } from "../../../shared/kube/client/mod.ts";
import { createAs, TOOLS } from "../../../tests/support/cluster/other_tools.ts";
import { runConvoy, runWithClock } from "../../../tests/harness/run_convoy.ts";
import { CONFIG_MAPS, hasCondition, startSystem } from "../../../tests/harness/system.ts";
import {
  HELM_RELEASES,
  installCrds,
  KUSTOMIZATIONS,
  minimalCrd,
} from "../../../tests/external/switch/flux_resources.ts";
import { PollingClock } from "../../../tests/support/base/polling_clock.ts";

type Live = KubeObject & { spec: JsonObject; status?: JsonObject };

const namespace = "default";
const APPS = ["infra", "db", "web", "sick", "generated", "contested", "explicit"];

Deno.test("convoy switch with Flux on a simulated cluster", async (t) => {
  await using system = await startSystem();
  await using stack = new AsyncDisposableStack();
  const client = stack.adopt(await system.cluster().client(), (client) => client.close());
  await installCrds(client, [KUSTOMIZATIONS, HELM_RELEASES].map(minimalCrd));

  const get = (resource: Resource, name: string) => client.get<Live>(resource, { namespace, name });
  const patch = (resource: Resource, name: string, body: JsonObject) =>
    client.patch(resource, { namespace, name }, { type: "merge", body }, body.status ? { subresource: "status" } : {});
  const idOf = ({ group, kind }: Resource, name: string) => `${namespace}_${name}_${group}_${kind}`;
  /** By default, the object has deployed the ConfigMap with its name. */
  const add = async (resource: Resource, name: string, spec: JsonObject = {}, ids = [idOf(CONFIG_MAPS, name)]) => {
    const apiVersion = `${resource.group}/${resource.version}`;
    const fieldManager = name === "generated" ? "flux-operator" : "kustomize-controller";
    const object = {
      apiVersion,
      kind: resource.kind,
      metadata: { namespace, name },
      spec: { interval: "1h", ...spec },
    };
    await client.apply(resource, object, { fieldManager });
    const conditions = [{ type: "Ready", status: name === "sick" ? "False" : "True" }];
    await patch(resource, name, { status: { conditions, inventory: { entries: ids.map((id) => ({ id })) } } });
  };
  const convoySwitch = async (code: number, ...args: string[]) => {
    const result = await runConvoy(system.ready.kubeconfig!, "switch", "--yes", "--timeout=300", ...args);
    assert.equal(result.code, code, `${result.out}\n${result.err}`);
    return `${result.out}\n${result.err}`;
  };
  /** Confirms each request to reconcile, as a controller does for a suspended object. */
  const respond = async (resource: Resource) => {
    const abort = new AbortController();
    const events = await client.watch<Live>(resource, { signal: abort.signal });
    const loop = (async () => {
      for await (const event of events) {
        if (event.type !== "ADDED" && event.type !== "MODIFIED") continue;
        const { metadata: { name, annotations }, spec, status } = event.object;
        const token = annotations?.["reconcile.fluxcd.io/requestedAt"];
        if (name === "contested" && spec.suspend) await patch(resource, name, { spec: { suspend: false } });
        else if (token && token !== status?.lastHandledReconcileAt) {
          await patch(resource, name, { status: { lastHandledReconcileAt: token } });
        }
      }
    })().catch((error) => assert.ok(abort.signal.aborted, error));
    stack.defer(() => (abort.abort(), loop));
  };

  const configMap = (name: string) => ({ apiVersion: "v1", kind: "ConfigMap", metadata: { namespace, name } });
  await system.repository.commit(Object.fromEntries(APPS.map((a) => [`${a}/app.yaml`, JSON.stringify(configMap(a))])));
  await system.addRepository();
  for (const name of APPS) {
    await createAs(TOOLS["flux-kustomize"], client, configMap(name));
    await system.addRelease(name, { spec: { observeOnly: true } });
  }
  await add(KUSTOMIZATIONS, "infra", { prune: true, deletionPolicy: "Delete" });
  await add(
    KUSTOMIZATIONS,
    "charts",
    { dependsOn: [{ name: "infra" }] },
    ["db", "web"].map((n) => idOf(HELM_RELEASES, n)),
  );
  await add(HELM_RELEASES, "db");
  await add(HELM_RELEASES, "web", { dependsOn: [{ name: "db" }] });
  for (const name of ["sick", "generated", "contested"]) await add(HELM_RELEASES, name);
  await add(HELM_RELEASES, "explicit", { suspend: false });
  const healthChecks = ["sick", "infra"].map((name) => ({
    kind: name === "sick" ? "HelmRelease" : "Kustomization",
    name,
  }));
  await add(KUSTOMIZATIONS, "watcher", { healthChecks }, [idOf(HELM_RELEASES, "explicit")]);
  for (const name of APPS) await system.until(name, (release) => hasCondition(release, "InSync", "True"), "a match");

  await t.step("stalled dependents are found, also behind a Kustomization that has no Release", async () => {
    assert.match(await convoySwitch(1, "db"), /HelmRelease default\/web would stall/);
    assert.match(await convoySwitch(1, "infra"), /HelmRelease default\/db would no longer get its spec .* waits for/);
    assert.match(await convoySwitch(1, "sick"), /Kustomization default\/watcher would stall/);
  });

  await t.step("the plan names what to change in Git", async () => {
    assert.match(await convoySwitch(1, "generated"), /Change first:\n.*Set spec.suspend: true .* flux-operator/);
    assert.match(await convoySwitch(1, "explicit"), /Change first:\n.*Remove spec.suspend: false/);
  });

  await t.step("Convoy does not take over until Flux confirms, and a second run continues", async () => {
    const args = ["switch", "--yes", "infra", "db", "web", "--timeout=3", "--kubeconfig", system.ready.kubeconfig!];
    const before = await get(HELM_RELEASES, "web");
    const { code, out, err } = await runWithClock(new PollingClock(), args);
    assert.equal(code, 1);
    assert.match(
      `${out}\n${err}`,
      /Suspend HelmRelease default\/web.*Flux deploys the objects of Release default\/web/s,
    );
    assert.deepEqual((await get(HELM_RELEASES, "web")).spec, before.spec);
    assert.equal((await system.release("web")).spec.observeOnly, true);
    await Promise.all([KUSTOMIZATIONS, HELM_RELEASES].map(respond));
    assert.match(await convoySwitch(0, "infra", "db", "web"), /web switched.*db switched.*infra switched/s);
    assert.match(await convoySwitch(0, "infra", "--dry-run"), /No steps/);
    const { spec } = await get(KUSTOMIZATIONS, "infra");
    assert.deepEqual([spec.suspend, spec.prune, spec.deletionPolicy], [true, false, "Orphan"]);
    assert.equal((await get(CONFIG_MAPS, "web")).metadata.annotations?.["convoy.kumodo.io/release"], "default/web");
  });

  await t.step("Convoy does not take over while another client reverts the suspension", async () => {
    assert.match(await convoySwitch(1, "contested"), /Another client keeps changing HelmRelease default\/contested/);
    assert.equal((await system.release("contested")).spec.observeOnly, true);
  });

  await t.step("--finish keeps an object that is needed, would be created again, or has been resumed", async () => {
    assert.match(await convoySwitch(1, "--finish", "infra"), /Remove .*infra from the healthChecks of .*watcher/);
    assert.match(await convoySwitch(1, "--finish", "db"), /from the source of .*charts.*web could not return to Flux/s);
    await patch(KUSTOMIZATIONS, "charts", { status: { inventory: { entries: [] } } });
    await patch(HELM_RELEASES, "web", { spec: { suspend: false } });
    assert.match(await convoySwitch(1, "--finish", "web"), /has been resumed/);
    await convoySwitch(0, "web");
    await convoySwitch(0, "--finish", "web", "db");
    await assert.rejects(get(HELM_RELEASES, "db"), /not found/);
  });
});
