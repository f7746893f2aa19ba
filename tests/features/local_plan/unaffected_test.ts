import assert from "node:assert/strict";
import * as fc from "fast-check";
import { findUnaffectedFiles } from "../../../cli/local_plan/unaffected/find_unaffected.ts";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import { parseYaml, toYaml } from "../../../shared/base/yaml/mod.ts";
import { MemoryArtifactStore } from "../../../shared/render/artifact/mod.ts";
import { ListedFiles } from "../../../shared/render/pipeline/mod.ts";
import {
  ARGO_INPUT,
  argoApplication,
  deployment,
  type Files,
  FLUX_INPUT,
  fluxHelmRelease,
  fluxKustomization,
  LocalClone,
  NEW_TAG,
  REMOTE_URL,
  toDocuments,
} from "../../harness/fixtures/local_plans.ts";
import { LONG, runs } from "../../support/base/long.ts";
import { follow } from "../../support/following/conversion.ts";

/** A test application. Its manifests are in `apps/NAME/app`, and its Flux Kustomization is `apps/NAME/ks.yaml`. */
interface App {
  name: string;
  tag?: number;
  /** The application whose ConfigMap supplies this application's variables. */
  variablesFrom?: string | undefined;
  dependsOn?: string | undefined;
  hasComponent?: boolean;
  hasChart?: boolean;
  /** The name of another application. This application defines a duplicate of that application's Deployment. */
  copies?: string | undefined;
  /** Whether the application's folder defines a second Flux Kustomization, `NAME-child`. */
  hasChild?: boolean;
}

function configMap(name: string, data: object): string {
  return toDocuments({ apiVersion: "v1", kind: "ConfigMap", metadata: { name, namespace: "flux-system" }, data });
}

function writeApp({ name, tag = 1, variablesFrom, dependsOn, hasComponent, hasChart, copies, hasChild }: App): Files {
  const folder = `apps/${name}/app`;
  const substituteFrom = variablesFrom ? [{ kind: "ConfigMap", name: `${variablesFrom}-settings` }] : [];
  return {
    [`apps/${name}/ks.yaml`]: fluxKustomization(name, folder, {
      postBuild: { substitute: { APP: name }, substituteFrom },
      wait: true,
      ...dependsOn && { dependsOn: [{ name: dependsOn }] },
      ...hasComponent && { components: ["../../../component"] },
    }),
    [`${folder}/deployment.yaml`]: deployment(name, `${name}:${tag}-\${COLOR:=none}`),
    [`${folder}/settings.yaml`]: configMap("${APP}-settings", { COLOR: `color${tag}` }),
    ...copies && copies !== name && { [`${folder}/copy.yaml`]: deployment(copies, "copy:1") },
    ...hasChart && { [`${folder}/release.yaml`]: fluxHelmRelease(`${name}-chart`, { tag: String(tag) }) },
    ...hasChild && {
      [`${folder}/child.yaml`]: fluxKustomization(`${name}-child`, `children/${name}`),
      [`children/${name}/deployment.yaml`]: deployment(`${name}-child`, `child:${tag}`),
    },
  };
}

/** Returns the repository's files. `chart`, `component` and `patch` set the versions of the shared files. */
function writeRepository(apps: App[], { chart = 1, component = 1, patch = 1 } = {}): Files {
  const child = {
    kind: "Kustomization",
    metadata: { name: "_" },
    spec: { commonMetadata: { labels: { v: `v${patch}` } } },
  };
  return Object.assign({
    "clusters/dev/apps.yaml": fluxKustomization("apps", "apps"),
    "apps/kustomization.yaml": toYaml({
      resources: apps.map(({ name }) => `${name}/ks.yaml`),
      patches: [{ path: "patch.yaml", target: { kind: "Kustomization" } }],
    }),
    "apps/patch.yaml": toYaml({ apiVersion: "kustomize.toolkit.fluxcd.io/v1", ...child }),
    "component/kustomization.yaml":
      "apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: Component\nresources: [job.yaml]\n",
    "component/job.yaml": deployment("${APP}-backup", `backup:${component}`),
    "charts/web/Chart.yaml": FLUX_INPUT["charts/web/Chart.yaml"]!,
    "charts/web/templates/deployment.yaml": deployment("{{ .Release.Name }}", `web${chart}:{{ .Values.tag }}`),
  }, ...apps.map(writeApp));
}

