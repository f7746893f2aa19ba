/** Builds the spec of an application's ReleaseSet. A value that no cluster may get is called `wrong`. @module */
import type { App, Settings } from "./app.ts";
import { STAGES } from "./cluster.ts";
import {
  CHECK_INTERVAL_MS,
  DELETION_DELAY_MS,
  getCheckLimits,
  listSteps,
  SOAK_MS,
  type Step,
  WARM_UP,
  WINDOW,
  ZONE,
} from "./steps.ts";

interface Names {
  /** The name of the GitRepository. */
  source: string;
  /** The namespace on the target clusters. */
  namespace: string;
}

function buildCheck(app: App, name: "errors" | "open", { namespace }: Names): object {
  const secretRef = { name: `${app.name}-${name}` };
  const service = { namespace, name: "prometheus", port: 9090, path: `/checks/${app.name}/${name}` };
  const prometheus = {
    ...app.has("proxied") ? { service } : { secretRef },
    query: name === "open" ? "closed" : app.has("proxied") ? "errors" : 'errors{cluster="${{ cluster.name }}"}',
  };
  return {
    name,
    ...app.has("prometheus")
      ? { prometheus, pass: "value < 0.5", ...app.has("nodata") && { onNoData: "Pass" } }
      : { http: { secretRef }, pass: "body.passes" },
    ...name === "open" ? { when: "Before" } : {
      interval: `${CHECK_INTERVAL_MS / 1000}s`,
      ...app.has("delayed") && { delay: `${WARM_UP.delayMs / 1000}s` },
      ...app.has("tolerant") && { maxFailures: getCheckLimits(app).maxFailures },
    },
  };
}

function buildSelection(app: App, { isReordered, isRespelled }: Settings, { number, stage }: Step): object {
  const all = number === 1 && isRespelled && { matchExpressions: [{ key: "id", operator: "Exists" }] };
  if (app.has("upto")) {
    return number === 1 ? { upTo: isReordered ? "30%" : 1, ...all && { clusters: { selector: all } } } : {};
  }
  if (number === 1 && isReordered) {
    return { clusters: all ? { selector: { matchLabels: { id: "c2" } } } : { names: ["c2"] } };
  }
  return stage ? { clusters: { selector: { matchLabels: { stage }, ...all } } } : {};
}

function buildStrategy(app: App, settings: Settings, names: Names): object {
  const window = {
    schedule: `*/${WINDOW.periodMs / 60_000} * * * *`,
    duration: `${WINDOW.openMs / 1000}s`,
    ...app.has("zoned") && { timeZone: ZONE.name },
  };
  const steps = listSteps(app).filter(({ stage }) => stage || !app.has("implicit")).map((step) => ({
    ...app.has("labeled") && { name: step.stage ?? "rest" },
    ...buildSelection(app, settings, step),
    ...!step.awaitsPods && { soak: `${step.hasSoak ? SOAK_MS / 1000 : 1}s` },
    ...step.needsApproval && { approval: "Required" },
    ...app.has("stepwindow") && step.number > 1 && { windows: [window] },
    ...step.check && { checks: [buildCheck(app, step.check, names)] },
  }));
  return {
    ...!app.has("parallel") && { steps },
    ...app.has("serial")
      ? { maxUnavailable: 1, unreachableTimeout: "30s" }
      : { maxUnavailable: app.has("half") ? "50%" : "100%", unreachableTimeout: "2h" },
    ...app.has("queue") && { onChange: "Queue" },
    ...app.has("rollback") && { onFailure: "Rollback" },
    ...app.has("continue") && { onFailure: "Continue" },
    ...app.has("follow") && { commits: "Follow" },
    ...app.has("window") && !app.has("stepwindow") && { windows: [window] },
  };
}

function buildItems(app: App, { source }: Names): object {
  const root = `items/${app.name}`;
  const git = { repository: source, ...app.has("tenant") && { namespace: "default" } };
  if (app.has("listed")) return { list: [{ name: app.name, path: `${root}/${app.name}` }, { name: "wrong" }] };
  if (!app.has("filed")) return { git: { ...git, directories: [`${root}/*`] } };
  return {
    git: { ...git, files: [`${root}/*/*.yaml`], exclude: [`${root}/excluded/*`] },
    name: "${{ item.path.split('/')[2] }}",
  };
}

function buildOverrides(app: App, { option, isRemoved, overrides = {} }: Settings): object[] {
  const configMap = { name: `${app.name}-input`, ...app.has("helm") && { as: "HelmValues", label: "stage" } };
  const items = app.has("item") && { items: [app.name, `${app.name}x`] };
  const variables = [
    { clusters: { names: app.clusters }, ...items, variables: { option } },
    { ...items ? { items: ["wrong"] } : { clusters: { names: ["wrong"] } }, variables: { option: "wrong" } },
  ];
  return [
    ...app.has("vars") ? variables : [],
    ...app.has("mapped") ? [{ configMap }, { configMap: { name: "missing", optional: true } }] : [],
    ...Object.entries(overrides).map(([cluster, option]) => ({
      clusters: { names: [cluster] },
      spec: { render: app.has("helm") ? { helm: { values: { option } } } : { substitute: { variables: { option } } } },
    })),
    ...isRemoved ? [{ spec: { allowEmpty: true, source: { git: { path: "typo" } } } }] : [],
  ];
}

/** Returns the data of the ConfigMap of an override. A chart reads it by stage, and any other application by cluster. */
export function buildOverrideEntries(app: App, setting: string): Record<string, string> {
  const isChart = app.has("helm");
  const format = (setting: string): string =>
    JSON.stringify(isChart ? { setting } : { render: { substitute: { variables: { setting } } } });
  return Object.fromEntries(
    Object.entries(STAGES).flatMap(([cluster, stage]) => [
      [cluster, format(isChart ? "wrong" : setting)],
      [stage, format(isChart ? setting : "wrong")],
    ]),
  );
}

export function buildSetSpec(app: App, settings: Settings, spec: object, names: Names): object {
  const wanted = app.clusters.filter((name) => name !== "c2" || !settings.isNarrowed);
  const selected = app.has("where") ? Object.keys(STAGES) : wanted;
  const selection = app.has("labeled") || app.has("where")
    ? { selector: { matchExpressions: [{ key: "id", operator: "In", values: selected }] } }
    : { names: selected };
  const conditions = [
    ...app.has("where") ? [`cluster.name in ${JSON.stringify(wanted)}`] : [],
    ...app.has("listed") ? ["has(item.path)"] : [],
  ];
  const metadata = { labels: { id: "${{ cluster.labels.id }}" }, annotations: { id: "${{ cluster.name }}" } };
  const overrides = buildOverrides(app, settings);
  return {
    clusters: { ...selection, ...app.has("tenant") && { namespace: "default" } },
    ...conditions.length > 0 && { where: `\${{ ${conditions.join(" && ")} }}` },
    template: { ...app.has("labeled") && { metadata }, spec },
    variables: app.has("vars") ? { option: "wrong" } : {},
    strategy: buildStrategy(app, settings, names),
    ...settings.isPaused && { suspend: true },
    onUnmatch: app.has("retain") ? "Keep" : "Delete",
    deletionDelay: `${DELETION_DELAY_MS / 1000}s`,
    maxDelete: app.has("guarded") ? "0%" : 2,
    ...app.has("item") && { items: buildItems(app, names) },
    ...overrides.length > 0 && { overrides },
  };
}
