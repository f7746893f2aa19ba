/** Plans the first reconciliation of a HelmRelease after a switch. @module */
import { activeRender, type Release } from "../../../shared/api/mod.ts";
import { getString } from "../../../shared/base/json_fields/mod.ts";
import { CLAIMS, selectBoundClaims } from "../../../shared/cluster/deletion/mod.ts";
import { formatTitle, keyOf, type Unstructured } from "../../../shared/kube/client/mod.ts";
import type { Progress } from "../../../shared/relations/mod.ts";
import type { Part, SwitchContext } from "../adapter.ts";
import { type Connection, findCondition, type FluxNode, type FluxObject } from "./objects.ts";
import { requestReconcile } from "./request.ts";
import { IN_PLACE, toResumed } from "./stop.ts";
import { SWITCH_MANAGER } from "../record.ts";

const MAX_RELEASE_NAME = 53;
/** The number of characters that helm-controller keeps of a longer name, before it appends a hash. */
const SHORTENED_NAME = 40;

export async function planHelmResume(flux: Connection, node: FluxNode, context: SwitchContext): Promise<Part> {
  const { releases } = context;
  const { title } = node;
  // helm-controller compares its spec only with Helm's record, which lacks the rollouts after the takeover.
  const force = releases.some(({ release }) => (release.status?.history?.length ?? 0) > 1);
  const verify = (live: FluxObject): Progress<true> => {
    const { observedGeneration, lastHandledForceAt, lastHandledReconcileAt } = live.status ?? {};
    const ready = findCondition(live, "Ready");
    const isCurrent = observedGeneration === live.metadata.generation &&
      (!force || lastHandledForceAt === lastHandledReconcileAt);
    if (isCurrent && ready?.status === "True") return { done: true };
    const pending = `${title} is not ready (${ready?.reason}: ${ready?.message})`;
    const hasFailed = isCurrent && ["InstallFailed", "UpgradeFailed"].includes(ready?.reason ?? "");
    return hasFailed
      ? { failed: `${pending}. Nothing was rolled back: fix the cause and run --back again` }
      : { pending };
  };
  const generating = releases.filter(({ release }) => force && !activeRender(release.status)?.inputs?.pure);
  const parts = await Promise.all(generating.map(({ release }) => checkGeneratedValues(title, release, context)));
  return {
    blockers: [...parts.flatMap(({ blockers = [] }) => blockers), ...await checkChartName(flux, node, context)],
    notes: parts.flatMap(({ notes = [] }) => notes),
    steps: [{
      description: `Resume ${title} without hooks, rollback or uninstall, and wait until it is ready`,
      advance: requestReconcile(flux, node, {
        change: (live) => findMove(live) ?? findNewChart(live, readChartName(live, context)) ?? toResumed(live),
        force,
        verify,
      }),
    }],
  };
}

/**
 * When a HelmRelease returns to Flux, Flux runs a Helm upgrade, which generates the chart's random values again. This
 * returns notes that name the affected Secrets. It returns a blocker if the Release sets `keepGenerated`, or if the
 * data on a bound PersistentVolumeClaim may need the current values.
 */
async function checkGeneratedValues(title: string, release: Release, context: SwitchContext): Promise<Part> {
  const { generatedSecrets = [] } = await context.readRender(release, activeRender(release.status)!.renderRef);
  const replaced = generatedSecrets.filter(({ origin }) => origin !== "Lookup");
  const lookedUp = generatedSecrets.filter(({ origin }) => origin === "Lookup");
  const list = (secrets: typeof generatedSecrets): string =>
    secrets.map(({ namespace, name }) => `Secret ${namespace}/${name}`).join(", ");
  const notes = [
    `${title} runs an upgrade without hooks, which generates again any random value that the chart does not look up${
      replaced.length > 0 ? `, including those of ${list(replaced)}` : ""
    }.`,
  ];
  // During an install, a chart can generate a random value twice: once for the Secret, and once for a checksum
  // annotation on the Pods. Convoy keeps that checksum. Helm's upgrade computes it from the stored Secret instead, so
  // the checksum changes and the Pods restart.
  if (lookedUp.length > 0) {
    notes.push(`The upgrade of ${title} can restart Pods that still have the install's checksum of ${list(lookedUp)}.`);
  }
  if (release.spec.render.helm?.keepGenerated) {
    const blocker =
      `${title} would replace the generated values that Release ${keyOf(release)} keeps, such as passwords. ` +
      "Supply them as values to both the HelmRelease and the Release, unless the chart looks them up, " +
      "and remove spec.render.helm.keepGenerated.";
    return { notes, blockers: [blocker] };
  }
  const blockers: string[] = [];
  for (
    const { namespace, name, claims } of replaced.filter(({ origin, claims }) => origin === "Kept" && claims.length > 0)
  ) {
    const { items } = await (await context.connectToTarget()).list<Unstructured>(CLAIMS, { namespace });
    const [claim] = selectBoundClaims(items.map((item) => ({ ...item, apiVersion: "v1", kind: CLAIMS.kind })), claims);
    if (!claim) continue;
    blockers.push(
      `${title} would replace the generated values of Secret ${namespace}/${name}, which the data of ${
        formatTitle(claim)
      } may need. ` +
        `Supply them as values to both the HelmRelease and Release ${keyOf(release)}.`,
    );
  }
  return { notes, blockers };
}

