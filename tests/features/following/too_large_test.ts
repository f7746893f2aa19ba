/**
 * The root Release converts Argo CD and Flux objects to Releases, and can store only so many. If one object yields too
 * many or too large Releases, only that object fails, and the other applications are still deployed.
 */
import assert from "node:assert/strict";
import { findExcess } from "../../../shared/convert/follow/capacity.ts";
import type { OutputObject } from "../../../shared/convert/conversion.ts";
import { RELEASE_INVENTORIES, type ReleaseInventory } from "../../../shared/api/mod.ts";
import { versioned } from "../../harness/simulated_fleet.ts";
import { follow } from "../../support/following/conversion.ts";
import { FLUX_REPOSITORY, fluxChart } from "../../support/following/repositories.ts";
import { type Followed, testFollowing } from "../../support/following/root.ts";
import { application, argoObject, documents, REPO_URL } from "../../support/import/argocd.ts";
import { kustomization } from "../../support/import/flux_repository.ts";
import { LOCAL } from "../../support/switch/argocd.ts";

function app(name: string, source: object = {}): object {
  const spec = { destination: { server: LOCAL, namespace: "argocd" }, syncPolicy: { automated: {} } };
  return application(name, { targetRevision: "main", ...source }, spec);
}

function matrix(size: number, source: object = {}): string {
  const list = (key: string): object => ({
    list: { elements: Array.from({ length: size }, (_, i) => ({ [key]: String(i) })) },
  });
  return documents(argoObject("ApplicationSet", "grid", {
    generators: [{ matrix: { generators: [list("a"), list("b")] } }],
    template: { metadata: { name: "cell-{{a}}-{{b}}" }, spec: Object(app("cell", source)).spec },
  }));
}

const ARGO: Followed = {
  tool: "ArgoCD",
  url: REPO_URL,
  objects: [app("root")],
  files: {
    "root/web.yaml": documents(app("web", { path: "web/1" })),
    "root/grid.yaml": matrix(1),
    "web/1/a.yaml": versioned("web", "1"),
    "web/2/a.yaml": versioned("web", "2"),
    "cell/a.yaml": versioned("cell", "1"),
  },
};

testFollowing("a switched application deploys next to a generator that yields too much", ARGO, async (root) => {
  await root.recordSwitched("Application argocd/web");
  await root.push({ "root/grid.yaml": matrix(110) });
  await root.push({ "root/web.yaml": documents(app("web", { path: "web/2" })) });
  await root.fleet.expect({ web: "2 -" });
  assert.deepEqual(Object.keys(await root.listSpecs()), ["cell-0-0.c1", "grid.appset.c1", "web.c1"]);
  assert.match(await root.fleet.output("status grid.appset.c1"), /root\/grid\.yaml.*12,100 Applications/);

  // Check that an inventory entry fits into `ENTRY_BYTES` from capacity.ts. The limits tested below depend on that
  // constant. Measure the fields that the health loop writes, because its write to the inventory is the largest.
  const key = { namespace: "default", name: "c1" };
  const { inventory } = await root.fleet.convoy.client.get<ReleaseInventory>(RELEASE_INVENTORIES, key);
  const { version: _, renderRef: _ref, wave: _wave, unchanged: _same, drift: _drift, ...health } = inventory!.at(-1)!;
  assert.ok(`${JSON.stringify(health)},`.length <= 244 + "Releasedefaultweb.c1".length, JSON.stringify(health));
});

const LOOP = ["a", "b"].map((name) =>
  kustomization(`\${NAME}-${name}`, { path: "./loop", postBuild: { substitute: { NAME: `\${NAME}-${name}` } } })
);

testFollowing("a folder that applies itself under new names fails alone", FLUX_REPOSITORY, async (root) => {
  const before = Object.keys(await root.listSpecs());
  await root.recordSwitched("HelmRelease default/cart", "Kustomization flux-system/cart");
  await root.push({
    "clusters/prod/loop.yaml": documents(kustomization("loop", { postBuild: { substitute: { NAME: "x" } } })),
    "loop/all.yaml": documents(...LOOP),
    "pay/release.yaml": fluxChart("pay", "2"),
  });
  const specs = await root.listSpecs();
  assert.deepEqual(Object.keys(specs), [...before, "x-a.c1", "x-b.c1"]);
  assert.match(specs["x-a.c1"]!.convertedFrom!.error!, /loop\/all\.yaml: its folder applies itself/);
  assert.deepEqual(specs["pay.default.c1"]!.render.helm!.values, { tag: "2" });
});

Deno.test("an application whose Release is too large keeps its last one, and its neighbor changes", async () => {
  const convert = follow(ARGO);
  await convert();
  const helm = { valuesObject: { text: "€".repeat(1_100_000) } };
  const { specs } = await convert({
    "root/grid.yaml": matrix(1, { helm: { valuesObject: { a: "{{a}}" } } }),
    "root/web.yaml": documents(app("web", { helm })),
  });
  assert.match(specs["web"]!.convertedFrom!.error!, /exceed 3 MiB/);
  assert.equal(specs["web"]!.source.git!.path, "web/1");
  assert.deepEqual(specs["cell-0-0"]!.render.helm!.values, { a: "0" });
});

function releases(count: number, parents: string[], values: unknown = null): OutputObject[] {
  return Array.from({ length: count }, (_, i) => {
    const name = `${parents[0]}-an-ordinary-application-${i}.production`;
    const convertedFrom = { kind: "Application", namespace: "argocd", name, parents };
    return { kind: "Release", metadata: { namespace: "default", name }, spec: { convertedFrom, values } } as never;
  });
}

Deno.test("the lowest object that explains the growth fails", () => {
  const [many, few] = [releases(10_000, ["a", "root"]), releases(10, ["b", "root"])];
  const others = releases(2_000, ["c", "root"]);
  const cases: [expected: string, objects: OutputObject[], previous: OutputObject[], refused?: string][] = [
    ["", [...many, ...few], []],
    ["c", [...many, ...few, ...others], many],
    ["a", [...many, ...others], others],
    ["root", [...many, ...others], []],
    ["a", [...many, ...others], [], "root"],
    // Releases that a commit removes still count towards the limit, because they stay in the inventory until they are
    // pruned.
    ["c", others, many],
    ["", [...many, ...others], [...many, ...others]],
    ["", many, [...many, ...others]],
    ["c", [...few, ...releases(30, ["c", "root"], "x".repeat(2_500_000))], few],
    ["c", [...few, ...releases(15, ["c", "root"], Array(100_000).fill(0))], few],
  ];
  for (const [i, [expected, objects, previous, refused = ""]] of cases.entries()) {
    const found = findExcess(objects, previous, new Map([[refused, ""]]));
    assert.equal(found.map(([key]) => key).join(), expected, `case ${i}`);
  }
});
