/**
 * Tests the result that Convoy reports for a commit while Argo CD or Flux still deploys the applications. The cases are
 * a manifest that the cluster rejects, a removed application, and several GitRepositories for one branch.
 */
import assert from "node:assert/strict";
import { CONFIG_MAPS, GIT_REPOSITORIES, NOTIFICATIONS } from "../../../shared/api/mod.ts";
import { inGit, type SimulatedFleet } from "../../harness/simulated_fleet.ts";
import { ARGO_REPOSITORY } from "../../support/following/repositories.ts";
import { testFollowing } from "../../support/following/root.ts";
import { BROKEN, child, notes } from "../reporting/commit_cases.ts";
import { content, converted, deploy, testObserved } from "./observed_children.ts";

const SERVICES = { group: "", version: "v1", plural: "services", kind: "Service", namespaced: true };

function service(name: string, port: number): string {
  const metadata = { name, namespace: "default" };
  return JSON.stringify({ apiVersion: "v1", kind: "Service", metadata, spec: { ports: [{ port }] } });
}

function frozen(name: string, version: string, annotations: object = {}): string {
  const metadata = { name, namespace: "default", annotations };
  return JSON.stringify({ apiVersion: "v1", kind: "ConfigMap", metadata, immutable: true, data: { version } });
}

async function create({ platform }: SimulatedFleet, text: string): Promise<void> {
  const object = JSON.parse(text);
  const resource = object.kind === "Service" ? SERVICES : CONFIG_MAPS;
  await platform.clusters["c1"]!.client.apply(resource, object, { fieldManager: "argocd-controller" });
}

testObserved("a GitRepository that is behind another of its branch changes no result", {
  ...child("plain", inGit("plain")),
  ...content("plain", "1"),
}, async (shop, fleet) => {
  const spec = { ...fleet.platform.sources.specs.git, interval: "1h" };
  await fleet.apply(GIT_REPOSITORIES, "slow", { spec });
  const [added] = await shop.push({
    ...child("a", { source: { git: { repository: "slow", path: "a" } } }),
    ...content("a", "1"),
  });
  const [good] = await shop.push({ ...content("db", "2"), ...content("plain", "2") });
  const [broken] = await shop.push({ "web/app.yaml": BROKEN });
  await fleet.cli("sync", "a");
  await fleet.run(20);
  const read = async (): Promise<string[]> => {
    const results: string[] = [];
    for (const commit of [added, good, broken]) {
      results.push((await shop.run(`status --revision ${commit}`)).match(/^\S.*: \w+$/gm)!.sort().join());
    }
    return results;
  };
  const expected = ["a: Deployed", "db on c1: Observed,plain: Deployed", "web on c1: Failed"];
  assert.deepEqual(await read(), expected);
  await shop.push(notes("1"));
  assert.deepEqual(await read(), expected);
});

testObserved("a commit status does not wait for Releases that are ahead of its GitRepository", {
  ...child("plain", inGit("plain")),
  ...content("plain", "1"),
}, async (shop, fleet) => {
  const [commit] = await shop.push({ ...content("db", "2"), ...content("plain", "2") });
  await fleet.apply(GIT_REPOSITORIES, "slow", { spec: { ...fleet.platform.sources.specs.git, interval: "1h" } });
  await fleet.run(5);
  await shop.push({ ...content("db", "3"), ...content("plain", "3"), ...converted("api"), ...content("api", "1") });
  const { url, requests } = fleet.platform.receiver;
  const commitStatus = { source: { name: "slow" }, repository: "shop/slow", apiURL: url };
  await fleet.apply(NOTIFICATIONS, "slow", {
    spec: { type: "GitHub", commitStatus, secretRef: { name: "github" } },
  });
  const read = (): Promise<string> =>
    Promise.resolve(requests.findLast(({ path }) => path.includes("slow") && path.endsWith(commit!))?.text ?? "");
  await fleet.until(read, /"success"/);
});

testObserved("an application whose manifest the cluster rejects is failing", {}, async (shop, fleet) => {
  const force = { "argocd.argoproj.io/sync-options": "Force=true,Replace=true" };
  const objects = [service("web", 80), frozen("fixed", "1"), frozen("replaced", "1", force)];
  for (const text of objects) await create(fleet, text);
  await shop.push({ "web/service.yaml": objects[0], "db/fixed.yaml": objects[1], "db/replaced.yaml": objects[2] });
  await shop.push({ "db/replaced.yaml": frozen("replaced", "2", force) });
  assert.match(await shop.run("status db"), /^State: +Differing/m);

  const [port] = await shop.push({ "web/service.yaml": service("web", 98980) });
  const [immutable] = await shop.push({ "db/fixed.yaml": frozen("fixed", "2") });
  const [later] = await shop.push(content("web", "2"));
  await shop.expectStatus(port, "success");
  await shop.expectStatus(later, "success");
  fleet.convoy.killProcess("observer");
  fleet.convoy.startProcess("observer");
  await fleet.run(60);
  const cause = `Service default/web: .*98980.*\\s+.*rejected it since ${port!.slice(0, 7)}`;
  assert.match(await shop.run("status web"), new RegExp(`^State: +Failing.*\\nCause: +${cause}`, "m"));
  assert.match(await shop.run("status"), new RegExp(cause));
  assert.match(await shop.run(`status --revision ${port}`), new RegExp(`^web on c1: Failed\\n.*\\n +${cause}`, "m"));
  assert.match(await shop.run(`status --revision ${later}`), new RegExp(`^web on c1: Observed\\n.*\\n +${cause}`, "m"));
  assert.match(
    await shop.run(`status --revision ${immutable}`),
    /^db on c1: Failed\n.*\n.*default\/fixed: .*immutable/m,
  );

  await deploy(fleet, "web", "2");
  await shop.push({ "web/service.yaml": objects[0] });
  assert.match(await shop.run("status web"), /^State: +Ready/m);
  assert.match(await shop.run(`status --revision ${port}`), /^web on c1: Failed\n.*\n +The cluster rejected .*later/m);
  const replaced = await shop.run(`status --revision ${later}`);
  assert.match(replaced, /^web on c1: Observed\n.*\n +.*A later commit has changed/m);
  await shop.expectStatus(port, "success");
  const [added] = await shop.push({ "web/other.yaml": service("other", 98981) });
  assert.match(await shop.run(`status --revision ${added}`), /^web on c1: Failed\n.*\n.*default\/other: .*98981/m);
});

testFollowing("a root names a rejection, and an application that a commit removes", ARGO_REPOSITORY, async (root) => {
  const { fleet } = root;
  const removal = await root.push({ "root/tags/pay": undefined });
  await create(fleet, service("web", 80));
  const port = await root.push({ "charts/app/templates/service.yaml": service("web", 98980) });
  const status = await fleet.output("status c1");
  assert.match(status, new RegExp(`^cart +Failing +Service default/web: .*98980.* since ${port.slice(0, 7)}`, "m"));
  const report = await fleet.output(`status --revision ${removal}`);
  assert.match(report, /^Commit .*\n\npay.c1: Observed\n +The commit removes it.*Argo CD.*\n$/);
});
