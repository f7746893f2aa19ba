/** Implements `deno task test:history:local`. @module */
import { execFileSync } from "node:child_process";
import { globSync, readFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { flux } from "../../../../cli/follow/flux.ts";
import { buildBundle } from "../../../../scripts/build/bundle.ts";
import { createCommand, integerAtLeast } from "../../../../scripts/command.ts";
import type { ConvertSettings } from "../../../../shared/api/mod.ts";
import type { PlanReport, ServedPlanReport } from "../../../../shared/api/plan/mod.ts";
import { canonicalJson, type JsonObject, stringifyJson } from "../../../../shared/base/json/mod.ts";
import { getString } from "../../../../shared/base/json_fields/mod.ts";
import { type Application, ApplicationFinder, TOOL_GROUP } from "./applications.ts";
import { Checkout, parseObjects } from "./checkout.ts";
import { Server } from "./server.ts";

const command = createCommand(
  "test:history:local",
  "Compare the local plans of a repository's commits with Helm, Kustomize and a server.",
)
  .argument("<CLONE>", "folder of a Git repository")
  .argument("[FLAG...]", "further flags of convoy plan, after --")
  .requiredOption("--url <URL>", "address under which the manifests refer to the repository")
  .requiredOption("--entry <FILE>", "first Applications or Kustomizations, one for each cluster; relative to the clone")
  .option("--ref <REF>", "last commit", "HEAD")
  .option("--commits <N>", "number of commits", integerAtLeast(1), 50)
  .option("--path <PATHSPEC...>", "files whose commits count", ["."])
  .option("--only <COMMIT...>", "commits to compare instead, oldest first")
  .option("--kube-version <VERSION>", "version that charts see, such as v1.38.0 (default: that of a simulated cluster)")
  .option("--bundle <FILE>", "convoy.js or lib/mod.js of an earlier build (default: build it)")
  .parse(Deno.args, { from: "user" });
const options = command.opts();
const resolvePath = (path: string): string => resolve(Deno.env.get("INIT_CWD") ?? ".", path);
const [clone, ...flags] = [resolvePath(command.args[0]!), ...command.args.slice(1)];
const bundle = options.bundle ? resolvePath(options.bundle) : await buildBundle();
const log = [
  "rev-list",
  "--first-parent",
  "--min-parents=1",
  `-${options.commits}`,
  options.ref,
  "--",
  ...options.path,
];
const commits = options.only ?? execFileSync("git", log, { cwd: clone, encoding: "utf8" }).trim().split("\n").reverse();

await using stack = new AsyncDisposableStack();
const dir = stack.adopt(await Deno.makeTempDir(), (dir) => Deno.remove(dir, { recursive: true }));
const base = new Checkout(clone, join(dir, "base"));
const merged = new Checkout(clone, join(dir, "merged"));
// Give `convoy plan --local` a working tree of its own, because Helm and Kustomize download charts into `base` and
// `merged`.
const planned = new Checkout(clone, join(dir, "planned"));
planned.git("remote", "set-url", "origin", options.url);
base.switchTo(`${commits[0]}^`);
const server = stack.use(await Server.start(base, listEntries(base).map(describeRoot), options.kubeVersion));
const kubeVersion = await server.readKubeVersion();
const finder = new ApplicationFinder(options.url, kubeVersion);
const totals = {
  wrong: 0,
  changed: 0,
  objects: 0,
  compared: new Set<string>(),
  unavailable: new Set<string>(),
  failed: 0,
  diffs: 0,
};
for (const commit of commits) {
  base.switchTo(`${commit}^`);
  merged.switchTo(commit);
  const output = await Deno.makeTempDir({ dir });
  const [{ stdout, stderr }, { expected, served }] = await Promise.all([
    planLocally(commit, output),
    findChanges().then(async (expected) => ({ expected, served: await server.plan(commit) })),
  ]);
  const report: ServedPlanReport | undefined = stdout ? JSON.parse(stdout) : undefined;
  const written = globSync(join(output, "**/*.yaml")).flatMap((file) => parseObjects(readFileSync(file, "utf8")));
  const mistakes = report
    ? [...compare(expected, report, written), ...compareReports(report, served)]
    : [`no report: ${stderr.trim()}`];
  const title = merged.git("log", "-1", "--format=%h %<(70,trunc)%s").trim();
  console.log(`${title}: ${expected.changes.length} objects, ${report?.verdict}`);
  for (const failure of expected.failures) console.log(`  Not compared: ${failure}`);
  for (const mistake of mistakes.slice(0, 10)) console.log(`  WRONG: ${mistake}`);
  for (const [name, plan] of mistakes.length > 0 ? Object.entries({ Local: report, Server: served }) : []) {
    for (const { message } of plan?.notChecked.slice(0, 5) ?? []) console.log(`  ${name}: ${message}`);
  }
  totals.wrong += Number(mistakes.length > 0);
  totals.changed += Number(expected.changes.length > 0);
  totals.objects += expected.changes.length;
  totals.failed += expected.failures.length;
}
console.log(
  `${commits.length} commits, of which ${totals.wrong} were wrong. ${totals.changed} changed ${totals.objects} objects.`,
);
console.log(`${totals.diffs} diffs of applications were the same on the server.`);
console.log(`${totals.failed} changes of applications were not compared.`);
for (const kind of ["compared", "unavailable"] as const) {
  console.log(`${totals[kind].size} charts were ${kind}: ${[...totals[kind]].sort().join(", ")}`);
}
Deno.exitCode = totals.wrong === 0 && totals.objects > 0 ? 0 : 1;

interface Expected {
  changes: { id: string; after: JsonObject | undefined; isRandom(): boolean }[];
  /** The render errors of Helm, Kustomize or Flux for the applications that the commit affects. */
  failures: string[];
  /** Whether Helm, Kustomize or Flux fails to render the new version of an application that the commit affects. */
  lacksNewVersion?: boolean;
}

async function planLocally(commit: string, output: string): Promise<{ stdout: string; stderr: string }> {
  planned.git("checkout", "--quiet", "--detach", commit);
  const plan = ["plan", "--local", "--base", `${commit}^`, "-o", "json", "--output-dir", output];
  const args = ["run", "-A", bundle, ...plan, "--kube-version", kubeVersion, ...flags];
  const { stdout, stderr } = await new Deno.Command(Deno.execPath(), { args, cwd: planned.folder }).output();
  return { stdout: new TextDecoder().decode(stdout), stderr: new TextDecoder().decode(stderr) };
}

function listEntries({ folder }: Checkout): JsonObject[] {
  return parseObjects(readFileSync(resolve(folder, options.entry), "utf8"));
}

function describeRoot(entry: JsonObject, index: number): ConvertSettings {
  const settings = { cluster: { name: `c${index + 1}` }, revisions: ["HEAD", "main"] };
  if (entry.kind !== "Kustomization") {
    const urls = [options.url, getString(entry, "spec", "source", "repoURL")];
    return { ...settings, tool: "ArgoCD", urls, objects: [entry] };
  }
  const [parent, source] = flux.buildEntry(options.url, "main", dirname(options.entry));
  const isFirst = getString(entry, "metadata", "name") === getString(parent, "metadata", "name");
  return { ...settings, tool: "Flux", urls: [options.url], objects: [isFirst ? entry : parent!, source!] };
}

async function findChanges(): Promise<Expected> {
  const expected: Expected = { changes: [], failures: [] };
  for (const [index, entry] of listEntries(merged).entries()) {
    const [before, after] = [finder.find(base, listEntries(base)[index]!), finder.find(merged, entry)];
    for (const key of new Set([...before.keys(), ...after.keys()])) {
      if (before.get(key)?.inputs !== after.get(key)?.inputs) {
        addChanges(expected, key, before.get(key), after.get(key));
        await server.prepare(index, before.get(key) ?? after.get(key)!);
      }
    }
  }
  return expected;
}

function addChanges(expected: Expected, key: string, ...sides: (Application | undefined)[]): void {
  const outputs = sides.map((side) => side?.render() ?? []);
  const failure = outputs.find((output) => typeof output === "string");
  for (const chart of sides.flatMap((side) => side?.charts ?? [])) {
    totals[failure === undefined ? "compared" : "unavailable"].add(chart);
  }
  expected.lacksNewVersion ||= typeof outputs[1] === "string";
  if (failure !== undefined) return void expected.failures.push(`${key}: ${failure}`);
  const [before, after] = (outputs as JsonObject[][]).map((objects) =>
    new Map(
      objects.filter(({ apiVersion }) => !TOOL_GROUP.test(String(apiVersion)))
        .map((object) => [`${getString(object, "metadata", "namespace")} ${formatId(object)}`, object]),
    )
  ) as [Map<string, JsonObject>, Map<string, JsonObject>];
  const reruns = new Map<number, string[]>();
  const rerun = (index: number): string[] =>
    reruns.getOrInsertComputed(index, () => (sides[1]!.render(true) as JsonObject[]).map((one) => canonicalJson(one)));
  for (const id of new Set([...before.keys(), ...after.keys()])) {
    const [from, to] = [before.get(id), after.get(id)];
    if (canonicalJson(from ?? null) === canonicalJson(to ?? null)) continue;
    expected.changes.push({
      id: `${!from ? "Added" : to ? "Changed" : "Removed"} ${formatId((to ?? from)!)}`,
      after: to,
      // The object is random if another render of the same commit gives different content. Try up to six times, because
      // a template that picks among a few values can repeat its pick.
      isRandom: () => to !== undefined && [1, 2, 3, 4, 5, 6].some((index) => !rerun(index).includes(canonicalJson(to))),
    });
  }
}

/**
 * Compares the plan with the expected changes, which come from rendering with Helm, Kustomize and Flux. Returns the
 * differences. It ignores namespaces, because Helm and Kustomize do not fill in the default namespace.
 */
function compare({ changes, lacksNewVersion }: Expected, report: ServedPlanReport, written: JsonObject[]): string[] {
  const listed = report.releases.flatMap(({ diff }) => diff === undefined ? [] : report.diffs[diff]!.objects)
    .filter(({ group }) => !TOOL_GROUP.test(`${group}/`) && group !== "convoy.kumodo.io")
    .map(({ change, kind, name }) => `${change} ${kind} ${name}`);
  const contents = new Set(written.map(formatContent));
  const mistakes: string[] = [];
  for (const { id, after, isRandom } of changes) {
    const index = listed.indexOf(id);
    if (index >= 0) listed.splice(index, 1);
    const isEqual = index >= 0 && (!after || after.kind === "Secret" || contents.has(formatContent(after)));
    // Tolerate a difference in an object with random values, such as a certificate, because they differ in each run of
    // Helm.
    if (!isEqual && !isRandom()) mistakes.push(index < 0 ? `the plan lacks ${id}` : `other content of ${id}`);
  }
  if (lacksNewVersion && report.verdict.startsWith("Passed")) mistakes.push("the check passes");
  return [...mistakes, ...listed.map((id) => `only the plan has ${id}`)];
}

/**
 * Lists the diffs that only the local plan or only the server's plan has. It ignores Release names, because the two
 * plans can name the top-level Release differently. The local plan derives that name from a file name.
 */
function compareReports(...reports: [PlanReport, PlanReport]): string[] {
  const [local, served] = reports.map(({ releases, diffs }) =>
    releases.flatMap(({ origin, action, diff }) =>
      origin?.object && diff !== undefined && diffs[diff]!.objects.length > 0
        ? [`${action} ${canonicalJson(diffs[diff]!.objects as never)}\n${diffs[diff]!.text}`]
        : []
    )
  ) as [string[], string[]];
  const mistakes: string[] = [];
  for (const text of local) {
    const index = served.indexOf(text);
    if (index >= 0) totals.diffs += served.splice(index, 1).length;
    else mistakes.push(`only the local plan has this diff: ${text.slice(0, 200)}`);
  }
  return [...mistakes, ...served.map((text) => `only the server has this diff: ${text.slice(0, 200)}`)];
}

function formatId(object: JsonObject): string {
  return `${object.kind} ${getString(object, "metadata", "name")}`;
}

/**
 * Formats an object for comparison. It omits the metadata, because each tool adds different metadata. It also omits
 * null fields, because an API server drops them.
 */
function formatContent(object: JsonObject): string {
  const { metadata: _, ...content } = object;
  return formatId(object) + canonicalJson(JSON.parse(stringifyJson(content), (_, value) => value ?? undefined));
}