/** Returns the names of the applications that a local plan of this edit examines, rather than skips as unaffected. */
async function listKept(before: Files, edit: Files): Promise<string[]> {
  const list = (files: Files): ListedFiles =>
    new ListedFiles(
      Object.entries(files).flatMap(([path, text]) =>
        text === null ? [] : { path, digest: text, read: () => Promise.resolve(new TextEncoder().encode(text)) }
      ),
    );
  const changed = Object.keys(edit).filter((path) => edit[path] !== (before[path] ?? null));
  const entry = parseYaml(fluxKustomization("flux-system", "clusters/dev")).value as JsonObject;
  const omitted = await findUnaffectedFiles({ base: list(before), merged: list({ ...before, ...edit }), changed }, [
    entry,
  ]);
  return Object.keys(before).filter((path) => path.endsWith("/ks.yaml") && !omitted.includes(path))
    .map((path) => path.split("/")[1]!);
}

Deno.test("a plan converts the edited application, what it needs, and what uses it", async () => {
  const apps: App[] = [
    { name: "db" },
    { name: "shop", dependsOn: "db", hasComponent: true },
    { name: "mail", variablesFrom: "shop" },
    { name: "wiki", hasChart: true, hasComponent: true },
    { name: "blog", hasChild: true },
    { name: "twin", copies: "wiki" },
  ];
  const all = apps.map(({ name }) => name);
  const before = writeRepository(apps);
  const edit = (name: string): Files => writeApp({ ...apps[all.indexOf(name)]!, tag: 2 });
  assert.deepEqual(await listKept(before, edit("shop")), ["db", "shop", "mail"]);
  assert.deepEqual(await listKept(before, edit("wiki")), ["wiki", "twin"]);
  assert.deepEqual(await listKept(before, { "children/blog/deployment.yaml": null }), ["blog"]);
  assert.deepEqual(await listKept(before, writeRepository(apps, { chart: 2 })), ["wiki"]);
  assert.deepEqual(
    await listKept(before, writeRepository(apps, { component: 2 })),
    all.filter((name) => name !== "blog"),
  );
  assert.deepEqual(await listKept(before, writeRepository(apps, { patch: 2 })), all);
});

Deno.test("a plan converts every application if only a build can tell what one reads", async () => {
  const apps = [{ name: "db" }, { name: "shop" }];
  const edit = writeApp({ name: "shop", tag: 2 });
  const cases: Files[] = [
    { "apps/patch.yaml": "- {op: replace, path: /spec/path, value: apps/shop/app}\n" },
    { "apps/patch.yaml": "kind: Kustomization\nspec: {components: [../../shop/app]}\n" },
    { "apps/kustomization.yaml": "resources: [db/ks.yaml, shop/ks.yaml]\nreplacements: [{path: paths.yaml}]\n" },
    { "apps/db/ks.yaml": fluxKustomization("db", "apps/${OTHER}/app") },
  ];
  assert.deepEqual(await listKept(writeRepository(apps), edit), ["shop"]);
  for (const files of cases) {
    assert.deepEqual(await listKept({ ...writeRepository(apps), ...files }, edit), ["db", "shop"]);
  }
});

Deno.test("a plan keeps the applications that read a ConfigMap which a chart may render", async () => {
  const before = writeRepository([{ name: "db" }, { name: "shop" }, { name: "mail", variablesFrom: "chart" }]);
  assert.deepEqual(await listKept(before, writeApp({ name: "shop", tag: 2, hasChart: true })), ["shop", "mail"]);
  assert.deepEqual(await listKept(before, writeApp({ name: "shop", tag: 2 })), ["shop"]);
});

Deno.test("a plan converts only the edited HelmRelease of a folder, and what it depends on", async () => {
  const release = (name: string, tag: string, dependsOn: object[] = []): Files => ({
    [`apps/${name}/ks.yaml`]: fluxHelmRelease(name, { tag }, { dependsOn }),
  });
  const before = {
    "clusters/dev/apps.yaml": fluxKustomization("apps", "apps"),
    ...release("db", "1"),
    ...release("shop", "1", [{ name: "db" }]),
    ...release("wiki", "1"),
  };
  assert.deepEqual(await listKept(before, release("shop", "2", [{ name: "db" }])), ["db", "shop"]);
});

