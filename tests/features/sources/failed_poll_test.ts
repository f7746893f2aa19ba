/** A failed poll of a registry blocks no other change, and no command reports the missing revision as deployed. */
import assert from "node:assert/strict";
import { API_VERSION, HELM_REGISTRIES, OCI_REGISTRIES } from "../../../shared/api/mod.ts";
import { configMap, deployment } from "../../harness/manifests.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { CONFIG_MAPS, hasCondition, NS } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";
import { FakeRegistry } from "../../support/base/mod.ts";
import { ChartRepository } from "../../support/sources/chart_repository.ts";

const TEMPLATES = {
  "templates/map.yaml": configMap("web", { color: "{{ .Values.color }}" }, NS),
  "templates/web.yaml": deployment("web", { image: "web:0", namespace: NS }),
};
const CHART = { "Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}", ...TEMPLATES };
const WEB = { registry: "r", repository: "web" };
const SPECS = {
  "an image": {
    source: { git: { repository: "apps" } },
    images: [{ ...WEB, name: "web", semver: "1.x", replaces: "web" }],
  },
  "a range of chart versions": { source: { chart: { registry: "r", name: "web", version: "1.x" } } },
  "a range of OCI tags": { source: { oci: { ...WEB, semver: "1.x" } } },
};

for (const [title, spec] of Object.entries(SPECS)) {
  Deno.test(`a commit is deployed while the poll of ${title} fails`, async () => {
    await using charts = await ChartRepository.start();
    await using registry = await FakeRegistry.start();
    await using system = await startVirtualSystem();
    const target = await system.cluster().client();
    const readColor = async () => Object(await target.get(CONFIG_MAPS, { namespace: NS, name: "web" })).data.color;
    const convoy = async (command: string, expected = 0): Promise<string> => {
      const { code, out, err } = await runConvoy(system.ready.kubeconfig!, ...command.split(" "), "--timeout", "60");
      assert.equal(code, expected, `${command}: ${err}`);
      return `${out}\n${err}`;
    };
    const publish = async (version: string) => {
      await charts.add("web", version, TEMPLATES);
      await registry.pushFiles("web", version, { ...CHART, version });
    };
    const applyRegistry = (fields: object = {}) => {
      const resource = "chart" in spec.source ? HELM_REGISTRIES : OCI_REGISTRIES;
      const address = "chart" in spec.source ? { url: charts.url } : { url: registry.url, insecure: true };
      const head = { apiVersion: API_VERSION, kind: resource.kind, metadata: { namespace: NS, name: "r" } };
      return system.apply(resource, { ...head, spec: { ...address, ...fields } });
    };
    await publish("1.2.0");
    await system.repository.commit({ ...CHART, "color.yaml": "color: red" });
    await system.addRepository();
    await applyRegistry();
    const render = { helm: { valuesRepository: "apps", valuesFiles: ["$values/color.yaml"] } };
    await system.addRelease("web", { spec: { ...spec, render } });
    await convoy("wait web");

    await publish("1.3.0");
    charts.before = registry.before = ({ url }, response) => url!.includes("1.3.0") && !!response.writeHead(404).end();
    assert.match(await convoy("sync web --wait", 1), /SourceFailed: .*Registry default\/r: NotFound/);
    const commit = await system.repository.commit({ "color.yaml": "color: blue" });
    assert.match(await convoy(`wait web --revision ${commit}`), /warning: .*Registry default\/r: NotFound/);
    assert.equal(await readColor(), "blue");
    assert.match(await convoy("sync web --wait --no-fetch"), /1\.2\.0@/);
    assert.match(await convoy("wait web --revision 1.3.0", 1), /has not reached .*NotFound/);

    charts.before = registry.before = () => false;
    const recovered = await convoy("sync web --wait");
    assert.match(recovered, /1\.3\.0@/);
    assert.doesNotMatch(recovered, /NotFound/);

    // A revision that cannot be verified under the new spec is not used for further changes.
    await applyRegistry({ verify: { secretRef: { name: "missing" } } });
    await system.until("web", (r) => hasCondition(r, "Applied", "False", "SourceFailed"), "the failure");
    await convoy(`wait web --revision ${await system.repository.commit({ "color.yaml": "color: green" })}`, 1);
    assert.equal(await readColor(), "blue");
  });
}
