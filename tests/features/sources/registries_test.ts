/** End-to-end tests of Releases from OCI registries and Helm repositories. */
import assert from "node:assert/strict";
import {
  API_VERSION,
  HELM_REGISTRIES,
  type HelmRegistry,
  OCI_REGISTRIES,
  type OCIRegistry,
} from "../../../shared/api/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { FakeRegistry } from "../../support/base/mod.ts";
import { ChartRepository } from "../../support/sources/chart_repository.ts";
import { configMap } from "../../harness/manifests.ts";
import { CONFIG_MAPS, hasCondition, NS, type System } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";

const settings = (value: string) => ({ "deploy/settings.yaml": configMap("settings", { value }, "default") });

async function readValue(system: System): Promise<string | undefined> {
  const target = await system.cluster().client();
  const found = await target.get<Unstructured>(CONFIG_MAPS, { namespace: "default", name: "settings" });
  target.close();
  return (found["data"] as Record<string, string>)["value"];
}

Deno.test("a Release tracks an OCI tag and keeps its objects while the registry is down", async () => {
  await using registry = await FakeRegistry.start();
  await registry.pushFiles("team/app", "stable", settings("one"));
  await using system = await startVirtualSystem();
  await system.addRelease("app", {
    spec: { source: { oci: { registry: "oci", repository: "app", tag: "stable", path: "deploy" } } },
  });
  await system.until(
    "app",
    (r) => hasCondition(r, "Applied", "False", "SourceFailed"),
    "the missing registry to be reported",
  );
  await system.apply<OCIRegistry>(OCI_REGISTRIES, {
    apiVersion: API_VERSION,
    kind: "OCIRegistry",
    metadata: { name: "oci", namespace: NS },
    spec: { url: `${registry.url}/team`, insecure: true, interval: "1s" },
  });
  const release = await system.untilRolledOut("app");
  assert.match(release.status!.source!.revision, /^stable@sha256:/);
  assert.equal(await readValue(system), "one");

  await registry.pushFiles("team/app", "stable", settings("two"));
  await system.until("app", (r) => r.status!.source!.revision !== release.status!.source!.revision, "a new revision");
  await system.untilRolledOut("app");
  assert.equal(await readValue(system), "two");

  registry.before = (_, response) => !!response.writeHead(503).end();
  const failed = await system.until(
    "app",
    (r) => hasCondition(r, "Applied", "False", "SourceFailed"),
    "the outage to be reported",
  );
  const { message } = failed.status!.conditions!.find((c) => c.type === "Applied")!;
  assert.match(message, /^OCIRegistry default\/oci: HostUnreachable: .*; revision stable@sha256:.* remains applied/);
  assert.equal(await readValue(system), "two");
});

Deno.test("a chart Release tracks a version range and applies its values", async () => {
  await using charts = await ChartRepository.start();
  const files = (text: string) => ({
    "values.yaml": "value: default\n",
    "templates/settings.yaml": configMap("settings", { value: `${text} {{ .Values.value }}` }, "default"),
  });
  await charts.add("web", "1.0.0", files("first"));
  await using system = await startVirtualSystem();
  await system.apply<HelmRegistry>(HELM_REGISTRIES, {
    apiVersion: API_VERSION,
    kind: "HelmRegistry",
    metadata: { name: "charts", namespace: NS },
    spec: { url: charts.url, interval: "1s" },
  });
  await system.addRelease("web", {
    spec: {
      source: { chart: { registry: "charts", name: "web", version: ">=1.0.0, <2" } },
      render: { helm: { values: { value: "mine" } } },
    },
  });
  const release = await system.untilRolledOut("web", 60_000);
  assert.match(release.status!.source!.revision, /^1\.0\.0@sha256:/);
  assert.equal(await readValue(system), "first mine");
  await charts.add("web", "2.0.0", files("never"));
  await charts.add("web", "1.1.0", files("second"));
  await system.until("web", (r) => r.status!.source!.revision.startsWith("1.1.0@"), "the new version", 60_000);
  await system.untilRolledOut("web", 60_000);
  assert.equal(await readValue(system), "second mine");
});
