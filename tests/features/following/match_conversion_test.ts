/**
 * Some Argo CD and Flux settings affect how Convoy compares an application with the cluster. Tests how Convoy converts
 * these settings to a Release, and which of them the Release keeps after `convoy switch`.
 */
import assert from "node:assert/strict";
import type { ConvertSettings, ReleaseSpec } from "../../../shared/api/mod.ts";
import { systemClock } from "../../../shared/base/runtime/mod.ts";
import type { OutputObject } from "../../../shared/convert/conversion.ts";
import { convertRepository } from "../../../shared/convert/follow/convert_repository.ts";
import { createEngines, ListedFiles } from "../../../shared/render/pipeline/mod.ts";
import { shareEngineWorker } from "../../support/base/reuse_engines.ts";
import { follow } from "../../support/following/conversion.ts";
import { FLUX_REPOSITORY, fluxChart } from "../../support/following/repositories.ts";
import { documents } from "../../support/import/argocd.ts";
import {
  CHARTS,
  configMap,
  helmRelease,
  kustomization,
  kustomizeController,
} from "../../support/import/flux_repository.ts";

const [OLD, NEW] = ["ab", "cd"].map((text) => `sha256:${text.repeat(32)}`) as [string, string];
const FORCE = { "kustomize.toolkit.fluxcd.io/force": "enabled" };
const WITH_KEY = kustomizeController("v1.9.0", "--sops-age-secret=sops-age");
const SOPS = { decryption: { provider: "sops" } };

/**
 * Converts the Flux Kustomization `web` with this `spec`, and returns the spec of the resulting Release. `render` is
 * the `spec.render` that the previous conversion gave that Release.
 */
async function convertAfter(render: object, spec: object, isSwitched = true): Promise<ReleaseSpec> {
  const { tool, url } = FLUX_REPOSITORY;
  const objects = [...FLUX_REPOSITORY.objects, WITH_KEY];
  const files = Object.entries({
    "clusters/prod/web.yaml": documents(kustomization("web", spec)),
    "web/all.yaml": documents(configMap("web")),
  }).map(([path, text]) => ({ path, read: () => Promise.resolve(new TextEncoder().encode(text)) }));
  const switched = isSwitched ? [{ object: "Kustomization flux-system/web", time: "2026-01-01T00:00:00Z" }] : [];
  const settings = { tool, cluster: { name: "c1" }, urls: [url], revisions: ["main"], objects, switched };
  const convertedFrom = { tool, kind: "Kustomization", namespace: "flux-system", name: "web" };
  const last = { kind: "Release", metadata: { name: "web.c1" }, spec: { render, observeOnly: false, convertedFrom } };
  const previous = { objects: [last as OutputObject], outlines: undefined };
  const root = {
    namespace: "default",
    name: "c1",
    repository: "apps",
    settings: settings as ConvertSettings,
    previous,
  };
  using _worker = shareEngineWorker();
  const engines = createEngines();
  const result = await convertRepository(root, new ListedFiles(files), { engines, clock: systemClock })
    .finally(() => engines.close());
  return result.objects.find(({ metadata }) => metadata.name === "web.c1")!.spec as never;
}

Deno.test("a switched application keeps the annotation force while its Kustomization has force", async () => {
  const deployed = { commonAnnotations: FORCE };
  assert.deepEqual((await convertAfter(deployed, { force: true })).render.commonAnnotations, FORCE);
  assert.equal((await convertAfter(deployed, {})).render.commonAnnotations, undefined);
  assert.equal((await convertAfter(deployed, { force: true }, false)).render.commonAnnotations, undefined);
  assert.equal((await convertAfter({}, { force: true })).render.commonAnnotations, undefined);
});

Deno.test("a switched application that runs an image without its tag gets the tag with the next digest", async () => {
  const deployed = { kustomize: { images: [{ name: "shop", digest: OLD }] } };
  const convert = async (digest: string, isSwitched?: boolean): Promise<unknown> =>
    (await convertAfter(deployed, { images: [{ name: "shop", newTag: "1", digest }] }, isSwitched)).render.kustomize!
      .images;
  assert.deepEqual(await convert(OLD), deployed.kustomize.images);
  assert.deepEqual(await convert(NEW), [{ name: "shop", newTag: "1", digest: NEW }]);
  assert.deepEqual(await convert(OLD, false), [{ name: "shop", newTag: "1", digest: OLD }]);
});

Deno.test("a post-renderer and a merged entry keep an image's tag and digest", async () => {
  const image = { name: "shop", newTag: "1", digest: OLD };
  const objects = [...FLUX_REPOSITORY.objects, kustomizeController("v1.9.4")];
  const { specs } = await follow({ ...FLUX_REPOSITORY, objects })({
    "cart/release.yaml": fluxChart("cart", "1", { postRenderers: [{ kustomize: { images: [image] } }] }),
    "clusters/prod/web.yaml": documents(kustomization("web", { images: [{ name: "shop", newName: "mirror/shop" }] })),
    "web/kustomization.yaml": JSON.stringify({ resources: ["all.yaml"], images: [image] }),
    "web/all.yaml": documents(configMap("web")),
  });
  assert.deepEqual(specs["cart.default"]!.render.kustomize!.images, [image]);
  assert.deepEqual(specs["web"]!.render.kustomize!.images, [{ ...image, newName: "mirror/shop" }]);
});

Deno.test("the controller's key is the default of a Kustomization that is not switched without it", async () => {
  const findKey = async (...args: Parameters<typeof convertAfter>): Promise<string | undefined> =>
    (await convertAfter(...args)).render.decryption?.secretRef?.name;
  const own = { decryption: { provider: "sops", secretRef: { name: "own" } } };
  assert.match(`${await findKey({ decryption: {} }, SOPS, false)}`, /flux-system-sops-age/);
  assert.match(`${await findKey({}, SOPS)}`, /flux-system-sops-age/);
  assert.match(`${await findKey({ decryption: {} }, own)}`, /flux-system-own/);
  assert.equal(await findKey({ decryption: {} }, SOPS), undefined);
  assert.equal(await findKey({}, {}), undefined);
});

const patch = "- op: add\n  path: /spec/template/spec/containers/0/args/-\n  value: --sops-age-secret=keys\n";
const INSTANCE = { kustomize: { patches: [{ patch, target: { kind: "Deployment", name: "kustomize-controller" } }] } };
const INSTANCES = {
  FluxInstance: [{
    apiVersion: "fluxcd.controlplane.io/v1",
    kind: "FluxInstance",
    metadata: { namespace: "gitops", name: "flux" },
    spec: INSTANCE,
  }],
  chart: [CHARTS, helmRelease("flux-instance", { targetNamespace: "gitops", values: { instance: INSTANCE } })],
};
for (const [name, objects] of Object.entries(INSTANCES)) {
  Deno.test(`a ${name} can set the key for all Kustomizations`, async () => {
    const { specs } = await follow(FLUX_REPOSITORY)({
      "clusters/prod/flux.yaml": documents(...objects),
      "apps/cart.yaml": documents(kustomization("cart", SOPS)),
    });
    assert.match(`${specs["cart"]!.render.decryption?.secretRef?.name}`, /gitops-keys/);
  });
}
