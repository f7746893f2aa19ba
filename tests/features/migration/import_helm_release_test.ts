/** Tests what the import of a HelmRelease reports, and how it ranks the findings. */
import assert from "node:assert/strict";
import type { Release } from "../../../shared/api/mod.ts";
import { flux, importObjects } from "../../support/import/flux_objects.ts";

async function importRelease(spec: object, status: object = {}): Promise<{ release: Release; sections: string[] }> {
  const chart = { spec: { chart: "web", sourceRef: { kind: "HelmRepository", name: "charts" } } };
  const { objects, report } = await importObjects([
    flux("source", "HelmRepository", "shop", "charts", { url: "https://charts.example.com" }),
    { ...flux("helm", "HelmRelease", "shop", "web", { chart, ...spec }), status },
  ]);
  const release = objects.find(({ kind }) => kind === "Release") as unknown as Release;
  return { release, sections: report.split(/\n(?=\S)/) };
}

const find = (sections: string[], title: string): string => sections.find((text) => text.startsWith(title)) ?? "";

Deno.test("import flux: a HelmRelease's lost protections can delete data, and its retry interval is minor", async () => {
  const { sections } = await importRelease({
    storageNamespace: "records",
    maxHistory: 0,
    install: { crds: "CreateReplace" },
    upgrade: { preserveValues: true, strategy: { name: "RetryOnFailure", retryInterval: "1m" } },
    uninstall: { deletionPropagation: "orphan", disableHooks: true },
  });
  for (const text of [/deletionPropagation/, /disableHooks/]) assert.match(find(sections, "Can delete data"), text);
  for (const text of [/install\.crds/, /preserveValues/]) assert.match(find(sections, "Can change"), text);
  for (const text of [/retryInterval/, /Helm's record/, /maxHistory/]) assert.match(find(sections, "Without"), text);
});

Deno.test("import flux: the status of a live HelmRelease determines its name, namespace and record", async () => {
  const { release, sections } = await importRelease({ releaseName: "new" }, {
    storageNamespace: "records",
    history: [{ name: "old", namespace: "legacy" }],
  });
  assert.deepEqual([release.spec.render.helm?.releaseName, release.spec.render.targetNamespace], ["old", "legacy"]);
  assert.match(find(sections, "Can delete data"), /legacy\/old/);
  assert.match(find(sections, "Without"), /Helm's record is in namespace records/);
});
