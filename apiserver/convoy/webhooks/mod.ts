/**
 * Receives Git and registry webhooks at `POST /hook/TOKEN` and annotates the matching sources to trigger a fetch. The
 * receiver runs in the API server because every controller watches it, regardless of where that controller runs.
 * @module
 */
import { API_VERSION, FETCH_REQUESTED_AT, GROUP } from "../../../shared/api/mod.ts";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import type { Clock, Logger, Metrics } from "../../../shared/base/runtime/mod.ts";
import type { ApiHandler, ServerRequest } from "../../generic/mod.ts";
import { follow, type Storage } from "../../storage/mod.ts";
import { nextRequestTime } from "../actions/requested_at.ts";
import { ensureWebhookKeys, readKeys, WEBHOOK_SECRET } from "./keys.ts";
import { parseWebhookBody, readPush } from "./push.ts";
import { RegistryIndex } from "./registries.ts";
import { readRegistryPush } from "./registry_push.ts";
import { RepositoryIndex } from "./repositories.ts";
import { constantTimeEqual, verifyWebhookSignature } from "./signature.ts";
import { sendLoopback } from "../../serving/mod.ts";

const PREFIX = "/hook/";
const MAX_CONCURRENT_PATCHES = 16;
/** GitHub sends payloads of up to 25 MB. */
const MAX_BODY_BYTES = 25 * 2 ** 20;

/** Reports whether a path belongs to the webhook receiver. Such paths contain a token and must not be logged. */
export function isWebhookPath(path: string): boolean {
  return path.startsWith(PREFIX);
}

interface WebhookReceiver {
  /** Returns a handler that serves webhook requests and passes all others to `handler`. */
  wrap(handler: ApiHandler): ApiHandler;
  /** Returns the larger body limit for a webhook path with the right token, so that strangers cannot use it. */
  bodyLimit(path: string): Promise<number | undefined>;
  close(): Promise<void>;
}

