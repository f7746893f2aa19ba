import assert from "node:assert/strict";
import { ListedFiles, prepareRender } from "../mod.ts";

const POINTER = `version https://lfs.example/spec/v1\noid sha256:${"0".repeat(64)}\nsize 1234\n`;

/** Returns the error message of prepareRender, or "" if it succeeds. */
async function getErrorMessage(folder: string, texts: Record<string, string>): Promise<string> {
  const files = Object.entries(texts).map(([path, text]) => ({
    path,
    read: () => Promise.resolve(new TextEncoder().encode(text)),
  }));
  return await prepareRender(new ListedFiles(files), folder, {}, { releaseName: "r" }).then(() => "", (e) => e.message);
}

Deno.test("a kustomization is rejected only if it references a Git LFS pointer", async () => {
  const kustomization = "configMapGenerator: [{name: c, files: [logo.png]}]\n";
  const needed = { "app/kustomization.yaml": kustomization, "app/logo.png": POINTER };
  assert.match(await getErrorMessage("app", needed), /app\/logo\.png: the file is a Git LFS pointer/);
  assert.equal(await getErrorMessage("app", { ...needed, "app/logo.png": "x", "app/film.mp4": POINTER }), "");
});

Deno.test("a chart is rejected only if Helm or a template may read a Git LFS pointer", async () => {
  const chart = { "web/Chart.yaml": "apiVersion: v2\nname: web\nversion: 1.0.0\n", "web/docs/film.mp4": POINTER };
  assert.equal(await getErrorMessage("web", { ...chart, "web/templates/a.yaml": "a: 1" }), "");
  assert.match(
    await getErrorMessage("web", { ...chart, "web/templates/a.yaml": POINTER }),
    /templates\/a\.yaml: .*LFS pointer/,
  );
  const usingFiles = { ...chart, "web/templates/a.yaml": 'a: {{ .Files.Get "docs/film.mp4" }}' };
  assert.match(await getErrorMessage("web", usingFiles), /docs\/film\.mp4: .*LFS pointer/);
});
