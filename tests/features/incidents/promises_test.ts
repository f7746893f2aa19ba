/**
 * Compares the effects that Convoy predicts for an action, as in `convoy rollback --dry-run`, with what then happens on
 * the cluster. Also checks who may see the prediction.
 */
import assert from "node:assert/strict";
import { API_VERSION, CONFIG_MAPS, RELEASES } from "../../../shared/api/mod.ts";
import type { ActionPreview } from "../../../shared/api/preview/mod.ts";
import { inProcessTransport } from "../../../apiserver/generic/mod.ts";
import { createKubeClient, type KubeObject } from "../../../shared/kube/client/mod.ts";
import { inGit, type SimulatedFleet, testFleet, versioned } from "../../harness/simulated_fleet.ts";
import { targetResource } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";
import { checkPromises, convoy } from "../../support/actions/promises.ts";

Deno.test("a dry run promises what the cluster then does", async (t) => {
  await using system = await startVirtualSystem();
  await checkPromises(t, system, async (name, { command }) => {
    const line = command.replace("NAME", name);
    const promise = await convoy(system, `${line} --dry-run`);
    await convoy(system, line);
    return promise;
  });
});

const FILES = { "web/web.yaml": versioned("web", "1"), "db/db.yaml": versioned("db", "1") };

async function deployTwice(fleet: SimulatedFleet): Promise<void> {
  await fleet.applyRelease("web", "c1", { ...inGit("web"), clusterWave: 1 });
  await fleet.applyRelease("db", "c1", inGit("db"));
  await fleet.expect({ web: "1 -", db: "1 -" }, 2);
  await fleet.commit({ "db/db.yaml": versioned("db", "2"), "db/added.yaml": versioned("added", "2") });
  await fleet.expect({ db: "2 -" }, 2);
}

testFleet("a pause and its end name the Releases of later cluster waves", FILES, async (fleet) => {
  await deployTwice(fleet);
  assert.doesNotMatch(await fleet.output("pause web") + await fleet.output("unpause web"), /warning|note/);
  assert.match(await fleet.output("pause db"), /these Releases start no new rollout.*: web$/m);
  await fleet.commit({ "web/web.yaml": versioned("web", "2") });
  await fleet.expect({ web: "1 -" }, 20);
  assert.match(await fleet.output("unpause db"), /these Releases wait for release "db".*: web$/m);
  await fleet.expect({ web: "2 -" });
});

testFleet("the end of a pause without a pending change reverts nothing, as its preview says", FILES, async (fleet) => {
  await deployTwice(fleet);
  await fleet.cli("pause", "web");
  const patch = { type: "merge", body: { data: { version: "edited" } } } as const;
  await fleet.platform.clusters["c1"]!.client.patch(CONFIG_MAPS, { namespace: "default", name: "web" }, patch);
  await fleet.until(() => fleet.describe(RELEASES, "web", "InSync"), /^Drifted/);
  assert.doesNotMatch(await fleet.output("unpause web --dry-run"), /applying reverts/);
  await fleet.cli("unpause", "web");
  await fleet.expect({ web: "edited -" }, 10);
});

testFleet("a preview says which deletions wait for a confirmation", FILES, async (fleet) => {
  await deployTwice(fleet);
  await fleet.applyRelease("db", "c1", { ...inGit("db"), maxPrune: 1 });
  assert.doesNotMatch(await fleet.output("rollback db --dry-run"), /exceed/);
  await fleet.applyRelease("db", "c1", { ...inGit("db"), maxPrune: 0 });
  assert.match(await fleet.output("rollback db --dry-run"), /the deletions of db exceed spec.maxPrune/);
  await fleet.cli("rollback", "db");
  await fleet.expect({ db: "1 -", added: "2 -" }, 10);
});

testFleet("a dry run does not promise to keep an object for a Release that cannot render", FILES, async (fleet) => {
  await deployTwice(fleet);
  await fleet.commit({ "web/broken.yaml": "{" });
  await fleet.until(() => fleet.describe(RELEASES, "web", "Applied"), /^RenderFailed/);
  await fleet.applyRelease("db", "c1", { ...inGit("db"), syncPolicy: "Manual" });
  await fleet.commit({ "db/added.yaml": undefined });
  await fleet.until(() => fleet.describe(RELEASES, "db", "Applied"), /^WaitingForSync/);
  assert.match(await fleet.output("sync db --dry-run"), /default\/added.*so they may be deleted/);
  await fleet.cli("sync", "db");
  await fleet.expect({ added: "- -" });
});

testFleet("a preview names only what its user may read", FILES, async (fleet) => {
  await deployTwice(fleet);
  const group = "rbac.authorization.k8s.io";
  const metadata = { namespace: "default", name: "on-call" };
  const create = (kind: string, fields: object): Promise<unknown> =>
    fleet.convoy.client.create(
      targetResource(group, "v1", `${kind.toLowerCase()}s`, kind),
      { apiVersion: `${group}/v1`, kind, metadata, ...fields } as KubeObject,
    );
  const rule = {
    apiGroups: [RELEASES.group],
    resources: ["releases", "releases/lifecycle", "releases/pin"],
    resourceNames: ["db"],
  };
  await create("Role", { rules: [{ ...rule, verbs: ["get", "create", "update", "patch"] }] });
  await create("RoleBinding", {
    roleRef: { apiGroup: group, kind: "Role", name: "on-call" },
    subjects: [{ apiGroup: group, kind: "User", name: "on-call" }],
  });
  await fleet.run(1);
  const { convoy: { server, client: admin }, platform: { clock } } = fleet;
  const client = createKubeClient(inProcessTransport(server.handler, { name: "on-call", groups: [] }), { clock });
  const ask = async (user: typeof client): Promise<string> => {
    const said: string[] = [];
    const path = `/apis/${API_VERSION}/namespaces/default/releases/db`;
    for (
      const request of [
        { method: "POST", path: `${path}/lifecycle`, body: { action: "Rollback" } },
        { method: "PATCH", path, body: { spec: { suspend: true } }, contentType: "application/merge-patch+json" },
      ] as const
    ) {
      const { preview } = await user.raw<{ preview: ActionPreview }>({
        ...request,
        path: `${request.path}?dryRun=All&preview=true`,
        onWarning: (text) => said.push(text),
      });
      said.push(`${preview.rollouts.length} diffs`);
    }
    return said.join("\n");
  };
  assert.match(await ask(admin), /default\/added\n1 diffs\n.*: web\n/);
  const limited = await ask(client);
  assert.match(limited, /are not shown, because you may not get releases\/diff/);
  assert.doesNotMatch(limited, /added|web|1 diffs|incomplete/);
});

for (const fault of ["fails", "hangs"]) {
  testFleet(`a rollback does not depend on a preview that ${fault}`, FILES, async (fleet) => {
    await deployTwice(fleet);
    // Only the next read of a Render fails or hangs. Pause the Release, so that this read comes from the rollback's
    // preview and not from the controller.
    await fleet.cli("pause", "db");
    const { storage } = fleet.convoy;
    const get = storage.get.bind(storage);
    storage.get = (key) => {
      if (!key.includes("/renders/")) return get(key);
      storage.get = get;
      return fault === "fails" ? Promise.reject(new Error("disk error")) : new Promise(() => {});
    };
    assert.match(await fleet.output("rollback db"), /Rollback was requested[^]*this preview is incomplete/);
    await fleet.cli("unpause", "db");
    await fleet.expect({ db: "1 -" });
  });
}
