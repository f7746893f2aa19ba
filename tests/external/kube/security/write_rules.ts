/** The checks for the rules that the API server enforces on a write. @module */
import assert from "node:assert/strict";
import {
  CLUSTERS,
  EVENTS,
  GIT_REPOSITORIES,
  GROUP,
  HELM_REGISTRIES,
  IN_CLUSTER_APPROVED_BY,
  NOTIFICATIONS,
  PLANS,
  type Release,
  RELEASE_SETS,
  RELEASES,
  type ReleaseSet,
} from "../../../../shared/api/mod.ts";
import type { KubeClient, KubeObject, Resource } from "../../../../shared/kube/client/mod.ts";
import { buildPlan } from "../../../support/apiserver/plans.ts";
import { targetResource } from "../../../harness/system.ts";
import { until } from "../aggregated/host.ts";
import { apply, bind, object, type Rule, type Team } from "./world.ts";

/** Writes Convoy's objects, but has no subresource and cannot read Secrets. */
const WRITER = [{
  apiGroups: [GROUP],
  resources: ["releases", "releasesets", "clusters", "gitrepositories", "helmregistries", "notifications"],
  verbs: ["get", "create", "update", "patch"],
}];
const FORGED = { by: "alice", at: "2020-01-01T00:00:00Z" };
const REQUESTS = {
  pin: { revision: "v1", ...FORGED },
  mutations: [{ name: "m", target: { kind: "Pod" }, mergePatch: {}, ...FORGED }],
  lifecycle: { action: "Restart", id: "1", ...FORGED },
};
const APPROVALS = { step: { revision: "r", step: 1, ...FORGED }, deletion: { id: "d", ...FORGED } };
const setSpec = (fields: object = {}, template: object = {}) => ({
  clusters: { names: ["none"] },
  template: { spec: { source: { git: { repository: "apps" } }, ...template } },
  ...fields,
});

function patch<T extends KubeObject>(user: KubeClient, resource: Resource, team: Team, spec: object, dryRun = false) {
  return user.patch<T>(resource, { namespace: team.name, name: "web" }, { type: "merge", body: { spec } }, { dryRun });
}

/** Returns every way to add fields to the spec of the object `web`, or to create an object with them. */
async function listRoutes(user: KubeClient, resource: Resource, team: Team, spec: object) {
  const key = { namespace: team.name, name: "web" };
  const read = () => user.get<KubeObject & { spec: object }>(resource, key);
  const merged = { spec: { ...(await read()).spec, ...spec } };
  const operations = Object.entries(spec).map(([field, value]) => ({ op: "add", path: `/spec/${field}`, value }));
  // A controller may write the object between the read and the update.
  const update = async (): Promise<unknown> =>
    user.update(resource, { ...await read(), ...merged })
      .catch((error) => error.code === 409 ? update() : Promise.reject(error));
  return [
    () => patch(user, resource, team, spec),
    () => user.patch(resource, key, { type: "json", body: operations }),
    () => apply(user, resource, team.name, "web", merged),
    update,
    () => user.create(resource, object(resource, team.name, "new", merged)),
  ];
}

