import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { getField } from "../../../base/json_fields/mod.ts";
import { createEngines, ListedFiles, prepareRender, renderJob, type RenderSettings } from "../mod.ts";

const pod = (name: string): string =>
  `{apiVersion: v1, kind: Pod, metadata: {name: ${name}}, spec: {containers: [{name: c, image: web}]}}`;
const OWN_PATCH = "{target: {name: web}, patch: '- {op: add, path: /metadata/labels, value: {own: x}}'}";
const FILES = new ListedFiles(
  Object.entries({
    "app/kustomization.yml": `{resources: [pod.yaml], namespace: shop, namePrefix: prod-, patches: [${OWN_PATCH}],
      images: [{name: web, newName: mirror/web, newTag: v2}]}`,
    "app/pod.yaml": pod("web"),
    "plain/pod.yaml": pod("web"),
    "extra/kustomization.yaml":
      "{apiVersion: kustomize.config.k8s.io/v1alpha1, kind: Component, resources: [pod.yaml]}",
    "extra/pod.yaml": pod("worker"),
  }).map(([path, text]) => ({ path, read: () => Promise.resolve(Buffer.from(text)) })),
);

Deno.test("render.kustomize.mode: Edit changes the kustomization instead of its output", async () => {
  const engines = createEngines({ workers: 1 });
  using _ = { [Symbol.dispose]: () => engines.close() };
  const render = async (kustomize: RenderSettings["kustomize"], path = "app"): Promise<string[]> => {
    const job = await prepareRender(FILES, path, { kustomize }, { releaseName: "r" });
    const { objects, notes } = await renderJob(job, { engines });
    const images = objects.map((one) => Object(getField(one, "spec", "containers"))[0].image);
    return [
      ...objects.map(({ metadata }, i) => `${metadata.namespace}/${metadata.name} ${images[i]}`).sort(),
      ...notes.map(({ message }) => message.split(" ")[0]!),
    ];
  };
  const mode = "Edit";
  const components = ["../extra"];
  assert.deepEqual(await render({ components }), ["default/worker web", "shop/prod-web mirror/web:v2"]);
  assert.deepEqual(await render({ mode, components: [...components, "../none"], ignoreMissingComponents: true }), [
    "shop/prod-web mirror/web:v2",
    "shop/prod-worker mirror/web:v2",
  ]);
  await assert.rejects(render({ mode, components: ["../none"] }), /"..\/none", which does not exist/);
  const settings = { namePrefix: "x-", images: [{ name: "web", newTag: "v3" }] };
  assert.deepEqual(await render({ mode, ...settings }), ["shop/x-web web:v3"]);
  assert.deepEqual(await render({ mode, ...settings }, "plain"), ["default/x-web web:v3"]);
  const patch = "- {op: replace, path: /spec/containers/0/image, value: other}";
  const patches = ["own=x", "own=y"].map((labelSelector) => ({ target: { labelSelector }, patch }));
  assert.deepEqual(await render({ mode, patches }), ["shop/prod-web other", "spec.render.kustomize.patches[1]"]);
});
