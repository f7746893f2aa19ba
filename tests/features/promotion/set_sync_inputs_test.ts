/** Tests that a sync of a ReleaseSet reads its ConfigMaps and Secrets again, although they are cached. */
import assert from "node:assert/strict";
import { CONFIG_MAPS, RELEASE_SETS, SECRETS } from "../../../shared/api/mod.ts";
import { SET, SimulatedSet } from "../../harness/simulated_set.ts";

const toOverride = (VERSION: string): string => JSON.stringify({ render: { substitute: { variables: { VERSION } } } });
const INPUTS = {
  "a referenced Secret": {
    spec: { template: { spec: { render: { substitute: { variablesFrom: [{ kind: "Secret", name: "settings" }] } } } } },
    write: (system: SimulatedSet, VERSION: string) => system.apply(SECRETS, "settings", { stringData: { VERSION } }),
  },
  "the ConfigMap of an override": {
    spec: { overrides: [{ configMap: { name: "settings" } }] },
    write: (system: SimulatedSet, version: string) =>
      system.apply(CONFIG_MAPS, "settings", { data: { staging: toOverride(version), prod: toOverride(version) } }),
  },
};

for (const [input, { spec, write }] of Object.entries(INPUTS)) {
  Deno.test(`sync --wait of a ReleaseSet deploys the last change of ${input}`, async () => {
    await using system = await SimulatedSet.start({});
    await system.push("${VERSION}");
    await write(system, "a");
    await system.client.patch(RELEASE_SETS, SET, { type: "merge", body: { spec } });
    for (const version of ["a", "b", "c", "d"]) {
      await write(system, version);
      await system.run("sync releaseset/web --wait");
      assert.equal(await system.readVersions(), `${version} ${version}`);
    }
  });
}
