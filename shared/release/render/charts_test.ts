import assert from "node:assert/strict";
import type { GitRepository, Grant, Release } from "../../api/mod.ts";
import { DiskArtifactStore, type NewEntry } from "../../render/artifact/mod.ts";
import {
  createEngines,
  ListedFiles,
  type MissingDependency,
  prepareRender,
  RenderError,
  renderJob,
  type SourceFiles,
} from "../../render/pipeline/mod.ts";
import { assertBlocked, unblocked } from "../../../tests/support/release/blocked.ts";
import { addCharts, resolveDependencies } from "./charts.ts";
import type { Source } from "./source.ts";

const artifact = { digest: "sha256:a", revision: "r", lastUpdateTime: "" };
const source: Source = { artifact, path: "./web/", content: "C" };
const need: MissingDependency = { name: "redis", repository: "https://h/x", reference: "17.x", content: "N" };
const release = (type: string, status?: object) =>
  ({
    metadata: { namespace: "t", name: "x" },
    spec: { source: { git: { repository: "apps", path: "web" } }, render: { type } },
    status,
  }) as unknown as Release;
const getRemotes = () => Promise.resolve([]);
function resolve(
  entries: object[] | undefined,
  options: { type?: string; status?: object; needs?: MissingDependency[] } = {},
) {
  const needs = { get: () => Promise.resolve(options.needs ?? [need]), getRemotes };
  const origin = () => ({ status: { dependencies: entries } }) as unknown as GitRepository;
  return resolveDependencies(source, release(options.type ?? "Auto", options.status), {
    missingDependencies: needs,
    getSourceObject: origin,
  });
}

Deno.test("resolveDependencies() adds the chart's fetched dependencies and includes their digests in the content digest", async () => {
  const found = { ...need, version: "17.3.1", digest: "sha256:d", revision: "17.3.1@sha256:e", lastUpdateTime: "now" };
  const { charts, content } = unblocked(await resolve([{ ...found, content: "other" }, found]));
  const { digest, revision, lastUpdateTime } = found;
  assert.deepEqual(charts, [{ path: "web/charts/redis-17.3.1.tgz", artifact: { digest, revision, lastUpdateTime } }]);
  assert.equal(content, "C sha256:d");
  assert.equal(await resolve([], { type: "Kustomize" }), source);
  assert.equal(await resolve([], { needs: [] }), source);
});

Deno.test("resolveDependencies() waits for pending dependencies and reports failed fetches", async () => {
  const waitMessage =
    /^Waiting for GitRepository t\/apps to fetch dependency redis 17.x from https:\/\/h\/x for the chart in "web"$/;
  assertBlocked(await resolve(undefined), "Progressing", waitMessage);
  assertBlocked(await resolve([{ ...need, content: "other", digest: "d" }]), "Progressing", waitMessage);
  const failed = { ...need, digest: "d", reason: "NotFound", message: "no such thing; push it" };
  const fetchError =
    /^GitRepository t\/apps: cannot fetch dependency .* the chart in "web": NotFound: no such thing; push it$/;
  assertBlocked(await resolve([failed]), "SourceFailed", fetchError);
  const status = { source: { revision: "main@1" } };
  assertBlocked(await resolve([failed], { status }), "SourceFailed", /revision main@1 remains applied$/);
  const many = Array.from({ length: 1000 }, (_, i) => ({ ...need, name: `n${i}`, digest: "d" }));
  assertBlocked(await resolve(many), "SourceFailed", /more than 1000 dependencies; create a second source/);
  const get = () => Promise.reject(new RenderError([{ file: "Chart.lock", line: 0, column: 0, message: "old" }]));
  assertBlocked(
    await resolveDependencies(source, release("Helm"), {
      missingDependencies: { get, getRemotes },
      getSourceObject: () => undefined,
    }),
    "RenderFailed",
    /Chart.lock: old/,
  );
});

Deno.test("addCharts() adds dependencies under charts/ without applying the parent's .helmignore to their files", async () => {
  const folder = await Deno.makeTempDir({ prefix: "convoy-charts-" });
  const engines = createEngines({ workers: 1 });
  try {
    const store = new DiskArtifactStore(folder);
    const put = async (files: Record<string, string>) => {
      const entries = async function* (): AsyncGenerator<NewEntry> {
        for (const [path, text] of Object.entries(files)) {
          yield { path, executable: false, data: new TextEncoder().encode(text) };
        }
      };
      return { digest: await store.putEntries(entries()), revision: "r", lastUpdateTime: "" };
    };
    const map = (name: string) => `apiVersion: v1\nkind: ConfigMap\nmetadata: {name: "${name}"}\n`;
    const web = await put({
      "web/.helmignore": "secret*\n",
      "web/Chart.yaml": "apiVersion: v2\nname: web\nversion: 1.0.0\n" +
        "dependencies:\n- {name: redis, version: 17.x, repository: 'https://h/x', alias: cache}\n",
      "web/secret.txt": "",
    });
    const redis = await put({
      "Chart.yaml": "apiVersion: v2\nname: redis\nversion: 17.3.1\n",
      "templates/secret.yaml": map("{{ .Chart.Name }}"),
      [`templates/${"long".repeat(40)}.yaml`]: map("long"),
    });
    const plain = new ListedFiles(await store.files(web, "."));
    const render = async (files: SourceFiles) => {
      const job = await prepareRender(files, "web", {}, { releaseName: "r" });
      return (await renderJob(job, { engines })).objects.map((o) => o.metadata.name);
    };
    const charts = [{ path: "web/charts/redis-17.3.1.tgz", artifact: redis }];
    assert.deepEqual((await render(addCharts(plain, charts, store))).sort(), ["cache", "long"]);
    assert.equal(addCharts(plain, [], store), plain);
    await assert.rejects(render(plain), /depends on redis, which is missing from charts\//);
  } finally {
    engines.close();
    await Deno.remove(folder, { recursive: true });
  }
});

Deno.test("resolveDependencies() rejects remotes outside the Grant's sourceURLs", async () => {
  const base: MissingDependency = { type: "Git", name: "b", repository: "https://g/team/b.git", reference: "v1" };
  const resolveWith = (sourceURLs: string[]) =>
    resolveDependencies(source, release("Kustomize"), {
      missingDependencies: { get: getRemotes, getRemotes: () => Promise.resolve([base, need]) },
      grant: { metadata: { namespace: "p", name: "team" }, spec: { sourceURLs } } as Grant,
      getSourceObject: () => undefined,
    });
  assertBlocked(await resolveWith(["https://h/*"]), "NotGranted", /not allow the remote https:\/\/g\/team\/b.git /);
  assertBlocked(await resolveWith(["https://g/team/b"]), "NotGranted", /the remote https:\/\/h\/x\/redis /);
  assertBlocked(await resolveWith(["https://g/team/*", "https://h/x/redis"]), "Progressing", /remote base https/);
});
