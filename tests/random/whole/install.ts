/** Creates the clusters' prerequisites, the sources and the applications of a run. @module */
import {
  API_VERSION,
  CLUSTERS,
  GIT_REPOSITORIES,
  GRANTS,
  HELM_REGISTRIES,
  NAMESPACES,
  NOTIFICATIONS,
  OCI_REGISTRIES,
  RELEASE_SETS,
  RELEASES,
  SECRETS,
} from "../../../shared/api/mod.ts";
import type { KubeClient, Resource } from "../../../shared/kube/client/mod.ts";
import { applyInputs } from "./actions/changes.ts";
import { GRANT } from "./actions/fleet.ts";
import { installFollowing } from "./actions/follow.ts";
import { installRelay } from "./actions/relay.ts";
import { installShapeParents } from "./actions/shapes.ts";
import { buildListing, installPreviews } from "./install_previews.ts";
import type { App, Content } from "./model/app.ts";
import { STAGES } from "./model/cluster.ts";
import {
  ANNEX_SIDES,
  buildOwner,
  DEFINITIONS,
  SOURCE,
  TARGET_NAMESPACE,
  TWIN,
  WIDGET_DEFINITION,
  WIDGETS,
} from "./model/fixtures.ts";
import { listSteps } from "./model/steps.ts";
import { EDITOR, OUTSIDER, PROCESSES } from "../../harness/full_installation.ts";
import type { World } from "./world.ts";

const RBAC = "rbac.authorization.k8s.io";
const ROLE_BINDINGS: Resource = {
  group: RBAC,
  version: "v1",
  plural: "rolebindings",
  kind: "RoleBinding",
  namespaced: true,
};

export async function prepareCluster(world: World, client: KubeClient): Promise<void> {
  const options = { fieldManager: "user" };
  await client.apply(
    NAMESPACES,
    { apiVersion: "v1", kind: "Namespace", metadata: { name: TARGET_NAMESPACE } },
    options,
  );
  await client.apply(DEFINITIONS, WIDGET_DEFINITION, options);
  await world.platform.settle();
  while (!await client.list(WIDGETS, { namespace: TARGET_NAMESPACE }).catch(() => false)) {
    await world.platform.advance(250);
  }
}

