/** While one update replaces the served version of a CRD, discovery briefly lists the kind in neither version. */
import assert from "node:assert/strict";
import type { ServerRequest } from "../../../apiserver/generic/mod.ts";
import { RELEASES } from "../../../shared/api/mod.ts";
import type { Simulation } from "../../harness/simulation.ts";
import { PROXY_RESPONSES, status } from "../../support/cluster/proxy_responses.ts";
import { configMap } from "../../harness/manifests.ts";
import { files, MINUTE, startWithRelease } from "../../harness/simulated_release.ts";
import { targetResource } from "../../harness/system.ts";

const CRDS = targetResource(
  "apiextensions.k8s.io",
  "v1",
  "customresourcedefinitions",
  "CustomResourceDefinition",
  false,
);
const WIDGETS = targetResource("x.test", "v1", "widgets", "Widget");
const WIDGET = { apiVersion: "x.test/v1", kind: "Widget", metadata: { namespace: "apps", name: "w" } };
const MAPS = { a: configMap("a", { k: "1" }) };
const DEFINITION = {
  apiVersion: "apiextensions.k8s.io/v1",
  kind: CRDS.kind,
  metadata: { name: "widgets.x.test" },
  spec: {
    group: WIDGETS.group,
    scope: "Namespaced",
    names: { plural: WIDGETS.plural, kind: WIDGETS.kind },
    versions: [{ name: "v1", served: true, storage: true, schema: { openAPIV3Schema: { type: "object" } } }],
  },
};

async function start(manifests: Record<string, string>): Promise<Simulation> {
  const simulation = await startWithRelease(MAPS);
  if (!manifests.crd) await simulation.targetClient.create(CRDS, DEFINITION);
  await simulation.push(files({ ...MAPS, ...manifests }));
  await simulation.runFor(20_000);
  return simulation;
}

function forbidCrds({ cluster }: Simulation): void {
  const handle = cluster.handle.bind(cluster);
  cluster.handle = async (request) =>
    request.path.includes(CRDS.plural) ? status(403, "Forbidden", "forbidden") : await handle(request);
}

/** Deletes the Release while Widgets are hidden from the first selected request on, and then lets the deletion finish. */
async function deleteDuringGap(simulation: Simulation, opensGap: (request: ServerRequest) => boolean): Promise<void> {
  const { cluster } = simulation;
  const handle = cluster.handle.bind(cluster);
  let isOpen = false;
  cluster.handle = async (request) => {
    isOpen ||= opensGap(request);
    if (isOpen && request.path.includes("/widgets") && request.path.startsWith("/apis/x.test")) {
      return structuredClone(PROXY_RESPONSES["Go's 404 page"]);
    }
    const response = await handle(request);
    if (!isOpen || !/^\/apis(\/x.test\/v1)?$/.test(request.path)) return response;
    const document = JSON.parse(await new Response(response.body as string).text(), (key, value) => {
      return key === "resources" ? value.filter((r: object) => !Object.values(r).includes("widgets")) : value;
    });
    return { ...response, body: JSON.stringify(document) };
  };
  await simulation.deleteRelease();
  // A restarted controller first waits for discovery to settle.
  for (let i = 0; i < 60 && !isOpen; i++) await simulation.runFor(500);
  assert(isOpen);
  await simulation.runFor(3_000);
  cluster.handle = handle;
  await simulation.runFor(MINUTE);
  assert.deepEqual((await simulation.client.list(RELEASES)).items, []);
}

const countWidgets = async ({ targetClient }: Simulation) => (await targetClient.list(WIDGETS)).items.length;
const isWidgetRequest = ({ path }: ServerRequest) => /^\/apis\/x.test\/.*widgets/.test(path);

for (const mayReadCrds of [true, false]) {
  const suffix = mayReadCrds ? "" : ", without the permission to read CRDs";
  for (const method of ["GET", "DELETE"]) {
    Deno.test(`an uninstall deletes an object whose kind leaves discovery at the ${method}${suffix}`, async () => {
      const widget = { ...WIDGET, metadata: { namespace: "default", name: "w" } };
      await using simulation = await start({ widget: JSON.stringify(widget) });
      assert.equal(await countWidgets(simulation), 1);
      if (!mayReadCrds) forbidCrds(simulation);
      await deleteDuringGap(simulation, (request) => request.method === method && isWidgetRequest(request));
      assert.equal(await countWidgets(simulation), 0);
    });
  }

  for (const [moment, opensGap] of [["before", () => true], ["during", isWidgetRequest]] as const) {
    Deno.test(`an object protects its Namespace if its kind leaves discovery ${moment} the check${suffix}`, async () => {
      await using simulation = await start({
        widget: JSON.stringify({ ...WIDGET, metadata: { namespace: "apps", name: "own" } }),
      });
      await simulation.push(files(MAPS));
      await simulation.runFor(20_000);
      await simulation.targetClient.create(WIDGETS, WIDGET);
      if (!mayReadCrds) forbidCrds(simulation);
      await deleteDuringGap(simulation, opensGap);
      assert.equal(await countWidgets(simulation), 1);
    });
  }

  Deno.test(`an uninstall finishes after the CRD of an object was deleted${suffix}`, async () => {
    await using simulation = await start({ widget: JSON.stringify(WIDGET) });
    await simulation.targetClient.delete(CRDS, DEFINITION.metadata);
    await simulation.runFor(1_000);
    if (!mayReadCrds) forbidCrds(simulation);
    await simulation.deleteRelease();
    await simulation.runFor(MINUTE);
    assert.deepEqual((await simulation.client.list(RELEASES)).items, []);
  });
}

Deno.test("an object protects its CRD while its version is withdrawn", async () => {
  await using simulation = await start({ crd: JSON.stringify(DEFINITION) });
  await simulation.targetClient.create(WIDGETS, { ...WIDGET, metadata: { namespace: "default", name: "w" } });
  await deleteDuringGap(simulation, isWidgetRequest);
  assert.equal(await countWidgets(simulation), 1);
});
