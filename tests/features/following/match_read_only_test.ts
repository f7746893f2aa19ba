/**
 * Without permission for dry runs, Convoy estimates drift, using the schemas of custom kinds. Dry runs replace the
 * estimate once Convoy has write access.
 */
import assert from "node:assert/strict";
import { CLUSTERS, GIT_REPOSITORIES, RELEASES, SECRETS } from "../../../shared/api/mod.ts";
import { READ_ONLY } from "../../../shared/api/state/mod.ts";
import { Http1Agent } from "../../../shared/kube/client/http/http1.ts";
import { failure, type Resource, type Unstructured } from "../../../shared/kube/client/mod.ts";
import type { Tamper } from "../../harness/full_installation.ts";
import { patch } from "../../harness/platform/patch.ts";
import { type SimulatedFleet, startFleet } from "../../harness/simulated_fleet.ts";
import { CONFIG_MAPS, DEPLOYMENTS, targetResource } from "../../harness/system.ts";
import { DeployedByTool } from "../../support/following/deployed_by_tool.ts";
import { FLUX_REPOSITORY, fluxChart } from "../../support/following/repositories.ts";
import { FollowingRoot } from "../../support/following/root.ts";
import { app, IGNORES_STOP, SimulatedParents } from "../../support/following/simulated_parents.ts";
import { application, documents, REPO_URL } from "../../support/import/argocd.ts";

const CRDS = targetResource(
  "apiextensions.k8s.io",
  "v1",
  "customresourcedefinitions",
  "CustomResourceDefinition",
  false,
);
const ROUTES = targetResource("example.com", "v1", "routes", "Route");
/** A custom kind whose API group ends in `.k8s.io`, as in the Gateway API. Convoy must not treat it as built in. */
const LINKS = targetResource("example.networking.k8s.io", "v1", "links", "Link");

function definition({ group, plural, kind }: Resource, fields: object = {}): Unstructured {
  const port = {
    type: "object",
    required: ["port"],
    properties: { port: { type: "integer" }, protocol: { type: "string", default: "TCP" } },
  };
  const properties = {
    host: { type: "string" },
    policy: { type: "string", default: "Retain" },
    ports: {
      type: "array",
      items: port,
      "x-kubernetes-list-type": "map",
      "x-kubernetes-list-map-keys": ["port", "protocol"],
    },
    backends: { type: "array", items: port },
    ...fields,
  };
  const schema = { openAPIV3Schema: { type: "object", properties: { spec: { type: "object", properties } } } };
  return {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: CRDS.kind,
    metadata: { name: `${plural}.${group}`, annotations: { "api-approved.kubernetes.io": "unapproved, test" } },
    spec: {
      group,
      scope: "Namespaced",
      names: { plural, kind },
      versions: [{ name: "v1", served: true, storage: true, schema }],
    },
  };
}

function object({ group, kind }: Resource, name: string, fields: object = {}): Unstructured {
  const spec = { host: null, ports: [{ port: 80 }], backends: [{ port: 8080 }], ...fields };
  return { apiVersion: `${group}/v1`, kind, metadata: { namespace: "default", name }, spec };
}

function denyPatches(path: RegExp, isDenied: () => boolean = () => true): Tamper {
  return (transport, process) => ({
    ...transport,
    request: (request) =>
      request.method === "PATCH" && path.test(request.path) && isDenied()
        ? Promise.reject(failure(403, "Forbidden", `User "${process}" cannot patch resource "routes"`))
        : transport.request(request),
  });
}

