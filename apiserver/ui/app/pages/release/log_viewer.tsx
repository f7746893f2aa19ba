/** Shows, filters and downloads the log of one container. @module */
import type { JSX } from "preact";
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import type { LiveContainer } from "../../../../../shared/api/live/mod.ts";
import type { Release } from "../../../../../shared/api/mod.ts";
import { Badge, Failure } from "../../components/mod.ts";
import { formatCount } from "../common/format.ts";
import { type LogLine, MAX_LINES } from "./log_buffer.ts";
import { LogText, removeColors } from "./log_text.tsx";
import { type Log, type LogSource, useLog } from "./use_log.ts";

interface ViewerProps {
  release: Release;
  /** It must not change: give the viewer a key. */
  source: LogSource;
  /** Unset if the Pod no longer exists. */
  container: LiveContainer | undefined;
  /** Called if the node no longer has the log. */
  onUnavailable(): void;
}

/** The number of lines that are rendered while following, and after each request for earlier lines. */
const FOLLOWED_LINES = 150;
const LINES_PER_PAGE = 1_000;
/** The kubelet sends this as the log of a container that it has removed. */
const REMOVED = "unable to retrieve container logs for ";

export function LogViewer({ release, source, container, onUnavailable }: ViewerProps): JSX.Element {
  const restarts = source.previous ? undefined : container?.restarts;
  const [log, reconnect] = useLog(release, source, { isRunning: container?.state === "Running", restarts });
  const [filter, setFilter] = useState("");
  const [showTime, setShowTime] = useState(false);
  // The lines stand still while the user reads them. The stream continues.
  const [held, setHeld] = useState<{ lines: LogLine[]; limit: number }>();
  const scroller = useRef<HTMLDivElement>(null);
  const lines = held?.lines ?? log.lines;
  const search = useMemo(
    () => filter ? new RegExp(`(${filter.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&")})`, "i") : undefined,
    [filter],
  );
  const matches = useMemo(
    () => search ? lines.filter(({ text }) => search.test(removeColors(text))) : lines,
    [lines, search],
  );
  const isUnavailable = log.error?.code === 400 || log.lines.length === 1 && log.lines[0]!.text.startsWith(REMOVED);
  useEffect(() => void (isUnavailable && onUnavailable()), [isUnavailable]);
  if (log.error?.code === 403 && lines.length === 0) return <Failure error={log.error} />;

  const limit = held?.limit ?? FOLLOWED_LINES;
  const hold = (limit: number) => setHeld({ lines, limit });
  function follow(): void {
    scroller.current!.scrollTop = 0;
    setHeld(undefined);
  }
  const unseen = (log.lines.at(-1)?.number ?? 0) - (lines.at(-1)?.number ?? 0);
  const isCut = lines.length === MAX_LINES || (lines[0]?.number ?? 1) > 1;
  return (
    <>
      <div class="toolbar log-tools">
        <input
          type="search"
          aria-label="Filter lines"
          placeholder="Filter lines"
          value={filter}
          onInput={(event) => setFilter(event.currentTarget.value)}
        />
        {!source.previous && (
          <label class="check">
            <input type="checkbox" checked={!held} onChange={() => held ? follow() : hold(LINES_PER_PAGE)} />
            Follow
          </label>
        )}
        <label class="check">
          <input type="checkbox" checked={showTime} onChange={() => setShowTime(!showTime)} />
          Timestamps
        </label>
        <button type="button" disabled={matches.length === 0} onClick={() => download(source, matches, showTime)}>
          Download
        </button>
      </div>
      {/* The scroller is reversed, so 0 is its end and it stays there when lines arrive. */}
      <div
        class="log"
        ref={scroller}
        role="log"
        aria-label={`Log of ${source.container}`}
        aria-live="off"
        tabIndex={0}
        onScroll={({ currentTarget }) => !held && currentTarget.scrollTop < -8 && hold(LINES_PER_PAGE)}
      >
        <div>
          {matches.length > limit && (
            <button
              type="button"
              class="link-button"
              onClick={() => hold(limit + LINES_PER_PAGE)}
            >
              Show earlier lines
            </button>
          )}
          {matches.slice(-limit).map((line) => (
            <LogText key={line.number} line={line} search={search} showTime={showTime} />
          ))}
        </div>
      </div>
      <div class="toolbar log-status small">
        <span role="status" class="message">
          <StreamState log={log} isPrevious={source.previous} container={container} />
        </span>
        {(log.state === "broken" || log.state === "ended" && !source.previous) && (
          <button type="button" class="link-button" onClick={reconnect}>Reconnect</button>
        )}
        {unseen > 0 && (
          <button type="button" class="link-button" onClick={follow}>Show {formatCount(unseen, "new line")}</button>
        )}
        <span class="muted">
          {search && `${matches.length.toLocaleString("en")} of `}
          {isCut && "the last "}
          {formatCount(lines.length, "line")}
        </span>
      </div>
    </>
  );
}

function StreamState(
  { log: { state, error }, isPrevious, container }: {
    log: Log;
    isPrevious: boolean;
    container: LiveContainer | undefined;
  },
): JSX.Element {
  if (state === "connecting") return <Badge tone="progress">Connecting</Badge>;
  if (state === "streaming") return <Badge tone="progress">{isPrevious ? "Loading" : "Streaming"}</Badge>;
  if (state === "ended") {
    if (isPrevious) return <Badge tone="paused">End of the previous run</Badge>;
    const exitCode = container?.state === "Running" ? undefined : container?.exitCode;
    if (exitCode === undefined) return <Badge tone="paused">The stream has ended</Badge>;
    return <Badge tone={exitCode === 0 ? "paused" : "bad"}>The container exited with code {exitCode}</Badge>;
  }
  return (
    <>
      <Badge tone="warn">The stream has failed</Badge> {error?.message}
    </>
  );
}

function download({ pod, container, previous }: LogSource, lines: LogLine[], withTime: boolean): void {
  const parts = lines.map(({ time, text }) => `${withTime && time ? `${time} ` : ""}${text}\n`);
  const link = document.createElement("a");
  link.href = URL.createObjectURL(new Blob(parts, { type: "text/plain" }));
  link.download = `${pod}-${container}${previous ? "-previous" : ""}.log`;
  link.click();
  // The browser reads the data after the click has returned.
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}
