/**
 * Sends every kind of Secret input through every output. No output may show a Secret value, and each must show a plain
 * change. The tables have the product's settings, commands and subresources as keys, so a new one needs a row to compile.
 * `deno task docs` copies the outputs, and the comments of the inputs, to docs/reference/masking.md.
 */
import assert from "node:assert/strict";
import type { planReads, releaseReads, releaseSetReads } from "../../apiserver/convoy/renders/mod.ts";
import type { CommandName } from "../../cli/load_commands.ts";
import { API_VERSION, type Release, RELEASE_SETS, RELEASES, type ReleaseSet, SECRETS } from "../../shared/api/mod.ts";
import { formatPlanMarkdown } from "../../shared/api/plan/mod.ts";
import type { Unstructured } from "../../shared/kube/client/mod.ts";
import type { HelmOutput } from "../../shared/render/pipeline/mod.ts";
import type { InspectRequest } from "../../shared/role/mod.ts";
import { LiveReads } from "../harness/fixtures/live_reads.ts";
import { deploy, startWithFiles } from "../harness/fixtures/plan_apps.ts";
import { type FinishedPlan, mergeChange, planChange } from "../harness/fixtures/plans.ts";
import { patch } from "../harness/platform/patch.ts";
import { runConvoy } from "../harness/run_convoy.ts";
import { DEPLOYMENTS, NS, type System } from "../harness/system.ts";
import { eventually } from "../support/base/mod.ts";
import { Renderer } from "../../shared/release/render/renderer.ts";

const PASSWORD = "Xq7zebraKw9quartz";

interface Input {
  /** The texts of a manifest that yield the value and its transformations. */
  uses: string[];
  render?: object;
  files?: Record<string, string>;
}

function readFixture(name: string): string {
  return Deno.readTextFileSync(new URL(`../../shared/render/sops/testdata/${name}`, import.meta.url));
}

function createSecret(name: string, namespace: string, stringData: Record<string, string>): Unstructured {
  return { apiVersion: "v1", kind: "Secret", metadata: { name, namespace }, stringData };
}

function inChart(expression: string, render: object = {}, files: Record<string, string> = {}): Input {
  const pipes = ["toString", "upper", "b32enc", "sha1sum", "trunc 6", 'splitList "" | join " "', 'replace " " "_"'];
  return {
    uses: pipes.map((pipe) => `{{ ${expression} | ${pipe} }}`),
    render,
    files: { "Chart.yaml": "{apiVersion: v2, name: postgres, version: 0.19.15}", ...files },
  };
}

const FROM = { kind: "Secret", name: "input" };
const VALUE = { ...FROM, key: "p", targetPath: "p" };
const VARIABLES = ["${p}", "${p^^}", "${p:3:7}"];
const COPY = `resources: [login.yaml, templates/all.yaml]
replacements:
- source: {kind: Secret, name: login, fieldPath: stringData.password}
  targets: [{select: {kind: Deployment}, fieldPaths: [spec.template.spec.containers.0.env.0.value]}]
- source: {kind: Secret, name: login, fieldPath: stringData.password, options: {delimiter: " ", index: 0}}
  targets: [{select: {kind: Deployment}, fieldPaths: [spec.template.spec.containers.0.env.1.value]}]`;
const DECRYPTION = { decryption: { secretRef: { name: "age" } }, targetNamespace: "apps" };

type Settings = Required<Release["spec"]["render"]>;
/** The settings of a render, and what Helm's engine reports. */
type Origin = keyof (Settings & NonNullable<Settings["helm"]> & NonNullable<Settings["substitute"]> & HelmOutput);
// deno-fmt-ignore
type PlainOrigin =
  | "commonAnnotations" | "commonLabels" | "restartOnConfigChange" | "exclude" | "helm" | "ignoreMissingValuesFiles" | "include" | "includeCRDs"
  | "jsonnet" | "kustomize" | "overrideNamespace" | "recurse" | "releaseName" | "strict" | "substitute" | "targetNamespace"
  | "type" | "upgradeCRDs" | "values" | "valuesRepository" | "variables" | "checksums" | "crds" | "random" | "snippets"
  | "argocd" | "convert" | "expectsNewVersion" | "ignore" | "required" | "strategy"
  | "warnings" | "runTests" | "hookSamples" | "notes" | "reads";

