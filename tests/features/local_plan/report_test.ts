/** The report, the flags and the exit codes of `convoy plan --local`. */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { systemClock } from "../../../shared/base/runtime/mod.ts";
import {
  ARGO_INPUT,
  argoApplication,
  deployment,
  FLUX_INPUT,
  fluxKustomization,
  LocalClone,
  NEW_TAG,
  REMOTE_URL,
  toDocuments,
} from "../../harness/fixtures/local_plans.ts";
import { runWithClock } from "../../harness/run_convoy.ts";
import { startGitHttp } from "../../support/sources/git_http.ts";
import { TestRepository } from "../../support/sources/repository.ts";

const CLAIM = toDocuments({ apiVersion: "v1", kind: "PersistentVolumeClaim", metadata: { name: "data" }, spec: {} });
const HOOK = toDocuments({
  apiVersion: "batch/v1",
  kind: "Job",
  metadata: { name: "migrate", annotations: { "argocd.argoproj.io/hook": "PreSync" } },
  spec: { template: { spec: { containers: [{ name: "app", image: "migrate" }] } } },
});

function applicationSet(generator: object, name: string, destination: string): string {
  const source = { repoURL: REMOTE_URL, path: "pay" };
  const spec = { project: "default", source, destination: { name: destination, namespace: name } };
  return toDocuments({
    apiVersion: "argoproj.io/v1alpha1",
    kind: "ApplicationSet",
    metadata: { name: "set", namespace: "argocd" },
    spec: { generators: [generator], template: { metadata: { name }, spec } },
  });
}

async function listActions(clone: LocalClone): Promise<string[]> {
  const { releases } = await clone.report();
  return releases.filter(({ cluster }) => cluster !== "convoy-hub").map(({ action, cluster }) => `${action} ${cluster}`)
    .sort();
}

Deno.test("a new tag in a HelmRelease shows the image, the restart and the diff of its Deployment", async () => {
  await using clone = await LocalClone.open(FLUX_INPUT);
  const unchanged = await clone.plan();
  assert.deepEqual([unchanged.code, unchanged.err], [0, ""]);
  assert.match(unchanged.out, /^No changes/);

  await clone.write(NEW_TAG);
  const { code, out, err } = await clone.plan();
  assert.deepEqual([code, err], [1, ""], out);
  assert.match(out, /Images:\n.*web.* on dev\n.*Deployment.*1\.0 -> .*1\.1/);
  assert.match(out, /Pods that restart:\n.*\n.*Deployment default\/web/);
  assert.match(out, /^\+ +(- )?image: web:1\.1$/m);
  assert.equal(out.match(/dry run/g)?.length, 1);
  assert.doesNotMatch(out, /observe/);
  assert.equal((await clone.plan("--check")).code, 0);
  const { result, verdict } = await clone.report();
  assert.deepEqual([result, verdict], ["Changed", "PassedWithNotes"]);
});

Deno.test("the repair of an application passes, and says that its deletions are unknown", async () => {
  const kustomization = "cart/kustomization.yaml";
  await using clone = await LocalClone.open({ ...ARGO_INPUT, [kustomization]: "resources: [deployment.yaml, gone]" });
  await clone.write({ [kustomization]: "resources: [deployment.yaml]" });
  const { code, out } = await clone.plan("--check");
  assert.equal(code, 0, out);
  assert.match(out, /all its objects appear as added, and its deletions are unknown: .*gone/);
});

Deno.test("a report has the hooks, restarts and deletions of Applications, and no advice about Convoy", async () => {
  await using clone = await LocalClone.open({ ...ARGO_INPUT, "cart/claim.yaml": CLAIM, "cart/hook.yaml": HOOK });
  await clone.write({
    "cart/deployment.yaml": deployment("cart", "cart:1.1"),
    "cart/claim.yaml": null,
    "root/pay.yaml": null,
    "root/edge.yaml": argoApplication("edge", "pay", { destination: { name: "edge", namespace: "default" } }),
  });
  const { code, out, err } = await clone.plan();
  assert.deepEqual([code, err], [1, ""], out);
  assert.match(
    out,
    /Objects that are deleted:\n.*cart.*\n.*default\/data: .*destroy.*\n.*pay.*\n.*Deployment default\/pay/,
  );
  assert.match(out, /Pods that restart:\n.*cart.*\n.*Deployment default\/cart/);
  assert.match(out, /Hooks that run:\n.*cart.*\n.*Job default\/migrate/);
  assert.match(out, /^=== .*edge.* on edge: 1 added/m);
  assert.doesNotMatch(out, /convoy|switched|observe|spec\.[a-z]+:? is/i);
});

