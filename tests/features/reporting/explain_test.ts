/** `convoy status`, `tree` and `logs` lead from a failure to its cause. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { GROUP, SECRETS } from "../../../shared/api/mod.ts";
import { parseYaml } from "../../../shared/base/yaml/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { configMap, deployment, namespace } from "../../harness/manifests.ts";
import { type CommandResult, runConvoy } from "../../harness/run_convoy.ts";
import { DEPLOYMENTS, hasCondition, NS, startSystem, targetResource } from "../../harness/system.ts";

const HOOK = `apiVersion: batch/v1
kind: Job
metadata: {name: migrate, namespace: default, annotations: {convoy.kumodo.io/hook: PreApply}}
spec:
  template:
    spec: {restartPolicy: Never, containers: [{name: sql, image: "migrations:1"}]}
`;

Deno.test("status, tree and logs explain failures", async (t) => {
  await using system = await startSystem({ clusters: ["c1", "c2"] });
  const convoy = (line: string): Promise<CommandResult> => runConvoy(system.ready.kubeconfig!, ...line.split(" "));
  const untilOutput = (line: string, expected: RegExp): Promise<string> =>
    eventually(async () => {
      const { out } = await convoy(line);
      assert.match(out, expected);
      return out;
    }, { timeout: 60_000, every: 100 });
  await system.repository.commit({
    "apps/web/all.yaml": [namespace(), deployment("web", { replicas: 2 })].join("---\n"),
    "apps/db/all.yaml": [HOOK, configMap("db", {}, "default")].join("---\n"),
    "apps/api/all.yaml": deployment("api", { image: "api:broken", namespace: "default" }),
  });
  await system.addRepository();
  system.cluster().faults.set({ crash: [{ name: "migrate" }] });
  await system.addRelease("web", { path: "apps/web" });
  await system.addRelease("db", { path: "apps/db" });
  await system.addRelease("typo", { path: "apps/wbe" });
  for (const cluster of ["c1", "c2"]) {
    await system.addRelease(`api-${cluster}`, { cluster, path: "apps/api", spec: { timeout: "1s" } });
  }
  await system.untilRolledOut("web");
  await system.until("db", (r) => hasCondition(r, "Applied", "False", "HookFailed"), "the hook to fail");

  await t.step("the fleet's problems are grouped by cause", async () => {
    await system.addRepository({ url: `${system.repository.url}-gone` }, "gone");
    await untilOutput("status", /Failing: GitRepository gone/);
    const out = await untilOutput(
      "status",
      /Failing: 2 Releases on 2 clusters .*\n {2}api-c1, api-c2\n.*cannot pull image/,
    );
    assert.match(out, /Next: convoy status api-c1\n/);
    assert.match(out, /5 Releases in namespace "default": 4 failing, 1 ready\.$/);
    assert.deepEqual(JSON.parse((await convoy("status -A -o json")).out).releases, { Failing: 4, Ready: 1 });
    assert.match((await convoy("status -l a=b")).out, /^No Releases/);
  });

  await t.step("a Release shows its failing objects and the next command", async () => {
    const out = await untilOutput("status release/api-c1", /Deployment default\/api .*cannot pull image api:broken/);
    assert.match(out, /Next:\n {2}convoy tree api-c1\n {6}show each object/);
    assert.match(
      (await convoy("status db -n default")).out,
      /Job default\/migrate +PreApply +Failed[^]*logs db -n default/,
    );
    const { state, objects, next } = JSON.parse((await convoy("status web -o json")).out);
    assert.deepEqual([state, objects, next], ["Ready", [], []]);
  });

  await t.step("a mistyped path lists its parent directory, the closest name first", async () => {
    await untilOutput("status typo", /"apps\/" contains "web", "db", "api"/);
  });

  await t.step("get -o wide shows the message of the failing condition", async () => {
    assert.match((await convoy("get release api-c1 -o wide")).out, /Timed out after 1s: .*cannot pull image/);
    assert.match((await convoy("get release web -o wide")).out, /2 objects .* applied/);
  });

  await t.step("the tree shows hooks, waves and Pods", async () => {
    await untilOutput(
      "tree web",
      /Wave 0\n[^]*Deployment apps\/web +Healthy +InSync\n.*ReplicaSet web-.*\n.*Pod web-\S+ +Running/,
    );
    assert.match((await convoy("tree db")).out, /PreApply hooks\n.*Job default\/migrate +Failed.*\n.*Pod migrate-/);
    assert.equal(JSON.parse((await convoy("tree web -o json")).out).stages[0].title, "Wave 0");
  });

  await t.step("logs selects the failed hook, and takes kubectl's flags", async () => {
    const hook = await convoy("logs db");
    assert.match(hook.err, /^Job default\/migrate: .*BackoffLimitExceeded/);
    assert.match(hook.out, /^Starting migrations:1 .*\nError: simulated crash$/);
    assert.equal((await convoy("logs db job/migrate -c sql -p --tail 1 --since 1h")).out, "Error: simulated crash");
    assert.match((await convoy("logs web deploy/web -f --tail 1")).out, /^(\[pod\/web-\S+\/c\] Ready\n?){2}$/);
    assert.match((await convoy("logs web --max-pods 1")).err, /showing 1 of 2 Pods/);
    assert.match((await convoy("logs web -l app=web --tail 1")).out, /^(\[pod\/web-\S+\/c\] Ready\n?){2}$/);
    for (
      const [line, code, expected] of [
        ["logs api-c1", 1, /cannot pull image[^]*is waiting to start/],
        ["logs web -p", 1, /previous terminated container/],
        ["logs typo", 1, /has no workloads or hooks/],
        ["logs web -l app=api", 1, /No Pod of Release "web" matches "app=api"/],
        ["logs web -c nope", 2, /the Pods have c$/],
        ["logs web deploy/api", 2, /use deployment\/web/],
        ["logs web --since 5", 2, /--since takes a duration/],
      ] as const
    ) {
      const result = await convoy(line);
      assert.match(result.err, expected);
      assert.equal(result.code, code, line);
    }
  });

  await t.step("requested states are not failures, and a changed spec does not stay stale", async () => {
    for (
      const [spec, expected] of [
        [{ suspend: true }, /State: +Paused[^]*convoy unpause web/],
        [{ desiredState: "Suspended" }, /State: +(Ready|Paused)[^]*scaled to zero/],
        [{ desiredState: "Retired" }, /State: +Paused[^]*convoy resume web/],
        [{}, /State: +Ready/],
      ] as const
    ) {
      await system.addRelease("web", { path: "apps/web", spec });
      await untilOutput("status web", expected);
    }
  });

  await t.step("drift names its fields", async () => {
    const target = await system.cluster().client();
    const body = { spec: { replicas: 3 } };
    await target.patch(DEPLOYMENTS, { namespace: "apps", name: "web" }, { type: "merge", body }, { fieldManager: "me" })
      .finally(target.close);
    await untilOutput("status web", /Drifted +.*\/spec\/replicas changed by me[^]*convoy diff web/);
  });

  await t.step("a user who may read only Releases and one inventory sees what was not checked", async () => {
    const apiGroup = "rbac.authorization.k8s.io";
    const apiVersion = `${apiGroup}/v1`;
    const metadata = { name: "team", namespace: NS };
    await system.apply(targetResource(apiGroup, "v1", "roles", "Role"), {
      ...{ apiVersion, kind: "Role", metadata },
      rules: [{ apiGroups: [GROUP], resources: ["releases"], verbs: ["get", "list"] }, {
        apiGroups: [GROUP],
        resources: ["releaseinventories"],
        resourceNames: ["db"],
        verbs: ["get"],
      }],
    });
    await system.apply(targetResource(apiGroup, "v1", "rolebindings", "RoleBinding"), {
      ...{ apiVersion, kind: "RoleBinding", metadata },
      roleRef: { apiGroup, kind: "Role", name: "team" },
      subjects: [{ apiGroup, kind: "User", name: "team" }],
    });
    const config = parseYaml(await Deno.readTextFile(system.ready.kubeconfig!)).value as {
      users: { user: { as: string } }[];
    };
    config.users[0]!.user.as = "team";
    const file = join(system.dir, "team.kubeconfig");
    await Deno.writeTextFile(file, JSON.stringify(config));
    await eventually(async () => (await runConvoy(file, "status")).code === 0, { on: "the binding is active" });
    assert.match((await runConvoy(file, "status")).out, /Release db[^]*Not checked.*releasesets, clusters/);
    const { out, err } = await runConvoy(file, "status", "typo");
    assert.match(`${err}\n${out}`, /objects are not shown[^]*SourceFailed/);
    assert.match((await runConvoy(file, "logs", "db")).err, /exit code 1[^]*pass --target-context/);
  });

  await t.step("without the Cluster's credentials, the user's own kubeconfig reaches the target", async () => {
    const file = join(system.dir, "own.kubeconfig");
    await Deno.writeTextFile(file, system.cluster().kubeconfig());
    await system.client.delete(SECRETS, { namespace: NS, name: "c1-kubeconfig" });
    assert.match((await convoy("logs db")).err, /BackoffLimitExceeded[^]*pass --target-context/);
    assert.match((await convoy(`logs db --target-kubeconfig ${file}`)).out, /simulated crash/);
    const tree = await convoy("tree web");
    assert.match(tree.err, /Pods are not shown/);
    assert.match(tree.out, /Deployment apps\/web/);
    await untilOutput("status", /^Failing: Cluster c1 \(SecretNotFound\)/);
  });
});
