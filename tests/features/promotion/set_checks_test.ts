/** Runs the checks of a ReleaseSet with all roles, and looks at the clusters. */
import assert from "node:assert/strict";
import { API_VERSION, RELEASE_SETS, type ReleaseSet, SECRETS, type StepStatus } from "../../../shared/api/mod.ts";
import { ignoreNotFound, type KubeObject } from "../../../shared/kube/client/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { CheckEndpoint } from "../../support/checks/endpoint.ts";
import { configMap, namespace } from "../../harness/manifests.ts";
import { CONFIG_MAPS, NS, targetResource } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";

const WAIT = { timeout: 60_000, every: 50 };
const EVENTS = targetResource("", "v1", "events", "Event");

Deno.test("checks gate the steps of a ReleaseSet", async (t) => {
  await using endpoint = new CheckEndpoint();
  await using system = await startVirtualSystem({ clusters: ["c1", "c2"], flags: { notificationHosts: endpoint.url } });
  let isFrozen = true;
  endpoint.respond = (url) => url.pathname === "/" ? Response.json({ frozen: isFrozen }) : undefined;
  const secretRef = { name: "endpoint" };
  const prometheus = { secretRef, query: 'errors{cluster="${{ cluster.name }}"}' };
  const calendar = { name: "calendar", when: "Before", http: { secretRef }, pass: "!body.frozen", interval: "1s" };
  const applySet = (pass: string): Promise<ReleaseSet> =>
    system.apply<ReleaseSet>(RELEASE_SETS, {
      apiVersion: API_VERSION,
      kind: "ReleaseSet",
      metadata: { name: "web", namespace: NS },
      spec: {
        clusters: { selector: {} },
        template: { spec: { source: { git: { repository: "apps", path: "web" } } } },
        strategy: {
          steps: [
            { clusters: { names: ["c1"] }, soak: "2s", checks: [{ name: "errors", prometheus, pass }] },
            { checks: [calendar] },
          ],
        },
      },
    });
  const commit = (version: string): Promise<string> =>
    system.repository.commit({ "web/namespace.yaml": namespace(), "web/config.yaml": configMap("web", { version }) });
  const getSet = (): Promise<ReleaseSet> => system.client.get<ReleaseSet>(RELEASE_SETS, { namespace: NS, name: "web" });
  const untilStep = (step: number, predicate: (status: StepStatus) => unknown): Promise<boolean> =>
    eventually(async () => {
      const { status } = await getSet();
      assert.ok(predicate(status!.steps![step - 1]!), JSON.stringify(status));
      return true;
    }, WAIT);
  async function getProductionVersion(): Promise<string | undefined> {
    const key = { namespace: "apps", name: "web" };
    const client = await system.cluster("c2").client();
    const found = client.get<KubeObject & { data: { version: string } }>(CONFIG_MAPS, key);
    return (await ignoreNotFound(found))?.data.version;
  }

  await t.step("a malformed check is rejected", async () => {
    await assert.rejects(applySet("value <"), /spec\.strategy\.steps\[0\]\.checks\[0\]\.pass: .*such as value < 0\.01/);
  });

  await t.step("a missing Secret and a failed check before a step wait", async () => {
    await commit("1");
    await system.addRepository();
    await applySet("value < 0.01");
    await untilStep(1, ({ reason, checks }) => reason === "WaitingForChecks" && checks![0]!.state === "Error");
    await eventually(async () => JSON.stringify(await system.client.list(EVENTS)).includes('"CheckError"'), WAIT);
    const metadata = { ...secretRef, namespace: NS };
    await system.apply(SECRETS, { apiVersion: "v1", kind: "Secret", metadata, stringData: { url: endpoint.url } });
    await untilStep(2, ({ state, checks }) => state === "Waiting" && checks![0]!.state === "Failed");
    assert.equal(await getProductionVersion(), undefined);
    isFrozen = false;
    await eventually(async () => await getProductionVersion() === "1", WAIT);
    await untilStep(2, ({ state }) => state === "Done");
  });

  await t.step("a failed check stops the revision, and correcting it needs no commit", async () => {
    const since = Date.now();
    await eventually(async () => (await getSet()).status!.revisions![0]!.finishedAt, WAIT);
    endpoint.values = (query, time) => ({ a: query.includes('"c1"') && time > since ? 0.02 : 0 });
    await commit("2");
    await untilStep(1, ({ reason, checks }) => reason === "CheckFailed" && checks![0]!.worstValue === "0.02");
    assert.equal(await getProductionVersion(), "1");
    const { revision } = (await getSet()).status!;
    await applySet("value < 0.05");
    await eventually(async () => await getProductionVersion() === "2", WAIT);
    assert.equal((await getSet()).status!.revision, revision);
  });
});