const INPUTS: Record<Exclude<Origin, PlainOrigin> | "clusterNamespace", Input> = {
  /** A Secret in `valuesFrom` */
  valuesFrom: inChart(".Values.p", { helm: { valuesFrom: [VALUE] } }),
  /** A Secret in `variablesFrom` */
  variablesFrom: { uses: VARIABLES, render: { substitute: { variablesFrom: [FROM] } } },
  /** A referenced Secret on the target cluster (`clusterNamespace`) */
  clusterNamespace: {
    uses: VARIABLES,
    render: { substitute: { variablesFrom: [{ ...FROM, clusterNamespace: "apps" }] } },
  },
  /** A variable from a Secret in `helm.values` */
  target: inChart(".Values.p", {
    helm: { values: { p: "${p}" } },
    substitute: { target: "Values", variablesFrom: [FROM] },
  }),
  /** A manifest that SOPS encrypted */
  decryption: {
    uses: ["a", "b"],
    render: DECRYPTION,
    files: { "kustomization.yaml": COPY, "login.yaml": readFixture("secret.yaml") },
  },
  /** A values file that SOPS encrypted */
  valuesFiles: inChart(".Values.stringData.password", { ...DECRYPTION, helm: { valuesFiles: ["sops.yaml"] } }, {
    "sops.yaml": readFixture("secret.yaml"),
  }),
  /** A Secret that a chart reads with `lookup` */
  lookups: inChart('lookup "v1" "Secret" "apps" "input" | dig "data" "p" "" | b64dec'),
  /** A value that a chart generates */
  generated: inChart("randAlpha 20"),
  /** A value that a chart generates, and that Convoy reuses on upgrades */
  keepGenerated: inChart("randAlpha 20", { helm: { keepGenerated: true } }),
  /** An unencrypted Secret manifest */
  manifests: {
    uses: ["a", "b"],
    files: {
      "kustomization.yaml": COPY,
      "login.yaml": JSON.stringify(createSecret("login", "apps", { password: `${PASSWORD} gearbox` })),
    },
  },
};

/** The Secret has the plain name of the database. The edit is next to the Secret data, so that diffs include both. */
function createFiles({ uses, files = {} }: Input, memory: string, database: string): Record<string, string> {
  const env = uses.map((use, i) => `{name: V${i}, value: '${use}'}, `).join("");
  const all = `${JSON.stringify(createSecret("db", "apps", { database, port: "5432" }))}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: db, namespace: apps}
spec:
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      containers:
      - name: c
        image: postgres:17
        args: [pg_isready -d ${database} -p 5432]
        env: [${env.replaceAll("name: V", `name: V${memory}`)}]
        resources: {limits: {memory: ${memory}}}`;
  const chart = files["Chart.yaml"] && {
    "values.yaml": `{memory: ${memory}, probe: pg_isready -d ${database} -p 5432}`,
    "templates/NOTES.txt": ["{{ .Values.memory }}", "{{ .Values.probe }}", ...uses.map((use) => `Example: ${use}`)]
      .join(
        "\n",
      ),
  };
  const entries = Object.entries({ ...files, ...chart, "templates/all.yaml": all });
  return Object.fromEntries(entries.map(([path, text]) => [`db/${path}`, text]));
}

interface Scene {
  system: System;
  reads: LiveReads;
  plan: FinishedPlan;
  /** Returns everything that a command prints. */
  convoy(command: string): Promise<string>;
}

interface Output {
  /** Whether the output is read while the change waits for a sync, or after its rollout. */
  when: "Pending" | "Deployed";
  read(scene: Scene): Promise<string>;
  shows: RegExp[];
  needsChart?: boolean;
}

const CHANGE = [/2Gi/, /pg_isready -d orders -p 5432/];

function pending(read: Output["read"] | string, shows = CHANGE): Output {
  return { when: "Pending", read: typeof read === "string" ? ({ convoy }) => convoy(read) : read, shows };
}

function deployed(read: Output["read"] | string, shows = CHANGE): Output {
  return { ...pending(read, shows), when: "Deployed" };
}

function ofChart(read: Output["read"] | string, shows = CHANGE): Output {
  return { ...deployed(read, shows), needsChart: true };
}

async function readLiveObjects({ reads }: Pick<Scene, "reads">): Promise<string> {
  const { objects } = await reads.tree();
  const all = objects.map(({ group, kind, name }) => reads.object(`${kind}.${group}`, "apps", name));
  return JSON.stringify([objects, await Promise.all(all), await reads.object("Secret", "apps", "db")]);
}

