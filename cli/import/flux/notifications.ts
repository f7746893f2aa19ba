/** Converts Alerts and their Providers to Notifications. @module */
import { normalizeGitUrl } from "../../../shared/convert/checkout.ts";
import type { Conversion, Spec } from "../../../shared/convert/conversion.ts";
import { ConversionError, Fields } from "../../../shared/convert/fields.ts";
import type { Importer } from "../importer.ts";
import { isOmitted } from "../../../shared/convert/flux/kustomization.ts";
import {
  type ConvertNode,
  deploys,
  FLUX_NAMESPACE,
  type FluxCluster,
  type FluxNode,
} from "../../../shared/convert/flux/objects.ts";
import { findProblem } from "../../../shared/convert/flux/walker.ts";

const TYPES = new Map([
  ["slack", "Slack"],
  ["msteams", "Teams"],
  ["generic", "Webhook"],
  ["generic-hmac", "Webhook"],
  ["github", "GitHub"],
  ["gitlab", "GitLab"],
  ["gitea", "Gitea"],
]);
const API_PATHS: Record<string, string> = { GitHub: "api/v3", GitLab: "api/v4", Gitea: "api/v1" };
const ALL_EVENTS = ["Failed", "Degraded", "Unreachable", "Drifted", "Succeeded"];
const SIGNING_KEY = `signingKey: ("'"$(openssl rand -base64 32)"'" | @base64)`;

/** The name of an object's Release, and its spec. */
export type Releases = ReadonlyMap<FluxNode, { name: string; spec: Spec }>;

/** Call it after the Releases are converted. What a Notification cannot express stays with Flux. */
export async function convertAlerts(
  cluster: FluxCluster,
  importer: Importer,
  releases: Releases,
  convertNode: ConvertNode,
): Promise<void> {
  const secrets = new Map<FluxNode, string>();
  const listKind = (kind: string): FluxNode[] => [...cluster.others.values()].filter((node) => node.kind === kind);
  for (const alert of listKind("Alert")) {
    const problem = alert.problem ?? await findProblem(() => selectReleases(alert, alert.spec, releases, importer));
    if (problem) {
      importer.report.addOutOfScope(
        alert,
        `its alerts stop when Convoy takes over from Flux, because ${problem}`,
        cluster.label,
        "Alerts",
      );
      continue;
    }
    const provider = findProvider(alert, alert.spec);
    if (!secrets.has(provider)) {
      secrets.set(provider, "");
      await convertNode(provider, (conversion) => void secrets.set(provider, convertProvider(provider, conversion)));
    }
    await convertNode(alert, (conversion) => {
      if (!secrets.get(provider)) throw new ConversionError(`${provider.key} was not converted`);
      addNotifications(alert, conversion, secrets.get(provider)!, releases, importer);
    });
  }
  for (const provider of listKind("Provider").filter((node) => !secrets.has(node))) {
    importer.report.addOutOfScope(provider, "no Alert that uses it is converted", cluster.label);
  }
}

function addNotifications(
  alert: FluxNode,
  conversion: Conversion,
  secret: string,
  releases: Releases,
  importer: Importer,
): void {
  const spec = conversion.fields.at("spec");
  const provider = findProvider(alert, spec);
  const { type, repository, apiURL } = readDestination(provider);
  const events = spec.string("eventSeverity") === "error" || repository ? undefined : ALL_EVENTS;
  for (const field of ["inclusionList", "exclusionList"]) {
    spec.drop(field, "a Notification does not filter by message", "Alerts");
  }
  for (const field of ["summary", "eventMetadata"]) spec.drop(field, "a message has no custom text", "Minor");
  const isSuspended = spec.boolean("suspend") || provider.isSuspended || alert.suspendedAncestor ||
    alert.cluster.isUnreached;
  const metadata = conversion.copyMetadata();
  const groups = selectReleases(alert, spec, releases, importer);
  for (const [source, names] of groups) {
    const { cluster, namespace, key, name } = alert;
    const parts = [
      cluster.name,
      namespace === FLUX_NAMESPACE ? undefined : namespace,
      name,
      groups.size > 1 ? source : undefined,
    ];
    conversion.add(
      "Notification",
      importer.names.claim(`${cluster.name} ${cluster.isUnreached} ${key} ${source}`, ...parts),
      {
        type,
        secretRef: { name: secret },
        releases: { names },
        events,
        commitStatus: repository && { source: { name: source }, repository, apiURL },
        suspend: isSuspended ? true : undefined,
      },
      metadata,
    );
  }
}

function findProvider(alert: FluxNode, spec: Fields): FluxNode {
  const key = alert.readReference(spec.at("providerRef"), "Provider");
  const provider = alert.cluster.others.get(key);
  if (!provider || provider.problem) throw new ConversionError(`${key} is not in the input, or cannot be read`);
  return provider;
}

