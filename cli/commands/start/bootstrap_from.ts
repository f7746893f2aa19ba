/** Implements `convoy bootstrap --from`, which creates a root that follows an Argo CD or Flux repository. @module */
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import { CHANGE_REASON } from "../../../shared/api/history/mod.ts";
import {
  type Cluster,
  CLUSTERS,
  type ConvertSettings,
  getEntryValuesSecret,
  hasEntryValue,
  HUB_CLUSTER,
  type Release,
  RELEASES,
  releaseSpec,
  type Secret,
  SECRETS,
} from "../../../shared/api/mod.ts";
import { isReadOnly } from "../../../shared/api/state/mod.ts";
import { formatCount } from "../../../shared/base/format/mod.ts";
import { equalJson, type JsonObject } from "../../../shared/base/json/mod.ts";
import { getString } from "../../../shared/base/json_fields/mod.ts";
import { restoreTexts } from "../../../shared/convert/follow/entry_texts.ts";
import { extractEntryValues } from "../../../shared/convert/follow/extract_entry_values.ts";
import { getObjectKey } from "../../../shared/convert/objects.ts";
import { parseReference } from "../../../shared/hub/mod.ts";
import { hasReason, ignoreNotFound, type KubeClient } from "../../../shared/kube/client/mod.ts";
import { planWrite } from "../../cluster/changes.ts";
import { type ApiConnection, withConnection } from "../../common/connect.ts";
import { serializeManifests, UsageError } from "../../common/output.ts";
import { buildFollowingAccess } from "../../create/bootstrap.ts";
import { describeClustersElsewhere } from "../../create/existing.ts";
import { buildSource, type NewObject, toObject } from "../../create/objects.ts";
import { argocd } from "../../follow/argocd.ts";
import { type ClusterObjects, normalizePath, normalizeUrl } from "../../follow/entry.ts";
import { flux } from "../../follow/flux.ts";
import { formatApplications } from "../../follow/outcome.ts";
import { parsePlugins } from "../../follow/plugins.ts";
import { REDACTED_FIELDS } from "../../follow/redact.ts";
import { cloneRepository, readRepository } from "../../follow/repository_files.ts";
import { EntryPoints, type EntryRequest } from "../../follow/settings.ts";
import { buildSharedSource, deriveSourceNames, planSource } from "../../follow/source.ts";
import { connectAsUser, connectToTool, readToolObjects } from "../../follow/tool_cluster.ts";
import { waitForApplications } from "../../follow/wait.ts";
import { removeCredentials } from "../../../shared/convert/credentials.ts";
import { readRemoteHead } from "../../pipeline/repository.ts";
import type { RootFlags } from "../../pipeline/root_files.ts";
import { openCheckout, readRemoteUrl, resolveCheckoutPath, selectHub, toTokenUrl } from "../../pipeline/workspace.ts";
import type { Checkout } from "../../plan/checkout.ts";
import { listRemotes } from "../../plan/remotes.ts";
import { isAccessError, type TargetOptions } from "../../target/connection.ts";
import { parseTimeout } from "../../wait/poll.ts";
import { type ChangeOptions, sendAction } from "../common/change.ts";
import { type CommandIo, releasePath } from "../common/shared.ts";
import { applyAccess } from "./bootstrap_access.ts";

export interface FromOptions extends ChangeOptions, RootFlags, TargetOptions {
  from?: "argocd" | "flux";
  copySecrets?: boolean;
  export?: boolean;
  plugin?: string[];
}

/** The root's name ends the name of each of its Releases. */
const MAX_NAME = 24;
/** Records `--path`, so that a later run selects the same entry point. */
const ENTRY_PATH = "convoy.kumodo.io/entry-path";
const NO_OBJECTS: ClusterObjects = { objects: [], unreadable: new Map() };

interface Request extends EntryRequest {
  name: string;
  /** Unset with `--git`. */
  checkout: Checkout | undefined;
  /** It can contain credentials. */
  remote: string;
  plugins: ConvertSettings["plugins"];
}

export async function bootstrapFrom(name: string | undefined, options: FromOptions, io: CommandIo): Promise<void> {
  const request = await readRequest(name, options);
  if (options.export) return io.print(await exportObjects(request, options, io));
  const hub = request.checkout ? selectHub(request.checkout, options) : options;
  await withConnection(hub, io.clock, (api) => follow(api, request, options, io));
}

