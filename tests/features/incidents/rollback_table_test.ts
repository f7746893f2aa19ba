/** Each incident runs against a Release and a set, with plain files, Kustomize and Helm, which all read the same commits. */
import assert from "node:assert/strict";
import { mapLimit } from "../../../shared/base/runtime/mod.ts";
import { ignoreNotFound, type Unstructured } from "../../../shared/kube/client/mod.ts";
import { inGit, type SimulatedFleet, testFleet } from "../../harness/simulated_fleet.ts";
import type { Files } from "./on_call.ts";

interface App {
  tag: string;
  level: string;
  pool: string;
  memory: string;
  password: string;
  replicas: number;
  /** The names of further variables. */
  variables: string[];
  comment: string;
  file: string;
  container: string;
  hasExtraFile: boolean;
  /** Whether the chart takes its tag from `appVersion` instead of its values. */
  usesAppVersion: boolean;
  chartVersion: number;
}

interface Incident {
  first?: Partial<App>;
  /** The commit that is rolled back. */
  bad: Partial<App>;
  /** The commits that pass staging during the pin. */
  during?: Partial<App>[];
  /** A commit that is pushed just before the unpin, or without one, the rolled-back commit. */
  fix?: Partial<App>;
  /** Whether `unpin` gets `--revision`. */
  isNamed?: boolean;
  /** The commits after the unpin that must stay off production, each on top of the one before. */
  held?: Partial<App>[];
  /** The last commit, which must be deployed. */
  deployed?: Partial<App>;
}

const FIRST: App = {
  tag: "1",
  level: "info",
  pool: "5",
  memory: "64Mi",
  password: "first-password",
  replicas: 1,
  variables: [],
  comment: "",
  file: "app.yaml",
  container: "web",
  hasExtraFile: false,
  usesAppVersion: false,
  chartVersion: 1,
};

const INCIDENTS: Record<string, Incident> = {
  "a tag with the same bug precedes the named fix": {
    bad: { tag: "41" },
    during: [{ tag: "42" }],
    fix: { tag: "43" },
    isNamed: true,
  },
  "a tag with the same bug precedes an unnamed fix": {
    bad: { tag: "41" },
    during: [{ tag: "42" }],
    fix: { tag: "43" },
  },
  "edits keep the image": {
    bad: { tag: "2" },
    held: [
      { comment: "# rolled back, do not deploy" },
      { file: "renamed.yaml" },
      { hasExtraFile: true, level: "debug" },
      { container: "server" },
    ],
    deployed: { tag: "3" },
  },
  "each commit raises the chart's version": {
    bad: { tag: "2", chartVersion: 2 },
    held: [{ level: "debug", chartVersion: 3 }, { replicas: 2, chartVersion: 4 }],
    deployed: { tag: "3", chartVersion: 5 },
  },
  "the tag comes from appVersion": {
    first: { usesAppVersion: true },
    bad: { tag: "2", chartVersion: 2 },
    held: [{ replicas: 2, chartVersion: 3 }],
    deployed: { tag: "3", usesAppVersion: false },
  },
  "a value alone is bad": {
    bad: { pool: "0" },
    held: [{ level: "debug" }, { tag: "2", file: "renamed.yaml" }],
    deployed: { pool: "9" },
  },
  "a value and a chart version are replaced": {
    bad: { pool: "0", chartVersion: 2 },
    held: [{ level: "debug" }],
    deployed: { pool: "9", chartVersion: 3 },
  },
  "a password is bad": {
    bad: { password: "wrong-password" },
    held: [{ comment: "# rolled back" }],
    deployed: { password: "third-password" },
  },
  "the next tag counts as a fix for a value that shipped with a tag": {
    bad: { tag: "2", pool: "0" },
    deployed: { tag: "3" },
  },
  "the fix adds a variable": { bad: { tag: "2" }, fix: { variables: ["URL"] }, isNamed: true },
  "the fix raises the memory limit": { bad: { tag: "2" }, fix: { memory: "1Gi" }, isNamed: true },
  "the fix corrects a value that shipped with the image": {
    bad: { tag: "2", pool: "0" },
    fix: { pool: "9" },
    isNamed: true,
    deployed: { level: "debug" },
  },
  "the cause was outside Git": { bad: { tag: "2" }, isNamed: true },
};

const FORMATS = ["plain", "kustomize", "helm"];
const APPLICATIONS = FORMATS.flatMap((format) => [
  { format, name: `${format}-release`, target: `${format}-release`, step: "" },
  { format, name: `${format}-set`, target: `releaseset/${format}-set`, step: " --step prod" },
]);
const SOAK_SECONDS = 5;

function formatManifests(app: App, image: string, labels = ""): string {
  const variables = [["LEVEL", app.level], ["POOL", app.pool], ...app.variables.map((name) => [name, "set"])];
  return `apiVersion: apps/v1
kind: Deployment
metadata: {name: web, labels: {${labels}}}
spec:
  replicas: ${app.replicas}
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
      - name: ${app.container}
        image: ${image}
        resources: {limits: {memory: ${app.memory}}}
        env:
${variables.map(([name, value]) => `        - {name: ${name}, value: "${value}"}`).join("\n")}
---
apiVersion: v1
kind: Secret
metadata: {name: db}
data: {password: ${btoa(app.password)}}
`;
}