/** @throws ConversionError, whose message never has the address, because that of a webhook is a credential */
function readDestination(
  { spec }: FluxNode,
): { type: string; url?: string; repository?: string; apiURL?: string | undefined } {
  const type = TYPES.get(spec.requireString("type"));
  const address = spec.string("address") ?? "";
  if (!type) throw new ConversionError(`Convoy has no destination for the Provider type ${spec.string("type")}`);
  if (address.includes("slack.com/api/")) {
    throw new ConversionError("Convoy cannot post as a Slack app: use an incoming webhook");
  }
  if (!API_PATHS[type]) return { type };
  const [, scheme, host, repository] =
    /^(https?):\/\/(?:[^/]*@)?([^/]+)\/([^?#]+\/[^?#]+?)(?:\.git)?\/*$/.exec(address) ?? [];
  if (!repository) throw new ConversionError("its Provider's spec.address does not have the path of a repository");
  const isDefault = type !== "Gitea" && host === `${type.toLowerCase()}.com`;
  return {
    type,
    url: normalizeGitUrl(address),
    repository,
    apiURL: isDefault ? undefined : `${scheme}://${host}/${API_PATHS[type]}`,
  };
}

/**
 * Returns the names of the Releases, for a commit status by the name of their GitRepository.
 * @throws ConversionError if there are none
 */
function selectReleases(alert: FluxNode, spec: Fields, releases: Releases, importer: Importer): Map<string, string[]> {
  const { url } = readDestination(findProvider(alert, spec));
  // The events of a Kustomization without a Release were about the objects in its folder.
  const expand = (node: FluxNode): FluxNode[] => isOmitted(node) ? node.children.flatMap(expand) : [node];
  const selected = spec.items("eventSources").flatMap((source) => {
    const kind = source.requireString("kind");
    if (!deploys({ kind })) {
      return source.drop("", `a Notification reports only Releases, not a "${kind}"`, "Alerts") ?? [];
    }
    const key = alert.readReference(source);
    const labels = Object.entries(source.stringMap("matchLabels") ?? {});
    if (!key.endsWith("/*")) return alert.cluster.nodes.get(key) ?? [];
    source.note("name", "the Notification lists the current Releases: add new ones, or use a selector", "Alerts");
    return [...alert.cluster.nodes.values()]
      .filter((node) =>
        node.key.startsWith(key.slice(0, -1)) && labels.every(([name, value]) => node.labels[name] === value)
      );
  });
  const sources = importer.listOutputs().filter(({ kind, spec }) =>
    kind === "GitRepository" && normalizeGitUrl(String((spec as Spec).url)) === url
  ).map(({ metadata }) => metadata.name);
  const found = [...new Set(selected.flatMap(expand))].flatMap((node) => releases.get(node) ?? []).map((
    { name, spec },
  ) => ({
    name,
    source: url ? String(new Fields(spec as never).peek("source.git.repository")) : "",
  })).filter(({ source }) => !url || sources.includes(source));
  if (found.length === 0) {
    throw new ConversionError(`it selects no object with a Release${url ? " from its Provider's repository" : ""}`);
  }
  return new Map(
    [...Map.groupBy(found, ({ source }) => source)].map(([source, group]) => [
      source,
      group.map(({ name }) => name).sort(),
    ]),
  );
}

/** Returns the name of the Secret. */
function convertProvider(node: FluxNode, conversion: Conversion): string {
  const spec = conversion.fields.at("spec");
  const { type, repository, apiURL } = readDestination(node);
  const isInline = !repository && spec.has("address");
  conversion.copyMetadata();
  spec.ignore("type", "address", "suspend", "interval", "timeout");
  spec.drop("username", "the webhook determines the sender", "Minor");
  spec.drop("channel", "the webhook determines the channel", "Alerts");
  spec.drop("certSecretRef", "add its ca.crt to the Notification's Secret", "Alerts");
  for (const field of ["proxy", "proxySecretRef"]) spec.drop(field, "Convoy uses its own proxy settings", "Alerts");
  if (type === "Webhook") {
    spec.report("spec.type", "the body and its signature differ from Flux's: adapt the receiver", "Alerts");
  }
  if (type === "Teams") conversion.note("its address must be that of a Teams workflow, not of a connector", "Alerts");
  if (repository) {
    conversion.note(
      "Convoy sets one commit status for all Releases, with another name: update branch protection rules that require Flux's",
    );
  }
  if (apiURL || type === "Webhook") {
    conversion.note(`add ${apiURL ? new URL(apiURL).host : "its host"} to Convoy's --notification-hosts`, "Alerts");
  }
  const data = repository
    ? "{token: .data.token}"
    : `{url: .data.address${type === "Webhook" ? `, ${SIGNING_KEY}` : ""}}`;
  const name = conversion.needSecret({
    namespace: node.namespace,
    name: isInline ? node.name : spec.requireString("secretRef.name"),
    cluster: node.cluster.name,
    part: { suffix: repository ? "token" : isInline ? "address" : type === "Webhook" ? "webhook" : "url", data },
  });
  if (isInline) {
    spec.drop(
      "secretRef",
      "the Secret's address takes precedence if it has one, and its other keys are not used",
      "Alerts",
    );
    const key = type === "Webhook" ? ', and a signingKey from "openssl rand -base64 32"' : "";
    conversion.secrets.set(name, `create it with the Provider's address in the key url${key}`);
  }
  return name;
}