async function readRequest(argument: string | undefined, options: FromOptions): Promise<Request> {
  const cluster = parseReference(options.cluster ?? "");
  if (!cluster.name || cluster.name === HUB_CLUSTER) {
    throw new UsageError("Cannot use --from without --cluster NAME, the Cluster on which Argo CD or Flux runs");
  }
  const name = argument ?? deriveRootName(cluster.name);
  if (!/^[a-z0-9]([-a-z0-9]*[a-z0-9])?$/.test(name) || name.length > MAX_NAME) {
    throw new UsageError(
      `Cannot name the root Release "${name}": use up to ${MAX_NAME} lowercase letters, digits and "-", ` +
        "because it becomes the suffix of each application's name",
    );
  }
  if (options.copySecrets && options.wait === false) {
    throw new UsageError(
      "Cannot use --copy-secrets with --no-wait: only the conversion shows which Secrets are needed",
    );
  }
  if (options.plugin && options.from === "flux") {
    throw new UsageError("Cannot use --plugin with Flux, which has no config management plugins");
  }
  const plugins = parsePlugins(options.plugin);
  // This rejects empty flags, and credentials in --git.
  buildSource({ git: "https://host/path", ...options, values: [] }, undefined);
  const checkout = options.git === undefined ? await openCheckout("pass --git URL") : undefined;
  const remote = options.git ?? await readRemoteUrl(checkout!);
  const remotes = checkout ? await listRemotes(checkout) : [];
  const remoteName = remotes.find(({ url }) => url === remote)?.name;
  const aliases = remotes.filter(({ name, url }) => name === remoteName && url.includes(":")).map(({ url }) => url);
  const path = options.path &&
    normalizePath(checkout ? resolveCheckoutPath(checkout, "--path", options.path) : options.path);
  const urls = [...new Set([remote, ...aliases].map(removeCredentials))];
  return { name, tool: options.from === "flux" ? flux : argocd, cluster, checkout, remote, urls, path, plugins };
}

function deriveRootName(cluster: string): string {
  const name = cluster.replaceAll(".", "-");
  if (name.length <= MAX_NAME) return name;
  return `${name.slice(0, MAX_NAME - 5).replace(/-+$/, "")}-${
    createHash("sha256").update(cluster).digest("hex").slice(0, 4)
  }`;
}