Deno.test("an estimate has the defaults of a custom resource, and still shows what differs", async () => {
  await using stack = new AsyncDisposableStack();
  const fleet = await startFleet(stack, ["c1"], { tamper: denyPatches(/^\/apis\/example\./) });
  const { client } = fleet.platform.clusters["c1"]!;
  for (const kind of [ROUTES, LINKS]) await client.create(CRDS, definition(kind));
  await fleet.run(5);
  const deploy = (kind: Resource, name: string, fields?: object): Promise<unknown> =>
    client.create(kind, object(kind, name, fields), { fieldManager: "argocd-controller" });
  for (const name of ["web", "typo", "strict"]) await deploy(ROUTES, name);
  await deploy(LINKS, "web");
  await deploy(ROUTES, "changed", { policy: "Delete" });
  const files = {
    "web/all.yaml": documents(object(ROUTES, "web"), object(LINKS, "web")),
    "typo/all.yaml": documents(object(ROUTES, "typo", { hots: "a" })),
    "strict/all.yaml": documents(object(ROUTES, "strict", { hots: "a" })),
    "changed/all.yaml": documents(object(ROUTES, "changed")),
  };
  const objects = ["web", "typo", "strict", "changed"].map((name) =>
    application(name, { path: name }, {
      destination: { name: "in-cluster", namespace: "default" },
      syncPolicy: { automated: {}, syncOptions: name === "strict" ? ["ServerSideApply=true"] : [] },
    })
  );
  await fleet.commit(files);
  await fleet.apply(GIT_REPOSITORIES, "apps", { spec: { ...fleet.platform.sources.specs.git, interval: "5s" } });
  const tool = new DeployedByTool(await FollowingRoot.create(fleet, { tool: "ArgoCD", url: REPO_URL, objects, files }));

  await tool.until("web.c1", "InSync", /^InSync.*Estimated without a dry run for 2 objects/);
  await tool.until("typo.c1", "InSync", /^InSync.*drops the unknown field "spec.hots" of Route default\/typo/);
  for (const [name, field] of [["changed", "policy"], ["strict", "hots"]]) {
    await tool.until(`${name}.c1`, "InSync", /^Drifted/);
    assert.match(await fleet.output(`status ${name}.c1`), new RegExp(`manifest in /spec/${field}( \\(|$)`, "m"));
  }

  // An upgrade of the operator adds a default.
  const { spec } = definition(ROUTES, { weight: { type: "integer", default: 1 } });
  await client.patch(CRDS, { name: "routes.example.com" }, { type: "merge", body: { spec } });
  await fleet.run(5);
  await deploy(ROUTES, "added");
  await tool.root.push({ "web/added.yaml": documents(object(ROUTES, "added")) });
  await tool.until("web.c1", "InSync", /^InSync.*Estimated without a dry run for 3 objects/);
});

const ROLES = targetResource("rbac.authorization.k8s.io", "v1", "roles", "Role");
const SERVICES = targetResource("", "v1", "services", "Service");

/** Returns the objects of a chart that writes empty values instead of omitting the fields. */
function withEmptyValues(minReadySeconds: number): [Resource, object][] {
  const metadata = { namespace: "default", name: "cart" };
  const containers = [{ name: "main", image: "cart:1", imagePullPolicy: "" }];
  const template = { metadata: { labels: { app: "cart" } }, spec: { containers } };
  const spec = { minReadySeconds, selector: { matchLabels: { app: "cart" } }, template };
  return [
    [DEPLOYMENTS, { apiVersion: "apps/v1", kind: "Deployment", metadata, spec }],
    [ROLES, { apiVersion: `${ROLES.group}/v1`, kind: "Role", metadata, rules: [] }],
    [SERVICES, { apiVersion: "v1", kind: "Service", metadata, spec: { clusterIP: "", ports: [{ port: 80 }] } }],
  ];
}

/** kube-apiserver returns `rules: null` for a Role without rules. */
const returnNullRules: Tamper = (transport) => ({
  ...transport,
  async request(request) {
    const response = await transport.request(request);
    if (request.method !== "GET" || !request.path.endsWith("/roles/cart")) return response;
    const text = JSON.stringify({ ...JSON.parse(await response.text()), rules: null });
    return { ...response, text: () => Promise.resolve(text) };
  },
});

Deno.test("an estimate matches a chart's empty values, and the last line break that Flux omits", async () => {
  await using stack = new AsyncDisposableStack();
  const deny = denyPatches(/\/cart\?.*dryRun/);
  const tamper: Tamper = (transport, ...rest) => deny(returnNullRules(transport, ...rest), ...rest);
  const fleet = await startFleet(stack, ["c1"], { tamper });
  const files = {
    "clusters/prod/flux-system.yaml": FLUX_REPOSITORY.files["clusters/prod/flux-system.yaml"],
    "clusters/prod/cart.yaml": fluxChart("cart", "1"),
    "charts/app/Chart.yaml": "{apiVersion: v2, name: app, version: 1.0.0}",
    "charts/app/templates/all.yaml": documents(...withEmptyValues(0).map(([, one]) => one)),
    "charts/app/templates/map.yaml":
      "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: cart}\ndata:\n  last: |\n    one",
  };
  await fleet.commit(files);
  await fleet.apply(GIT_REPOSITORIES, "apps", { spec: { ...fleet.platform.sources.specs.git, interval: "5s" } });
  const tool = new DeployedByTool(await FollowingRoot.create(fleet, { ...FLUX_REPOSITORY, files }));
  const deploy = async (minReadySeconds: number, last: string): Promise<void> => {
    const map = {
      apiVersion: "v1",
      kind: "ConfigMap",
      metadata: { namespace: "default", name: "cart" },
      data: { last },
    };
    await tool.deploy("helm-controller", CONFIG_MAPS, map);
    for (const [resource, one] of withEmptyValues(minReadySeconds)) await tool.deploy("helm-controller", resource, one);
  };
  await deploy(0, "one");
  await tool.until("cart.default.c1", "InSync", /^InSync.*Estimated without a dry run for 4 objects/);
  await deploy(5, "two");
  await tool.until("cart.default.c1", "InSync", /^Drifted: 2 of 4 objects .*ConfigMap.*Deployment/);
});

