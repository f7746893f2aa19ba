/** Keeps a list of objects current with list and watch requests. @module */
import { ApiError, disconnectedRequests, MAX_RETRY_MS, requestJson, toApiError } from "./client.ts";
import { GROUP, type KubeObject } from "./resources.ts";
import { readWatch } from "./watch_stream.ts";
import { hasFewConnections, takeTurn, TURN_SECONDS } from "./watch_turns.ts";

/** Both fields are undefined while loading. After a lost connection, `data` holds the last known state. */
export interface Loaded<T> {
  data?: T | undefined;
  error?: ApiError | undefined;
  /** Whether more pages of a list are still loading. */
  isPartial?: boolean;
}

/**
 * Converts another representation, such as a Table, to objects. The server computes it for each request, so it is
 * read in pages, and again from time to time, because it can change without a watch event.
 */
export interface ListFormat<T> {
  accept: string;
  /** Returns the objects in the body of a list response or watch event. */
  decode(body: unknown): T[];
}

const PAGE_SIZE = 2_000;
const BATCH_MS = 100;
const POLL_MS = 10_000;
/** The server ends each watch after this time. A watch that lasts much longer has lost its connection. */
const WATCH_SECONDS = 45;
/** Convoy sends a bookmark every 5 s. kube-apiserver, which serves the other groups in aggregated mode, does not. */
const MAX_SILENCE_MS = 12_000;
/** A watch that breaks after this time has probably reached the time limit of a proxy. */
const MIN_PROXY_TIMEOUT_MS = 1_000;

type Body = {
  metadata: { resourceVersion?: string; continue?: string };
  items?: unknown[];
  code?: number;
  message?: string;
};

/** Calls `onChange` with the current objects, at most every 100 ms, until the signal aborts. */
export async function listAndWatch<T extends KubeObject>(
  path: string,
  format: ListFormat<T> | undefined,
  signal: AbortSignal,
  onChange: (state: Loaded<T[]>) => void,
  isSecondary = false,
): Promise<void> {
  const accept = format?.accept;
  const keyOf = ({ metadata }: T) => `${metadata.namespace}/${metadata.name}`;
  let objects: Map<string, T> | undefined;
  let error: ApiError | undefined;
  let version = "";
  let failures = 0;
  let timer: ReturnType<typeof setTimeout> | undefined;
  let isDisconnected = false;
  let publishedAt = 0;
  let relistAt = 0;
  let silenceTimer: ReturnType<typeof setTimeout> | undefined;
  let silence = new AbortController();

  /** Reports a lost connection and ends the watch, unless it is called again in time. A slow list continues. */
  function resetSilenceTimer(): void {
    clearTimeout(silenceTimer);
    if (signal.aborted || !objects || !path.startsWith(`/apis/${GROUP}/`)) return;
    silenceTimer = setTimeout(() => {
      setDisconnected(true);
      silence.abort();
    }, MAX_SILENCE_MS);
  }
  function publish(): void {
    clearTimeout(timer);
    timer = undefined;
    publishedAt = performance.now();
    if (!signal.aborted) onChange({ data: objects && [...objects.values()], error });
  }
  function setDisconnected(value: boolean): void {
    if (value !== isDisconnected) disconnectedRequests.set(disconnectedRequests.get() + (value ? 1 : -1));
    isDisconnected = value;
  }
  function onLine(line: string): void {
    const { type, object } = JSON.parse(line) as { type: string; object: Body };
    if (type === "ERROR") throw new ApiError(object.code ?? 500, object.message ?? "The watch failed");
    failures = 0;
    resetSilenceTimer();
    version = object.metadata.resourceVersion || version;
    if (type === "BOOKMARK") return;
    for (const item of format?.decode(object) ?? [object as unknown as T]) {
      if (type === "DELETED") objects!.delete(keyOf(item));
      else objects!.set(keyOf(item), item);
    }
    timer ??= setTimeout(publish, publishedAt + BATCH_MS - performance.now());
  }

  const pathWith = (query: string) => `${path}${path.includes("?") ? "&" : "?"}${query}`;
  async function list(): Promise<void> {
    const listed = new Map<string, T>();
    for (let next = ""; !version;) {
      const pagePath = format ? pathWith(`limit=${PAGE_SIZE}&continue=${encodeURIComponent(next)}`) : path;
      resetSilenceTimer();
      const page = await requestJson<Body>(pagePath, { accept, signal });
      for (const item of format?.decode(page) ?? page.items as T[] ?? []) listed.set(keyOf(item), item);
      next = page.metadata.continue ?? "";
      if (!next) version = page.metadata.resourceVersion!;
      else if (!objects) onChange({ data: [...listed.values()], isPartial: true });
    }
    objects = listed;
    relistAt = format ? performance.now() + (15 + listed.size / 100) * 1000 : Infinity;
  }
  async function watch(maxSeconds: number): Promise<void> {
    const startedAt = performance.now();
    const untilRelist = Math.max(Math.ceil((relistAt - startedAt) / 1000), 1);
    const seconds = Math.min(untilRelist, maxSeconds);
    const query = `watch=true&allowWatchBookmarks=true&timeoutSeconds=${seconds}&resourceVersion=${version}`;
    silence = new AbortController();
    resetSilenceTimer();
    const watching = AbortSignal.any([signal, silence.signal, AbortSignal.timeout((seconds + 15) * 1000)]);
    await readWatch(pathWith(query), { accept, signal: watching, onLine }).catch((cause) => {
      // Reading a response that was cut off throws a TypeError. If the server is down, the next watch reports that.
      if (!(cause instanceof TypeError) || performance.now() - startedAt < MIN_PROXY_TIMEOUT_MS) throw cause;
    });
    if (performance.now() >= relistAt) version = "";
  }

  signal.addEventListener("abort", () => {
    clearTimeout(silenceTimer);
    setDisconnected(false);
  });
  while (!signal.aborted) {
    try {
      if (!version) {
        await list();
        error = undefined;
        setDisconnected(false);
        publish();
      }
      // Waiting for a turn is no silence of the server.
      clearTimeout(silenceTimer);
      if (!hasFewConnections()) await watch(WATCH_SECONDS);
      else if (!isSecondary) await takeTurn(signal, () => watch(TURN_SECONDS));
      else {
        await new Promise((resolve) => setTimeout(resolve, POLL_MS));
        version = "";
      }
    } catch (cause) {
      clearTimeout(silenceTimer);
      if (signal.aborted) return;
      const failed = toApiError(cause);
      const couldList = version !== "";
      version = "";
      // 410 means that the changes since the last event are no longer available. Listing again is enough.
      // A user who may list but not watch gets the same treatment, which amounts to polling.
      if (!(couldList && [403, 410].includes(failed.code))) {
        const isRejected = [400, 403, 404].includes(failed.code);
        if (isRejected) objects = undefined;
        error = failed;
        setDisconnected(!isRejected);
        publish();
      }
      failures++;
    }
    await new Promise((resolve) => setTimeout(resolve, Math.min(100 * 2 ** failures, MAX_RETRY_MS)));
  }
}