async function follow(api: ApiConnection, request: Request, options: FromOptions, io: CommandIo): Promise<void> {
  const { client, namespace, clock } = api;
  const { name, tool, checkout, remote } = request;
  const { dryRun = false, reason } = options;
  const existing = await ignoreNotFound(client.get<Release>(RELEASES, { namespace, name }));
  if (existing) checkExisting(existing, request);
  const cluster = await readCluster(api, request.cluster);
  const hasOwnAccess = Boolean(options.targetContext || options.targetKubeconfig);
  const lacksSecrets = isReadOnly(cluster) && !hasOwnAccess;
  if (lacksSecrets && options.copySecrets) {
    throw new UsageError(
      `Cannot copy Secrets from Cluster "${request.cluster.name}", which is read-only: pass your own credentials with --target-context`,
    );
  }
  using stack = new DisposableStack();
  let target: KubeClient | undefined;
  let live = NO_OBJECTS;
  try {
    const connection = stack.adopt(await connectToTool(api, cluster, options), (connection) => connection.close());
    live = await readToolObjects(connection.client, tool, clock);
    if (options.copySecrets) target = connection.client;
  } catch (error) {
    if (!isAccessError(error)) throw error;
    const problem = `Cluster "${request.cluster.name}" cannot be read from here: ${error.message}`;
    if (!request.path || options.copySecrets) {
      const alternative = options.copySecrets ? "" : ", or the entry point's folder with --path";
      throw new Error(`${problem}. Pass your own credentials with --target-context${alternative}`);
    }
    io.printError(`warning: ${problem}`);
  }
  const isToolGone = live.unreadable.size === 0 && live !== NO_OBJECTS && tool.listDeployers(live.objects).length === 0;
  const storedPath = existing?.metadata.annotations?.[ENTRY_PATH];
  const path = request.path ?? storedPath;
  const kept = isToolGone && existing && path === storedPath && await readStoredObjects(client, existing);
  if (kept) live = { ...live, objects: [...kept, ...live.objects] };
  const entries = new EntryPoints({ ...request, path }, live);
  // Skip the warning about unreadable Secrets when the command uses a read-only Cluster's credentials. They cannot read
  // Secrets by design, and `describeReadOnly` explains the consequences later in the output.
  warnAboutUnreadable([...live.unreadable.keys()].filter((name) => !lacksSecrets || !/^Secret\b/.test(name)), io);
  const hasSubmodules = tool === argocd;
  const source = await planSource(api, {
    checkout,
    remote,
    entries,
    target,
    hasSubmodules,
    earlierBranch: existing?.spec.render.convert?.revisions[0],
    flags: options,
    report: io.printError,
  });
  const found = entries.buildSettings(source.url, source.branch, source.isDefault);
  if (kept) found.objects = kept;
  const { settings, secret } = await splitSettings(found, live, request, namespace, io, existing);
  const secretChanges = secret
    ? [planWrite(client, SECRETS, secret, await ignoreNotFound(client.get(SECRETS, secret.metadata)))]
    : [];
  const root = buildRoot({ ...request, path }, namespace, source.name, settings, io);
  // The patch leaves the fields alone that `convoy switch` writes.
  const stored = existing?.spec.render.convert;
  const isChanged = !equalJson(stored, { ...stored, ...settings });
  if (reason && isChanged) root.metadata.annotations = { ...root.metadata.annotations, [CHANGE_REASON]: reason };
  // An existing root keeps the settings that a user has added.
  const { hub: _, ...refreshed } = root.spec;
  const rootChange = planWrite(client, RELEASES, { ...root, spec: existing ? refreshed : root.spec }, existing);
  if (!dryRun) await rootChange.send(true);

  io.print(
    `repository: ${source.url}, ${source.branch ? `branch ${source.branch}` : "default branch"}, ${source.plans}`,
  );
  io.print(`entry point: ${entries.describe()}`);
  if (options.rbac) await applyAccess(api, buildFollowingAccess(namespace), options, io.print);
  for (const change of [...source.changes, ...secretChanges, rootChange]) {
    await change.send(dryRun);
    io.print(`${change.summary}${dryRun ? " (dry run)" : ""}`);
  }
  if (isReadOnly(cluster)) io.print(describeReadOnly(cluster!, lacksSecrets && tool === argocd));
  if (dryRun) return;
  const suffix = options.namespace ? ` -n ${namespace}` : "";
  const previous = existing?.spec.source.git?.repository;
  if (previous && previous !== source.name) {
    io.printError(
      `note: the previous source is kept. If no other root Release uses it, delete the GitRepository and any Notification named "${previous}"`,
    );
  }
  if (options.wait === false) {
    return io.printError(
      `Next: "convoy status${suffix}" shows each application once it has been compared with the cluster.`,
    );
  }
  // An existing source may not have fetched the newest commit.
  if (existing) {
    await sendAction(client, { method: "POST", path: `${releasePath(namespace, name)}/sync`, body: {} }, {});
  }
  const created = await client.get<Release>(RELEASES, { namespace, name });
  const timeoutMs = parseTimeout(options.timeout);
  const applications = await waitForApplications(api, created, {
    timeoutMs,
    target,
    print: io.print,
    report: io.printError,
  });
  io.print(`\n${formatApplications(applications)}\n`);
  const warnings = (await client.get<Release>(RELEASES, { namespace, name })).status?.warnings ?? [];
  if (warnings.length > 0) {
    io.printError(`The root has ${formatCount(warnings.length, "warning")}: run "convoy status ${name}${suffix}".`);
  }
  const troubled = applications.find(({ findings }) => findings.length > 0);
  if (troubled) io.printError(`For the details of an application, run "convoy status ${troubled.name}${suffix}".`);
  io.printError(`Next: change a file${checkout ? "" : " in a clone"}, and run "convoy plan${suffix}".`);
}

/**
 * Returns the Argo CD or Flux objects, such as the top Application, that the Release stores in
 * `spec.render.convert.objects`. The stored objects have placeholders for possible credentials. This function replaces
 * the placeholders with the values from the Release's Secret. After a migration, the Release may have the only copy of
 * these objects.
 *
 * Returns undefined if the migration is not finished, or if the objects have no placeholders.
 */
async function readStoredObjects(client: KubeClient, { metadata, spec }: Release): Promise<JsonObject[] | undefined> {
  const settings = spec.render.convert!;
  if (!settings.finished || !hasEntryValue(settings.objects)) return undefined;
  const key = { namespace: metadata.namespace!, name: getEntryValuesSecret(metadata.name) };
  const { data = {} } = await client.get<Secret>(SECRETS, key);
  const values = Object.entries(data).map(([name, value]) => [name, Buffer.from(value, "base64").toString()]);
  const objects = restoreTexts(settings, Object.fromEntries(values));
  if (!hasEntryValue(objects)) return objects;
  throw new Error(
    `Secret "${key.name}" lacks a value of the Argo CD or Flux object that deploys the repository, and that object is no longer on the cluster: restore the Secret`,
  );
}

