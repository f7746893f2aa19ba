/** Reads the lines of a container's log. @module */
import type { LogQuery } from "../../shared/api/live/mod.ts";
import type { Clock } from "../../shared/base/runtime/mod.ts";
import { streamLines, TransportError } from "../../shared/kube/client/mod.ts";

type Lines = AsyncIterable<string>;

const MAX_LINE_MIB = 16;
/** A stream that breaks sooner than this without a new line is not resumed. */
const MIN_STREAM_MS = 5_000;
const TIMESTAMP = /^\d{4}-\d\d-\d\dT\S+ /;

/** Yields the lines of a log, including empty ones. @throws TransportError */
export function splitLog(chunks: AsyncIterable<string>): Lines {
  const error = (): Error => new TransportError(`a line exceeds the limit of ${MAX_LINE_MIB} MiB`);
  return streamLines(chunks, { max: MAX_LINE_MIB * 2 ** 20, error }, { keepEmpty: true });
}

/**
 * Opens a followed log, and opens it again whenever it breaks, because the hub ends a stream to authenticate it again.
 * Reading it throws unless it continues without a gap.
 */
export async function resumeLog(
  open: (query: LogQuery) => Promise<Lines>,
  query: LogQuery,
  clock: Clock,
): Promise<Lines> {
  const { tailLines: _tail, sinceSeconds: _seconds, sinceTime: _time, ...unlimited } = { ...query, timestamps: true };
  const startedAt = clock.monotonic();
  let lines = await open({ ...query, timestamps: true });
  return (async function* () {
    /** The last line that has a timestamp. */
    let last: string | undefined;
    for (;;) {
      const openedAt = clock.monotonic();
      const before = last;
      try {
        for await (const line of lines) {
          if (TIMESTAMP.test(line)) last = line;
          yield query.timestamps ? line : line.replace(TIMESTAMP, "");
        }
        return;
      } catch (error) {
        const isStuck = last === before && clock.monotonic() - openedAt < MIN_STREAM_MS;
        if (!(error instanceof TransportError) || error instanceof LogGapError || isStuck) throw error;
      }
      if (last) {
        lines = skipThrough(last, await open({ ...unlimited, sinceTime: new Date(readSecond(last)).toISOString() }));
      } else {
        const sinceSeconds = Math.ceil((clock.monotonic() - startedAt) / 1000);
        lines = await open({ ...unlimited, sinceSeconds });
      }
    }
  })();
}

class LogGapError extends TransportError {}

/** Yields the lines after `last`. If the log no longer has that line, the container has restarted or the log was rotated. */
async function* skipThrough(last: string, lines: Lines): Lines {
  let isFound = false;
  for await (const line of lines) {
    if (isFound) yield line;
    else if (line === last) isFound = true;
    else if (readSecond(line) > readSecond(last)) break;
  }
  if (!isFound) throw new LogGapError("the connection was lost, and the log no longer continues where it ended");
}

/** Returns a line's time in milliseconds, rounded down to the precision of `sinceTime`. */
function readSecond(line: string): number {
  return Math.floor(Date.parse(line.split(" ", 1)[0]!) / 1000) * 1000;
}
