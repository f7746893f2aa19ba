/** `deno task test:history --root` on a small history. */
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { configMap, deployment } from "../../harness/manifests.ts";
import { TestRepository } from "../../support/sources/repository.ts";
import { type Commit, REGULAR_FILE, writeCommits } from "../history/generated/commits.ts";
import { replayGenerated } from "../history/generated/replay.ts";
import { ownControlPlane } from "./suite.ts";

const APPLICATIONS = `{{ range $name := list "web" "config" "excluded" }}
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: {{ $name }}}
spec:
  destination: {namespace: apps}
  source:
    path: {{ $name }}
    {{- if eq $name "web" }}
    helm: {values: "tag: {{ $.Files.Get "tag" }}"}
    {{- end }}
---
{{ end }}`;

function toMerge(files: Record<string, string>, minute: number): Commit {
  const person = `bot <bot@convoy.invalid> ${1_700_000_000 + minute * 60} +0000`;
  const changes = Object.entries(files).map(([path, text]) =>
    [path, { mode: REGULAR_FILE, data: Buffer.from(text) }] as const
  );
  const header = `author ${person}\ncommitter ${person}\ndata 5\nMerge\n`;
  return { title: "", minute, isMerge: true, header, changes: new Map(changes) };
}

ownControlPlane.test("a root that generates Applications is replayed, and only the rejected commit fails", async () => {
  await using stack = new AsyncDisposableStack();
  const dir = stack.adopt(await Deno.makeTempDir(), (dir) => Deno.remove(dir, { recursive: true }));
  const { folder } = await TestRepository.create(dir);
  const history = [{
    "root/Chart.yaml": "{apiVersion: v2, name: root, version: 1.0.0}",
    "root/templates/applications.yaml": APPLICATIONS,
    "root/tag": "1",
    "web/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
    "web/templates/web.yaml": deployment("web", { image: "img:{{ .Values.tag }}" }),
    "web/templates/secret.yaml":
      "apiVersion: external-secrets.io/v1\nkind: ExternalSecret\nmetadata: {name: web-{{ .Values.tag }}}",
    "config/kustomization.yaml": "resources: [../base]",
    "base/kustomization.yaml": "resources: [map.yaml]",
    "base/map.yaml": configMap("settings", {}),
  }, {
    "root/tag": "2",
  }, {
    "base/map.yaml": configMap("settings", { "invalid key": "" }),
  }, {
    "root/tag": "3",
  }] as Record<string, string>[];
  writeCommits(folder, history.map(toMerge));

  const options = { folder, ref: "history", commits: 3, root: "root", argocd: true, exclude: ["excluded"], log() {} };
  const { commits, differences } = await replayGenerated(options);
  assert.deepEqual(commits.map(({ result, changed }) => `${result} ${changed}`), [
    "good web",
    "bad config",
    "good web",
  ]);
  assert.deepEqual([...commits.flatMap(({ mistakes }) => mistakes), ...differences], []);
});