/**
 * Returns a blocker if Flux, once resumed, would uninstall the Helm release because the chart's name has changed.
 * Setting `chartNameChangeStrategy` prevents the uninstall, so a dry-run patch tests whether this version of Flux
 * supports that field. This check runs during planning, before Convoy stops deploying the application.
 */
async function checkChartName(flux: Connection, node: FluxNode, context: SwitchContext): Promise<string[]> {
  const { resource, object } = node;
  // If a root Release converts the HelmRelease from Git, use the chart that Convoy has rendered. The live HelmRelease's
  // spec is outdated until its parent Kustomization applies it again.
  const name = context.root ? getRenderedChart(context) : readChartName(object, context);
  if (!findNewChart(object, name)) return [];
  const patch = { type: "merge", body: { spec: { upgrade: IN_PLACE } } } as const;
  const options = { fieldManager: SWITCH_MANAGER, dryRun: true };
  const cause = findNewChart(await flux.client.patch<FluxObject>(resource, object.metadata, patch, options), name);
  return cause ? [cause] : [];
}

/**
 * Returns an error message if helm-controller would uninstall the release because its chart is now called `name`. The
 * field `chartNameChangeStrategy` prevents the uninstall, but it needs Flux 2.9 or later.
 */
function findNewChart(object: FluxObject, name: string | undefined): string | undefined {
  const installed = object.status?.history?.[0]?.chartName;
  const isInPlace =
    getString(object, "spec", "upgrade", "chartNameChangeStrategy") === IN_PLACE.chartNameChangeStrategy;
  if (isInPlace || !installed || !name || name === installed) return undefined;
  return `helm-controller would uninstall ${formatTitle(object)}, because its chart has changed from ${installed} to ` +
    `${name}: upgrade Flux to 2.9 or later, or restore the chart ${installed}.`;
}

/**
 * Returns the name in the `Chart.yaml` of the chart that Flux would install. If the HelmRelease and the Release name
 * different charts, and the HelmRelease uses a HelmRepository, the name comes from the HelmRelease's spec. Otherwise it
 * comes from the chart that Convoy has rendered.
 */
function readChartName(object: FluxObject, context: SwitchContext): string | undefined {
  const read = (...path: string[]): string => getString(object, "spec", "chart", "spec", ...path);
  const isOther = read("sourceRef", "kind") === "HelmRepository" &&
    read("chart") !== context.releases[0]?.release.spec.source.chart?.name;
  return isOther ? read("chart").split("/").at(-1) : getRenderedChart(context);
}

/** Returns the chart's name in the newest Render, which may not have been deployed. */
function getRenderedChart({ releases }: SwitchContext): string | undefined {
  const status = releases[0]?.release.status;
  return (status?.next ?? activeRender(status))?.chart?.name;
}

/** helm-controller uninstalls a release whose name or namespaces differ from those in the status. */
export function findMove(object: FluxObject): string | undefined {
  const { metadata, spec, status: { storageNamespace, history: [latest] = [] } = {} } = object;
  if (!storageNamespace || !latest) return undefined;
  const name = spec.releaseName || [spec.targetNamespace, metadata.name].filter(Boolean).join("-");
  const kept = name.length > MAX_RELEASE_NAME ? SHORTENED_NAME : undefined;
  const fields = [
    ["storageNamespace", spec.storageNamespace || metadata.namespace, storageNamespace],
    ["targetNamespace", spec.targetNamespace || metadata.namespace, latest.namespace],
    ["releaseName", name.slice(0, kept), latest.name.slice(0, kept)],
  ];
  const [field, , installed] = fields.find(([, desired, installed]) => desired !== installed) ?? [];
  return field &&
    `helm-controller would uninstall ${
      formatTitle(object)
    }, because spec.${field} has changed: set it to ${installed}.`;
}
