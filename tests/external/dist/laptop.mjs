/** Checks the installed `convoy` command on any system, with CRLF line endings and a space in the path. It needs only Node.js. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import process from "node:process";

const URL = "https://example.com/apps.git";
const object = (apiVersion, kind, rest) =>
  `apiVersion: ${apiVersion}\nkind: ${kind}\nmetadata: {name: web, namespace: apps}\n${rest}\n`;
const FILES = {
  ".git/config": `[remote "origin"]\nurl = ${URL}\n`,
  "base/map.yaml": object("v1", "ConfigMap", "data: {color: blue}"),
  "base/kustomization.yaml": "resources: [map.yaml]\n",
  "apps/web/kustomization.yaml": "resources: [../../base]\nnamePrefix: my-\n",
  "apps/chart/Chart.yaml": "apiVersion: v2\nname: chart\nversion: 1.0.0\n",
  "apps/chart/templates/map.yaml": object("v1", "ConfigMap", "data:\n  color: {{ .Values.color }}"),
  "values.yaml": "color: green\n",
  "apps/broken/a.yaml": "a: [\n",
  "hub/kustomization.yaml": "resources: [web.yaml]\n",
  "hub/web.yaml": object(
    "convoy.kumodo.io/v1alpha1",
    "Release",
    "spec: {cluster: {name: a}, source: {git: {repository: a}}, prun: true}",
  ),
  "flux/source.yaml": object(
    "source.toolkit.fluxcd.io/v1",
    "GitRepository",
    `spec: {url: "${URL}", ref: {branch: main}, interval: 1m}`,
  ),
  "flux/web.yaml": object(
    "kustomize.toolkit.fluxcd.io/v1",
    "Kustomization",
    "spec: {path: ./apps/web, prune: true, interval: 1m, sourceRef: {kind: GitRepository, name: web}}",
  ),
  "argo/web.yaml": object(
    "argoproj.io/v1alpha1",
    "Application",
    `spec: {project: default, source: {repoURL: "${URL}", path: apps/web}, destination: {name: a, namespace: apps}}`,
  ),
};

const cwd = mkdtempSync(join(tmpdir(), "my apps "));
function check(line, code, expected) {
  const { status, stdout, stderr } = spawnSync(`convoy ${line}`, { cwd, shell: true, encoding: "utf8" });
  assert.match(stdout + stderr, expected);
  assert.equal(status, code, stderr);
  console.log(`ok: convoy ${line}`);
}

try {
  for (const [path, text] of Object.entries(FILES)) {
    mkdirSync(dirname(join(cwd, path)), { recursive: true });
    writeFileSync(join(cwd, path), text.replaceAll("\n", "\r\n"));
  }
  check(`render ${join("apps", "web")}`, 0, /name: my-web/);
  check(`render "${join(cwd, "apps", "chart")}" -f values.yaml`, 0, /color: green/);
  check("render apps/broken", 1, /\sapps\/broken\/a.yaml:\d/);
  check("validate hub", 1, /hub\/.*prun/);
  check("import flux -f flux", 0, /path: (\.\/)?apps\/web/);
  check("import argocd -f argo", 0, /path: apps\/web/);
  if (process.platform === "win32") check("run --role=all", 1, /needs Linux, macOS or WSL/);
} finally {
  rmSync(cwd, { recursive: true });
}