Deno.test("one run covers environments with the same application, also a new and a removed one", async () => {
  const entry = fluxKustomization("web", "apps/web");
  await using clone = await LocalClone.open({
    ...FLUX_INPUT,
    "clusters/old/a.yaml": entry,
    "clusters/prod/a.yaml": entry,
  });
  await clone.write({ ...NEW_TAG, "clusters/old": null, "clusters/new/b.yaml": entry });
  assert.deepEqual(await listActions(clone), ["Install new", "Uninstall old", "Update dev", "Update prod"]);
});

Deno.test("the applications of an ApplicationSet are planned for their clusters", async () => {
  const list = (...names: string[]) => ({ list: { elements: names.map((name) => ({ name })) } });
  const set = (...names: string[]) => ({ "root/set.yaml": applicationSet(list(...names), "{{name}}", "{{name}}") });
  await using clone = await LocalClone.open({ ...ARGO_INPUT, ...set("eu", "us") });
  await clone.write({ ...set("eu", "asia"), "root/pay.yaml": null, "pay/deployment.yaml": deployment("pay", "pay:2") });
  assert.deepEqual(await listActions(clone), ["Install asia", "Uninstall in-cluster", "Uninstall us", "Update eu"]);
});

Deno.test("an ApplicationSet that reads another repository has an application for each of its folders", async () => {
  await using clone = await LocalClone.open(ARGO_INPUT);
  const teams = await TestRepository.create(clone.scratch);
  await teams.commit({ "red/README.md": "", "blue/README.md": "" });
  await using stack = new AsyncDisposableStack();
  const server = stack.adopt(await startGitHttp(clone.scratch), (one) => one.close());
  const git = { repoURL: `${server.url}/${teams.name}`, revision: "main", directories: [{ path: "*" }] };
  await clone.push({ "root/pay.yaml": null, "root/set.yaml": applicationSet({ git }, "{{path.basename}}", "edge") });
  await clone.write({ "pay/deployment.yaml": deployment("pay", "pay:2") });
  assert.deepEqual(await listActions(clone), ["Update edge", "Update edge"]);

  await clone.write({ "root/set.yaml": null });
  assert.deepEqual(await listActions(clone), ["Uninstall edge", "Uninstall edge"]);
});

Deno.test("a broken ApplicationSet fails only the check of its own edits, and can be excluded", async () => {
  await using clone = await LocalClone.open(ARGO_INPUT);
  const teams = await TestRepository.create(clone.scratch);
  await teams.commit({ "red/README.md": "" });
  await using stack = new AsyncDisposableStack();
  const server = stack.adopt(await startGitHttp(clone.scratch), (one) => one.close());
  const set = (revision: string, path = "*") => {
    const git = { repoURL: `${server.url}/${teams.name}`, revision, directories: [{ path }] };
    return { "root/set.yaml": applicationSet({ git }, "{{path.basename}}", "edge") };
  };
  async function check(code: number, expected: RegExp, ...flags: string[]) {
    const result = await clone.plan("--check", ...flags);
    assert.equal(result.code, code, result.out);
    assert.match(result.out, expected);
  }
  await clone.push(set("main"));
  await clone.write(set("gone"));
  await check(1, /ApplicationSet argocd\/set: .*gone/, "--exclude", "set");

  await clone.push(set("gone"));
  await clone.write({ "cart/deployment.yaml": deployment("cart", "cart:2") });
  await check(0, /ApplicationSet argocd\/set: it fails with and without the change/);
  await clone.write(set("gone", "r*"));
  await check(2, /Repair set, or exclude it with --exclude set/);
  await check(0, /set is excluded from the check/, "--exclude", "argocd/set");

  await stack.disposeAsync();
  await check(2, /cannot be reached.*--exclude/);
  await check(0, /set is excluded from the check/, "--exclude", "set");
});

Deno.test("an ApplicationSet that reads pull requests matters only if it is edited, and passes", async () => {
  const generator = { pullRequest: { github: { owner: "example", repo: "apps" } } };
  const set = (name: string) => ({ "root/set.yaml": applicationSet(generator, name, "in-cluster") });
  await using clone = await LocalClone.open({ ...ARGO_INPUT, ...set("pr-{{number}}") });
  await clone.write({ "README.md": "Text" });
  assert.match((await clone.plan()).out, /^No changes/);
  await clone.write(set("preview-{{number}}"));
  const { code, out } = await clone.plan("--check");
  assert.equal(code, 0, out);
  assert.match(out, /ApplicationSet argocd\/set: its applications depend on the open pull requests/);
});

