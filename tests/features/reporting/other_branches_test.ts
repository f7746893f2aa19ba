/** What the CLI says about a commit from before the first fetch, from another branch, or that was dropped. */
import assert from "node:assert/strict";
import { API_VERSION, RELEASE_SETS, RELEASES } from "../../../shared/api/mod.ts";
import { configMap } from "../../harness/manifests.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { inGit, testFleet, versioned } from "../../harness/simulated_fleet.ts";
import { NS } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";

Deno.test("a commit that the branch of an application lacks is explained, with the commit to use", async () => {
  const branches = ["main", "qa", "production"];
  await using system = await startVirtualSystem({ clusters: branches });
  const { repository } = system;
  const commit = async (version: string): Promise<string> =>
    (await repository.commit({ "web/web.yaml": configMap("web", { version }, NS) })).slice(0, 7);
  const merge = async (from: string, to: string): Promise<string> => {
    await repository.git("checkout", "-q", to);
    await repository.git(
      "-c",
      "user.name=T",
      "-c",
      "user.email=t@example.org",
      "merge",
      "-q",
      "--no-ff",
      "--no-edit",
      from,
    );
    const head = await repository.git("rev-parse", "HEAD");
    await repository.git("checkout", "-q", "main");
    return head.slice(0, 7);
  };
  const run = async (line: string): Promise<string> => {
    const { code, out, err } = await runConvoy(system.ready.kubeconfig!, ...line.split(" "), "-n", NS);
    return `${code} ${out}\n${err}`;
  };
  const old = await commit("0");
  const first = await commit("1");
  for (const name of branches) {
    if (name !== "main") await repository.git("branch", name);
    await system.addRepository({ ref: { branch: name } }, name);
    const own = { source: { git: { repository: name, path: "web" } } };
    const [resource, spec] = name === "qa"
      ? [RELEASE_SETS, { clusters: { names: [name] }, template: { spec: own } }]
      : [RELEASES, { cluster: { name }, ...own }];
    const metadata = { namespace: NS, name: `web-${name}` };
    await system.apply(resource, { apiVersion: API_VERSION, kind: resource.kind, metadata, spec });
    assert.match(await run(`wait web-${name} --revision ${first}`), /^0/);
  }
  assert.match(
    await run(`status --revision ${old}`),
    new RegExp(`^1[^]*main of GitRepository ${NS}/main since ${first}`),
  );

  const own = await commit("2");
  assert.match(await run(`wait web-main --revision ${own}`), /^0/);
  assert.match(await run(`status --revision ${own}`), /Branch production \(web-production\) does not have it/);
  assert.match(await run(`wait web-production --revision ${own} --timeout 2`), /has not reached the Release/);

  await commit("3");
  const toQa = await merge("main", "qa");
  assert.match(await run(`wait web-qa --revision ${own}`), new RegExp(`^1[^]*follows qa.* Use --revision ${toQa}`));
  const promoted = await merge("qa", "production");
  const later = await commit("4");
  assert.match(await run(`wait web-production --revision ${own}`), new RegExp(`^1[^]*Use --revision ${promoted}`));
  assert.match(await run(`wait web-production --revision ${promoted}`), /^0/);
  assert.match(await run(`wait web-main --revision ${later}`), /^0/);
  assert.match(await run(`status --revision ${own}`), new RegExp(`production.* got it with.*--revision ${promoted}`));
  assert.match(await run(`status --revision ${later}`), /Branch production \(web-production\) does not have it/);
  assert.doesNotMatch(await run(`status --revision ${toQa}`), /Branch main/);
});

testFleet(
  "an approval lists the commits that it ships after a force push",
  { "web/a.yaml": versioned("a", "1") },
  async (fleet) => {
    const commit = async (name: string, version: string): Promise<string> => {
      const hash = await fleet.commit({ [`web/${name}.yaml`]: versioned(name, version) });
      await fleet.expect({ [name]: `${version} ${name === "a" ? "1" : "-"}` }, 2);
      return hash;
    };
    const expectShipped = (...hashes: string[]): Promise<void> =>
      fleet.until(
        () => fleet.output("approve web --dry-run"),
        new RegExp(`Commits:${hashes.map((hash) => ` +${hash.slice(0, 7)}\\n`).join("")}(?! +[0-9a-f]{7}\\n)`),
      );
    const steps = [{ clusters: { names: ["c1"] } }, { approval: "Required" }];
    await fleet.applySet("web", inGit("web"), { strategy: { steps } });
    await fleet.approve("web");
    await fleet.expect({ a: "1 1" });
    const kept = await commit("a", "2");
    const dropped = await commit("a", "3");
    await expectShipped(dropped, kept);
    fleet.reset(kept);
    const replacement = await commit("b", "1");
    await expectShipped(replacement, kept);
    await fleet.approve("web");
    await fleet.expect({ a: "2 2", b: "1 1" });
  },
);