export async function install(world: World): Promise<void> {
  const { apps, platform: { clusters, sources, receiver } } = world;
  const create = world.create.bind(world);
  const createSecret = (name: string, stringData: object, namespace = "default"): Promise<void> =>
    world.apply(SECRETS, { apiVersion: "v1", kind: "Secret", metadata: { namespace, name }, stringData });
  const initial = (app: App): Content => ({
    own: "v0",
    lib: "v0",
    ...app.has("sibling") && { setting: "v0" },
    hasExtra: true,
    directory: app.name,
    ...app.has("child") && { settings: app.currentSettings },
  });
  for (const app of apps) if (app.has("tagged")) world.pushImage(app);
  await world.publish(new Map(apps.map((app) => [app, initial(app)])), true);

  for (const [name, { kubeconfig }] of Object.entries(clusters)) {
    await createSecret(name, { kubeconfig });
    const metadata = { namespace: "default", name, labels: { stage: STAGES[name], id: name } };
    await world.apply(CLUSTERS, {
      apiVersion: API_VERSION,
      kind: "Cluster",
      metadata,
      spec: { kubeconfigSecretRef: { name } },
    });
  }
  await create(GIT_REPOSITORIES, SOURCE, {
    ...sources.specs.git,
    ...world.gitHost && { pullRequests: buildListing(world) },
  });
  if (world.has("twin")) await create(GIT_REPOSITORIES, TWIN, { ...sources.specs.git, ref: undefined });
  if (world.gitHost) {
    await createSecret("git-host", { token: "dummy" });
    await installPreviews(world);
  }
  if (apps.some((app) => app.has("chart"))) await create(HELM_REGISTRIES, SOURCE, sources.specs.chart);
  if (apps.some((app) => app.has("oci") || app.has("tagged"))) await create(OCI_REGISTRIES, SOURCE, sources.specs.oci);
  if (apps.some((app) => app.has("tenant"))) {
    await world.apply(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name: "team" } });
    await world.apply(GRANTS, GRANT);
  }
  await world.apply(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name: OUTSIDER } });
  await bindEditor(world, OUTSIDER, OUTSIDER);
  for (const namespace of new Set(apps.map((app) => app.namespace))) {
    await bindEditor(world, namespace, EDITOR);
    const url = `${receiver.url}/${namespace}`;
    const secretRef = { name: "receiver" };
    const events = ["Failed", "Degraded", "Drifted", "Succeeded", "ApprovalNeeded"];
    const commitStatus = { source: { namespace: "default", name: SOURCE }, repository: "shop/apps", apiURL: url };
    await createSecret(
      secretRef.name,
      { url, token: "dummy", signingKey: btoa("a dummy key with enough bytes") },
      namespace,
    );
    await create(NOTIFICATIONS, "webhook", { type: "Webhook", secretRef, events, groupWait: "2s" }, namespace);
    await create(NOTIFICATIONS, "commits", { type: "GitHub", secretRef, commitStatus }, namespace);
  }
  for (const app of apps) {
    await applyInputs(world, app);
    for (const check of listSteps(app).flatMap(({ check }) => check ?? [])) {
      await createSecret(`${app.name}-${check}`, { url: `${receiver.url}/checks/${app.name}/${check}` }, app.namespace);
    }
    if (!app.has("child")) {
      await world.apply(app.has("set") ? RELEASE_SETS : RELEASES, buildOwner(app, app.currentSettings));
    }
  }
  if (world.hasRoot) {
    const { url } = sources.specs.git as { url: string };
    const { code, err } = await world.cli([
      "bootstrap",
      "root",
      "--git",
      url,
      "--branch",
      "main",
      "--path",
      "hub",
      "--no-wait",
      ...world.has("relay") || world.has("shaped") ? ["--all-namespaces"] : [],
    ]);
    if (code !== 0) throw new Error(err);
  }
  for (const app of apps.filter((app) => app.has("sibling"))) {
    const { name, clusters: [cluster] } = app;
    const source = { git: { repository: SOURCE, path: `inputs/${name}` } };
    const target = app.has("generated") ? { cluster: { name: cluster } } : { cluster: { name: "convoy-hub" }, hub: {} };
    await create(RELEASES, `${name}-inputs`, { ...target, source });
  }
  for (const app of apps.filter((app) => app.has("annex"))) await installAnnex(world, app);
  for (const app of apps.filter((app) => app.has("relay"))) await installRelay(world, app);
  for (const app of apps.filter((app) => app.has("followed"))) await installFollowing(world, app);
  for (const app of apps.filter((app) => app.has("shaped"))) await installShapeParents(world, app);
  // A later cluster wave waits for a broken Release on purpose.
  for (const name of new Set(apps.flatMap((app) => app.has("neighbor") && !world.has("wave") ? app.clusters : []))) {
    const source = { git: { repository: SOURCE, path: "neighbor" } };
    await create(RELEASES, `neighbor-${name}`, { cluster: { name }, source, render: { targetNamespace: "elsewhere" } });
  }
  if (world.has("limited")) world.convoy.limitHosts();
  if (world.has("crowded")) world.convoy.workers = 1;
  world.updateSteps();
  for (const name of PROCESSES) world.convoy.startProcess(name);
}

async function installAnnex(world: World, { name, clusters }: App): Promise<void> {
  for (const side of ANNEX_SIDES) {
    await world.create(RELEASES, `${name}-${side}`, {
      cluster: { name: clusters[0] },
      source: { git: { repository: SOURCE, path: `annex/${name}/${side}` } },
      render: { targetNamespace: TARGET_NAMESPACE },
    });
  }
}

async function bindEditor(world: World, namespace: string, name: string): Promise<void> {
  await world.apply(ROLE_BINDINGS, {
    apiVersion: `${RBAC}/v1`,
    kind: "RoleBinding",
    metadata: { namespace, name },
    roleRef: { apiGroup: RBAC, kind: "ClusterRole", name: "edit" },
    subjects: [{ apiGroup: RBAC, kind: "User", name }],
  });
}
