/**
 * Checks that Convoy reports no drift for objects that Argo CD deployed with client-side apply, even if they have Argo
 * CD's own label. Switching the application to Convoy changes none of them.
 */
import assert from "node:assert/strict";
import { getField } from "../../../shared/base/json_fields/mod.ts";
import { DEPLOYMENTS } from "../../harness/system.ts";
import { type DeployedByTool, testDeployed } from "../../support/following/deployed_by_tool.ts";
import { FLUX_REPOSITORY, fluxChart } from "../../support/following/repositories.ts";
import type { Files, Followed } from "../../support/following/root.ts";
import { application, documents, REPO_URL } from "../../support/import/argocd.ts";
import { kustomization } from "../../support/import/flux_repository.ts";

const ARGO = "argocd-controller";
/** A container's security context with an unknown field. Only a Pod's security context has `fsGroup`. */
const UNKNOWN = { securityContext: { fsGroup: 1 } };
const DROPPED = { securityContext: {} };

function deployment(name: string, image: string, container: object = {}, metadata: object = {}): object {
  const containers = [{ name: "main", image, ...container }];
  const template = { metadata: { labels: { app: name } }, spec: { containers } };
  const spec = { selector: { matchLabels: { app: name } }, template };
  return { apiVersion: "apps/v1", kind: "Deployment", metadata: { namespace: "default", name, ...metadata }, spec };
}

function app(name: string, ...syncOptions: string[]): object {
  const destination = { name: "in-cluster", namespace: "default" };
  return application(name, { path: name }, { destination, syncPolicy: { automated: {}, syncOptions } });
}

function inArgo(objects: object[], files: Files): Followed {
  return { tool: "ArgoCD", url: REPO_URL, objects, files };
}

function folder(name: string, image: string, container?: object, metadata?: object): Files {
  return { [`${name}/all.yaml`]: documents(deployment(name, image, container, metadata)) };
}

function untilImage(tool: DeployedByTool, name: string, image: string): Promise<void> {
  const read = async (): Promise<string> => JSON.stringify((await tool.get(DEPLOYMENTS, name).catch(() => {}))?.spec);
  return tool.fleet.until(async () => `${await read()}`, new RegExp(`"${image}"`));
}

async function checkDropped(tool: DeployedByTool, release: string, next: Files): Promise<void> {
  await tool.expectMatch(release);
  await tool.until(release, "InSync", /drops the unknown field ".*fsGroup" of Deployment default\/web/);
  await tool.expectTakeover(release, [[DEPLOYMENTS, "web"]]);
  await tool.root.push(next);
  await untilImage(tool, "web", "web:2");
  await untilImage(tool, "added", "added:1");
  await tool.until(release, "Applied", /^Applied/);
  await tool.until(release, "InSync", /^InSync/);
  assert.match(await tool.fleet.output(`status ${release}`), /unknown field ".*fsGroup"/);
}

const NEXT = documents(deployment("web", "web:2", UNKNOWN), deployment("added", "added:1", UNKNOWN));
const option = (value: string): object => ({ annotations: { "argocd.argoproj.io/sync-options": value } });

testDeployed(
  "an Application drops an unknown field with a warning, unless it is applied server-side",
  inArgo([app("web"), app("strict", "ServerSideApply=true"), app("marked")], {
    ...folder("web", "web:1", UNKNOWN),
    ...folder("strict", "strict:1", UNKNOWN),
    ...folder("marked", "marked:1", UNKNOWN, option("ServerSideApply=true")),
  }),
  async (tool) => {
    await tool.cluster.create(DEPLOYMENTS, deployment("web", "web:1", DROPPED) as never, { fieldManager: ARGO });
    await checkDropped(tool, "web.c1", { "web/all.yaml": NEXT });
    for (const name of ["strict", "marked"]) await tool.until(`${name}.c1`, "InSync", /^ManifestRejected: .*fsGroup/);
  },
);

