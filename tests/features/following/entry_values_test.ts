/**
 * The Application or Kustomization that a user applies by hand to start Argo CD or Flux (the *entry point*) can have
 * values that are not in Git. Checks that Convoy renders with those values, but does not show them.
 */
import assert from "node:assert/strict";
import { CONFIG_MAPS } from "../../../shared/api/mod.ts";
import type { KubeObject } from "../../../shared/kube/client/mod.ts";
import { hasCondition } from "../../harness/system.ts";
import {
  APPLICATIONS,
  CHART,
  DATABASE,
  FLUX_SOURCES,
  KUSTOMIZATIONS,
  startTool,
} from "../../support/following/private_values.ts";
import { create, LOCAL } from "../../support/switch/argocd.ts";

Deno.test("the inline values of Argo CD's entry point reach a child, but neither a spec nor a plan", async () => {
  await using t = await startTool("argocd", [APPLICATIONS]);
  const repoURL = t.system.repository.url;
  await t.system.repository.commit({
    "root/Chart.yaml": CHART,
    "root/templates/web.yaml": `{{ if eq .Values.stage "production" }}
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: "web-{{ .Values.team }}", namespace: argocd}
spec:
  project: default
  destination: {server: "${LOCAL}", namespace: "team-{{ .Values.team }}"}
  source:
    repoURL: ${repoURL}
    path: web
    helm:
      valuesObject:
        data:
          database: {{ .Values.database | quote }}
          encoded: {{ .Values.word | b64enc }}
          embedded: "jdbc:{{ .Values.word }}"
          lines: {{ .Values.lines | quote }}
          literal: "\${HOME}"
{{ end }}`,
    "web/Chart.yaml": CHART,
    "web/values.yaml": "data: {image: one}",
    "web/templates/a.yaml": "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: web}\ndata: {{ toJson .Values.data }}",
  });
  const lines = 'dummy: "a"\n  # dummy-b\n';
  const helm = {
    values: `database: "${DATABASE}"\nstage: production\nteam: blue\nlines: ${JSON.stringify(lines)}`,
    parameters: [{ name: "word", value: "hunter" }],
  };
  const metadata = { namespace: "argocd", name: "root" };
  const spec = { project: "default", source: { repoURL, path: "root", helm }, destination: { server: LOCAL } };
  await create(t.client, APPLICATIONS, metadata, { spec });
  const data = { database: DATABASE, encoded: btoa("hunter"), embedded: "jdbc:hunter", lines, literal: "${HOME}" };
  await create(t.client, CONFIG_MAPS, { namespace: "team-blue", name: "web" }, { data: { ...data, image: "one" } });

  const child = (await t.bootstrap("argocd")).find(({ spec }) => spec.convertedFrom?.name === "web-blue")!;
  assert.equal(child.spec.render.targetNamespace, "team-blue");
  assert.equal(child.spec.convertedFrom!.blockers, undefined);
  assert.match(await t.plan({ "web/values.yaml": "data: {image: two}" }), /team-blue[^]*\+ +image: two/);

  // Running `convoy bootstrap` again updates the Secret that stores the entry point's values, and the child Release
  // renders with the new value.
  const body = { spec: { source: { helm: { parameters: [{ name: "word", value: "hunter-2" }] } } } };
  await t.client.patch<KubeObject>(APPLICATIONS, metadata, { type: "merge", body });
  await t.convoy(`bootstrap --from argocd --cluster prod --git ${repoURL} --no-wait`);
  await t.system.until(child.metadata.name, (release) => hasCondition(release, "InSync", "False"), "the difference");
});

Deno.test("the variables and patches of Flux's entry point are used, but not shown", async () => {
  await using t = await startTool("flux-system", [KUSTOMIZATIONS, FLUX_SOURCES]);
  const metadata = { namespace: "flux-system", name: "flux-system" };
  const manifest = (image: string) =>
    `apiVersion: v1\nkind: ConfigMap\nmetadata: {name: web, namespace: team-blue}\ndata: {a: "\${DB}", image: ${image}}`;
  await t.system.repository.commit({ "prod/web.yaml": manifest("one") });
  await create(t.client, FLUX_SOURCES, metadata, { spec: { url: t.system.repository.url, ref: { branch: "main" } } });
  const patch = JSON.stringify([{ op: "add", path: "/data/b", value: "dummy: #1" }]);
  await create(t.client, KUSTOMIZATIONS, metadata, {
    spec: {
      path: "./prod",
      prune: true,
      sourceRef: { kind: "GitRepository", name: "flux-system" },
      postBuild: { substitute: { DB: DATABASE } },
      patches: [{ target: { kind: "ConfigMap" }, patch }],
    },
  });
  const data = { a: DATABASE, b: "dummy: #1", image: "one" };
  await create(t.client, CONFIG_MAPS, { namespace: "team-blue", name: "web" }, { data });
  await t.bootstrap("flux");
  assert.match(await t.plan({ "prod/web.yaml": manifest("two") }), /\+ +image: two/);
});
