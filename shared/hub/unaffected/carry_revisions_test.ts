import assert from "node:assert/strict";
import { type GitRepository, type Release, releaseSpec, RESTORED, SYNC_REQUESTED_AT } from "../../api/mod.ts";
import { OWNER_ANNOTATION } from "../../cluster/target/mod.ts";
import { addChanges, carryRevisions, readCarried, summarizePaths } from "./mod.ts";

const isTrue = (type: string) => ({ type, status: "True", observedGeneration: 1 });

/** @param history revisions, with the changed path between each two */
function createRepository(history: string): GitRepository {
  const words = history.split(" ").reverse();
  const changes = words.flatMap((path, i) =>
    i % 2 ? { revision: words[i + 1], digest: words[i + 1], paths: [path] } : []
  );
  const artifact = { revision: words[0], digest: words[0] };
  const status = { observedGeneration: 1, conditions: [isTrue("Ready")], artifact, changes };
  return { metadata: { generation: 1 }, status } as GitRepository;
}

function createRelease(name: string, revision = "A", parent?: string): Release {
  return {
    metadata: { namespace: "n", name, generation: 1, annotations: parent ? { [OWNER_ANNOTATION]: parent } : {} },
    spec: releaseSpec.parse({ cluster: { name: "c" }, source: { git: { repository: "apps" } } }),
    status: {
      conditions: ["Applied", "RolloutSucceeded"].map(isTrue),
      appliedGeneration: 1,
      attemptedRevision: revision,
      source: { revision, digest: revision, reads: { paths: [`apps/${name}`] } },
    },
  } as Release;
}

function carry(repository: GitRepository, release: Release, manager?: Release): string {
  const hub = { repositories: { get: () => repository }, releases: { get: () => manager } };
  return carryRevisions(hub, release).status!.source!.revision;
}

Deno.test("a Release is carried only over an unbroken list of commits to other paths", () => {
  const cases = {
    "A apps/db/a B apps/web-2 C": "C",
    "Z apps/web/a A README B": "B",
    "A apps/web/a B": "A",
    "A apps B": "A",
    "A . B": "A",
    "A apps/web/a B README C": "A",
    "A apps/web/a B apps/web/a A README C": "A",
    "B README C": "A",
  };
  for (const [history, expected] of Object.entries(cases)) {
    assert.equal(carry(createRepository(history), createRelease("web")), expected, history);
  }
});

Deno.test("a Release is not carried while it or its source has unfinished work", () => {
  const edits: ((release: Release, repository: GitRepository) => unknown)[] = [
    ({ metadata }) => metadata.generation = 2,
    ({ metadata }) => metadata.deletionTimestamp = "now",
    ({ metadata }) => metadata.annotations = { [SYNC_REQUESTED_AT]: "now" },
    ({ metadata }) => metadata.annotations = { [RESTORED]: "{}" },
    ({ spec }) => spec.pin = { revision: "A" },
    ({ status }) => status!.attemptedRevision = "Z",
    ({ status }) => status!.conditions![0]!.status = "Unknown",
    ({ status }) => status!.conditions![1]!.status = "False",
    ({ status }) => status!.source!.digest = "with other path filters",
    ({ status }) => delete status!.source!.reads,
    (_, { metadata }) => metadata.generation = 2,
    (_, { status }) => status!.conditions![0]!.status = "False",
  ];
  for (const edit of edits) {
    const release = createRelease("web");
    const repository = createRepository("A README B");
    edit(release, repository);
    assert.equal(carry(repository, release), "A", String(edit));
  }
});

Deno.test("a parent must have applied the commit, and a supplier of values must be unaffected", async () => {
  const repository = createRepository("A apps/hub/a B");
  const child = createRelease("web", "A", "n/hub");
  const applied = createRelease("hub", "B");
  assert.deepEqual([undefined, createRelease("hub"), applied].map((hub) => carry(repository, child, hub)), [
    "A",
    "A",
    "B",
  ]);
  for (const generation of [1, 2]) {
    const live = { metadata: { generation } };
    const client = { get: async (_: unknown, { name }: { name: string }) => name === "hub" ? applied : live };
    const carried = await readCarried(client as never, child, { repositories: { get: () => repository } });
    assert.equal(carried === child, generation === 2);
  }
  child.status!.source!.reads!.releases = ["n/hub"];
  assert.equal(carry(repository, child, applied), "A");
  assert.equal(carry(createRepository("A README B"), child, applied), "B");
});

Deno.test("the lists of paths are bounded, and still cover every path", () => {
  const summaries = [30, 12, 9, 5].map((limit) => summarizePaths(["a/b/c", "a/b/d", "e", "e/f"], limit).join());
  assert.deepEqual(summaries, ["a/b/c,a/b/d,e", "a/b,e", "a,e", "."]);
  const paths = Array.from({ length: 1_000 }, (_, i) => `apps/${i}/deployment.yaml`);
  const entry = (minute: number) => ({ revision: "A", digest: "A", replacedAt: `2030-01-01T00:0${minute}:00Z`, paths });
  const full = [0, 0, 0, 1].map(entry).reduce(addChanges, []);
  assert.deepEqual([full.length, full[0]!.paths[0]], [2, "apps/0"]);
  const recent = Array.from({ length: 30 }, () => ({ ...entry(0), paths: ["a"] })).reduce(addChanges, []);
  assert.deepEqual([recent.length, addChanges(recent, { ...entry(3), paths: ["a"] }).length], [30, 20]);
});
