/** The checks for the rules that the controllers enforce on a target cluster. @module */
import assert from "node:assert/strict";
import {
  API_VERSION,
  CLUSTERS,
  CONFIG_MAPS,
  GIT_REPOSITORIES,
  GRANTS,
  NAMESPACES,
  RELEASE_INVENTORIES,
  RELEASE_SETS,
  RELEASES,
  type ReleaseSet,
  SECRETS,
} from "../../../../shared/api/mod.ts";
import { ignoreNotFound } from "../../../../shared/kube/client/mod.ts";
import { annotated, helmHook } from "../../../support/release/hooks.ts";
import { TestRepository } from "../../../support/sources/repository.ts";
import { configMap, namespace } from "../../../harness/manifests.ts";
import { runConvoy } from "../../../harness/run_convoy.ts";
import { condition } from "../../../harness/system.ts";
import { until } from "../aggregated/host.ts";
import { apply, bind, CLUSTER_ROLES, object, type Rule, type Team, type World } from "./world.ts";

const DENIED = "Applied=False NotGranted";
const SUCCEEDED = "RolloutSucceeded=True";
const CONFIG_MAP_RULES = [{ apiGroups: [""], resources: ["configmaps"], verbs: ["*"] }];
const secret = (name: string, namespace: string) => configMap(name, {}, namespace).replace("ConfigMap", "Secret");
const chart = (path: string, template: string) => ({
  [`${path}/Chart.yaml`]: "apiVersion: v2\nname: c\nversion: 1.0.0\n",
  [`${path}/templates/a.yaml`]: template,
});

/** Adds a team with a Grant. By default its ServiceAccount may do everything, so that only the Grant limits it. */
async function addGrantedTeam(world: World, { rules = "cluster-admin" as string | object[], grant = {} } = {}) {
  const team = await world.addTeam();
  await bind(world.target, team.deployer, rules);
  await team.grant(grant);
  return team;
}

function expectSet(team: Team, check: (status: NonNullable<ReleaseSet["status"]>) => void): Promise<boolean> {
  return until("the set's status", async () => {
    check((await team.world.hub.get<ReleaseSet>(RELEASE_SETS, { namespace: team.name, name: "web" })).status!);
    return true;
  });
}