function checkExisting({ metadata, spec }: Release, { name, tool, cluster, urls }: Request): void {
  if (metadata.deletionTimestamp) throw new Error(`Release "${name}" is being deleted; retry when it is gone`);
  const { convert } = spec.render;
  const locate = ({ namespace = metadata.namespace, name }: Request["cluster"]): string => `${namespace}/${name}`;
  const difference = !convert
    ? "follows no other tool"
    : convert.tool !== tool.tool
    ? "follows another tool"
    : locate(convert.cluster) !== locate(cluster)
    ? `follows Cluster "${convert.cluster.name}"`
    : !convert.urls.some((url) => urls.map(normalizeUrl).includes(normalizeUrl(url))) && `follows ${convert.urls[0]}`;
  if (!difference) return;
  throw new Error(
    `Release "${name}" already exists, and ${difference}. Give the new Release another name: convoy bootstrap NAME --from …`,
  );
}

/** Returns undefined for a shared Cluster that the user may not read. */
async function readCluster(api: ApiConnection, { namespace, name }: Request["cluster"]): Promise<Cluster | undefined> {
  try {
    return await api.client.get<Cluster>(CLUSTERS, { namespace: namespace ?? api.namespace, name });
  } catch (error) {
    if (hasReason(error, "Forbidden")) return undefined;
    if (!hasReason(error, "NotFound")) throw error;
    const elsewhere = await describeClustersElsewhere(api, name);
    throw new Error(
      `Cluster "${name}" does not exist: correct --cluster, or run "convoy cluster add"${
        elsewhere ? `. ${elsewhere}` : ""
      }`,
    );
  }
}

function describeReadOnly({ metadata }: Cluster, lacksClusterSecrets: boolean): string {
  const clusters = lacksClusterSecrets
    ? " Argo CD stores its other clusters in Secrets: to convert their applications, repeat this command with --target-context and a context that may read Secrets."
    : "";
  return `Cluster "${metadata.name}" is read-only. Plans have no dry runs, so they miss what the cluster would reject. ` +
    `Applications that need one of its Secrets are not compared.${clusters}`;
}

function warnAboutUnreadable(unreadable: readonly string[], io: CommandIo): void {
  if (unreadable.length === 0) return;
  io.printError(
    `warning: the conversion may be incomplete, because the credentials lack permission to read: ${
      unreadable.join(", ")
    }. ` +
      "Pass other credentials with --target-context",
  );
}

/**
 * Splits `found` into the settings for the Release's `spec.render.convert` and a Secret. `found` contains Argo CD or
 * Flux objects that were copied from the cluster, such as the top Application. If a value in them, such as a Helm
 * value, does not occur in the Git repository, it may be a credential. It goes to the Secret, and leaves a placeholder
 * behind.
 */
async function splitSettings(
  found: ConvertSettings,
  live: ClusterObjects,
  { name, checkout, remote, plugins }: Request,
  namespace: string,
  io: CommandIo,
  existing?: Release,
): Promise<{ settings: ConvertSettings; secret?: Pick<Secret, "apiVersion" | "kind" | "metadata" | "data"> }> {
  await using stack = new AsyncDisposableStack();
  const { switched = [], finished, computed, plugins: stored } = existing?.spec.render.convert ?? {};
  if (stored || plugins) found = { ...found, plugins: { ...stored, ...plugins } };
  // If Convoy already deploys applications, a value that affects them must stay in the Release instead of moving to the
  // Secret. Otherwise, a template that tests the value would see a placeholder and might stop generating an
  // application. Convoy would then uninstall that application.
  const isDeploying = switched.length > 0 || finished !== undefined;
  const { settings, values, readable, lacking = [] } = await extractEntryValues(found, live.objects, async () => {
    const files = checkout ?? await cloneRepository(stack, remote, found.revisions.find((name) => name !== "HEAD"));
    if (files) return await readRepository(files, io.clock);
    const problem =
      "git cannot clone the repository, so it is not known which values of the top-level Argo CD or Flux objects are already in Git";
    if (isDeploying) {
      throw new Error(
        `Cannot update Release "${name}", which deploys applications: ${problem}. Run this command in a checkout`,
      );
    }
    io.printError(
      `warning: ${problem}. Their values are treated as sensitive, and are stored in a Secret. If an application is missing or differs from the cluster, run this command in a checkout`,
    );
  }, isDeploying);
  // If the existing Release has `computed` entries and the new settings have none, send an empty list. A merge patch
  // without the field would keep the old entries.
  if (computed) settings.computed ??= [];
  for (const place of readable) {
    io.printError(
      `warning: ${place} is visible in plans and to users with the role view, because a template or a setting needs its value. ` +
        "If it is a password, move it to a Secret",
    );
  }
  for (const place of lacking) {
    io.printError(
      `warning: ${place} is not in Git and stays hidden in a Secret, although a template or a setting needs its value. ` +
        "To switch the applications that depend on this value, move it to Git",
    );
  }
  const entries = Object.entries(values).map(([key, value]) => [key, Buffer.from(value).toString("base64")]);
  if (entries.length === 0) return { settings };
  const metadata = { namespace, name: getEntryValuesSecret(name) };
  return { settings, secret: { apiVersion: "v1", kind: "Secret", metadata, data: Object.fromEntries(entries) } };
}

