/**
 * Tests recovery from a power loss. Convoy does not fsync its local copies of fetched sources (artifacts), so their
 * files can end up empty or full of zeros.
 */
import { readdirSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { API_VERSION, RELEASE_SETS } from "../../../shared/api/mod.ts";
import { configMap } from "../../harness/manifests.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { inGit } from "../../harness/simulated_fleet.ts";
import { CONFIG_MAPS, NS } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";
import { eventually } from "../../support/base/mod.ts";

const NAMES = ["set", "single"];
const forEachApp = (files: (name: string) => Record<string, string>) =>
  Object.fromEntries(
    NAMES.flatMap((name) => Object.entries(files(name)).map(([path, text]) => [`${name}/${path}`, text])),
  );
const LAYOUTS = {
  kustomizations: (value: string) =>
    forEachApp((name) => ({
      "kustomization.yaml": `namespace: ${NS}
generatorOptions: {disableNameSuffixHash: true}
configMapGenerator: [{name: ${name}, literals: [value=${value}]}]`,
    })),
  charts: (value: string) =>
    forEachApp((name) => ({
      "Chart.yaml": `{apiVersion: v2, name: ${name}, version: ${value}.0.0}`,
      "values.yaml": `value: "${value}"`,
      "templates/app.yaml": configMap(name, { value: "{{ .Values.value }}" }, NS),
    })),
};
/** Enough files that Convoy stores them together in one pack file, and not individually. */
const filler = Object.fromEntries(Array.from({ length: 300 }, (_, i) => [`unused/${i}.txt`, `${i}`]));

function damage(artifacts: string) {
  const paths = readdirSync(artifacts, { recursive: true, encoding: "utf8" })
    .filter((path) => /^(packs|blobs)/.test(path)).map((path) => join(artifacts, path))
    .filter((path) => statSync(path).isFile());
  for (const [i, path] of paths.entries()) writeFileSync(path, new Uint8Array(i % 2 ? 0 : statSync(path).size));
}

const setOf = (name: string) => ({
  apiVersion: API_VERSION,
  kind: "ReleaseSet",
  metadata: { name, namespace: NS },
  spec: { clusters: { names: ["c1"] }, template: { spec: inGit(name) } },
});

for (const [layout, atVersion] of Object.entries(LAYOUTS)) {
  Deno.test(`after a power loss, a set gets the next commit and can go back: ${layout}`, async () => {
    await using system = await startVirtualSystem();
    const convoy = (line: string) => runConvoy(system.ready.kubeconfig!, ...line.split(" "));
    await system.repository.commit({ ...filler, ...atVersion("1") });
    await system.addRepository({ interval: "1m" });
    await system.addRelease("single");
    await system.apply(RELEASE_SETS, setOf("set"));
    const target = await system.cluster().client();
    const expect = async (value: string, names = NAMES) => {
      for (const name of names) {
        const read = async () => Object(await target.get(CONFIG_MAPS, { namespace: NS, name }).catch(() => {})).data;
        await eventually(async () => (await read())?.value === value, { timeout: 15_000, on: `${name} at ${value}` });
      }
    };
    const commitUnrelated = async (count: number) => {
      await system.repository.commit({ "README.md": `${count}` });
      await convoy("sync gitrepo/apps --wait");
    };
    await expect("1");
    // This commit changes none of the ReleaseSet's files, so the set keeps using the artifact of the previous commit.
    // Fetching the branch again therefore does not repair the artifact that the set needs.
    await commitUnrelated(-1);

    system.convoy.awaitsArtifacts = true;
    system.convoy.killProcess("manager");
    damage(join(system.dir, "manager/artifacts"));
    system.convoy.startProcess("manager");
    // The ReleaseSet may have cached the damaged files. These commits evict them from the cache.
    for (let i = 0; i < 8; i++) await commitUnrelated(i);
    // Changing the render settings forces the ReleaseSet to read the files of its earlier commit again.
    const changed = setOf("set");
    Object.assign(changed.spec.template.spec, { render: { ignore: ["*.md"] } });
    await system.apply(RELEASE_SETS, changed);
    await system.repository.commit(atVersion("2"));
    await convoy("sync gitrepo/apps");
    await expect("2");
    await convoy("rollback releaseset/set");
    await expect("1", ["set"]);
    await target.close();
  });
}
