/** Tests what plans, approvals and rollouts do with a change of a ConfigMap or Secret. */
import assert from "node:assert/strict";
import { SECRETS } from "../../../shared/api/mod.ts";
import { PROCESSES } from "../../harness/full_installation.ts";
import { inGit, type SimulatedFleet, testFleet } from "../../harness/simulated_fleet.ts";
import { DEPLOYMENTS } from "../../harness/system.ts";
import { file, KEY, staging, version, workload } from "./pipeline.ts";

const container = { envFrom: [{ configMapRef: { name: "web" } }] };
const password = (value: string) => file("v1", "Secret", "db", { stringData: { password: value } });
const FILES = {
  ...version("1"),
  ...password("${PASSWORD}"),
  ...workload("web", "1", { container }),
  ...workload("reloaded", "1", { container, annotations: { "reloader.stakater.com/auto": "true" } }),
  ...workload("exempt", "1", { container, annotations: { "convoy.kumodo.io/restart-on-config-change": "false" } }),
  ...workload("other-key", "1", {
    container: { env: [{ name: "A", valueFrom: { configMapKeyRef: { name: "web", key: "a", optional: true } } }] },
  }),
  ...workload("db", "1", { container: { envFrom: [{ secretRef: { name: "db" } }] } }),
};

async function readDigests(fleet: SimulatedFleet): Promise<Record<string, string | undefined>> {
  const { items } = await staging(fleet).client.list(DEPLOYMENTS, KEY);
  return Object.fromEntries(
    items.map((one) => [one.metadata.name, /config-digest":"(\w+)/.exec(JSON.stringify(one))?.[1]]),
  );
}

async function planEffects(fleet: SimulatedFleet, changes: Record<string, string>): Promise<string[]> {
  const { releases } = await fleet.plan(changes);
  return releases[0]!.consequences.map(({ type, object }) => `${type} ${object?.name}`);
}

testFleet("a plan, an approval and a rollback name the workloads that keep an old value", FILES, async (fleet) => {
  const steps = [{ clusters: { names: ["c1"] } }, { approval: "Required" }];
  await fleet.applySet("web", { ...inGit("web"), render: { restartOnConfigChange: false } }, { strategy: { steps } });
  await fleet.approve("web");
  await fleet.expect({ web: "1 1" }, 40);
  assert.deepEqual(Object.values(await readDigests(fleet)).filter(Boolean), []);
  assert.deepEqual(await planEffects(fleet, version("2")), ["Note web"]);
  assert.deepEqual(await planEffects(fleet, password("new")), ["Note db"]);
  assert.deepEqual(await planEffects(fleet, { ...version("2"), ...workload("web", "2", { container }) }), [
    "Image web",
    "Restart web",
  ]);
  await fleet.commit({ ...version("2"), ...password("new") });
  await fleet.expect({ web: "2 1" }, 20);
  const output = await fleet.output("approve web --dry-run");
  assert.match(output, /Deployment.*web.*old values of ConfigMap web/);
  assert.match(output, /Deployment.*db.*old values of Secret db/);
  assert.match(
    await fleet.output("rollback releaseset/web --step 1"),
    /not restarted: Deployment\/db, Deployment\/web\./,
  );
});

for (const hasSecret of [false, true]) {
  testFleet(
    `restartOnConfigChange restarts only the readers, ${hasSecret ? "with" : "without"} Secret inputs`,
    FILES,
    async (fleet) => {
      await fleet.apply(SECRETS, "vars", { stringData: { PASSWORD: "hunter2" } });
      const substitute = hasSecret ? { variablesFrom: [{ kind: "Secret", name: "vars" }] } : undefined;
      await fleet.applyRelease("web", "c1", { ...inGit("web"), render: { restartOnConfigChange: true, substitute } });
      await fleet.expect({ web: "1 -" }, 10);
      const first = await readDigests(fleet);
      const listRestarted = async () =>
        Object.entries(await readDigests(fleet)).flatMap(([name, digest]) => digest === first[name] ? [] : name);
      assert.deepEqual(await planEffects(fleet, version("2")), ["Restart reloaded", "Restart web"]);
      if (hasSecret) {
        assert.deepEqual(await planEffects(fleet, password("hunter2")), await planEffects(fleet, password("wrong")));
        assert.ok(!JSON.stringify(await fleet.plan(password("hunter2"))).includes(first.db!));
      }

      for (const name of PROCESSES) fleet.convoy.killProcess(name);
      await fleet.commit(version("2"));
      for (const name of PROCESSES) fleet.convoy.startProcess(name);
      await fleet.expect({ web: "2 -" }, 5);
      assert.deepEqual(await listRestarted(), ["reloaded", "web"]);
      await fleet.apply(SECRETS, "vars", { stringData: { PASSWORD: "rotated" } });
      await fleet.commit(version("1"));
      await fleet.expect({ web: "1 -" }, 5);
      assert.deepEqual(await listRestarted(), hasSecret ? ["db"] : []);

      // The data alone does not determine a digest.
      await fleet.convoy.client.delete(SECRETS, { namespace: "convoy-system", name: "convoy-config-digests" });
      for (const id of ["2", "1"]) {
        await fleet.commit(version(id));
        await fleet.expect({ web: `${id} -` }, 5);
      }
      assert.deepEqual(await listRestarted(), [...hasSecret ? ["db"] : [], "reloaded", "web"]);
    },
  );
}

testFleet("the first Secret input restarts only the workload that gets its value", FILES, async (fleet) => {
  const apply = (render: object) =>
    fleet.applyRelease("web", "c1", { ...inGit("web"), render: { restartOnConfigChange: true, ...render } });
  await apply({});
  await fleet.expect({ web: "1 -" }, 10);
  const { db, ...others } = await readDigests(fleet);
  await fleet.apply(SECRETS, "vars", { stringData: { PASSWORD: "hunter2" } });
  await apply({ substitute: { variablesFrom: [{ kind: "Secret", name: "vars" }] } });
  await fleet.run(10);
  const { db: changed, ...same } = await readDigests(fleet);
  assert.notEqual(changed, db);
  assert.deepEqual(same, others);
  assert.deepEqual(await planEffects(fleet, version("2")), ["Restart reloaded", "Restart web"]);
});

testFleet("a password that is also the name of a plain image does not hide that image", {
  ...version("1"),
  ...password("${PASSWORD}"),
  ...workload("db", "1", { container: { image: "postgres:18", args: ["--password=${PASSWORD}"] } }),
  ...workload("web", "1", { container: { image: "${IMAGE}:1" } }),
}, async (fleet) => {
  await fleet.apply(SECRETS, "vars", { stringData: { PASSWORD: "postgres", IMAGE: "zebra" } });
  await fleet.applyRelease("web", "c1", {
    ...inGit("web"),
    render: { substitute: { variablesFrom: [{ kind: "Secret", name: "vars" }] } },
  });
  await fleet.expect({ web: "1 -" }, 10);
  const plan = JSON.stringify(await fleet.plan({ "web/Deployment-db.yaml": undefined }));
  assert.doesNotMatch(plan, /=postgres/);
  const output = await fleet.output("status web");
  assert.match(output, /postgres:18/);
  assert.doesNotMatch(output, /zebra/);
});
