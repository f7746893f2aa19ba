import assert from "node:assert/strict";
import { createEngines, ListedFiles, prepareRender, renderObjects } from "../mod.ts";

const CHART = new ListedFiles(
  Object.entries({
    "Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
    "templates/config.yaml": "{apiVersion: v1, kind: ConfigMap, metadata: {name: web}, " +
      "data: {url: {{ .Values.url | b64enc }}, script: 'echo ${HOME}'}}",
  }).map(([path, text]) => ({ path, read: () => Promise.resolve(new TextEncoder().encode(text)) })),
);

function prepare(variables: Record<string, string>): ReturnType<typeof prepareRender> {
  return prepareRender(CHART, "", {
    helm: { includeCRDs: true, values: { url: "web.${DOMAIN}" } },
    substitute: { target: "Values", strict: true },
  }, { releaseName: "web", variables: Object.entries(variables).map(([name, value]) => ({ name, value })) });
}

Deno.test("substitute: target Values changes what the chart receives, and not what it renders", async () => {
  const engines = createEngines({ workers: 1 });
  try {
    const job = await prepare({ DOMAIN: "example.com" });
    const { objects } = await renderObjects(job, { engines });
    assert.deepEqual(objects[0]!.object.data, { url: btoa("web.example.com"), script: "echo ${HOME}" });
    assert.notEqual((await prepare({ DOMAIN: "example.org" })).digest, job.digest);
    await assert.rejects(prepare({}), /values\.url needs the variable DOMAIN, which is not set/);
  } finally {
    engines.close();
  }
});
