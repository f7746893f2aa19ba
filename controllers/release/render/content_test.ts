/** Checks that the content digest of a source covers every file that the renderer reads. */
import assert from "node:assert/strict";
import type { Release } from "../../../shared/api/mod.ts";
import { ArtifactError, DiskArtifactStore, type NewEntry } from "../../../shared/render/artifact/mod.ts";
import { ListedFiles, prepareRender, type RenderSettings } from "../../../shared/render/pipeline/mod.ts";
import { unblocked } from "../../../tests/support/release/blocked.ts";
import { Blocked } from "../../../shared/release/common/mod.ts";
import { addContentDigest } from "../../../shared/release/render/source.ts";

/** A repository whose folders reference each other in most of the supported ways. `-> x` denotes a symlink to `x`. */
const FILES: Record<string, string> = {
  "apps/web/kustomization.yaml": `resources: [deployment.yaml, ../base, "../../more/of it/"]
components:
  - ../../components/tls
patches:
  - path: ../patches/replicas.yaml
    target: {kind: Deployment}
configMapGenerator:
  - name: settings
    files: [app.ini=../../shared/app.ini, ../../shared/logo.svg]
    envs:
      - ../../shared/app.env
generators:
  - plugins/generator.yaml
  - |-
    apiVersion: builtin
    kind: ConfigMapGenerator
    metadata: {name: inline}
    files: [../../shared/inline.txt]
`,
  "apps/web/deployment.yaml": "kind: Deployment",
  "apps/web/plugins/generator.yaml": "kind: SecretGenerator\nfiles: [../../shared/plugin.txt]\n",
  "apps/base/kustomization.yml": "resources: [linked.yaml]\nbases: [../../crds]",
  "apps/base/linked.yaml": "-> ../../shared/real.yaml",
  "apps/patches/replicas.yaml": "spec: {replicas: 2}",
  "apps/plain/a.yaml": "a: 1",
  "apps/plain/more": "-> ../../crds",
  "charts/web/Chart.yaml": "name: web\ndependencies: [{name: lib, version: 1.x, repository: 'file://../lib'}]",
  "charts/web/templates/a.yaml": "a: {{ .Values.a }}",
  "charts/lib/Chart.yaml": "name: lib\ndependencies:\n- {name: deep, version: 1.x, repository: file://../../more/deep}",
  "charts/lib/values.yaml": "a: 1",
  "components/prod/kustomization.yaml": "kind: Component\npatches: [{path: ../../shared/prod.yaml}]",
  "components/tls/kustomization.yaml": "kind: Component",
  "crds/kustomization.yaml": "resources: [crd.yaml]",
  "crds/crd.yaml": "kind: CustomResourceDefinition",
  "more/deep/Chart.yaml": "name: deep",
  "more/of it/kustomization.yaml": "resources: []",
  ...Object.fromEntries(
    ["app.env", "app.ini", "inline.txt", "logo.svg", "plugin.txt", "prod.yaml", "real.yaml", "unused"]
      .map((name) => [`shared/${name}`, name]),
  ),
};
const RELEASES: [path: string, settings: RenderSettings, unused: string[]][] = [
  ["apps/web", {}, ["shared/unused", "shared/prod.yaml", "charts/lib/values.yaml", "apps/plain/a.yaml"]],
  ["apps/web", { kustomize: { components: ["../../components/prod"] } }, ["shared/unused"]],
  ["apps/plain", {}, ["shared/unused", "apps/web/deployment.yaml"]],
  ["charts/web", {}, ["shared/unused", "crds/crd.yaml"]],
  ["charts/web", { helm: { includeCRDs: true, valuesFiles: ["../../shared/prod.yaml"] } }, ["shared/unused"]],
];

async function* entries(files: Record<string, string>): AsyncGenerator<NewEntry> {
  for (const [path, text] of Object.entries(files)) {
    if (text.startsWith("-> ")) yield { path, link: text.slice(3) };
    else yield { path, executable: false, data: new TextEncoder().encode(text) };
  }
}

Deno.test("the content digest changes with every file that a render reads, but not with unused files", async () => {
  const dir = await Deno.makeTempDir({ prefix: "convoy-content-" });
  try {
    const store = new DiskArtifactStore(dir);
    const computeDigests = async (files: Record<string, string>, path: string, render: RenderSettings) => {
      const artifact = { digest: await store.putEntries(entries(files)), revision: "r", lastUpdateTime: "" };
      const all = new ListedFiles(await store.files(artifact, ".", { linked: true }));
      const job = await prepareRender(all, path, render, { releaseName: "r" }).then((j) => j.digest, (e) => String(e));
      const { content } = unblocked(
        await addContentDigest({ artifact, path }, { metadata: {}, spec: { render } } as unknown as Release, store),
      );
      return { job, content };
    };
    for (const [path, settings, unused] of RELEASES) {
      const before = await computeDigests(FILES, path, settings);
      assert.match(before.job, /^[0-9a-f]{64}$/, `${path} can be rendered`);
      let needed = 0;
      for (const file of Object.keys(FILES)) {
        const changed = FILES[file]!.startsWith("-> ") ? "-> nothing" : `${FILES[file]}\n#`;
        const after = await computeDigests({ ...FILES, [file]: changed }, path, settings);
        if (after.job !== before.job) {
          needed++;
          assert.notEqual(after.content, before.content, `${path} reads ${file}`);
        }
        if (unused.includes(file)) assert.equal(after.content, before.content, `${path} does not read ${file}`);
      }
      assert.ok(needed > 0);
    }
  } finally {
    await Deno.remove(dir, { recursive: true });
  }
});

Deno.test("addContentDigest() reports artifact errors and requeues only those that a retry can fix", async () => {
  const artifact = { digest: "sha256:x", revision: "r", lastUpdateTime: "" };
  const release = { metadata: {}, spec: { render: {} } } as unknown as Release;
  const failing = (problem: "FetchFailed" | "Unsafe") => ({
    files: () => Promise.reject(new ArtifactError(problem, "no connection")),
    pathDigest: () => Promise.reject(new ArtifactError(problem, "no connection")),
  });
  const found = { artifact, path: "." };
  assert.deepEqual(
    await addContentDigest(found, release, failing("FetchFailed")),
    new Blocked("SourceFailed", "no connection", 30_000),
  );
  assert.deepEqual(
    await addContentDigest(found, release, failing("Unsafe")),
    new Blocked("SourceFailed", "no connection"),
  );
});