Deno.test("--output-dir has the masked manifests of the affected applications, and keeps other files", async () => {
  const secret = toDocuments({
    apiVersion: "v1",
    kind: "Secret",
    metadata: { name: "a" },
    stringData: { a: "hunter2-x" },
  });
  await using clone = await LocalClone.open(ARGO_INPUT);
  const dir = join(clone.scratch, "out");
  const run = () => clone.plan("--output-dir", dir);
  const [cart, pay] = ["cart", "pay"].map((name) => join(dir, `in-cluster/argocd/application-${name}.yaml`)) as [
    string,
    string,
  ];
  await clone.write({ "cart/secret.yaml": secret });
  await run();
  assert.match(await Deno.readTextFile(cart), /image: cart:1\.0/);
  assert.match(await Deno.readTextFile(cart), /kind: Secret/);
  assert.doesNotMatch(await Deno.readTextFile(cart), /hunter2/);
  assert.ok(!existsSync(pay));

  await clone.write({ "cart/secret.yaml": null, "pay/secret.yaml": secret });
  await Deno.writeTextFile(pay, "mine");
  assert.match((await run()).err, /application-pay\.yaml: the existing file was edited or not written by Convoy/);
  await Deno.rename(pay, join(dir, "mine.yaml"));
  assert.equal((await run()).code, 1);
  assert.deepEqual([cart, pay, join(dir, "mine.yaml")].map(existsSync), [false, true, true]);

  await Deno.rename(join(dir, "in-cluster"), join(clone.scratch, "elsewhere"));
  await Deno.symlink(join(clone.scratch, "elsewhere"), join(dir, "in-cluster"));
  assert.match((await run()).err, /out\/in-cluster: it is a symlink/);
});

Deno.test("--output-dir keeps a name with slashes inside its folder", async () => {
  await using clone = await LocalClone.open(FLUX_INPUT);
  await clone.write({ "clusters/dev/odd.yaml": fluxKustomization("../../../../odd", "odd"), "odd/a.yaml": CLAIM });
  const { out } = await clone.plan("--output-dir", join(clone.scratch, "out"));
  const files = await Array.fromAsync(Deno.readDir(join(clone.scratch, "out/dev/flux-system")), ({ name }) => name);
  assert.match(files.join(), /^kustomization-[._]+odd-\w{8}\.yaml$/, out);
});

Deno.test("a plan never falls back to --local, and rejects the flags of the other kind of plan", async () => {
  await using clone = await LocalClone.open(FLUX_INPUT);
  const invalid = await clone.writeOutside("invalid.yaml", "a: b");
  const errors: [string[], RegExp][] = [
    [["--kubeconfig", join(clone.scratch, "lost")], /To plan without a server or dry runs, pass --local$/],
    [["--base", "main"], /Cannot use --base without --local/],
    [["--local", "--context", "a"], /Cannot use --context with --local/],
    [["--local", "apps"], /Cannot use "apps" with --local/],
    [["--local", "--base", ""], /Cannot use an empty --base/],
    [["--local", "--kube-version", "new"], /pass a version such as/],
    [["--local", "--with", invalid], /invalid\.yaml:1 for --with: it needs apiVersion/],
  ];
  for (const [args, expected] of errors) {
    const { code, out, err } = await runWithClock(systemClock, ["plan", "-f", clone.folder, ...args]);
    assert.deepEqual([code, out], [2, ""]);
    assert.match(err, expected);
  }
});

Deno.test("--output-dir names the file of an entry point after its path", async () => {
  const { "root.yaml": root, ...files } = ARGO_INPUT;
  await using clone = await LocalClone.open({
    ...files,
    "setup/prod/kustomization.yaml": "resources: [root.yaml]",
    "setup/prod/root.yaml": root!,
  });
  const dir = join(clone.scratch, "out");
  await clone.write({ "setup/prod/kustomization.yaml": "resources: [root.yaml, a.yaml]", "setup/prod/a.yaml": CLAIM });
  const { out } = await clone.plan("--output-dir", dir);
  assert.match(out, /^=== setup\/prod on in-cluster/m);
  assert.match(await Deno.readTextFile(join(dir, "in-cluster/entry_points/setup/prod.yaml")), /PersistentVolumeClaim/);
  await clone.push({});
  await clone.plan("--output-dir", dir);
  assert.ok(!existsSync(join(dir, "in-cluster")));
});

Deno.test("a hook has the phase that its author wrote", async () => {
  const job = (name: string, annotations: object): string =>
    toDocuments({ apiVersion: "batch/v1", kind: "Job", metadata: { name, annotations } });
  const cases = [
    [ARGO_INPUT, "cart/job.yaml", { "argocd.argoproj.io/hook": "PreSync,PostSync" }, ["PostSync", "PreSync"]],
    [FLUX_INPUT, "charts/web/templates/job.yaml", { "helm.sh/hook": "post-install,pre-upgrade" }, ["pre-upgrade"]],
  ] as const;
  for (const [input, path, annotations, expected] of cases) {
    await using clone = await LocalClone.open(input);
    await clone.write({ [path]: job("migrate", annotations) });
    const hooks = (await clone.report()).releases.flatMap(({ consequences }) => consequences)
      .filter(({ type }) => type === "Hook");
    assert.deepEqual(hooks.map(({ message }) => message).sort(), expected);
  }
});