/** Reads what the approval dialog shows for a Release that a set has yet to create. */
async function readInstallPreview({ system, convoy }: Scene): Promise<string> {
  const key = { namespace: NS, name: "set" };
  const { source, render } = (await system.client.get<Release>(RELEASES, { ...key, name: "db" })).spec;
  const strategy = { steps: [{ approval: "Required" }] };
  const spec = { clusters: { selector: {} }, template: { spec: { source, render } }, strategy };
  await system.apply(RELEASE_SETS, { apiVersion: API_VERSION, kind: "ReleaseSet", metadata: key, spec });
  await eventually(async () => /^\+\+\+ /m.test(await convoy("diff releaseset/set")), {
    timeout: 60_000,
    every: 1_000,
  });
  const { status } = await system.client.get<ReleaseSet>(RELEASE_SETS, key);
  const query = { step: "1", revision: status!.revision!, release: "set-c1", output: "text", mask: "strict" };
  const parts = await Array.fromAsync(await system.client.stream!(RELEASE_SETS, key, { subresource: "diff", query }));
  return parts.join("");
}

type Subresource =
  | `releases/${keyof ReturnType<typeof releaseReads> | InspectRequest["subresource"]}`
  | `releasesets/${keyof ReturnType<typeof releaseSetReads>}`
  | `plans/${keyof ReturnType<typeof planReads>}`;
/** These return their data in full, and each needs a permission of its own. */
type Unmasked = "releases/render" | "releases/log" | "logs" | "backup";
/** These print the same preview as `sync`, or what a subresource returns. */
type Relaying = "approve" | "unpause" | "unpin" | "suspend" | "resume" | "switch" | "plan" | "ui";
// deno-fmt-ignore
type WithoutManifests =
  | "run" | "demo" | "up" | "cluster" | "create" | "bootstrap" | "import" | "wait" | "pause" | "restart" | "retire"
  | "history" | "delete" | "validate" | "health" | "check" | "restore" | "storage" | "api";

const DIALOG = { from: "applied", to: "next", output: "text", mask: "strict" };

const OUTPUTS: Record<Exclude<Subresource | CommandName, Unmasked | Relaying | WithoutManifests>, Output[]> = {
  "plans/diff": [pending(({ plan }) => Promise.resolve(formatPlanMarkdown(plan)))],
  "releases/diff": [
    pending(({ reads }) => reads.text("diff", DIALOG)),
    pending(({ reads }) => reads.text("diff", { from: "applied", to: "next", review: "true" })),
    pending(({ reads }) => reads.text("diff", { from: "live", to: "next", values: "true", review: "true" })),
    pending(({ reads }) => reads.text("diff", { from: "none", to: "next", output: "text" })),
    pending(({ reads }) => reads.text("diff", { from: "live", to: "next", values: "true" })),
  ],
  "releases/values": [ofChart(({ reads }) => reads.text("values", {}))],
  // Without --show, it prints releases/render. A value that the notes generate is in no object, so the pattern checks it.
  /** only a Release's values and notes */
  render: [
    ofChart("render release/db --show values"),
    ofChart("render release/db --show notes", [...CHANGE, /5432(\n(Example: )?\*\*\*)+\n$/]),
  ],
  "releases/objects": [deployed(readLiveObjects)],
  "releasesets/diff": [deployed(readInstallPreview)],
  diff: [
    pending("diff db"),
    pending("diff db --revision next -o json"),
    pending(({ convoy, system }) => convoy(`diff db -f ${new URL(system.repository.url).pathname}/db`)),
    pending(({ convoy, system }) => convoy(`diff db --from live -f ${new URL(system.repository.url).pathname}/db`)),
    deployed("diff releaseset/set"),
  ],
  sync: [pending("sync db --dry-run")],
  rollback: [deployed("rollback db --dry-run")],
  pin: [deployed("pin db --revision previous --reason test --dry-run")],
  mutate: [deployed("mutate db --image postgres:18 --dry-run", [/postgres:17/, /postgres:18/])],
  tree: [deployed("tree db -o json", [/"db-\w+-\w+"/])],
  status: [deployed("status db -o json", [/postgres:17/])],
  /** only the status of objects */
  get: [deployed("get releases -o yaml", [/postgres:17/])],
  events: [deployed("events db", [/RolloutSucceeded/])],
};

