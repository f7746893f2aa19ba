/** Tests an upgrade from an earlier Convoy that has taken over only some applications from Argo CD and Flux. */
import assert from "node:assert/strict";
import { GIT_REPOSITORIES, type GitRepository, type Release, RELEASES } from "../../shared/api/mod.ts";
import { runConvoy } from "../harness/run_convoy.ts";
import { condition, NS } from "../harness/system.ts";
import { eventually } from "../support/base/mod.ts";
import { listBootstrapArguments, PRIVATE_VALUE, SWITCHED, switchedFiles } from "./deploy_switched.ts";
import { FIXTURES, openFixture, startConvoy, type TargetObject } from "./fixture.ts";
import { allIn, waitForStates } from "./state.ts";

const DEPLOYING = Object.keys(SWITCHED);

function listVersions(objects: Record<string, TargetObject>, selected = /./): string[] {
  return Object.entries(objects).filter(([key]) => selected.test(key))
    .map(([key, { metadata }]) => `${key} ${metadata.uid} ${metadata.resourceVersion}`);
}

for (const { name } of Deno.readDirSync(FIXTURES)) {
  if (!name.includes("-switched")) continue;
  Deno.test(`the switched applications in ${name} are not disturbed`, async (t) => {
    await using stack = new AsyncDisposableStack();
    const { dir, recorded, repository, readTarget } = await openFixture(t, stack, name);
    const before = await readTarget();
    await using convoy = await startConvoy(dir, "all", 0);
    const client = convoy.admin!;
    const get = (name: string): Promise<Release> => client.get<Release>(RELEASES, { namespace: NS, name });
    const run = async (...args: string[]): Promise<string> => {
      const { code, out, err } = await runConvoy(convoy.ready.kubeconfig!, ...args);
      assert.equal(code, 0, out + err);
      return out + err;
    };
    const deploy = async (files: Record<string, string>): Promise<void> => {
      const at = await repository.commit(files);
      for (const root of ["argo", "flux"]) await run("sync", root);
      await waitForStates(client, allIn(["argo", "flux"], { at }));
      await waitForStates(client, allIn(DEPLOYING, { at }));
    };
    const expectUntouched = async (): Promise<void> => {
      assert.deepEqual(listVersions(await readTarget()), listVersions(before));
      for (const name of DEPLOYING) {
        const { spec, status } = await get(name);
        const { history } = (recorded[`Release ${NS}/${name}`] as Release).status!;
        assert.deepEqual([name, spec.observeOnly, status!.history!.length], [name, false, history!.length]);
      }
    };

    await t.step("a value that Git lacks moves from the specs to a Secret", async () => {
      const hasValue = (value: unknown): boolean => JSON.stringify(value).includes(PRIVATE_VALUE);
      assert.ok(hasValue(recorded[`Release ${NS}/chart.argo`]) && hasValue(before[`ConfigMap ${NS}/chart-db`]));
      await eventually(async () => !hasValue(await client.list(RELEASES)), { timeout: 60_000 });
    });

    await t.step("the new conversion restarts no Pod, runs no hook and changes no Secret", async () => {
      await deploy({ "README.md": "Notes" });
      const { spec, status } = await get("chart.argo");
      assert.equal(spec.timeout, "1800s");
      assert.match(`${status!.warnings}`, /apps\/Deployment: a health check/);
      await waitForStates(client, { "observed.argo": { reason: "ObserveOnly" } });
      await expectUntouched();
    });

    await t.step("observing Releases need the key in --sops-age-secret, which --copy-secrets supplies", async () => {
      const observing = ["plain.flux", "encrypted.flux"];
      await waitForStates(client, allIn(observing, { reason: "RenderFailed" }));
      assert.match(await run("status", "plain.flux"), /--copy-secrets/);
      const [source] = (await client.list<GitRepository>(GIT_REPOSITORIES)).items;
      await run(...listBootstrapArguments("flux", source!.spec.url));
      await waitForStates(client, { ...allIn(observing, { reason: "ObserveOnly" }), ...allIn(DEPLOYING, {}) });
      await eventually(async () => condition(await get("plain.flux"), "InSync")?.status === "True", {
        timeout: 60_000,
      });
      await expectUntouched();
    });

    await t.step("the next commit deploys, and runs only the upgrade hooks", async () => {
      await deploy(switchedFiles(2));
      const after = await readTarget();
      for (const name of DEPLOYING.map((release) => release.split(".")[0])) {
        const { replicas, template } = after[`Deployment ${NS}/${name}`]!.spec!;
        assert.deepEqual([name, replicas, template.spec.containers[0]!.image], [name, 2, "app:2"]);
      }
      const rerun = Object.keys(after).filter((key) =>
        /^Job/.test(key) && after[key]!.metadata.uid !== before[key]?.metadata.uid
      );
      assert.deepEqual(rerun.sort(), ["chart", "helm", "inflated"].map((name) => `Job ${NS}/${name}-migrate`));
      const listData = (objects: typeof after): unknown[] =>
        Object.entries(objects).filter(([key]) => key.startsWith("Secret")).map(([key, { data }]) => [key, data]);
      assert.deepEqual(listData(after), listData(before));
      assert.deepEqual(listVersions(after, /sidecar/), listVersions(before, /sidecar/));
    });
  });
}
