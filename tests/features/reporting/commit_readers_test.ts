/** A commit status covers every Release that reads the branch, as its source or for values, through any GitRepository. */
import assert from "node:assert/strict";
import { GIT_REPOSITORIES, NOTIFICATIONS, RELEASE_SETS, RELEASES, SECRETS } from "../../../shared/api/mod.ts";
import { apiVersionOf, type Resource } from "../../../shared/kube/client/mod.ts";
import { configMap } from "../../harness/manifests.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { CONFIG_MAPS, NS } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";
import { eventually } from "../../support/base/mod.ts";
import { Receiver } from "../../support/notifier/receiver.ts";

const source = (repository: string) => ({ source: { git: { repository, path: "web" } } });
const values = (valuesRepository: string) => ({
  render: { helm: { valuesRepository, valuesFiles: ["$values/web/values.yaml"] } },
});

/** `twin` follows the same branch as `apps`, and `fixed` stays at the first commit. */
const READERS = {
  "values from the repository": { ...source("fixed"), ...values("apps") },
  "a second GitRepository of the branch": source("twin"),
  "values from a second GitRepository": { ...source("apps"), ...values("twin") },
};

for (const [title, spec] of Object.entries(READERS)) {
  for (const kind of [RELEASES, RELEASE_SETS]) {
    Deno.test(`the status of a commit includes a ${kind.kind} with ${title}`, async () => {
      await using receiver = new Receiver();
      await using system = await startVirtualSystem({ clusters: ["c1"], flags: { notificationHosts: receiver.url } });
      const apply = (resource: Resource, name: string, fields: object) =>
        system.apply(resource, {
          apiVersion: apiVersionOf(resource),
          kind: resource.kind,
          metadata: { namespace: NS, name },
          ...fields,
        });
      const results = (sha: string) =>
        receiver.requests.filter(({ path }) => path.endsWith(sha)).map(({ body }) => body.state)
          .join(" ").replace(/^pending ?/, "");
      const commits: string[] = [];
      const settle = async (sha: string) => {
        commits.push(sha);
        await eventually(() => results(sha), { timeout: 120_000, every: 200 });
      };
      const commit = await system.repository.commit({
        "api/map.yaml": configMap("api", {}, NS),
        "web/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
        "web/templates/map.yaml": configMap("web", { color: "{{ .Values.color }}" }, NS),
        "web/values.yaml": "color: red",
      });
      const { spec: address } = await system.addRepository();
      await apply(GIT_REPOSITORIES, "twin", { spec: { ...address, interval: "17s" } });
      await apply(GIT_REPOSITORIES, "fixed", { spec: { ...address, ref: { commit } } });
      await system.addRelease("api");
      await apply(kind, "web", {
        spec: kind === RELEASES
          ? { cluster: { name: "c1" }, ...spec }
          : { clusters: { selector: {} }, template: { spec } },
      });
      await apply(SECRETS, "github", { stringData: { token: "dummy" } });
      const commitStatus = { source: { name: "apps" }, repository: "team/apps", apiURL: receiver.url };
      await apply(NOTIFICATIONS, "github", { spec: { type: "GitHub", commitStatus, secretRef: { name: "github" } } });
      await settle(commit);
      await settle(await system.repository.commit({ "README.md": "Changes no Release" }));
      await settle(await system.repository.commit({ "web/values.yaml": "color: [" }));
      await settle(await system.repository.commit({ "web/values.yaml": "color: blue" }));
      assert.deepEqual(commits.map(results), ["success", "success", "failure", "success"]);
    });
  }
}

for (const flags of [[], ["--no-wait"]]) {
  Deno.test(`a commit that breaks a child of another source fails after convoy bootstrap ${flags}`, async () => {
    await using receiver = new Receiver();
    await using system = await startVirtualSystem({ clusters: ["c1"], flags: { notificationHosts: receiver.url } });
    const { repository, client } = system;
    const manifest = (kind: string, name: string, spec: object) => ({
      [`hub/${name}.yaml`]: JSON.stringify({ apiVersion: apiVersionOf(RELEASES), kind, metadata: { name }, spec }),
    });
    const cluster = { name: "c1" };
    const web = (color: string) =>
      manifest("Release", "web", { cluster, ...source("fixed"), render: { helm: { values: { color } } } });
    const convoy = async (...args: string[]) => {
      const { code, out, err } = await runConvoy(system.ready.kubeconfig!, ...args);
      assert.equal(code, 0, err);
      return out;
    };
    const readResult = (sha: string) =>
      eventually(
        () => receiver.requests.find(({ path, body }) => path.endsWith(sha) && body.state !== "pending")?.body.state,
        { timeout: 600_000, every: 500 },
      );
    const commit = await repository.commit({
      "api/map.yaml": configMap("api", {}, NS),
      "web/Chart.yaml": "{apiVersion: v2, name: web, version: 1.0.0}",
      "web/templates/map.yaml": configMap("web", { color: "{{ .Values.color }}" }, NS),
    });
    const commitStatus = { source: { name: "apps" }, repository: "team/apps", apiURL: receiver.url };
    const first = await repository.commit({
      ...manifest("GitRepository", "apps", { url: repository.url, ref: { branch: "main" } }),
      ...manifest("GitRepository", "fixed", { url: repository.url, ref: { commit } }),
      ...manifest("Notification", "github", { type: "GitHub", commitStatus, secretRef: { name: "github" } }),
      ...manifest("Release", "api", { cluster, source: { git: { repository: "apps", path: "api" } } }),
      ...web("red"),
      "hub/token.yaml": "{apiVersion: v1, kind: Secret, metadata: {name: github}, stringData: {token: dummy}}",
    });
    const bootstrap = ["bootstrap", "--git", repository.url, "--path", "hub", ...flags];
    await convoy(...bootstrap);
    assert.equal(await readResult(first), "success");
    assert.doesNotMatch(await convoy(...bootstrap), /created|configured/);
    // Only a bootstrap that waits can see the directory's GitRepository.
    const root = await system.untilRolledOut("fleet");
    assert.match(root.spec.source.git!.repository, flags.length > 0 ? /-\w{6}$/ : /^apps$/);
    assert.equal((await client.list(GIT_REPOSITORIES)).items.length, flags.length > 0 ? 3 : 2);

    await repository.commit({ "api/map.yaml": configMap("api", { a: "new" }, NS) });
    await convoy("sync", "fleet", "--wait");
    const target = await system.cluster().client();
    assert.deepEqual(Object(await target.get(CONFIG_MAPS, { namespace: NS, name: "api" })).data, { a: "new" });
    assert.equal(await readResult(await repository.commit(web('"'))), "failure");
  });
}
