/** Imports pull request generators, and builds the Releases of the result with the controller's code. */
import assert from "node:assert/strict";
import { nameItems } from "../../../shared/releaseset/resolve/items.ts";
import { ResolvedReleaseSet } from "../../../shared/releaseset/resolve/mod.ts";
import { toPullRequestItems } from "../../../shared/releaseset/resolve/pull_requests.ts";
import { type Cluster, type GitRepository, type ReleaseSet, releaseSetSpec } from "../../../shared/api/mod.ts";
import type { ReleaseContent } from "../../../shared/api/releaseset/mod.ts";
import { argoObject, type Imported, importObjects, REPO_URL } from "../../support/import/argocd.ts";

const COMMIT = "0123456789abcdef0123456789abcdef01234567";
const GITEA = { api: "https://git.example.com/", owner: "team", repo: "fleet" };

function importSet(generator: object, source: object = {}, spec: object = {}): Promise<Imported> {
  const tag = (name: string): string => "goTemplate" in spec ? `{{ .${name} }}` : `{{${name}}}`;
  const server = JSON.stringify(generator).includes('"clusters"') ? tag("server") : "https://kubernetes.default.svc";
  return importObjects(argoObject("ApplicationSet", "web", {
    generators: [generator],
    template: {
      metadata: { name: `web-${tag("number")}` },
      spec: {
        destination: { server, namespace: `pr-${tag("number")}` },
        syncPolicy: { automated: { prune: true }, syncOptions: ["CreateNamespace=true"] },
        ...("sources" in source
          ? source
          : { source: { repoURL: REPO_URL, path: "web", targetRevision: tag("head_sha"), ...source } }),
      },
    },
    ...spec,
  }));
}

function readSet({ objects, err }: Imported): { set: ReleaseSet; repository: GitRepository } {
  const found = objects.find(({ kind }) => kind === "ReleaseSet");
  assert.ok(found, err);
  const set = { ...found, spec: releaseSetSpec.parse(found.spec) } as ReleaseSet;
  const repository = objects.find(({ metadata }) => metadata.name === set.spec.items!.pullRequests!.repository);
  return { set, repository: repository as unknown as GitRepository };
}

/** Returns the spec that pull request 42 gets on the cluster dev, if it is selected. */
function resolve(
  set: ReleaseSet,
  branch = "feature/New_cart",
  labels = ["db", "preview"],
): ReleaseContent["spec"] | undefined {
  const listing = { target: "host/team/fleet@release/v1", items: [{ number: 42, commit: COMMIT, branch, labels }] };
  const items = nameItems(set.spec.items!, toPullRequestItems({ source: "default/apps", listing, labels: [] }));
  const resolved = new ResolvedReleaseSet(set, new Map(), items);
  const content = resolved.resolveCluster({ metadata: { name: "dev" } } as Cluster).releases[0]?.content;
  if (content && "message" in content) assert.fail(content.message);
  return content?.spec;
}

Deno.test("import: every parameter of a pull request has its value, in both template syntaxes", async () => {
  const expected = {
    number: "42",
    branch: "feature/New_cart",
    branch_slug: "feature-new-cart",
    target_branch: "release/v1",
    target_branch_slug: "release-v1",
    head_sha: COMMIT,
    head_short_sha: "01234567",
    head_short_sha_7: "0123456",
    title: "pr-42",
    author: "pr-42",
    "values.host": "42.example.com",
  };
  for (const dot of ["", "."]) {
    const valuesObject = Object.fromEntries(Object.keys(expected).map((name) => [name, `{{${dot}${name}}}`]));
    const gitea = { ...GITEA, labels: ["preview"], tokenRef: { secretName: "git", key: "pat" }, insecure: true };
    const imported = await importSet(
      { pullRequest: { gitea, requeueAfterSeconds: 90, values: { host: `{{${dot}number}}.example.com` } } },
      { helm: { valuesObject, parameters: [{ name: "tag", value: "v-$ARGOCD_APP_REVISION_SHORT" }] } },
      dot ? { goTemplate: true } : {},
    );
    const { set, repository } = readSet(imported);
    const { source, render, createNamespace } = resolve(set)!;
    assert.deepEqual(render.helm!.values, { ...expected, tag: "v-0123456" });
    assert.deepEqual([source.git!.repository, render.helm!.releaseName], [repository.metadata.name, "web-42"]);
    assert.deepEqual([set.spec.onUnmatch, createNamespace, repository.spec.interval], ["Delete", {}, "90s"]);
    assert.deepEqual(repository.spec.pullRequests, {
      type: "Gitea",
      apiURL: "https://git.example.com/api/v1",
      repository: "team/fleet",
      labels: ["preview"],
      secretRef: { name: "argocd-git-pat" },
      limit: 200,
    });
    for (const text of ["pullRequest title", "insecure", "forks", "serviceAccountName", '{token: .data["pat"]}']) {
      assert.ok(imported.err.includes(text), `${text} in ${imported.err}`);
    }
  }
});