const SERVER_SIDE = { targetNamespace: "kube-system", upgrade: { serverSideApply: "enabled" } };

testDeployed("a HelmRelease drops an unknown field with a warning, and a Kustomization does not", {
  ...FLUX_REPOSITORY,
  files: {
    "clusters/prod/flux-system.yaml": FLUX_REPOSITORY.files["clusters/prod/flux-system.yaml"],
    "clusters/prod/web.yaml": fluxChart("web", "1"),
    "clusters/prod/strict.yaml": fluxChart("strict", "1", SERVER_SIDE),
    "clusters/prod/plain.yaml": documents(kustomization("plain")),
    "charts/app/Chart.yaml": "{apiVersion: v2, name: app, version: 1.0.0}",
    "charts/app/templates/all.yaml": documents(deployment("web", "web:1", UNKNOWN)).replace(
      '"default"',
      '"{{ .Release.Namespace }}"',
    ),
    ...folder("plain", "plain:1", UNKNOWN),
  },
}, async (tool) => {
  const options = { fieldManager: "helm-controller" };
  await tool.cluster.create(DEPLOYMENTS, deployment("web", "web:1", DROPPED) as never, options);
  for (const name of ["strict.default", "plain"]) {
    await tool.until(`${name}.c1`, "InSync", /^ManifestRejected: .*fsGroup/);
  }
  await checkDropped(tool, "web.default.c1", {
    "charts/app/templates/all.yaml": NEXT,
    "clusters/prod/strict.yaml": undefined,
  });
});

const LABEL = "example.com/app";
const SETTINGS = {
  apiVersion: "v1",
  kind: "ConfigMap",
  metadata: { namespace: "argocd", name: "argocd-cm" },
  data: { "application.resourceTrackingMethod": "annotation+label", "application.instanceLabelKey": LABEL },
};

testDeployed(
  "the label in application.instanceLabelKey is tracking metadata",
  inArgo([app("web"), SETTINGS], folder("web", "web:1")),
  async (tool) => {
    const deploy = (labels: object): Promise<void> =>
      tool.deploy(ARGO, DEPLOYMENTS, deployment("web", "web:1", {}, { labels }));
    for (const labels of [{ [LABEL]: "other" }, { [LABEL]: "web", team: "web" }]) {
      await deploy(labels);
      await tool.fleet.run(5);
      await tool.until("web.c1", "InSync", /^Drifted/);
    }
    await deploy({ [LABEL]: "web" });
    await tool.expectTakeover("web.c1", [[DEPLOYMENTS, "web"]], /^example\.com\/app$/);
    assert.equal(getField(await tool.get(DEPLOYMENTS, "web"), "metadata", "labels", LABEL), undefined);
    await tool.root.push(folder("web", "web:2"));
    await untilImage(tool, "web", "web:2");
  },
);

const MANAGED_BY = "app.kubernetes.io/managed-by";

testDeployed(
  "Kustomize's managedByLabel is a valid label, and matches that of another Kustomize version",
  inArgo([app("web")], {
    ...folder("web", "web:1"),
    "web/kustomization.yaml": "{resources: [all.yaml], buildMetadata: [managedByLabel]}",
  }),
  async (tool) => {
    const deploy = (manager: string): Promise<void> =>
      tool.deploy(ARGO, DEPLOYMENTS, deployment("web", "web:1", {}, { labels: { [MANAGED_BY]: manager } }));
    await deploy("terraform");
    await tool.fleet.run(5);
    await tool.until("web.c1", "InSync", /^Drifted/);
    await deploy("kustomize-v5.4.3");
    await tool.expectTakeover("web.c1", [[DEPLOYMENTS, "web"]], /\/managed-by$/);
    await tool.root.push(folder("web", "web:2"));
    await untilImage(tool, "web", "web:2");
    assert.match((await tool.get(DEPLOYMENTS, "web")).metadata.labels![MANAGED_BY]!, /^kustomize-v5\.\d+\.\d+$/);
  },
);