function listFiles(app: App): Files {
  const { tag, comment, file, usesAppVersion } = app;
  const extra = app.hasExtraFile ? "{apiVersion: v1, kind: ConfigMap, metadata: {name: extra}}" : undefined;
  return {
    [`plain/${file}`]: formatManifests(app, `web:${tag} ${comment}`),
    "plain/extra.yaml": extra,
    [`kustomize/${file}`]: formatManifests(app, "web"),
    "kustomize/extra.yaml": extra,
    "kustomize/kustomization.yaml": `resources: [${file}${
      extra ? ", extra.yaml" : ""
    }]\nimages:\n- name: web\n  newTag: "${tag}" ${comment}\n`,
    [`helm/templates/${file}`]: formatManifests(
      app,
      "web:{{ .Values.tag | default .Chart.AppVersion }}",
      "helm.sh/chart: web-{{ .Chart.Version }} ",
    ),
    "helm/templates/extra.yaml": extra,
    "helm/Chart.yaml": `apiVersion: v2\nname: web\nversion: 1.0.${app.chartVersion}\nappVersion: "${
      usesAppVersion ? tag : "2"
    }"\n`,
    "helm/values.yaml": `tag: "${usesAppVersion ? "" : tag}" ${comment}\n`,
  };
}

function describeApp({ tag, level, pool, variables, memory, replicas, password }: App): string {
  return [`web:${tag}`, level, pool, ...variables.map(() => "set"), memory, replicas, password].join(" ");
}

/** Describes what an application runs on production, as {@link describeApp} does. */
async function readProduction({ platform }: SimulatedFleet, namespace: string): Promise<string> {
  const read = (path: string): Promise<Unstructured | undefined> =>
    ignoreNotFound(platform.clusters["c2"]!.client.raw<Unstructured>({ method: "GET", path }));
  const { spec } = Object(await read(`/apis/apps/v1/namespaces/${namespace}/deployments/web`));
  const { data } = Object(await read(`/api/v1/namespaces/${namespace}/secrets/db`));
  if (!spec || !data) return "nothing";
  const [{ image, env, resources }] = spec.template.spec.containers;
  const values = env.map(({ value }: { value: string }) => value);
  return [image, ...values, resources.limits.memory, spec.replicas, atob(data.password)].join(" ");
}

for (const [title, incident] of Object.entries(INCIDENTS)) {
  const good = { ...FIRST, ...incident.first };
  testFleet(`after a rollback, ${title}`, listFiles(good), async (fleet) => {
    let app = good;
    const commit = (change: Partial<App>): Promise<string> => {
      const removed = Object.fromEntries(Object.keys(listFiles(app)).map((path) => [path, undefined]));
      app = { ...app, ...change };
      return fleet.commit({ ...removed, ...listFiles(app) });
    };
    const runAll = async (format: (application: typeof APPLICATIONS[number]) => string): Promise<string[]> => {
      const commands = APPLICATIONS.map((application) => fleet.begin(format(application)));
      await fleet.until(() => Promise.resolve(`${commands.every(({ code }) => code !== undefined)}`), /true/);
      for (const { code, output } of commands) assert.equal(code, 0, output);
      return commands.map(({ output }) => output!);
    };
    const stage = async (change: Partial<App>): Promise<void> => {
      const revision = await commit(change);
      await runAll(({ target, step }) =>
        step ? `wait ${target} --step staging --revision ${revision}` : `history ${target}`
      );
    };
    /** Runs until production has the last commit, or for `seconds`. Meanwhile it may run only the good version. */
    const watch = async (seconds?: number): Promise<void> => {
      const expected = describeApp(seconds ? good : app);
      for (let i = 0; i < (seconds ?? 60); i++) {
        const running = await mapLimit(APPLICATIONS, ({ name }) => readProduction(fleet, name));
        const wrong = APPLICATIONS.flatMap(({ name }, n) =>
          [expected, describeApp(good)].includes(running[n]!) ? [] : `${name} runs ${running[n]}`
        );
        assert.deepEqual(wrong, []);
        if (!seconds && running.every((one) => one === expected)) return;
        await fleet.run(1);
      }
      for (const { name } of APPLICATIONS) assert.equal(await readProduction(fleet, name), expected, name);
    };

    for (const { format, name, step } of APPLICATIONS) {
      const spec = { ...inGit(format), render: { targetNamespace: name }, createNamespace: {} };
      const steps = [
        { name: "staging", clusters: { names: ["c1"] }, soak: `${SOAK_SECONDS}s` },
        { name: "prod", clusters: { names: ["c2"] }, soak: "1s" },
      ];
      if (step) await fleet.applySet(name, spec, { strategy: { steps, onChange: "Queue" } });
      else await fleet.applyRelease(name, "c2", spec);
    }
    await runAll(({ target }) => `wait ${target}`);
    const bad = await commit(incident.bad);
    await runAll(({ target }) => `wait ${target} --revision ${bad}`);
    await runAll(({ target, step }) => `rollback ${target}${step} --wait`);
    for (const change of incident.during ?? []) await stage(change);

    const fix = incident.fix ? await commit(incident.fix) : bad;
    const isEnded = incident.fix || incident.isNamed;
    const outputs = await runAll(({ target }) => `unpin ${target}${incident.isNamed ? ` --revision ${fix}` : ""}`);
    await watch(isEnded ? undefined : 2);
    for (const change of incident.held ?? []) {
      await stage(change);
      await watch(10);
    }
    if (incident.deployed) {
      if (isEnded) await stage(incident.deployed);
      else await commit(incident.deployed);
      if (isEnded) await fleet.run(10);
      await watch();
    }
    for (const output of outputs) assert.match(output, isEnded ? /will be deployed/ : /not be deployed[^]*--revision/);
  });
}