export const GRANT_RULES: Record<string, Rule> = {
  async References(world) {
    const team = await world.addTeam();
    const { platform } = team;
    await bind(world.target, team.deployer, "cluster-admin");
    await team.addRepository(platform, "shared");
    await team.git.commit({ "web/a.yaml": configMap("a", { v: "1" }, team.app) });
    const source = { namespace: platform, git: { repository: "shared", path: "web" } };
    const describe = async (name: string) => {
      const warnings: string[] = [];
      const spec = team.spec("web", { cluster: { namespace: platform, name }, source });
      await world.hub.create(RELEASES, object(RELEASES, team.name, name, { spec }), {
        onWarning: (w) => warnings.push(w),
      });
      const { message } = condition(await team.expect(name, DENIED), "Applied")!;
      return [message, ...warnings].map((text) => text.replaceAll(name, "NAME"));
    };
    const existing = await describe("prod");
    assert.deepEqual(existing, await describe("missing"));
    assert.match(
      existing.join("\n"),
      /^No Grant allows .* Cluster .*\nNo Grant .* Cluster .*\nNo Grant .* GitRepository/,
    );

    // A Grant counts only in the namespace of the Cluster.
    const spec = { namespaces: [team.name], clusters: { selector: {} }, targetNamespaces: ["*"] };
    await apply(world.hub, GRANTS, team.name, "forged", { spec });
    await team.grant();
    await team.expect("prod", DENIED, /to use GitRepository/);
    assert.equal(await team.read("a"), undefined);
    await team.grant({ sources: [{ kind: "GitRepository", name: "shared" }] });
    await team.expect("prod", SUCCEEDED);
    await team.expect("prod", "InSync=True");
    await team.expect("missing", DENIED);

    // The team cannot read the source, but must learn that a sync fetched nothing.
    await team.addRepository(platform, "shared", { suspend: true });
    const { code, err } = await team.runConvoy("sync", "prod", "--wait");
    assert.deepEqual([code, /it is suspended/.test(err)], [1, true], err);
    await team.grant();
    await team.expect("prod", DENIED, /to use GitRepository/);
    await assert.rejects(
      world.hub.get(RELEASES, { namespace: team.name, name: "prod" }, { subresource: "source" }),
      /No Grant/,
    );
    await world.hub.delete(RELEASES, { namespace: team.name, name: "prod" });
    await team.expect("prod", DENIED, /^Cannot delete 1 object/);
  },

  async Identity(world) {
    const team = await addGrantedTeam(world, { rules: CONFIG_MAP_RULES });
    await team.git.commit({ "ok/a.yaml": configMap("a", {}, team.app), "key/a.yaml": secret("a", team.app) });
    await team.addRelease("key");
    await team.addRelease("ops", { serviceAccountName: "ops" });
    await team.addRelease("system", { serviceAccountName: "deployer", render: { targetNamespace: "kube-system" } });
    await team.addRelease("ok", { serviceAccountName: "deployer" });
    await team.expect("key", "Applied=False ApplyFailed", new RegExp(team.deployer));
    await team.expect("ops", DENIED, /serviceAccountName "ops" \(its spec.serviceAccounts: deployer\)/);
    await team.expect("system", DENIED, /targetNamespace "kube-system"/);
    await team.expect("ok", SUCCEEDED);
  },

  async Scope(world) {
    const team = await addGrantedTeam(world);
    const { app, other, name } = team;
    const inside = configMap("inside", {}, app);
    const crd = `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: things.${name}.example.com}
spec: {group: ${name}.example.com, scope: Namespaced, names: {kind: Thing, plural: things}, versions: []}`;
    await team.git.commit({
      "object/a.yaml": `${inside}---\n${configMap("outside", {}, other)}`,
      "hook/a.yaml": `${inside}---\n${annotated(configMap("outside", {}, other), helmHook("pre-install"))}`,
      "role/a.yaml": JSON.stringify(object(CLUSTER_ROLES, "", name)),
      "namespace/a.yaml": namespace(`${other}-2`),
      "mutation/a.yaml": configMap("outside", {}, app),
      "create/a.yaml": configMap("created", {}, `${app}-2`),
      ...chart("crds", inside),
      "crds/crds/a.yaml": crd,
    });
    const mutations = [{ name: "move", target: { kind: "ConfigMap" }, mergePatch: { metadata: { namespace: other } } }];
    const grant = { targetNamespaces: [app, `${app}-*`] };
    await team.grant(grant);
    for (const release of ["object", "hook", "role", "namespace", "crds"]) await team.addRelease(release);
    await team.addRelease("mutation", { mutations });
    await team.addRelease("create", { createNamespace: {}, render: { targetNamespace: `${app}-2` } });
    for (const release of ["object", "hook"]) await team.expect(release, DENIED, /does not allow namespace ".*-other"/);
    await team.expect("role", DENIED, /cluster-scoped kind ClusterRole.rbac.authorization.k8s.io/);
    await team.expect("mutation", "Applied=False");
    await team.expect("create", "Applied=False", /does not allow the cluster-scoped kind Namespace/);
    await team.expect("crds", "Applied=False", /does not allow the cluster-scoped kind CustomResourceDefinition/);
    assert.deepEqual([await team.read("inside"), await team.read("outside", other)], [undefined, undefined]);

    await team.grant({ ...grant, clusterScopedKinds: [{ kind: "Namespace" }, { group: "*", kind: "ClusterRole" }] });
    for (const release of ["role", "create"]) await team.expect(release, SUCCEEDED);
    await team.expect("namespace", DENIED, /does not allow namespace ".*-other-2"/);
    assert.equal(await ignoreNotFound(world.target.get(NAMESPACES, { name: `${other}-2` })), undefined);
  },

  async Reads(world) {
    const team = await addGrantedTeam(world, { rules: CONFIG_MAP_RULES });
    const { app, other } = team;
    const value = "hunter2";
    await apply(world.target, CONFIG_MAPS, other, "private", { data: { value } });
    // The owner label puts the Secret into the observer's watch, which uses the Cluster's credentials.
    const metadata = { name: "private", namespace: app, labels: { "convoy.kumodo.io/release-uid": "another" } };
    await apply(world.target, SECRETS, app, "private", { metadata, stringData: { value } });
    const lookup = (args: string) =>
      configMap("a", { found: "FOUND" }, app).replace('"FOUND"', `{{ lookup "v1" ${args} | toJson | quote }}`);
    await team.git.commit({
      ...chart("secret", lookup(`"Secret" "${app}" "private"`)),
      ...chart("other", lookup(`"ConfigMap" "${other}" "private"`)),
      ...chart("all", lookup('"ConfigMap" "" ""')),
      "health/a.yaml": secret("private", app),
      "ok/a.yaml": configMap("ok", { v: "1" }, app),
    });
    for (const name of ["secret", "other", "all", "ok"]) await team.addRelease(name);
    await team.addRelease("health", {
      healthRules: [{ kind: "Secret", degraded: `object.data.value == "${btoa(value)}"` }],
    });
    await team.expect("secret", "Applied=False RenderFailed", new RegExp(team.deployer));
    await team.expect("other", "Applied=False RenderFailed", /does not allow namespace/);
    await team.expect("all", "Applied=False RenderFailed", /does not allow all namespaces/);
    await team.expect("health", "Applied=False ApplyFailed");
    await team.expect("health", "Healthy=Unknown");
    const inventory = await world.hub.get(RELEASE_INVENTORIES, { namespace: team.name, name: "health" });
    assert.doesNotMatch(JSON.stringify(inventory), /Degraded/);

    await team.expect("ok", "InSync=True");
    await apply(world.target, CONFIG_MAPS, app, "ok", { data: { v: value } });
    await team.expect("ok", "InSync=False");
    const { code, out, err } = await team.runConvoy("diff", "ok");
    assert.equal(code, 1, err);
    assert.match(out, new RegExp(value), "the team's ServiceAccount may read its own ConfigMap");
    const denied = await team.runConvoy("diff", "health", "--from", "live", "--revision", "latest");
    assert.equal(denied.code, 2, denied.out);
    assert.doesNotMatch(denied.out + denied.err, new RegExp(`${value}|${btoa(value)}`));
    assert.match((await runConvoy(world.kubeconfig, "diff", "ok", "-n", team.name)).out, new RegExp(value));
  },

  async "Source URLs"(world) {
    const team = await addGrantedTeam(world);
    const approved = await TestRepository.create(world.plane.dir);
    await team.git.commit({ "web/a.yaml": configMap("a", { from: "team" }, team.app) });
    await approved.commit({ "web/a.yaml": configMap("a", { from: "approved" }, team.app) });
    await team.grant({ sourceURLs: [approved.url, `${approved.url}/*`] });
    await team.addRelease("web");
    await team.expect("web", DENIED, /does not allow the URL of GitRepository/);
    await team.addRepository(team.name, "apps", { url: approved.url });
    await team.expect("web", SUCCEEDED);

    // Fetching from elsewhere and then restoring the URL without another fetch must not deploy that artifact.
    await team.addRepository(team.name, "apps", { url: `${approved.url}/../${team.git.name}` });
    await team.expect("web", DENIED);
    const head = await team.git.head();
    const key = { namespace: team.name, name: "apps" };
    await until("the fetch", async () => JSON.stringify(await world.hub.get(GIT_REPOSITORIES, key)).includes(head));
    await team.addRepository(team.name, "apps", { url: approved.url, suspend: true });
    await team.addRelease("web", { interval: "9m" });
    await team.expect("web", "Applied=Unknown", /to fetch, which is suspended/);
    await team.expectData("a", { from: "approved" });
  },

  async Revocation(world) {
    const team = await addGrantedTeam(world);
    const { app, other } = team;
    await team.grant({ targetNamespaces: [app, other] });
    await team.git.commit({ "web/a.yaml": configMap("a", { v: "1" }, app), "web/b.yaml": configMap("b", {}, other) });
    await team.addRelease("web", { drift: { mode: "Correct" } });
    await team.expect("web", SUCCEEDED);

    await team.grant();
    await team.expect("web", DENIED, /Cannot apply ConfigMap .*-other\/b/);
    await team.git.commit({ "web/b.yaml": null });
    await team.expect("web", "RolloutSucceeded=Unknown", /cannot be deleted: Grant .* does not allow namespace/);

    await team.revoke();
    await team.expect("web", DENIED, /No Grant/);
    for (const type of ["InSync", "Healthy"]) await team.expect("web", `${type}=Unknown`, /No Grant/);
    await apply(world.target, CONFIG_MAPS, app, "a", { data: { v: "edited" } });
    await world.hub.delete(RELEASES, { namespace: team.name, name: "web" });
    await team.expect("web", DENIED, /^Cannot delete 2 objects: No Grant.*Orphan/);
    assert.deepEqual([(await team.read("a"))?.data, !await team.read("b", other)], [{ v: "edited" }, false]);

    // The Release no longer keeps the platform from deleting its Cluster.
    const cluster = { namespace: team.platform, name: "prod" };
    await world.hub.delete(CLUSTERS, cluster);
    await until("the Cluster's deletion", async () => !await ignoreNotFound(world.hub.get(CLUSTERS, cluster)));
  },

  async ReleaseSets(world) {
    const grant = { sources: [{ kind: "GitRepository", name: "shared" }] };
    const team = await addGrantedTeam(world, { grant });
    const { platform, app } = team;
    await team.addCluster(platform, { name: "hidden" });
    await team.addRepository(platform, "shared");
    await team.git.commit({ "web/a.yaml": configMap("a", { v: "1" }, app) });
    await apply(await team.addUser("edit"), RELEASE_SETS, team.name, "web", {
      spec: {
        clusters: { namespace: platform, selector: {} },
        template: { spec: { source: { namespace: platform, git: { repository: "shared", path: "web" } } } },
        onUnmatch: "Delete",
        maxDelete: "100%",
        deletionDelay: "1s",
      },
    });
    await team.expect("web-prod", SUCCEEDED);
    await expectSet(team, ({ clusters }) => assert.deepEqual([clusters?.total, clusters?.succeeded], [1, 1]));
    await team.git.commit({ "web/a.yaml": configMap("a", { v: "2" }, app) });
    await team.expectData("a", { v: "2" });
    await until(
      "a copy for each commit, which a rollback needs",
      async () => (await world.hub.list(GIT_REPOSITORIES, { namespace: platform })).items.length === 3,
    );
    await team.git.commit({ "web/b.yaml": configMap("b", {}, team.other) });
    await team.expect("web-prod", DENIED, /does not allow namespace/);

    await team.revoke();
    await expectSet(team, ({ problems, unmatched, conditions }) => {
      assert.deepEqual([problems?.map((p) => `${p.cluster} ${p.reason}`), unmatched], [["prod NotGranted"], undefined]);
      assert.notEqual(conditions?.find((c) => c.type === "RolloutSucceeded")?.status, "True");
    });
    assert.equal((await team.expect("web-prod", DENIED, /No Grant/)).metadata.deletionTimestamp, undefined);

    await team.grant(grant);
    await world.hub.delete(RELEASE_SETS, { namespace: team.name, name: "web" });
    await world.hub.delete(RELEASES, { namespace: team.name, name: "web-prod" });
    await until(
      "the cleanup of all copies",
      async () => (await world.hub.list(GIT_REPOSITORIES, { namespace: platform })).items.length === 1,
    );
  },

  async Isolation(world) {
    const team = await world.addTeam();
    const rival = await world.addTeam(team.platform);
    const { platform, app } = team;
    const grant = {
      sources: [{ kind: "GitRepository", name: "shared" }],
      serviceAccounts: undefined,
      targetNamespaces: [app],
    };
    await team.addRepository(platform, "shared");
    await team.git.commit({
      ...chart("broken", '{{ fail "broken" }}'),
      "web/a.yaml": configMap("a", { v: "1" }, app),
      "web/b.yaml": configMap("b", {}, app),
      "thief/a.yaml": configMap("a", { v: "stolen" }, app),
    });
    const source = (path: string) => ({ namespace: platform, git: { repository: "shared", path } });
    for (const each of [team, rival]) await each.grant(grant);
    await rival.addRelease("broken", { source: source("broken") });
    await rival.expect("broken", "Applied=False RenderFailed");
    await team.addRelease("web", { source: source("web"), clusterWave: 1 });
    await team.expect("web", SUCCEEDED);
    await team.git.commit({ "web/b.yaml": null });
    await until("the prune", async () => !await team.read("b"));
    await rival.addRelease("web", { source: source("thief") });
    await rival.expect("web", "Applied=False OwnershipConflict");
    await team.expectData("a", { v: "1" });
  },

  async "Own namespace"(world) {
    const team = await world.addTeam();
    const { name, app } = team;
    const cluster = { name: "prod" };
    await team.addCluster(name, { spec: { requireGrant: true } });
    await bind(world.target, team.deployer, CONFIG_MAP_RULES);
    await team.git.commit({ "web/a.yaml": configMap("a", {}, app), "key/a.yaml": secret("a", app) });
    for (const release of ["web", "key"]) await team.addRelease(release, { cluster });
    await team.expect("web", DENIED, /No Grant/);
    const serviceAccounts = [{ namespace: app, name: "deployer" }];
    const spec = { namespaces: [name], clusters: { selector: {} }, targetNamespaces: [app], serviceAccounts };
    await apply(world.hub, GRANTS, name, "own", { spec });
    await team.expect("web", SUCCEEDED);
    await team.expect("key", "Applied=False ApplyFailed", new RegExp(team.deployer));
  },

  async "Kubeconfig as"(world) {
    const team = await world.addTeam();
    const { name, app } = team;
    const as = `${name}-user`;
    await bind(world.target, as, CONFIG_MAP_RULES);
    await bind(world.target, team.deployer, "cluster-admin");
    await team.addCluster(name, { as });
    await team.git.commit({ "web/a.yaml": configMap("a", {}, app) });
    await team.addRelease("web", {
      cluster: { name: "prod" },
      serviceAccountName: "deployer",
      render: { targetNamespace: app },
    });
    await team.expect("web", "Applied=False ApplyFailed", /acts as ".*-user", which may not impersonate/);
    assert.equal(await team.read("a"), undefined);
    await bind(world.target, as, [{ apiGroups: [""], resources: ["serviceaccounts"], verbs: ["impersonate"] }], app);
    await world.hub.raw({ method: "POST", path: `/apis/${API_VERSION}/namespaces/${name}/releases/web/sync` });
    await team.expect("web", SUCCEEDED);
  },
};