/** Starts the receiver and creates its Secret if needed. @throws Error if the sources cannot be read */
export async function openWebhookReceiver(
  options: {
    api: ApiHandler;
    systemNamespace: string;
    storage: Storage;
    clock: Clock;
    logger: Logger;
    metrics: Metrics;
  },
): Promise<WebhookReceiver> {
  const { api, systemNamespace, clock, metrics, logger } = options;
  // An unreadable Secret, for example after an encryption key was lost, must not prevent the server from starting.
  await ensureWebhookKeys(api, systemNamespace).catch((error) =>
    logger.error("Cannot set up the webhook Secret", error)
  );
  const repositories = new RepositoryIndex();
  const registries = { ociregistries: new RegistryIndex(), helmregistries: new RegistryIndex() };
  const stops: (() => void)[] = [];
  const close = (): void => stops.forEach((stop) => stop());
  try {
    for (const [plural, follower] of Object.entries({ gitrepositories: repositories, ...registries })) {
      stops.push(await follow({ ...options, prefix: `/${GROUP}/${plural}/`, follower }));
    }
  } catch (error) {
    close();
    throw error;
  }
  const calls = metrics.counter("convoy_apiserver_hooks_total", "Number of webhook requests by result", ["result"]);
  let last: string | undefined;

  /** Returns the keys if the path contains their token. */
  async function authenticate(path: string): ReturnType<typeof readKeys> {
    const keys = await readKeys(api, systemNamespace);
    return keys && constantTimeEqual(path.slice(PREFIX.length).split("?")[0]!, keys.token) ? keys : undefined;
  }

  async function handleWebhook(request: ServerRequest): Promise<Outcome> {
    const keys = await authenticate(request.path);
    if (!keys) return [404, "unknown", "Webhook not found"];
    if (request.method !== "POST") return [405, "invalid", "Only POST is allowed"];
    const { headers, body = "" } = request;
    const signature = verifyWebhookSignature(headers, body, keys.secret, clock.now());
    const hint = `set the webhook's secret to the value of key "secret" in Secret ${systemNamespace}/${WEBHOOK_SECRET}`;
    if (signature === "invalid") return [401, "refused", `Invalid signature or token: ${hint}`];
    if (signature === "expired") {
      const detail = "The webhook-timestamp is more than 5 minutes from this server's clock";
      return [401, "refused", `${detail}: resend the event or synchronize the clocks`];
    }
    if (signature === "unsigned") return [401, "refused", `The request is not signed: ${hint}`];
    let payload: JsonObject;
    try {
      payload = parseWebhookBody(
        typeof body === "string" ? body : new TextDecoder().decode(body),
        headers["content-type"],
      );
    } catch (error) {
      if (error instanceof RangeError) return [413, "invalid", error.message];
      return [400, "invalid", "The request body is not a JSON object"];
    }
    if (isPing(headers, payload)) return [200, "ping", "The webhook is configured correctly"];
    const pushed = readRegistryPush(payload);
    return pushed ? await handleRegistryPush(pushed) : await handleGitPush(payload);
  }

  async function handleRegistryPush(pushed: ReadonlySet<string>): Promise<Outcome> {
    const matches = Object.entries(registries).flatMap(([plural, index]) =>
      index.findMatching(pushed).map(({ namespace, name }) => ({ plural, namespace, name }))
    );
    await requestFetches(matches);
    return matches.length === 0
      ? [200, "none", "No OCIRegistry or HelmRegistry uses a repository that this event changed"]
      : [202, "woken", `Requested a fetch of ${matches.length} registr${matches.length === 1 ? "y" : "ies"}`];
  }

  async function requestFetches(sources: readonly SourceName[]): Promise<void> {
    last = nextRequestTime(clock.now(), last);
    const patches = sources.map((source) => () => requestFetch(api, source, last!));
    while (patches.length > 0) await Promise.all(patches.splice(0, MAX_CONCURRENT_PATCHES).map((run) => run()));
  }

  async function handleGitPush(payload: JsonObject): Promise<Outcome> {
    const push = readPush(payload);
    if (push.addresses.size === 0) {
      const example = '{"url": "https://HOST/PATH", "ref": "refs/heads/main"}';
      return [400, "invalid", `The body contains no repository URL: send ${example}`];
    }
    const matches = repositories.findMatching(push);
    await requestFetches(matches.map((match) => ({ ...match, plural: "gitrepositories" })));
    return matches.length === 0
      ? [200, "none", "No GitRepository matches this URL and ref"]
      : [202, "woken", `Requested a fetch of ${matches.length} GitRepositor${matches.length === 1 ? "y" : "ies"}`];
  }

  return {
    wrap: (handler) => ({
      close: () => handler.close(),
      async handle(request) {
        if (!isWebhookPath(request.path)) return await handler.handle(request);
        const [status, result, message] = await handleWebhook(request).catch((error): Outcome => {
          logger.error("Cannot handle a webhook request", error);
          return [500, "error", "Internal error; see the API server log"];
        });
        calls.inc({ result });
        return { status, headers: { "content-type": "text/plain; charset=utf-8" }, body: `${message}\n` };
      },
    }),
    // The handler reports a failure to read the keys.
    bodyLimit: async (path) =>
      isWebhookPath(path) && await authenticate(path).catch(() => undefined) ? MAX_BODY_BYTES : undefined,
    close: async () => close(),
  };
}

type SourceName = { plural: string; namespace: string; name: string };
type Outcome = [status: number, result: string, message: string];

/** Detects the test request that a provider sends when a webhook is created. */
function isPing(headers: Readonly<Record<string, string>>, body: JsonObject): boolean {
  if (body["action"] === "ping") return true;
  return headers["x-github-event"] === "ping" || headers["x-event-key"] === "diagnostics:ping" || body["test"] === true;
}

/** Sets the fetch annotation on a source. A source that was just deleted is ignored. */
async function requestFetch(api: ApiHandler, { plural, namespace, name }: SourceName, at: string): Promise<void> {
  const path = `/apis/${API_VERSION}/namespaces/${namespace}/${plural}/${name}`;
  const patch = { metadata: { annotations: { [FETCH_REQUESTED_AT]: at } } };
  const { status, body } = await sendLoopback(api, "PATCH", path, patch);
  if (status !== 200 && status !== 404) {
    throw new Error(`Cannot annotate ${plural} ${namespace}/${name}: ${status} ${String(body)}`);
  }
}
