/** Reads Argo CD's settings, and lists what it does for an Application besides deploying it. @module */
import { CONFIG_MAPS, type ConfigMap } from "../../../shared/api/mod.ts";
import { cloneJson, type JsonObject } from "../../../shared/base/json/mod.ts";
import { getItems, getString } from "../../../shared/base/json_fields/mod.ts";
import type { Settings } from "../../../shared/convert/argocd/context.ts";
import {
  type ApplicationRef,
  findRules,
  readImageUpdater,
  UPDATER_GROUP,
} from "../../../shared/convert/argocd/image_rules.ts";
import { readSetting } from "../../../shared/convert/argocd/settings.ts";
import { parseEmbedded } from "../../../shared/convert/argocd/values.ts";
import { Fields } from "../../../shared/convert/fields.ts";
import {
  formatTitle,
  ignoreForbidden,
  ignoreNotFound,
  type KubeClient,
  type KubeObject,
  type Resource,
} from "../../../shared/kube/client/mod.ts";
import { listAll } from "../../common/list_all.ts";
import type { Part } from "../adapter.ts";
import { type Application, APPLICATIONS } from "./application.ts";

const PROJECTS: Resource = { ...APPLICATIONS, plural: "appprojects", kind: "AppProject" };
const UPDATERS: Resource = { ...APPLICATIONS, group: UPDATER_GROUP, plural: "imageupdaters", kind: "ImageUpdater" };
const NOTIFICATIONS = "argocd-notifications-cm";
const SUBSCRIPTION = /^notifications\.argoproj\.io\/(?:subscribe\.(.+)|(subscriptions))$/;

export interface Surroundings {
  /** Whether a sync wave may wait for the health of a child Application. Argo CD has no such check by default. */
  assessesApplications: boolean;
  /** The triggers of the subscriptions for all Applications. */
  triggers: string[];
  projects: KubeObject[];
  updaters: ApplicationRef[];
  /** The resources that the user may not list. */
  unread: string[];
}

/** @param namespace that of Argo CD */
export async function readSurroundings(client: KubeClient, namespace: string): Promise<Surroundings> {
  const unread = new Set<string>();
  const list = async <T extends KubeObject>(resource: Resource, options: object): Promise<T[]> => {
    const found = ignoreNotFound(Array.fromAsync(listAll<T>(client, resource, options))).then((items) => items ?? []);
    const items = await ignoreForbidden(found);
    if (!items) unread.add(resource.plural);
    return items ?? [];
  };
  const readMap = async (name: string): Promise<Record<string, string>> =>
    (await list<ConfigMap>(CONFIG_MAPS, { namespace, fieldSelector: `metadata.name=${name}` }))[0]?.data ?? {};
  const settings: Settings = { ignore: [] };
  for (const [key, value] of Object.entries(await readMap("argocd-cm"))) {
    if (key.startsWith("resource.customizations")) readSetting(key, new Fields(value), settings);
  }
  const subscriptions = parseEmbedded((await readMap(NOTIFICATIONS))["subscriptions"]);
  return {
    assessesApplications: settings.assessesApplications ?? unread.has(CONFIG_MAPS.plural),
    triggers: getItems({ subscriptions }, "subscriptions").map(({ triggers }) =>
      String(triggers ?? "default triggers")
    ),
    projects: await list(PROJECTS, { namespace }),
    updaters: (await list(UPDATERS, {})).flatMap((one) => readImageUpdater(new Fields(one as unknown as JsonObject))),
    unread: [...unread],
  };
}

/** Names triggers and services, but no recipient, which can be a secret address. */
export function listOtherWork({ triggers, projects, updaters, unread }: Surroundings, application: Application): Part {
  const title = formatTitle(application);
  const project = projects.find(({ metadata }) =>
    metadata.name === (getString(application, "spec", "project") || "default")
  );
  const subscribers: [string, string[]][] = [
    [title, listSubscriptions(application)],
    [project ? formatTitle(project) : "", project ? listSubscriptions(project) : []],
    [`ConfigMap ${NOTIFICATIONS}`, triggers],
  ];
  const rules = findRules(new Fields(cloneJson(application.metadata) as unknown as JsonObject), updaters);
  const isDirect = rules.some(({ writesToGit }) => !writesToGit);
  return {
    blockers: isDirect
      ? [`Image Updater writes tags to ${title}, where Convoy does not see them. Set its write-back method to git.`]
      : [],
    notes: [
      ...subscribers.filter(([, names]) => names.length > 0).map(([subscriber, names]) =>
        `Ends: the notifications that ${subscriber} subscribes to (${names.join(", ")}), and whatever they start. ` +
        "Replace them with a Convoy Notification."
      ),
      ...rules.length > 0 && !isDirect
        ? [`Continues: Image Updater commits the tags of ${title} to Git, as long as that Application exists.`]
        : [],
      "Ends: the status of a stopped Application in Argo CD's UI, CLI and metrics, and the alerts and scripts that use it.",
      ...unread.length > 0
        ? [`This list may be incomplete, because you lack the permission to list ${unread.join(", ")}.`]
        : [],
    ],
  };
}

function listSubscriptions({ metadata }: KubeObject): string[] {
  return Object.keys(metadata.annotations ?? {}).flatMap((key) =>
    SUBSCRIPTION.exec(key)?.slice(1).filter(Boolean) ?? []
  );
}
