/** Aggregated mode, in which the host's kube-apiserver proxies Convoy's group and provides everything else. @module */
import { GROUP } from "../../shared/api/mod.ts";
import {
  createKubeClient,
  type KubeObject,
  type ObjectKey,
  type Resource,
  type Transport,
} from "../../shared/kube/client/mod.ts";
import {
  type ApiHandler,
  type ApiServerOptions,
  type Authorizer,
  KeyQueue,
  type KindDefinition,
} from "../generic/mod.ts";
import { type Authenticator, unionAuthenticator } from "../serving/mod.ts";
import { type HostContext, readFromHost } from "./context.ts";
import { HOST_TIMEOUT_MS, proxyCoreGroup } from "./core_proxy.ts";
import { createDeletionCheck } from "./deletion.ts";
import { serveHostRequests } from "./host_requests.ts";
import { kubeconfigSubresource, retainKubeconfigs } from "./kubeconfigs.ts";
import { denyLocked, openNamespaceLock } from "./namespace_lock.ts";
import { reportMissingNamespaces, toPhase, watchNamespaces } from "./namespaces.ts";
import { requestHeaderAuthenticator, watchRequestHeaderConfig } from "./request_header.ts";
import { delegatedAuthorizer, tokenReviewAuthenticator } from "./reviews.ts";

export interface Aggregation {
  authorizer: Authorizer;
  /** @param getUserCaPem returns the CAs whose certificates identify users directly */
  createAuthenticator(getUserCaPem: () => string): Authenticator;
  /** Accepts the bearer tokens of `first`, and then the host's. It never reads certificates or a proxy's headers. */
  createTokenAuthenticator(first: Authenticator | undefined): Authenticator;
  /** Returns the handler for the shared UI's requests outside Convoy's group, which `authorizer` must allow. */
  createHostHandler(authorizer: Authorizer): ApiHandler;
  /** The CAs of the aggregator's client certificate, which the listener must trust. */
  proxyCaPem(): string;
  onProxyCaChange(handler: () => void): void;
  /** Selects Convoy's kinds, and returns the options that tie them to the host's namespaces and controllers. */
  handlerOptions(
    kinds: readonly KindDefinition[],
  ): Pick<ApiServerOptions, "kinds" | "getNamespacePhase" | "admitDelete">;
  /** Returns the handler for the server's own requests. */
  loopback(api: ApiHandler): ApiHandler;
  /** Reads an object of the host. Returns undefined if it does not exist. */
  read(resource: Resource, key: ObjectKey): Promise<KubeObject | undefined>;
  /** Lists objects on the host, without a cache. */
  list(resource: Resource, namespace: string, labelSelector: string): Promise<KubeObject[]>;
  close(): Promise<void>;
}

/** Starts following the host, and takes ownership of the transport. @throws Error if the host cannot be used */
export async function openAggregation(
  host: Transport,
  options: Omit<HostContext, "client" | "signal">,
): Promise<Aggregation> {
  const abort = new AbortController();
  const client = createKubeClient(host, { userAgent: "convoy-apiserver", requestTimeoutMs: HOST_TIMEOUT_MS });
  const ctx: HostContext = { ...options, client, signal: abort.signal };
  const createQueue = (message: string) =>
    new KeyQueue(ctx.clock, (error, key) => ctx.logger.error(message, error, { key }));
  const copies = createQueue(
    "Cannot store a copy of a Cluster's kubeconfig, which its Releases need if their namespace is deleted; retrying",
  );
  const registration = createQueue("Cannot delete the APIService; retrying");
  let kinds: KindDefinition[] = [];
  let onCaChange = () => {};
  async function close(): Promise<void> {
    const idle = Promise.all([copies.close(), registration.close()]);
    abort.abort();
    await idle;
    client.close();
  }
  try {
    const getConfig = await watchRequestHeaderConfig(ctx, () => onCaChange());
    const getNamespace = watchNamespaces(ctx, registration);
    const checkLock = await openNamespaceLock(ctx, getNamespace, () => kinds);
    const authorizer = denyLocked(delegatedAuthorizer(ctx), checkLock);
    const getNamespacePhase = async (name: string) => {
      // The namespace is bound before its first object is created, even by a user who bypasses the authorizer.
      await checkLock(name);
      return toPhase(await getNamespace(name));
    };
    abort.signal.addEventListener("abort", await retainKubeconfigs(ctx, copies));
    reportMissingNamespaces(ctx).catch((error) => {
      if (!abort.signal.aborted) ctx.logger.error("Cannot check the namespaces of stored Releases", error);
    });
    const hostTokens = tokenReviewAuthenticator(ctx);
    return {
      authorizer,
      createAuthenticator: (getUserCaPem) =>
        unionAuthenticator([requestHeaderAuthenticator(getConfig, getUserCaPem), hostTokens]),
      createTokenAuthenticator: (first) => unionAuthenticator(first ? [first, hostTokens] : [hostTokens]),
      createHostHandler: (audited) =>
        serveHostRequests({ host, authorizer: audited, reviewer: authorizer, logger: ctx.logger }),
      proxyCaPem: () => `\n${getConfig().caPem}`,
      onProxyCaChange: (handler) => void (onCaChange = handler),
      handlerOptions(all) {
        const reads = { kubeconfig: kubeconfigSubresource(ctx, authorizer) };
        kinds = all.filter(({ group }) => group === GROUP).map((k) => k.kind === "Cluster" ? { ...k, reads } : k);
        return { kinds, getNamespacePhase, admitDelete: createDeletionCheck(ctx, kinds, checkLock) };
      },
      loopback: (api) => proxyCoreGroup(api, host),
      read: (resource, key) => readFromHost(ctx, resource, key),
      list: async (resource, namespace, labelSelector) =>
        (await client.list(resource, { namespace, labelSelector, signal: abort.signal })).items,
      close,
    };
  } catch (error) {
    await close();
    throw error;
  }
}
