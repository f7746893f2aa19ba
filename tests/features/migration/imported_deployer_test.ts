/**
 * Checks which tool Convoy reports as the deployer of an observe-only Release. Here the Release does not name its
 * Argo CD or Flux object, as is the case after `convoy import`.
 */
import assert from "node:assert/strict";
import { APPLICATIONS } from "../../../cli/switch/argocd/application.ts";
import { CONFIG_MAPS, type Release, RELEASES, SWITCH_RECORD, TOOL_CLUSTER } from "../../../shared/api/mod.ts";
import { KUSTOMIZATIONS } from "../../external/switch/flux_resources.ts";
import { inGit, testFleet, versioned } from "../../harness/simulated_fleet.ts";
import { create, installKind } from "../../support/switch/argocd.ts";
import { SimulatedArgoCd } from "../../support/switch/simulated_argocd.ts";

const GAP =
  /State: +Failing.*Neither Argo CD nor Convoy deploys the objects. .*"convoy switch api", .*"convoy switch api --back"/s;

async function readStatus(argo: SimulatedArgoCd, name = "api"): Promise<string> {
  const { out } = await argo.execute(`status ${name}`);
  return out.replace(/\s+/g, " ");
}

Deno.test("an interrupted switch or return is reported until a command has completed it", async () => {
  await using argo = await SimulatedArgoCd.start();
  for (const name of ["api", "db"]) {
    await argo.deploy(name);
    await argo.observe(name);
  }
  assert.match(await readStatus(argo), /State: Ready.*Deployed by: Argo CD/);
  await argo.execute("switch api --yes --timeout 5", 1);
  await argo.system.advance(60);
  assert.match(await readStatus(argo), GAP);
  assert.match(await readStatus(argo, "db"), /State: Ready.*Deployed by: Argo CD/);
  assert.match(await argo.run("check", 1), /FAILED +migration/);
  assert.match(await argo.run("wait api --timeout 5", 1), /Neither Argo CD nor Convoy/);

  await argo.run("switch api --yes");
  assert.deepEqual(await argo.listWriters("api"), ["Convoy"]);
  assert.match(await readStatus(argo), /State: Ready/);
  // Make the Release observe-only again while the Application is still stopped. That happens if the imported files are
  // applied to a new Convoy installation, or if `switch --back` is killed.
  await argo.observe("api");
  assert.deepEqual(await argo.listWriters("api"), []);
  assert.match(await readStatus(argo), GAP);
  await argo.run("switch api --back --yes");
  await argo.system.advance(5);
  assert.deepEqual(await argo.listWriters("api"), ["Argo CD"]);
  assert.match(await readStatus(argo), /State: Ready.*Deployed by: Argo CD/);
});

testFleet("the object is found by what it deploys, and on the cluster that a switch has named", {
  "web/map.yaml": versioned("web", "1"),
  "api/map.yaml": versioned("api", "1"),
  "own/map.yaml": versioned("own", "1"),
}, async (fleet) => {
  const [c1, c2] = ["c1", "c2"].map((name) => fleet.platform.clusters[name]!.client);
  const namespace = "default";
  await installKind(c1!, KUSTOMIZATIONS);
  await installKind(c2!, APPLICATIONS);
  await fleet.run(10);
  for (const name of ["web", "api", "own"]) {
    await c1!.create(CONFIG_MAPS, JSON.parse(versioned(name, "1")));
    await fleet.applyRelease(name, "c1", { ...inGit(name), observeOnly: true });
  }
  await fleet.run(10);
  const status = { inventory: { entries: [{ id: "default_web__ConfigMap" }] } };
  await create(c1!, KUSTOMIZATIONS, { namespace, name: "site" }, { spec: {}, status });
  await fleet.until(() => fleet.output("status web"), /Deployed by: +Flux/);
  assert.doesNotMatch(await fleet.output("status own"), /Deployed by/);

  const get = (name: string): Promise<Release> => fleet.convoy.client.get<Release>(RELEASES, { namespace, name });
  const { resourceVersion } = (await get("web")).metadata;
  const patchSite = (body: object) => c1!.patch(KUSTOMIZATIONS, { namespace, name: "site" }, { type: "merge", body });
  for (let i = 0; i < 5; i++) await patchSite({ status: { lastAttemptedRevision: `${i}` } });
  await fleet.run(5);
  assert.equal((await get("web")).metadata.resourceVersion, resourceVersion);
  const stop = (name: string) => ({ [SWITCH_RECORD]: JSON.stringify({ releases: [`default/${name}`], restore: {} }) });
  await patchSite({ metadata: { annotations: stop("web") }, spec: { suspend: true } });
  await fleet.until(() => fleet.output("status web"), /State: +Failing.*Neither Flux nor Convoy/s);
  const lost = await fleet.commit({ "web/map.yaml": versioned("web", "2") });
  await fleet.run(10);
  const other = await fleet.commit({ "own/notes.txt": "" });
  await fleet.run(10);
  assert.match(await fleet.output(`status --revision ${lost}`), /Waiting.*Neither Flux nor Convoy/s);
  assert.doesNotMatch(await fleet.output(`status --revision ${other}`), /Waiting/);

  await create(c2!, APPLICATIONS, { namespace, name: "api" }, {
    spec: { destination: { name: "c1" }, syncPolicy: { automated: {} } },
    status: { resources: [{ kind: "ConfigMap", namespace, name: "api" }] },
  });
  await using stack = new AsyncDisposableStack();
  const file = stack.adopt(await Deno.makeTempFile(), (file) => Deno.remove(file));
  await Deno.writeTextFile(file, fleet.platform.clusters["c2"]!.kubeconfig);
  // No Argo CD is running, so the command keeps waiting after its first edit of the Application.
  const command = fleet.start(`switch api --yes --timeout 30 --tool-kubeconfig ${file}`);
  await fleet.until(() => fleet.output("status api"), /State: +Ready.*while their switch is in progress/s);
  assert.match(await command(), /Argo CD deploys the objects of Release default\/api/);
  const body = { metadata: { annotations: stop("api") }, spec: { syncPolicy: null } };
  await c2!.patch(APPLICATIONS, { namespace, name: "api" }, { type: "merge", body });
  await fleet.until(() => fleet.output("status api"), /State: +Failing.*Neither Argo CD nor Convoy/s);

  const elsewhere = { metadata: { annotations: { [TOOL_CLUSTER]: "unregistered" } } };
  await fleet.convoy.client.patch(RELEASES, { namespace, name: "api" }, { type: "merge", body: elsewhere });
  await fleet.until(() => fleet.output("status api"), /Deployed by: +Unknown/);
});
