import assert from "node:assert/strict";
import { prepareRender } from "./job/job.ts";
import { MissingRemoteError } from "./kustomize/localizer.ts";
import { findRemotes } from "./job/remote_finder.ts";
import { type FetchedRemote, mountRemotes } from "./kustomize/remote_mounts.ts";
import { parseGitUrl, parseRemote } from "./kustomize/remote_url.ts";
import { ListedFiles } from "./files/source_files.ts";

const list = (files: Record<string, string>) =>
  Object.entries(files).map(([path, text]) => ({ path, read: () => Promise.resolve(new TextEncoder().encode(text)) }));

/** Prepares `app`. Every remote has the files that `remote` returns for its number. */
async function prepare(kustomization: string, remote?: (index: number) => Record<string, string>) {
  const source = new ListedFiles(list({ "app/kustomization.yaml": kustomization, "app/secret.yaml": "a: b" }));
  const store = { files: ({ digest }: { digest: string }) => Promise.resolve(list(remote!(Number(digest)))) };
  let remotes: FetchedRemote[] = [];
  while (true) {
    const files = await mountRemotes(source, remotes, store);
    const found = await findRemotes(files, "app", {}, "");
    if (!remote || found.length === remotes.length) return await prepareRender(files, "app", {}, { releaseName: "r" });
    remotes = found.map((dependency, i) => ({
      dependency,
      artifact: { digest: `${i}`, revision: "", lastUpdateTime: "" },
    }));
  }
}

Deno.test("parseGitUrl() splits the forms of Kustomize into a repository, a path and a ref", () => {
  const cases = {
    "github.com/org/repo/a/b?ref=v1": "https://github.com/org/repo a/b v1",
    "github.com:org/repo": "https://github.com/org/repo  HEAD",
    "git@github.com:org/repo.git//a?version=v1&ref=v2": "git@github.com:org/repo.git a v2",
    "ssh://git@github.com/org/repo/a": "git@github.com:org/repo a HEAD",
    "ssh://git@git.example:2222/group/team/repo.git/a": "ssh://git@git.example:2222/group/team/repo.git a HEAD",
    "deploy@git.example:team/repo/a/?version=x/y": "deploy@git.example:team/repo a x/y",
    "git::https://git.example/group/team/repo//a": "https://git.example/group/team/repo a HEAD",
    "https://org@azure.example/org/project/_git/repo/a": "https://azure.example/org/project/_git/repo a HEAD",
    "file:///srv/git/repo": "file:///srv/git/repo  HEAD",
    "git.example/team/repo?ref=v1": undefined,
    "https://git.example/repo": undefined,
    "https://git.example/team/repo//../a": undefined,
    "../base": undefined,
  };
  for (const [text, expected] of Object.entries(cases)) {
    const parsed = parseGitUrl(text);
    assert.equal(parsed && `${parsed.url} ${parsed.path} ${parsed.ref}`, expected, text);
  }
});

Deno.test("parseRemote() tells files from repositories, and only a commit does not move", () => {
  const cases = {
    [`https://github.com/org/repo/config?ref=${"a".repeat(40)}`]: ["Git", undefined],
    "https://github.com/org/repo/config?ref=v1": ["Git", "C"],
    "https://github.com/org/repo/releases/download/v1/install.yaml": ["File", "C"],
    "https://github.com/org/repo/releases/latest/download/install": ["Resource", "C"],
    "https://git.example/team/repo/config?ref=v1": ["Resource", "C"],
    "https://files.example/install": ["File", "C"],
  };
  for (const [text, expected] of Object.entries(cases)) {
    const { type, content } = parseRemote(text, "Resource", "C")!;
    assert.deepEqual([type, content], expected, text);
  }
});

Deno.test("a remote that is not mounted is reported with a typed error that has no credentials", async () => {
  const error = await prepare(`resources: ["https://t0ken@files.example/a.yaml?key=t0ken", github.com/org/repo]
helmCharts: [{name: web, repo: "https://charts.example", version: 1.0.0}]`).catch((e) => e);
  assert.ok(error instanceof MissingRemoteError);
  assert.deepEqual(error.problems.map(({ message }) => message), [
    "remote file https://files.example/a.yaml was not fetched",
    "remote base https://github.com/org/repo at HEAD was not fetched",
    "dependency web 1.0.0 from https://charts.example was not fetched",
  ]);
});

Deno.test("invalid remotes and charts fail with the kustomization and the cause", async () => {
  const chart = (fields: string) => `helmCharts: [{name: web, ${fields}}]`;
  const cases = {
    'resources: ["https://a:t0ken@git.example/team/repo"]': /"https:\/\/git.example\/team\/repo" contains a password/,
    [chart('repo: "https://a:t0ken@charts.example"')]: /has credentials in its repository URL/,
    [chart('repo: "https://charts.example?key=t0ken"')]: /has a query in its repo/,
    [chart("")]: /has no repo, and "app\/charts\/web" does not exist/,
    [chart("valuesMerge: all")]: /"web" is invalid: valuesMerge/,
    [chart("valueFile: a.yaml")]: /"web" is invalid: .*valueFile/,
    [chart('nameTemplate: "{{ now }}"')]: /set releaseName/,
    [`resources: [${Array.from({ length: 201 }, (_, i) => `github.com/org/r${i}`)}]`]: /limit of 200 remotes/,
  };
  for (const [text, message] of Object.entries(cases)) {
    const error = await prepare(text).catch((e) => e);
    assert.match(error.message, message);
    assert.equal(error.file, "app/kustomization.yaml");
    assert.doesNotMatch(error.message, /t0ken/);
  }
});

Deno.test("a remote cannot read the source or nest without end", async () => {
  const withRemote = (text: (index: number) => string) =>
    prepare("resources: [github.com/org/first]", (i) => ({ "kustomization.yaml": text(i) }));
  for (const path of ["../../app/secret.yaml", "/app/secret.yaml"]) {
    await assert.rejects(
      withRemote(() => `configMapGenerator: [{name: a, files: ["k=${path}"]}]`),
      /outside the remote/,
    );
  }
  await assert.rejects(withRemote((i) => `resources: [github.com/org/r${i}]`), /10 levels of nested remotes/);
  await assert.rejects(prepare("resources: [github.com/org/a/b]", () => ({ a: "" })), /no kustomization.yaml in "b"/);
});

Deno.test("the job's digest covers the files of a remote and of a chart", async () => {
  const digest = async (kustomization: string, text: string) => {
    const files = { "kustomization.yaml": "resources: [a.yaml]", "a.yaml": text, "Chart.yaml": "name: web" };
    return (await prepare(kustomization, () => files)).digest;
  };
  for (
    const text of ["resources: [github.com/org/repo]", 'helmCharts: [{name: web, repo: "https://charts.example"}]']
  ) {
    assert.equal(await digest(text, "1"), await digest(text, "1"));
    assert.notEqual(await digest(text, "1"), await digest(text, "2"));
  }
});
