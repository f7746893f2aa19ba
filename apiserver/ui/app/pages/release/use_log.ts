/** Streams the log of one container, and resumes it after an interruption. @module */
import { useEffect, useRef, useState } from "preact/hooks";
import type { Release } from "../../../../../shared/api/mod.ts";
import { ApiError } from "../../api/client.ts";
import { settings } from "../../api/session.ts";
import { requestLive, untilVisible } from "./live_api.ts";
import { LogBuffer, type LogLine, MAX_LINES } from "./log_buffer.ts";

export interface LogSource {
  namespace: string;
  pod: string;
  container: string;
  previous: boolean;
}

export interface Log {
  lines: LogLine[];
  state: "connecting" | "streaming" | "ended" | "broken";
  error?: ApiError | undefined;
}

interface Follower {
  release: Release;
  source: LogSource;
  signal: AbortSignal;
  isRunning(): boolean;
  /** Waits for the given milliseconds, or until the user reconnects or the container restarts. */
  pause(ms: number | undefined): Promise<void>;
  publish(log: Log): void;
}

const FIRST_PUBLISH_MS = 100;
const PUBLISH_MS = 200;
/** A stream that is cut again within this time is reported as broken. */
const STABLE_MS = 5_000;
const MIN_RETRY_MS = 1_000;
const MAX_RETRY_MS = 30_000;

/**
 * Returns the log and a function that reconnects. `source` must not change. A log that has ended continues while the
 * container `isRunning`, and whenever `restarts` changes.
 */
export function useLog(
  release: Release,
  source: LogSource,
  { isRunning, restarts }: { isRunning: boolean; restarts: number | undefined },
): [Log, () => void] {
  const [log, publish] = useState<Log>({ lines: [], state: "connecting" });
  const shared = useRef({ isRunning, isWakeRequested: false, wake() {} }).current;
  shared.isRunning = isRunning;
  function reconnect(): void {
    shared.isWakeRequested = true;
    shared.wake();
  }
  async function pause(ms: number | undefined): Promise<void> {
    if (!shared.isWakeRequested) {
      await new Promise<void>((resolve) => {
        shared.wake = resolve;
        if (ms !== undefined) setTimeout(resolve, ms);
      });
    }
    shared.isWakeRequested = false;
  }
  useEffect(() => {
    const abort = new AbortController();
    follow({ release, source, signal: abort.signal, isRunning: () => shared.isRunning, pause, publish });
    return () => abort.abort();
  }, []);
  const seenRestarts = useRef(restarts);
  useEffect(() => {
    if (restarts !== undefined && restarts !== seenRestarts.current) reconnect();
    seenRestarts.current = restarts;
  }, [restarts]);
  return [log, reconnect];
}

async function follow({ release, source, signal, isRunning, pause, publish }: Follower): Promise<void> {
  const buffer = new LogBuffer();
  let lastCut = -Infinity;
  let timer: ReturnType<typeof setTimeout> | undefined;
  function report(state: Log["state"], error?: ApiError): void {
    clearTimeout(timer);
    timer = undefined;
    if (!signal.aborted) publish({ lines: buffer.snapshot(), state, error });
  }
  for (let retryMs = MIN_RETRY_MS; !signal.aborted; retryMs = Math.min(2 * retryMs, MAX_RETRY_MS)) {
    const started = performance.now();
    const sinceTime = buffer.resume();
    const { previous, ...names } = source;
    const options = { [previous ? "previous" : "follow"]: "true", timestamps: "true", tailLines: `${MAX_LINES}` };
    const query = { ...names, ...options, ...sinceTime && { sinceTime } };
    // The loopback server speaks HTTP/1.1, where six streams in background tabs would block every other request.
    const hidden = new AbortController();
    const ended = new AbortController();
    if (settings.loopback) {
      document.addEventListener("visibilitychange", () => document.hidden && hidden.abort(), { signal: ended.signal });
    }
    let isOpen = false;
    let delayMs: number | undefined;
    try {
      const stop = AbortSignal.any([signal, hidden.signal]);
      const response = await requestLive({ release, subresource: "log", query }, stop);
      isOpen = true;
      timer = setTimeout(() => report("streaming"), FIRST_PUBLISH_MS);
      await readLines(response, (lines) => {
        buffer.append(lines);
        timer ??= setTimeout(() => report("streaming"), PUBLISH_MS);
      });
      report("ended");
      if (!previous && isRunning()) delayMs = retryMs;
    } catch (cause) {
      const error = cause instanceof ApiError ? cause : new ApiError(0, "The connection was interrupted");
      // Proxies cut quiet streams, and the server cuts one whose token has expired.
      if (hidden.signal.aborted || isOpen && performance.now() - lastCut > STABLE_MS) {
        report("connecting");
        delayMs = 0;
      } else {
        report("broken", error);
        if (![400, 403, 404].includes(error.code)) delayMs = retryMs;
      }
      if (isOpen) lastCut = performance.now();
    }
    ended.abort();
    if (performance.now() - started > MAX_RETRY_MS) retryMs = MIN_RETRY_MS;
    await pause(delayMs);
    await untilVisible(signal);
  }
}

/** An unfinished line of a broken stream is dropped, because the resumed stream repeats it. */
async function readLines(response: Response, onLines: (lines: string[]) => void): Promise<void> {
  const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
    const lines = (rest + chunk.value).split("\n");
    rest = lines.pop()!;
    onLines(lines);
  }
  if (rest) onLines([rest]);
}