Deno.test("import: filters and template functions of pull requests become expressions", async () => {
  const cases = {
    '.branch_slug | trunc 8 | trimSuffix "-"': "feature",
    '.branch | replace "/" "." | lower | trunc 99': "feature.new_cart",
    '.branch | trimPrefix "feature/"': "New_cart",
    ".branch | normalize": "feature-new-cart",
    "substr 1 4 .head_sha": "123",
    "trunc -2 .head_sha": "67",
    'join "," .labels': "db,preview",
    'has "db" .labels': "true",
    ".labels": "[db preview]",
  };
  const filters = ["^feature/", "-demo$"].map((branchMatch) => ({ branchMatch, targetBranchMatch: "^release/v1$" }));
  const helm = { valuesObject: { all: Object.keys(cases).map((action) => `{{ ${action} }}`) } };
  const { set, repository } = readSet(
    await importSet({ pullRequest: { gitea: GITEA, filters } }, { helm }, { goTemplate: true }),
  );
  assert.deepEqual(resolve(set)!.render.helm!.values, { all: Object.values(cases) });
  assert.deepEqual(repository.spec.ref, { branch: "release/v1" });
  assert.ok(resolve(set, "x-demo", []));
  assert.equal(resolve(set, "other"), undefined);
});

Deno.test("import: only a source at the head uses the repository that lists the pull requests", async () => {
  const pullRequest = { github: { owner: "shop", repo: "code" } };
  for (const generators of [[{ clusters: {} }, { pullRequest }], [{ pullRequest }, { clusters: {} }]]) {
    const { set, repository } = readSet(await importSet({ matrix: { generators } }, { targetRevision: "main" }));
    assert.deepEqual(set.spec.clusters, { selector: {} });
    assert.equal(repository.spec.url, "https://github.com/shop/code.git");
    assert.equal(repository.spec.pullRequests!.apiURL, "https://api.github.com");
    assert.notEqual(resolve(set)!.source.git!.repository, repository.metadata.name);
  }
  const sources = [
    { repoURL: "https://charts.example.com", chart: "web", helm: { valueFiles: ["$values/web.yaml"] } },
    { repoURL: REPO_URL, targetRevision: "{{branch}}", ref: "values" },
  ];
  const { set, repository } = readSet(
    await importSet({ pullRequest: { gitlab: { project: "12", api: GITEA.api } } }, { sources }),
  );
  assert.equal(resolve(set)!.render.helm!.valuesRepository, repository.metadata.name);
  assert.deepEqual([repository.spec.url, repository.spec.pullRequests!.apiURL], [REPO_URL, `${GITEA.api}api/v4`]);
});

Deno.test("import: a pull request generator that would deploy something else is not converted", async () => {
  const cases: [object, object, RegExp][] = [
    [{ bitbucket: {} }, {}, /only on github, gitlab and gitea/],
    [{ gitea: GITEA, filters: [{ titleMatch: "x" }] }, {}, /cannot read titles/],
    [{ gitlab: { project: "a/b", pullRequestState: "merged" } }, {}, /only open merge requests/],
    [{ gitlab: { project: 12 } }, { targetRevision: "main" }, /project is an ID/],
    [{ gitea: { ...GITEA, repo: "code" } }, { targetRevision: "{{branch}}" }, /another repository/],
    [{ gitea: GITEA }, { targetRevision: "deploy/{{number}}" }, /differ in their targetRevision/],
  ];
  for (const [pullRequest, source, message] of cases) {
    const { objects, err } = await importSet({ pullRequest }, source);
    assert.match(err, message);
    assert.deepEqual(objects, []);
  }
});
