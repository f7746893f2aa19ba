/** Lists what a switch changes besides the tool that deploys. @module */
import { formatNames } from "../../../shared/base/format/mod.ts";
import { stringifyJson } from "../../../shared/base/json/mod.ts";
import { getItems, getObject, getString } from "../../../shared/base/json_fields/mod.ts";
import { formatTitle, hasReason, type KubeObject } from "../../../shared/kube/client/mod.ts";
import { listAll } from "../../common/list_all.ts";
import type { SwitchContext } from "../adapter.ts";
import { forEachLive } from "./deployed.ts";
import { Connection, type FluxNode, type FluxObject } from "./objects.ts";

const COMPANIONS = [
  ...["Alert", "Provider", "Receiver"].map((kind) => ({ group: "notification.toolkit.fluxcd.io", kind })),
  { group: "image.toolkit.fluxcd.io", kind: "ImageUpdateAutomation" },
];
const COMMIT_STATUS_TYPES = ["github", "gitlab", "gitea", "bitbucket", "bitbucketserver", "azuredevops"];
const WORKLOADS = ["Deployment", "StatefulSet", "DaemonSet"];

export interface Companions {
  objects: FluxObject[];
  /** The kinds that the user may not list. */
  forbidden: string[];
}

/** Reads the objects with which Flux notifies, receives webhooks and updates images. */
export async function readCompanions({ client, mapper }: Connection): Promise<Companions> {
  const companions: Companions = { objects: [], forbidden: [] };
  for (const type of COMPANIONS) {
    const resource = await mapper.resourceFor(type);
    try {
      if (resource) companions.objects.push(...await Array.fromAsync(listAll<FluxObject>(client, resource, {})));
    } catch (error) {
      if (!hasReason(error, "Forbidden")) throw error;
      companions.forbidden.push(type.kind);
    }
  }
  return companions;
}

/** The texts omit the node's name, so that a plan for many objects has each once. */
export function listSideEffects({ objects, forbidden }: Companions, { object }: FluxNode): string[] {
  const notes = objects.filter(({ spec }) => !spec?.suspend).flatMap((companion) => {
    const { kind, metadata: { namespace }, spec } = companion;
    const title = formatTitle(companion);
    if (kind === "ImageUpdateAutomation") {
      return `${title} keeps committing, and Convoy deploys its commits. Keep Flux's image and source controllers.`;
    }
    if (kind === "Receiver") {
      return `${title} keeps triggering only Flux. For Convoy to fetch on each push too, add a webhook to Convoy's API server.`;
    }
    if (kind !== "Alert" || !selects(companion, object)) return [];
    const provider = objects.find(({ kind, metadata }) =>
      kind === "Provider" && metadata.namespace === namespace &&
      metadata.name === getString(spec, "providerRef", "name")
    );
    const type = getString(provider?.spec, "type");
    const what = COMMIT_STATUS_TYPES.includes(type) ? "commit statuses" : "notifications";
    return `${title} stops sending ${what}${provider ? ` through ${formatTitle(provider)} (${type})` : ""} for ` +
      "switched applications. Create a Notification in Convoy instead.";
  });
  const unknown = `You may not list Flux's kinds ${forbidden.join(", ")}. Check yourself what depends on them.`;
  return forbidden.length > 0 ? [...notes, unknown] : notes;
}

function selects(alert: FluxObject, { kind, metadata: { namespace, name, labels = {} } }: KubeObject): boolean {
  return getItems(alert.spec, "eventSources").some((source) =>
    source.kind === kind && (source.namespace || alert.metadata.namespace) === namespace &&
    (source.name === name || source.name === "*" &&
        Object.entries(getObject(source, "matchLabels")).every(([key, value]) => labels[key] === value))
  );
}

/** Flux appends a revision to the version of some charts. The comparison ignores that, and the takeover removes it. */
export async function listRestarts({ title, object }: FluxNode, context: SwitchContext): Promise<string[]> {
  const chart = getObject(object.spec, "chart", "spec");
  const hasSuffix = object.spec.chartRef || chart.url || chart.reconcileStrategy === "Revision" || chart.valuesFiles;
  const suffix = /\+(.+)$/.exec(object.status?.history?.[0]?.chartVersion ?? "")?.[1];
  if (!hasSuffix || !suffix) return [];
  const entries = context.releases.flatMap(({ objects }) => objects).filter(({ kind }) => WORKLOADS.includes(kind));
  const certain: string[] = [];
  const possible: string[] = [];
  const target = new Connection(await context.connectToTarget(), context.clock);
  await forEachLive(target, entries, undefined, async (_resource, live) => {
    const template = getObject(live, "spec", "template");
    const annotations = Object.values(getObject(template, "metadata", "annotations"));
    // A label has `_` instead of `+`.
    if (stringifyJson(template).replaceAll("_", "+").includes(`+${suffix.slice(0, 7)}`)) {
      certain.push(formatTitle(live));
    } else if (annotations.some((value) => /^[0-9a-f]{32,}$/.test(String(value)))) possible.push(formatTitle(live));
  });
  const cause = `Flux appends +${suffix} to the chart version of ${title}, and Convoy does not`;
  return [
    ...certain.length > 0 ? [`The switch restarts the Pods of ${formatNames(certain.sort())}, because ${cause}.`] : [],
    ...possible.length > 0
      ? [
        `The switch may restart the Pods of ${
          formatNames(possible.sort())
        }, which have a checksum annotation, because ${cause}.`,
      ]
      : [],
  ];
}
