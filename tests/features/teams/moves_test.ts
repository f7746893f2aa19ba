/** A move in one commit deletes nothing, whatever is wrong with the new application that receives the object. */
import assert from "node:assert/strict";
import { CLUSTERS, CONFIG_MAPS } from "../../../shared/api/mod.ts";
import { mapLimit } from "../../../shared/base/runtime/mod.ts";
import { ignoreNotFound } from "../../../shared/kube/client/mod.ts";
import { inGit, type SimulatedFleet, testFleet } from "../../harness/simulated_fleet.ts";
import { BROKEN, type Files, installRoot, manifest } from "../reporting/commit_cases.ts";
import { object, pipeline } from "./shop.ts";

const IN_CART = { render: { targetNamespace: "cart-${{ cluster.name }}" } };
const set = (name: string, spec: object = {}, fields: object = {}): Files => {
  const { spec: base } = JSON.parse(pipeline(name, {}, { ...IN_CART, ...spec })[`hub/${name}.yaml`]!);
  return manifest("ReleaseSet", name, { ...base, variables: {}, ...fields });
};
const FILES = { ...set("cart"), "cart/app.yaml": object("app"), "cart/old.yaml": object("old") };
const REMOVAL = { "cart/old.yaml": undefined };
const REPORTS = { ...set("reports"), "reports/old.yaml": object("old", "2") };

/** Returns the version and the UID of the object on each cluster. */
async function read(fleet: SimulatedFleet): Promise<string> {
  const found = await mapLimit(
    Object.entries(fleet.platform.clusters),
    ([name, { client }]) => ignoreNotFound(client.get(CONFIG_MAPS, { namespace: `cart-${name}`, name: "old" })),
  );
  return found.map((one) => one ? `${one.metadata.labels!["version"]} ${one.metadata.uid}` : "-").join();
}

const NO_REPOSITORY = set("reports", { source: { git: { repository: "aps", path: "reports" } } });

const MISTAKES: Record<string, Files> = {
  "lacks its folder": { "reports/old.yaml": undefined },
  "has an empty file": { "reports/old.yaml": "" },
  "has a syntax error in its manifest": { "hub/reports.yaml": BROKEN },
  "has a mistyped kind": { "hub/reports.yaml": set("reports")["hub/reports.yaml"]!.replace("ReleaseSet", "ReleseSet") },
  "has a mistyped GitRepository": NO_REPOSITORY,
  "has mistyped Clusters": set("reports", {}, { clusters: { names: ["cl", "cz"] }, strategy: {} }),
  "has a selector that matches no Cluster": set("reports", {}, {
    clusters: { selector: { matchLabels: { evn: "prod" } } },
    strategy: {},
  }),
  "has a wrong expression": set("reports", { render: { targetNamespace: "cart-${{ cluster.nme }}" } }),
};

async function checkMove(fleet: SimulatedFleet, ...commits: Files[]): Promise<void> {
  await installRoot(fleet);
  const before = await read(fleet);
  for (const commit of commits) {
    await fleet.commit(commit);
    await fleet.run(30);
  }
  assert.equal(await read(fleet), before);
  await fleet.commit(REPORTS);
  await fleet.until(() => read(fleet), /^2 .*,2 /);
  assert.equal(await read(fleet), before.replace(/1 /g, "2 "));
}

for (const [title, mistake] of Object.entries(MISTAKES)) {
  testFleet(
    `an object that moves in one commit is kept if the new set of plain manifests ${title}`,
    FILES,
    (fleet) => checkMove(fleet, { ...REMOVAL, ...REPORTS, ...mistake }),
  );
}

testFleet(
  "an object that moves in two commits is kept for a broken set whose namespace has the cluster's name",
  FILES,
  (fleet) => checkMove(fleet, { ...REPORTS, ...NO_REPOSITORY }, REMOVAL),
);

testFleet("sets of plain manifests that an earlier commit has broken hold no deletion", FILES, async (fleet) => {
  await installRoot(fleet);
  await fleet.commit({
    ...NO_REPOSITORY,
    ...set("lost"),
    ...set("pay"),
    "pay/bad.yaml": BROKEN,
    ...set("empty"),
    "empty/app.yaml": "",
    ...set("wrong", { render: { targetNamespace: "${{ cluster.nme }}" } }),
  });
  await fleet.commit(REMOVAL);
  await fleet.until(() => read(fleet), /^-,-$/);
});

testFleet(
  "an object that moves to a Release with a mistyped Cluster is kept until that Cluster exists",
  FILES,
  async (fleet) => {
    await installRoot(fleet);
    const before = await read(fleet);
    const spec = { ...inGit("reports"), cluster: { name: "cl" }, render: { targetNamespace: "cart-c1" } };
    await fleet.commit({ ...REMOVAL, ...REPORTS, ...manifest("Release", "reports", spec) });
    await fleet.run(30);
    assert.equal(await read(fleet), before);
    assert.match(
      await fleet.output("status cart-c1"),
      /Release default.reports .it names a Cluster that does not exist/,
    );
    await fleet.apply(CLUSTERS, "cl", { spec: { kubeconfigSecretRef: { name: "none" } } });
    await fleet.until(() => read(fleet), /^-,-$/);
  },
);

testFleet("a set that has no Cluster yet holds no deletion from a folder that it shares", FILES, async (fleet) => {
  await installRoot(fleet);
  await fleet.commit(set("later", inGit("cart"), { clusters: { names: ["c9"] }, strategy: {} }));
  await fleet.commit(REMOVAL);
  await fleet.until(() => read(fleet), /^-,-$/);
});
