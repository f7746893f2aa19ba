/** The checks for Releases that apply Convoy's own objects. @module */
import assert from "node:assert/strict";
import {
  CLUSTERS,
  CONFIG_MAPS,
  GRANTS,
  GROUP,
  HUB_CLUSTER,
  NAMESPACES,
  RELEASE_SET,
  RELEASE_SETS,
  RELEASES,
  SECRETS,
} from "../../../../shared/api/mod.ts";
import type { KubeObject } from "../../../../shared/kube/client/mod.ts";
import { runConvoy } from "../../../harness/run_convoy.ts";
import { apply, bind, object, type Rule, type Team } from "./world.ts";

const toYaml = (...objects: KubeObject[]): string => objects.map((each) => JSON.stringify(each)).join("\n---\n");

/** Runs `convoy bootstrap` for the directory `hub`. It reuses the team's source, which polls every second. */
async function bootstrap(team: Team, ...args: string[]): Promise<void> {
  const flags = ["--git", team.git.url, "--branch", "main", "--path", "hub", "-n", team.name, "--no-wait"];
  const { code, err } = await runConvoy(team.world.kubeconfig, "bootstrap", ...flags, ...args);
  assert.equal(code, 0, err);
}

export const HUB_RULES: Record<string, Rule> = {
  async "Hub identity"(world) {
    const team = await world.addTeam();
    const { name } = team;
    const rule = { apiGroups: [GROUP], resources: ["releases", "releasesets"], verbs: ["get", "create", "patch"] };
    const writer = await team.addUser([rule], `${name}-writer`);
    const editor = await team.addUser("edit");
    const spec = team.spec("web", { hub: {}, suspend: true });
    const denied = { code: 403, message: /cannot impersonate/ };
    await assert.rejects(apply(writer, RELEASES, name, "web", { spec }), denied);
    await apply(editor, RELEASES, name, "web", { spec });
    const patch = (body: object) => writer.patch(RELEASES, { namespace: name, name: "web" }, { type: "merge", body });
    await assert.rejects(patch({ spec: { source: { git: { path: "mine" } } } }), denied);
    await assert.rejects(patch({ spec: { hub: { scope: "Fleet" } } }), denied);
    await assert.rejects(patch({ metadata: { labels: { [RELEASE_SET]: "web" } } }), /cannot have spec.hub/);
    await patch({ spec: { interval: "1h" } });
    const set = { clusters: { names: ["none"] }, template: { spec: { source: { git: { repository: "apps" } } } } };
    const overridden = { spec: { ...set, overrides: [{ spec: { hub: {} } }] } };
    await assert.rejects(apply(writer, RELEASE_SETS, name, "web", overridden), /hub: cannot be set by a ReleaseSet/);

    await team.git.commit({ "hub/a.yaml": toYaml(object(CONFIG_MAPS, team.platform, "a")) });
    await bootstrap(team);
    await team.expect("fleet", "Applied=False ApplyFailed", /convoy-gitops" cannot \w+ resource "configmaps"/);
    await team.git.commit({ "hub/a.yaml": toYaml(object(CLUSTERS, name, "a", { spec: { inCluster: true } })) });
    await team.expect("fleet", "Applied=False ApplyFailed", /cannot use resource "clusters\/in-cluster"/);
  },

  async "Hub scope"(world) {
    const team = await world.addTeam();
    const { name, app } = team;
    await team.grant();
    await bind(world.target, team.deployer, "admin", app);
    await team.git.commit({ "hub/a.yaml": toYaml(object(CONFIG_MAPS, name, "a")) });
    await bootstrap(team);
    await team.expect("fleet", "Applied=True");
    const child = (spec: object) => object(RELEASES, name, "child", { spec: team.spec("child", spec) });
    await team.git.commit({
      "child/a.yaml": toYaml(object(CONFIG_MAPS, app, "child")),
      "mixed/a.yaml": toYaml(object(CONFIG_MAPS, app, "mixed"), child({})),
    });
    await team.addRelease("mixed", { hub: {} });
    for (const type of ["RolloutSucceeded", "Healthy", "InSync"]) await team.expect("mixed", `${type}=True`);
    assert(await team.read("mixed") && await team.read("child"));
    await team.git.commit({ "mixed/a.yaml": toYaml(child({ serviceAccountName: "other" })) });
    await team.expect("mixed", "Applied=False NotGranted", /another spec.serviceAccountName/);
    await team.git.commit({ "mixed/a.yaml": toYaml(child({ cluster: { name: "other" } })) });
    await team.expect("mixed", "Applied=False NotGranted", /another spec.cluster/);
  },

  async "Hub ownership"(world) {
    const team = await world.addTeam();
    const { name } = team;
    const key = { namespace: name, name: "theirs" };
    const theirs = await apply(world.hub, SECRETS, name, key.name, { stringData: { a: "1" } });
    await team.git.commit({ "hub/a.yaml": toYaml(object(SECRETS, name, key.name, { stringData: { a: "2" } })) });
    await bootstrap(team);
    await team.expect("fleet", "Applied=False ApplyFailed", /did not create it/);
    await team.git.commit({ "hub/a.yaml": toYaml(object(CONFIG_MAPS, name, "a")) });
    await team.expect("fleet", "RolloutSucceeded=True");
    assert.deepEqual(await world.hub.get(SECRETS, key), theirs);
  },

  async "Hub deletion"(world) {
    const team = await world.addTeam();
    const { name, app, platform } = team;
    const tenant = `${name}-tenant`;
    const grant = { namespaces: [tenant], clusters: { names: ["prod"] }, targetNamespaces: [app] };
    const shared = { namespaces: [tenant], sources: [{ kind: "GitRepository", name: "apps" }] };
    const source = { namespace: name, git: { repository: "apps", path: "web" } };
    await team.git.commit({
      "web/a.yaml": toYaml(object(CONFIG_MAPS, app, "web")),
      "hub/grants.yaml": toYaml(
        object(GRANTS, platform, tenant, { spec: grant }),
        object(GRANTS, name, tenant, { spec: shared }),
      ),
      "hub/tenant.yaml": toYaml(
        object(NAMESPACES, "", tenant),
        object(RELEASES, tenant, "web", { spec: team.spec("web", { source }) }),
        object(RELEASES, tenant, "paused", {
          spec: { cluster: { name: HUB_CLUSTER }, source, hub: {}, suspend: true },
        }),
      ),
    });
    await bootstrap(team, "--all-namespaces");
    await team.expect("fleet", "Healthy=True", /5 objects/);
    await team.git.commit({ "hub/tenant.yaml": null });
    await team.expect("fleet", "Applied=False PruneBlocked", /would delete \d objects in the hub/);
    assert(await team.read("web"));
  },
};