/** Returns the values that the templates have made from the input. */
async function readSecretValues(system: System): Promise<string[]> {
  const live = await (await system.cluster().client()).get(DEPLOYMENTS, { namespace: "apps", name: "db" });
  return [...JSON.stringify(live).matchAll(/"value":"([^"]+)"/g)].map(([, value]) => value!);
}

async function startScene(input: Input): Promise<System> {
  const system = await startWithFiles(createFiles(input, "1Gi", "postgres"));
  await system.apply(SECRETS, createSecret("input", NS, { p: PASSWORD }));
  await system.apply(SECRETS, createSecret("age", NS, { "a.agekey": readFixture("ours.agekey") }));
  await (await system.cluster().client()).create(SECRETS, createSecret("input", "apps", { p: PASSWORD }));
  return system;
}

function omitRecords(): Disposable {
  return patch(Renderer.prototype, "render", (render) =>
    async function (this: Renderer, ...args) {
      return Object.assign(await render.apply(this, args), { hiddenSpans: undefined });
    });
}

/** @param isRecorded false if the first Render has no record of its hidden text, like those of earlier versions */
async function checkOutputs(input: Input, isRecorded: boolean): Promise<void> {
  await using system = await startScene(input);
  const { render = {} } = input;
  {
    using _ = isRecorded ? undefined : omitRecords();
    await deploy(system, "db", { render });
  }
  const secrets = await readSecretValues(system);
  const reads = new LiveReads(system.client, NS, "db");
  const first = await reads.text("diff", { from: "none", to: "applied", output: "text" }) +
    await readLiveObjects({ reads });
  // Without a record, a part of a value that is unencrypted in the source cannot be told from other plain text.
  const known = !isRecorded && input === INPUTS.manifests ? secrets.slice(0, 1) : secrets;
  for (const secret of known) assert.ok(!first.includes(secret), `the first Render shows ${secret}:\n${first}`);
  assert.match(first, /memory: 1Gi/);
  await system.addRelease("db", { spec: { render, syncPolicy: "Manual" } });
  const plan = await planChange(system, createFiles(input, "2Gi", "orders"));
  const commit = await mergeChange(system);
  await system.until("db", ({ status }) => status?.next?.revision.endsWith(commit) === true, "the pending Render");
  const convoy = async (command: string): Promise<string> => {
    const { out, err } = await runConvoy(system.ready.kubeconfig!, ...command.split(" "));
    return `${out}\n${err}`;
  };
  const scene: Scene = { system, plan, convoy, reads };
  const dialog = await scene.reads.text("diff", DIALOG);
  assert.equal((await convoy("diff db --from applied --revision next")).trim(), dialog.trim());
  if (isRecorded) assert.match(dialog, /^- +- pg_isready -d postgres -p 5432$/m);
  const liveDiff = await scene.reads.text("diff", { from: "live", to: "next", values: "true", output: "text" });
  const direct = await convoy("sync db --dry-run");
  assert.ok(direct.includes(liveDiff.trim()), `the CLI and the hub differ:\n${direct}\n${liveDiff}`);

  const results: { name: string; text: string; shows: RegExp[] }[] = [];
  for (const phase of ["Pending", "Deployed"]) {
    if (phase === "Deployed") await convoy("sync db --wait");
    for (const [name, outputs] of Object.entries(OUTPUTS)) {
      for (const { when, read, shows, needsChart } of outputs) {
        if (needsChart && !input.files?.["Chart.yaml"]) continue;
        if (when === phase) results.push({ name, shows, text: await read(scene) });
      }
    }
  }
  secrets.push(...await readSecretValues(system));
  assert.equal(secrets.length, 2 * input.uses.length);
  for (const { name, text, shows } of results) {
    for (const secret of secrets) assert.ok(!text.includes(secret.slice(0, 9)), `${name} shows ${secret}:\n${text}`);
    for (const plain of shows) assert.match(text, plain, `${name} hides ${plain}:\n${text}`);
  }
}

for (const [name, input] of Object.entries(INPUTS)) {
  Deno.test(`every output shows a plain change, and no Secret data from ${name}`, () => checkOutputs(input, true));
  Deno.test(`the same holds for ${name} in a Render of an earlier version`, () => checkOutputs(input, false));
}