export const WRITE_RULES: Record<string, Rule> = {
  async Secrets(world) {
    const team = await world.addTeam();
    const writer = await team.addUser(WRITER, `${team.name}-writer`);
    const from = (name: string) => [{ kind: "Secret", name }];
    const renders = (name: string) => [
      { substitute: { variablesFrom: from(name) } },
      { helm: { valuesFrom: from(name) } },
      { decryption: { secretRef: { name } } },
    ];
    const cases = (name: string): [Resource, object][] => [
      ...renders(name).flatMap((render): [Resource, object][] => [
        [RELEASES, team.spec("web", { render })],
        [RELEASE_SETS, setSpec({}, { render })],
        [RELEASE_SETS, setSpec({ overrides: [{ spec: { render } }] })],
      ]),
      [CLUSTERS, { kubeconfigSecretRef: { name } }],
      [GIT_REPOSITORIES, { url: "https://git.example.com/a", secretRef: { name } }],
      [HELM_REGISTRIES, { url: "https://charts.example.com", secretRef: { name } }],
      [NOTIFICATIONS, { type: "Slack", secretRef: { name } }],
    ];
    const create = ([resource, spec]: [Resource, object]) =>
      writer.create(resource, object(resource, team.name, "new", { spec }), { dryRun: true });
    const rule = { apiGroups: [""], resources: ["secrets"], resourceNames: ["own"], verbs: ["get"] };
    await bind(world.hub, `${team.name}-writer`, [rule], team.name);
    const denied = { code: 403, message: /uses Secret "prod": User .* cannot get resource "secrets"/ };
    for (const each of cases("prod")) await assert.rejects(create(each), denied);
    for (const each of cases("own")) await create(each);
    await assert.rejects(create([RELEASE_SETS, setSpec({ overrides: [{ configMap: { name: "c" } }] })]), /any Secret/);
    await create([RELEASE_SETS, setSpec({ overrides: [{ configMap: { name: "c", as: "HelmValues" } }] })]);

    // Another user's reference cannot be redirected.
    await team.addRelease("web", { render: renders("prod")[0] });
    const redirects = [{ source: { git: { path: "mine" } } }, { healthRules: [{ kind: "Secret", healthy: "true" }] }];
    for (const spec of redirects) await assert.rejects(patch(writer, RELEASES, team, spec), denied);
    await patch(writer, RELEASES, team, { suspend: true });
    const commitStatus = { source: { name: "apps" }, repository: "team/apps" };
    const notification = { type: "GitHub", secretRef: { name: "prod" }, commitStatus, suspend: true };
    await apply(world.hub, NOTIFICATIONS, team.name, "web", { spec: notification });
    for (const spec of [{ type: "GitLab" }, { commitStatus: { apiURL: "https://git.example.com" } }]) {
      await assert.rejects(patch(writer, NOTIFICATIONS, team, spec), denied);
    }
    await patch(writer, NOTIFICATIONS, team, { groupWait: "1m" });
    await team.addRepository(team.name, "web", { secretRef: { name: "prod" }, suspend: true });
    await assert.rejects(patch(writer, GIT_REPOSITORIES, team, { url: "https://git.example.com/a" }), denied);
  },

  async Requests(world) {
    const team = await world.addTeam();
    const writer = await team.addUser(WRITER, `${team.name}-writer`);
    await team.addRelease("web");
    await apply(world.hub, RELEASE_SETS, team.name, "web", { spec: setSpec() });
    const cases: (readonly [Resource, object, string])[] = [
      ...Object.entries(REQUESTS).map(([field, value]) => [RELEASES, { [field]: value }, `releases/${field}`] as const),
      ...Object.entries(APPROVALS).map(([key, value]) =>
        [RELEASE_SETS, { approvals: { [key]: value } }, "releasesets/approve"] as const
      ),
    ];
    for (const [resource, spec, subresource] of cases) {
      for (const write of await listRoutes(writer, resource, team, spec)) {
        await assert.rejects(write(), { code: 403, message: new RegExp(`cannot \\w+ resource "${subresource}"`) });
      }
    }
    const stale = await writer.get(RELEASES, { namespace: team.name, name: "web" });
    await patch(world.hub, RELEASES, team, REQUESTS);
    // An outdated copy lacks the pin, but its writer must get a conflict and retry.
    await assert.rejects(writer.update(RELEASES, stale), { code: 409 });
    for (const field of ["pin", "mutations"]) {
      await assert.rejects(patch(writer, RELEASES, team, { [field]: null }), /cannot delete resource/);
    }
    await patch(writer, RELEASES, team, { interval: "1h" });
  },

  async Attribution(world) {
    const team = await world.addTeam();
    const editor = await team.addUser("edit");
    const start = Date.now() - 1000;
    const expectAuthor = (request: { by?: string | undefined; at?: string | undefined } | undefined) =>
      assert.deepEqual([request?.by, Date.parse(request?.at ?? "") >= start], [`${team.name}-edit`, true]);
    const applyRelease = (user: KubeClient, spec: object) =>
      apply<Release>(user, RELEASES, team.name, "web", { spec: team.spec("web", spec) });
    await applyRelease(editor, {});
    await patch(editor, RELEASES, team, { pin: { revision: "dry-run" } }, true);
    const { spec, metadata } = await applyRelease(editor, REQUESTS);
    [spec.pin, spec.mutations?.[0], spec.lifecycle].forEach(expectAuthor);
    // Repeating a request, or changing only its author, changes nothing.
    await applyRelease(world.hub, REQUESTS);
    const forged = await patch<Release>(world.hub, RELEASES, team, { pin: { by: "bob" } });
    assert.deepEqual([forged.spec, forged.metadata.generation], [spec, metadata.generation]);
    await patch(editor, RELEASES, team, { pin: null });
    await applyRelease(editor, { pin: { revision: "v2" } });
    assert.equal((await applyRelease(editor, {})).spec.pin, undefined);
    await until("the events", async () => {
      const events = JSON.stringify(await world.hub.list(EVENTS, { namespace: team.name }));
      assert.doesNotMatch(events, /dry-run|alice/);
      return ["pinned the Release to v1", "set mutation m", "requested Restart", "unpinned"]
        .every((text) => events.includes(`${team.name}-edit ${text}`));
    });
    const set = await apply<ReleaseSet>(editor, RELEASE_SETS, team.name, "web", {
      spec: setSpec({ approvals: APPROVALS }),
    });
    [set.spec.approvals?.step, set.spec.approvals?.deletion].forEach(expectAuthor);
  },

  async Freezes(world) {
    const team = await world.addTeam();
    const editor = await team.addUser("edit");
    const spec = team.spec("web", { freezeOverride: { id: "1", reason: "hotfix" } });
    const write = (user: KubeClient) => apply<Release>(user, RELEASES, team.name, "web", { spec });
    await assert.rejects(write(editor), { code: 403, message: /cannot use resource "clusters\/freeze-override"/ });
    assert.equal((await write(world.hub)).spec.freezeOverride?.reason, "hotfix");
  },

  async "In-cluster"(world) {
    const team = await world.addTeam();
    const name = `${team.name}-owner`;
    const owner = world.as(name);
    await bind(world.hub, name, "cluster-admin", team.name);
    await team.addCluster(team.name, { name: "web", spec: { suspend: true } });
    const denied = { code: 403, message: /cannot use resource "clusters\/in-cluster" .* at the cluster scope/ };
    const inCluster = { kubeconfigSecretRef: null, inCluster: true, requireGrant: true };
    for (const write of await listRoutes(owner, CLUSTERS, team, { inCluster: true })) {
      await assert.rejects(write(), denied);
    }
    await assert.rejects(patch(owner, CLUSTERS, team, inCluster), denied);

    const trusted = `${team.name}-trusted`;
    await team.addUser("edit", trusted);
    await bind(world.hub, trusted, [{ apiGroups: [GROUP], resources: ["clusters/in-cluster"], verbs: ["use"] }]);
    await patch(world.as(trusted), CLUSTERS, team, inCluster);
    await assert.rejects(patch(owner, CLUSTERS, team, { requireGrant: false }), denied);
    const body = { metadata: { annotations: { [IN_CLUSTER_APPROVED_BY]: "alice" } }, spec: { qps: 5 } };
    const { metadata } = await owner.patch(CLUSTERS, { namespace: team.name, name: "web" }, { type: "merge", body });
    assert.equal(metadata.annotations?.[IN_CLUSTER_APPROVED_BY], trusted);
  },

  async Plans(world) {
    const team = await world.addTeam();
    // A failing chart of another check looks up all ConfigMaps, so a plan that edits one would be incomplete.
    const accounts = targetResource("", "v1", "serviceaccounts", "ServiceAccount");
    const key = { namespace: team.app, name: "web" };
    const manifest = (version: string) => ({
      "web/a.yaml": JSON.stringify(object(accounts, team.app, "web", { metadata: { ...key, labels: { version } } })),
    });
    await team.git.commit(manifest("old"));
    await team.grant({ serviceAccounts: undefined });
    await team.addRelease("web");
    await team.expect("web", "RolloutSucceeded=True");
    await team.git.commitToBranch("fix", manifest("new"));
    const { code, out, err } = await team.runConvoy("plan", "--ref", "fix");
    assert.equal(code, 1, out + err);
    assert.match(out, /^\+ +version: new/m);

    const user = await team.addUser(
      [{ apiGroups: [GROUP], resources: ["plans"], verbs: ["create"] }],
      `${team.name}-ci`,
    );
    await user.create(PLANS, buildPlan("forged", { requester: { username: `${team.name}-edit` } }, team.name));
    const forged = await team.runConvoy("plan", "plan/forged");
    assert.match(forged.out, /^Incomplete/);
    assert.doesNotMatch(forged.out, /version/);
    assert.equal((await world.target.get(accounts, key)).metadata.labels?.["version"], "old");
  },
};
