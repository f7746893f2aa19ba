/** Checks new objects on the hub, which has its own network, trust roots, allowed hosts and permissions. @module */
import { randomBytes } from "node:crypto";
import {
  GIT_REPOSITORIES,
  type GitRepository,
  HELM_REGISTRIES,
  type HelmRegistry,
  HUB_SERVICE_ACCOUNT,
  type Notification,
  NOTIFICATIONS,
  type Secret,
  SECRETS,
} from "../../shared/api/mod.ts";
import { getOwner, OWNER_ANNOTATION } from "../../shared/cluster/target/mod.ts";
import {
  apiVersionOf,
  type Condition,
  hasReason,
  ignoreNotFound,
  type KubeObject,
  type Resource,
} from "../../shared/kube/client/mod.ts";
import { findCondition } from "../../shared/kube/controller/mod.ts";
import type { ApiConnection } from "../common/connect.ts";
import { poll } from "../wait/poll.ts";
import { type GitHost, TOKEN_VARIABLE } from "./git_token.ts";

/** Marks temporary objects, so that a later command removes those of an interrupted one. The value is their expiry. */
const TRIAL_LABEL = "convoy.kumodo.io/trial-until";
const TIMEOUT_MS = 90_000;
const LIFETIME_MS = 3 * TIMEOUT_MS;

/** The Git server has rejected the credentials, or wants some. */
export class LoginError extends Error {}

/** Temporary objects of one name. They deploy and post nothing, and leave the objects that are in use unchanged. */
class Trial {
  readonly name = `convoy-trial-${randomBytes(4).toString("hex")}`;
  readonly #resources: Resource[] = [];

  constructor(private readonly api: ApiConnection) {}

  async create(resource: Resource, fields: object): Promise<void> {
    const { client, namespace, clock } = this.api;
    const metadata = {
      namespace,
      name: this.name,
      labels: { [TRIAL_LABEL]: `${Math.ceil(clock.now() + LIFETIME_MS)}` },
    };
    await client.create(resource, { apiVersion: apiVersionOf(resource), kind: resource.kind, metadata, ...fields });
    this.#resources.unshift(resource);
  }

  waitFor<T extends KubeObject>(resource: Resource, hasResult: (object: T) => unknown): Promise<T> {
    const { client, namespace, clock } = this.api;
    return poll<T>(async (signal) => {
      const object = await client.get<T>(resource, { namespace, name: this.name }, { signal });
      return hasResult(object)
        ? { done: object }
        : { pending: 'run "convoy check" to see whether all roles are running' };
    }, { clock, timeoutMs: TIMEOUT_MS, timeoutMessage: `Convoy did not check the ${resource.kind}` });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const { client, namespace, clock } = this.api;
    for (const resource of this.#resources) {
      for (const { metadata } of (await client.list(resource, { namespace, labelSelector: TRIAL_LABEL })).items) {
        const isOver = metadata.name === this.name || Number(metadata.labels![TRIAL_LABEL]) < clock.now();
        if (isOver) await ignoreNotFound(client.delete(resource, metadata));
      }
    }
  }
}

function findReady({ status }: GitRepository | HelmRegistry | Notification): Condition | undefined {
  const ready = findCondition(status?.conditions, "Ready");
  return ready?.status === "Unknown" ? undefined : ready;
}

/**
 * Returns the status of a fetch, which has no artifact if the branch does not exist yet.
 * @throws Error if the hub cannot fetch the repository, or may not post to `host`
 */