for (
  const [tool, files, change] of [
    ["Flux", FLUX_INPUT, NEW_TAG],
    ["Argo CD", ARGO_INPUT, { "cart/deployment.yaml": deployment("cart", "cart:1.1") }],
  ] as const
) {
  Deno.test(`a plan of a repository for ${tool} lists no file that nothing reads`, async () => {
    await using clone = await LocalClone.open({ ...files, "src/main.go": "package main\n" });
    await clone.write(change);
    const listed: string[] = [];
    const { prototype } = MemoryArtifactStore;
    const { index } = prototype;
    using cleanup = new DisposableStack();
    cleanup.defer(() => prototype.index = index);
    prototype.index = async function (ref) {
      const all = (await index.call(this, ref))!;
      return {
        ...all,
        listFiles(...input) {
          const found = all.listFiles(...input);
          listed.push(...found.map(({ path }) => path));
          return found;
        },
      };
    };
    assert.equal((await clone.report()).result, "Changed");
    assert.ok(listed.includes(Object.keys(change)[0]!));
    assert.deepEqual(listed.filter((path) => path.startsWith("src/")), []);
  });
}

Deno.test("the conversion of an Application does not build a folder that has only Argo's other kinds", async () => {
  const writeFolder = (name: string, kind: string): Record<string, string> => ({
    [`root/${name}.yaml`]: argoApplication(name, name),
    [`${name}/kustomization.yaml`]: "resources: [object.yaml]\n",
    [`${name}/object.yaml`]: `apiVersion: argoproj.io/v1alpha1\nkind: ${kind}\nmetadata: {name: ${name}}\n`,
  });
  const files = { ...writeFolder("jobs", "CronWorkflow"), ...writeFolder("teams", "AppProject") };
  const objects = [parseYaml(argoApplication("root", "root").replace("HEAD", "main")).value as JsonObject];
  for (const path of ["root/jobs.yaml", "root/teams.yaml"]) files[path] = files[path]!.replace("HEAD", "main");
  const { builds, specs } = await follow({ tool: "ArgoCD", url: REMOTE_URL, objects, files })();
  assert.deepEqual(builds, ["teams"]);
  assert.ok(specs.jobs);
});

const NAMES = ["a", "b", "c", "d", "e"];

function generateApp(name: string): fc.Arbitrary<App> {
  const rarely = <T>(...values: T[]) => fc.constantFrom<T | undefined>(...values, ...Array(2 * values.length));
  const flag = rarely(true).map(Boolean);
  return fc.record({
    name: fc.constant(name),
    tag: fc.constantFrom(1, 2),
    variablesFrom: rarely(...NAMES),
    dependsOn: rarely(...NAMES),
    copies: rarely(...NAMES),
    hasComponent: flag,
    hasChart: flag,
    hasChild: flag,
  });
}

Deno.test("a plan that omits the unaffected applications equals the complete one", async () => {
  const repository = fc.tuple(...NAMES.map(generateApp));
  const edit = fc.oneof(
    { weight: 4, arbitrary: fc.constantFrom(...NAMES).chain(generateApp) },
    { weight: 1, arbitrary: fc.constantFrom({ chart: 2 }, { component: 2 }) },
  );
  let omissions = 0;
  const property = fc.property(repository, edit, async (apps, edit) => {
    const before = writeRepository(apps);
    await using clone = await LocalClone.open(before);
    await clone.write({
      ...Object.fromEntries(Object.keys(before).map((path) => [path, null])),
      ..."name" in edit
        ? writeRepository(apps.map((app) => app.name === edit.name ? edit : app))
        : writeRepository(apps, edit),
    });
    const plan = async (): Promise<[number, object]> => {
      const { examined, ...report } = await clone.report();
      // Ignore `renderRef`, which differs between the two plans. It names the root Release's Render, whose digest
      // depends on which applications the plan examined.
      return [examined, { ...report, releases: report.releases.map((one) => ({ ...one, renderRef: undefined })) }];
    };
    const [examined, selective] = await plan();
    // An edit of `.sourceignore` can affect every application, so the second plan examines all of them.
    await clone.write({ ".sourceignore": "# No rules\n" });
    const [all, complete] = await plan();
    assert.deepEqual(selective, complete);
    if (examined < all) omissions++;
  });
  await fc.assert(property, { numRuns: runs(10), seed: 2, endOnFailure: true });
  assert.ok(!LONG || omissions > 0);
});