function buildRoot(
  { name, path }: Request,
  namespace: string,
  source: string,
  convert: ConvertSettings,
  io: CommandIo,
): NewObject {
  for (const object of convert.objects as JsonObject[]) {
    const fields = getString(object, "metadata", "annotations", REDACTED_FIELDS);
    if (fields) {
      io.printError(
        `warning: ${getObjectKey(object)} is stored without these fields, which may contain credentials: ${fields}`,
      );
    }
  }
  const spec = {
    cluster: { name: HUB_CLUSTER },
    hub: { scope: "Fleet" },
    source: { git: { repository: source, path: "." } },
    render: { convert },
  };
  const issue = releaseSpec.safeParse(spec).error?.issues[0];
  if (issue) throw new Error(`Cannot create Release "${name}": spec.${issue.path.join(".")} ${issue.message}`);
  const root = toObject("Release", name, namespace, spec as unknown as JsonObject);
  if (path) root.metadata.annotations = { [ENTRY_PATH]: path };
  return root;
}

/** The objects have no token and no Notification, because only the Git host's API shows what those need. */
async function exportObjects(request: Request, options: FromOptions, io: CommandIo): Promise<string> {
  const { namespace, git, secret } = options;
  const { checkout, remote, tool } = request;
  if (!namespace) {
    throw new UsageError(
      "Cannot export without --namespace NAME, because the exported objects refer to their namespace",
    );
  }
  let live = NO_OBJECTS;
  if (options.targetContext || options.targetKubeconfig) {
    const { client, close } = await connectAsUser(options, io.clock);
    live = await readToolObjects(client, tool, io.clock).finally(close);
  } else if (!request.path) {
    throw new UsageError(
      "Cannot export without an entry point (the top object that deploys the repository): pass its folder with --path, or its cluster with --target-context",
    );
  }
  const entries = new EntryPoints(request, live);
  warnAboutUnreadable([...live.unreadable.keys()], io);
  const head = (checkout && await readRemoteHead(checkout))?.replace("refs/remotes/origin/", "");
  const [named = "HEAD"] = entries.listBranches(options.branch, head);
  const branch = named === "HEAD" ? head : named;
  if (!branch) throw new UsageError("Cannot export without the name of the branch to follow: pass --branch NAME");
  const url = git ?? (secret ? removeCredentials(remote) : toTokenUrl(remote));
  const [, name] = deriveSourceNames(url, branch);
  // The last argument says whether the revision `HEAD` in an Argo CD or Flux object means `branch`. Without a checkout,
  // the repository's default branch (`head`) is unknown, so assume that it is `branch`.
  const found = entries.buildSettings(url, branch, branch === (head ?? branch));
  const { settings, secret: values } = await splitSettings(found, live, request, namespace, io);
  if (values) {
    io.printError(
      `warning: Secret "${values.metadata.name}" has values that are not in Git: encrypt it before you commit it`,
    );
  }
  return serializeManifests([
    ...options.rbac ? buildFollowingAccess(namespace).map(({ object }) => object) : [],
    buildSharedSource({ namespace, name }, { url, branch, secret, hasSubmodules: tool === argocd }),
    ...values ? [values] : [],
    buildRoot(request, namespace, name, settings, io),
  ], "yaml");
}
