/** Tests how commands select objects, `convoy pause`, and the progress of waiting. */
import assert from "node:assert/strict";
import { CLUSTERS, GIT_REPOSITORIES, type Release, RELEASES } from "../../../shared/api/mod.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { configMap, deployment } from "../../harness/manifests.ts";
import { hasCondition, NS } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";

Deno.test("commands take KIND/NAME, several names and selectors", async (t) => {
  await using system = await startVirtualSystem();
  const convoy = (line: string, ...rest: string[]) => runConvoy(system.ready.kubeconfig!, ...line.split(" "), ...rest);
  const names = ["api", "db", "web"];
  await system.repository.commit(Object.fromEntries(names.map((n) => [`${n}/c.yaml`, configMap(n, {}, "default")])));
  await system.addRepository();
  for (const name of names) {
    await system.addRelease(name);
    const body = { metadata: { labels: { tier: name === "db" ? "back" : "front" } } };
    await system.client.patch(RELEASES, { namespace: NS, name }, { type: "merge", body });
  }
  for (const name of names) await system.untilRolledOut(name);
  const readSpecs = () => Promise.all(names.map(async (name) => (await system.release(name)).spec));

  await t.step("each of kubectl's forms selects the same Releases", async () => {
    const forms = ["api web", "rel/api Release/web api", "releases api web", "-l tier=front", "rel -l tier!=back"];
    for (const form of [...forms, "releases.v1alpha1.convoy.kumodo.io/api release.convoy/web"]) {
      assert.equal((await convoy(`unpin ${form}`)).out, 'release "api" is unpinned\nrelease "web" is unpinned', form);
    }
    assert.equal((await convoy("unpin -A -l tier=back")).out, 'release "default/db" is unpinned');
    assert.match((await convoy("get rel api web")).out, /^NAME .*\napi .*\nweb .*$/);
    assert.match((await convoy("get rel/api cluster/c1 -o name")).out, /^releases\S+\/api\nclusters\S+\/c1$/);
    assert.match((await convoy("history -l tier=front")).out, /^RELEASE +STARTED.*\napi .*\nweb .*$/);
  });

  await t.step("JSON is an object for one name, and a List for a selector", async () => {
    assert.equal(JSON.parse((await convoy("wait db -o json")).out).kind, "Release");
    const { kind, items } = JSON.parse((await convoy("sync -l tier=back --wait -o json")).out);
    assert.deepEqual([kind, items.length], ["List", 1]);
  });

  await t.step("an empty or mistyped selection changes nothing and fails", async () => {
    const before = await readSpecs();
    const cases: [string[], number, RegExp][] = [
      [[], 2, /No Release is selected/],
      [["-A"], 2, /No Release is selected/],
      [["-l", ""], 2, /empty selector/],
      [["-l", " "], 2, /empty selector/],
      [["-l", ","], 1, /BadRequest/],
      [["-l", "tier=frnt"], 1, /No Release in namespace "default" matches the selector "tier=frnt"/],
      [["-l", "tier=none", "-l", "tier"], 1, /matches the selector "tier=none,tier"/],
      [["-n", "", "-l", "tier"], 2, /empty --namespace/],
      [["web", "-l", "tier=front"], 2, /names together with --selector/],
      [["web", "-A"], 2, /names together with --all-namespaces/],
      [["web", "wbe"], 1, /"wbe" not found/],
      [["relase", "web"], 1, /"relase" not found/],
      [["render", "web"], 2, /Cannot select a Render/],
      [["release/"], 2, /Use NAME or release\/NAME/],
      [[""], 2, /Use NAME or release\/NAME/],
    ];
    for (const command of ["retire", "pause", "pin", "sync", "wait"]) {
      for (const [args, code, message] of cases) {
        const result = await convoy(command, ...args);
        assert.deepEqual([result.code, result.out], [code, ""], `${command} ${args}`);
        assert.match(result.err, message);
      }
    }
    assert.equal((await convoy("sync -l tier --confirm-prune")).code, 2);
    assert.equal((await convoy("approve -l tier --deletion")).code, 2);
    assert.equal((await convoy("events release/")).code, 2);
    assert.deepEqual(await readSpecs(), before);
  });

  await t.step("pause stops applying, and one failure does not hide the other results", async () => {
    assert.match(
      (await convoy("pause api")).out,
      /^release "api" paused: .*workloads keep running$/,
    );
    await system.until("api", (release) => hasCondition(release, "Applied", "Unknown", "Suspended"), "paused");
    const { code, out, err } = await convoy("wait -l tier=front");
    assert.deepEqual([code, out.split("\n")[0]], [1, 'release "web" rolled out']);
    assert.match(err, /^error: release "api": .*Suspended.*\nerror: 1 of 2 selected objects failed$/m);
    assert.equal((await convoy("unpause api")).out, 'release "api" unpaused');
    assert.equal((await convoy("wait api")).code, 0);
  });

  await t.step("pause takes sources and Clusters", async () => {
    for (const [command, expected] of [["pause", true], ["unpause", false]] as const) {
      assert.equal((await convoy(`${command} gitrepo/apps cluster/c1`)).code, 0);
      for (const [resource, name] of [[GIT_REPOSITORIES, "apps"], [CLUSTERS, "c1"]] as const) {
        assert.equal((await system.client.get<Release>(resource, { namespace: NS, name })).spec.suspend, expected);
      }
    }
  });

  await t.step("waiting reports waves on standard error, and Releases share one timeout", async () => {
    const late = deployment("late", { namespace: "default", image: "img:broken" })
      .replace("namespace: default", 'namespace: default, annotations: {convoy.kumodo.io/wave: "5"}');
    await system.repository.commit({ "api/late.yaml": late });
    await system.until("api", ({ status }) => status?.waves?.[1]?.applied === 1, "the second wave");
    await system.until("web", ({ status }) => status?.source?.revision === status?.attemptedRevision, "the commit");
    const { code, out, err } = await convoy("wait api web --timeout 1");
    assert.deepEqual([code, out.split("\n")[0]], [1, 'release "web" rolled out']);
    assert.match(err, /"api": wave 0 \(1 of 2\): done\n.*"api": wave 5 \(2 of 2\): 1\/1 applied, 0\/1 healthy\n/);
  });
});
