import assert from "node:assert/strict";
import type { Release } from "../../api/mod.ts";
import { ArtifactError, type ArtifactFile } from "../../render/artifact/mod.ts";
import { mightRender, readSourceText } from "./might_render.ts";

const ref = { digest: "sha256:x", revision: "r", lastUpdateTime: "" };
const fakeStore = (files: Record<string, string>) => ({
  files: () =>
    Promise.resolve(
      Object.entries(files).map(([path, text]): ArtifactFile => ({
        path,
        read: () => Promise.resolve(new TextEncoder().encode(text)),
      })),
    ),
});
const volume = (name: string, namespace = "default") => ({
  group: "",
  kind: "PersistentVolumeClaim",
  namespace,
  name,
});
const claim = "kind: PersistentVolumeClaim\nmetadata: {name: ";

Deno.test("mightRender(): searches plain manifests, and assumes that templates can render anything", async () => {
  const table: [Record<string, string>, object, ReturnType<typeof volume>, boolean][] = [
    [{ "b/x.yaml": `${claim}data}` }, {}, volume("data"), true],
    [{ "b/x.yaml": `${claim}data-2}` }, {}, volume("data"), false],
    [{ "b/x.yaml": `${claim}data}` }, {}, volume("data", "other"), false],
    [{ "b/x.yaml": `${claim}data}` }, { targetNamespace: "other" }, volume("data", "other"), true],
    [{ "c/x.yaml": `${claim}data}` }, {}, volume("data"), false],
    [{ "b/kustomization.yaml": "namePrefix: web-", "b/x.yaml": `${claim}data}` }, {}, volume("web-data"), true],
    [{ "b/kustomization.yaml": "resources: [../c]", "c/x.yaml": `${claim}data}` }, {}, volume("data"), true],
    [
      { "b/Chart.yaml": "name: web", "b/templates/x.yaml": `${claim}{{ .Release.Name }}-data}` },
      {},
      volume("b-data"),
      true,
    ],
    [{ "b/Chart.yaml": "name: web", "b/templates/x.yaml": "kind: Deployment" }, {}, volume("web"), true],
    [{ "b/Chart.yaml": "name: web", "b/values.yaml": "image:\n  repository: nginx" }, {}, volume("web"), true],
    [{ "b/Chart.yaml": "dependencies:\n- repository: https://x.test" }, {}, volume("web"), true],
    [{ "b/Chart.yaml": "name: web", "b/charts/db.tgz": "" }, {}, volume("web"), true],
    [{ "b/Chart.yaml": "name: web" }, { helm: { valuesFrom: [{}] } }, volume("web"), true],
    [{ "b/x.jsonnet": "import '../lib/claim.libsonnet'" }, { jsonnet: {} }, volume("data"), true],
    [{ "b/x.yaml": "kind: ENC[x]" }, {}, volume("data"), true],
  ];
  for (const [i, [files, render, key, expected]] of table.entries()) {
    const release = {
      metadata: { name: "b" },
      spec: { cluster: { name: "c" }, source: { git: { path: "b" } }, render },
    } as unknown as Release;
    assert.equal(mightRender(release, key, await readSourceText(release, ref, fakeStore(files))), expected, `row ${i}`);
    const unavailable = { files: () => Promise.reject(new ArtifactError("NotFound", "gone")) };
    assert.equal(mightRender(release, key, await readSourceText(release, ref, unavailable)), true);
  }
});