/**
 * Makes Convoy follow the Argo CD Application `cart` without deploying it. Until `grant` is called, the cluster denies
 * dry-run patches of the application's ConfigMap.
 */
async function followWithoutPatch(stack: AsyncDisposableStack): Promise<{ argo: SimulatedParents; grant(): void }> {
  let isDenied = true;
  const path = /\/configmaps\/cart\?.*dryRun/;
  const fleet = await startFleet(stack, ["c1"], { tamper: denyPatches(path, () => isDenied) });
  // The CLI has its own connection to the cluster, so deny its dry-run patches too.
  stack.use(patch(Http1Agent.prototype, "request", (send) =>
    function (this: Http1Agent, request, ...rest) {
      if (isDenied && path.test(request.path)) {
        return Promise.reject(failure(403, "Forbidden", "cannot patch resource"));
      }
      return send.call(this, request, ...rest);
    }));
  const files = app("cart", "1");
  await fleet.commit(files);
  await fleet.apply(GIT_REPOSITORIES, "apps", { spec: { ...fleet.platform.sources.specs.git, interval: "5s" } });
  const argo = new SimulatedParents(fleet, files);
  await argo.start(IGNORES_STOP);
  await fleet.until(() => fleet.describe(RELEASES, "cart.c1", "InSync"), /^InSync.*Estimated/);
  return { argo, grant: () => void (isDenied = false) };
}

/**
 * Marks the Cluster as read-only, as `convoy cluster add CONTEXT --read-only` does. A `context` of null removes the
 * mark.
 */
async function annotate(fleet: SimulatedFleet, context: string | null): Promise<void> {
  const body = { metadata: { annotations: { [READ_ONLY]: context } } };
  await fleet.convoy.client.patch(CLUSTERS, { namespace: "default", name: "c1" }, { type: "merge", body });
}

Deno.test("a switch is possible as soon as the credentials may patch", async () => {
  await using stack = new AsyncDisposableStack();
  const { argo, grant } = await followWithoutPatch(stack);
  assert.match(await argo.run("switch cart.c1 --yes", 1), /may not patch its objects/);
  grant();
  assert.match(await argo.run("switch cart.c1 --yes"), /switched from Argo CD/);
});

Deno.test("a switch right after the grant of write access includes an application that needs a Secret", async () => {
  await using stack = new AsyncDisposableStack();
  let isDenied = true;
  const tamper: Tamper = (transport) => ({
    ...transport,
    request: (request) =>
      isDenied && request.path.includes("/secrets/login")
        ? Promise.reject(failure(403, "Forbidden", 'cannot get resource "secrets" in API group ""'))
        : transport.request(request),
  });
  const fleet = await startFleet(stack, ["c1"], { tamper });
  await annotate(fleet, "c1");
  const files = app("cart", "1", { ignoreDifferences: [{ kind: "Secret", jsonPointers: ["/data"] }] });
  await fleet.commit({
    ...files,
    "cart/1/Chart.yaml": "{apiVersion: v2, name: cart, version: 1.0.0}",
    "cart/1/templates/map.yaml": files["cart/1/map.yaml"],
    "cart/1/templates/login.yaml":
      '{apiVersion: v1, kind: Secret, metadata: {name: login}, stringData: {key: "{{ randAlphaNum 16 }}"}}',
  });
  await fleet.apply(GIT_REPOSITORIES, "apps", { spec: fleet.platform.sources.specs.git });
  const argo = new SimulatedParents(fleet, files);
  const metadata = { namespace: "default", name: "login" };
  await argo.cluster.create(SECRETS, { apiVersion: "v1", kind: "Secret", metadata, data: { key: btoa("hunter22") } });
  await argo.start(IGNORES_STOP);
  await fleet.until(() => fleet.describe(RELEASES, "cart.c1", "Applied"), /^SecretUnreadable/);
  isDenied = false;
  await annotate(fleet, null);
  const { clock } = fleet.platform;
  const grantedAt = clock.now();
  assert.match(await argo.run("switch c1 --dry-run"), /Switch from Argo CD to Convoy[^]*cart/);
  assert.ok(clock.now() - grantedAt < 10_000, "it does not wait for the next poll");
  assert.doesNotMatch(await argo.run("switch c1 --yes"), /read-only|Skipped/);
  assert.equal((await argo.listWriters())["cart"], "Convoy");
});

Deno.test("dry runs replace the estimates when a Cluster ceases to be read-only", async () => {
  await using stack = new AsyncDisposableStack();
  const { argo: { fleet }, grant } = await followWithoutPatch(stack);
  const compare = async (value: string | null): Promise<string> => {
    await annotate(fleet, value);
    await fleet.run(5);
    return await fleet.describe(RELEASES, "cart.c1", "InSync");
  };
  assert.match(await compare("c1"), /Estimated/);
  grant();
  assert.equal(await compare(null), "InSync: 1 object matches the render");
});