export async function tryRepository(
  api: ApiConnection,
  spec: { url: string },
  secret: Secret | undefined,
  host: GitHost | undefined,
): Promise<NonNullable<GitRepository["status"]>> {
  await using trial = new Trial(api);
  const { name } = trial;
  const isNew = secret !== undefined && secret.metadata.uid === undefined;
  if (isNew) await trial.create(SECRETS, { data: secret.data });
  const secretRef = secret && { name: isNew ? name : secret.metadata.name };
  await trial.create(GIT_REPOSITORIES, { spec: { ...spec, secretRef } });
  const repository = await trial.waitFor<GitRepository>(GIT_REPOSITORIES, findReady);
  const fetched = findReady(repository)!;
  if (fetched.reason === "AuthFailed") {
    const fix = secret && !/^https?:/.test(spec.url)
      ? `Give the SSH key in Secret "${secret.metadata.name}" read access to the repository`
      : `Set ${TOKEN_VARIABLE} to a token that may read the repository, or pass --secret NAME`;
    throw new LoginError(`Convoy cannot fetch ${spec.url}: ${fetched.message}\n${fix}`);
  }
  if (fetched.status === "False" && fetched.reason !== "RefNotFound") {
    throw new Error(`Convoy cannot fetch ${spec.url}: ${fetched.reason}: ${fetched.message}`);
  }
  if (!host) return repository.status!;

  const { type, ...address } = host;
  const commitStatus = { source: { name }, ...address, context: name };
  await trial.create(NOTIFICATIONS, { spec: { type, secretRef, releases: { names: [name] }, commitStatus } });
  const { status, reason, message } = findReady(
    await trial.waitFor<Notification>(NOTIFICATIONS, (notification) => {
      const ready = findReady(notification);
      return ready && ready.reason !== "SourceNotReady";
    }),
  )!;
  if (status === "True") return repository.status!;
  const entry = new URL(host.apiURL).origin.replace("https://", "");
  if (reason !== "HostNotAllowed") throw new Error(`Convoy cannot post plans to ${entry}: ${reason}: ${message}`);
  throw new Error(
    `Convoy may not post plans to ${entry}. Restart "convoy run" with --notification-hosts=${entry}, or add that host ` +
      "to the chart's notifications.allowedHosts. Then repeat this command, or pass --no-plans",
  );
}

/** @throws Error if the hub cannot sign in to the chart repository */
export async function tryRegistry(api: ApiConnection, spec: object): Promise<void> {
  await using trial = new Trial(api);
  await trial.create(HELM_REGISTRIES, { spec });
  const registry = await trial.waitFor<HelmRegistry>(HELM_REGISTRIES, findReady);
  const { status, reason, message } = findReady(registry)!;
  if (status === "True") return;
  const hint = reason === "AuthFailed" ? "\nName a Secret with the credentials in --secret" : "";
  throw new Error(`Convoy cannot read ${registry.spec.url}: ${reason}: ${message}${hint}`);
}

/** Returns the live object. @throws Error if it exists, and the root Release would refuse to change it */
export async function getAdoptable<T extends KubeObject>(
  { client, namespace }: ApiConnection,
  resource: Resource,
  name: string,
  root: string,
): Promise<T | undefined> {
  const live = await ignoreNotFound(client.get<T>(resource, { namespace, name }));
  if (!live || getOwner(live)?.release === `${namespace}/${root}`) return live;
  throw new Error(
    `${resource.kind} "${name}" already exists, and Release "${root}" does not manage it. Choose another name, or ` +
      `hand it over: kubectl annotate --overwrite ${resource.plural}.${resource.group} ${name} -n ${namespace} ` +
      `${OWNER_ANNOTATION}=${namespace}/${root}`,
  );
}

/** Sends a dry run as the root Release would, whose role may be older or narrower than the default. @throws Error */
export async function checkRole(
  { client, namespace, clock }: ApiConnection,
  resource: Resource,
  object: KubeObject,
): Promise<void> {
  const impersonate = { user: `system:serviceaccount:${namespace}:${HUB_SERVICE_ACCOUNT}` };
  const options = { fieldManager: "convoy-cli", force: true, dryRun: true, impersonate };
  const timeoutMessage = `The root Release cannot apply ${resource.kind} "${object.metadata.name}"`;
  await poll<unknown>(async () => {
    try {
      return {
        done: await client.apply(resource, { ...object, metadata: { ...object.metadata, namespace } }, options),
      };
    } catch (error) {
      if (!hasReason(error, "Forbidden")) throw error;
      // A new role takes a moment to become effective.
      const fix = `Extend the role of ${HUB_SERVICE_ACCOUNT}, or delete that role and run "convoy bootstrap" again`;
      return { pending: error.message, failsIfLasting: `${timeoutMessage}: ${error.message}. ${fix}` };
    }
  }, { clock, timeoutMs: TIMEOUT_MS, timeoutMessage });
}
