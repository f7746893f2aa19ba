/** Shows times relative to now. @module */
import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";

/** Returns the current time in ms, and renders the component again every second. */
export function useNow(): number {
  const [now, setNow] = useState(Date.now);
  useEffect(() => {
    const timer = setInterval(() => setNow(Date.now()), 1000);
    return () => clearInterval(timer);
  }, []);
  return now;
}

/** Formats milliseconds with the two largest units, such as "3h 5m". */
export function formatDuration(ms: number): string {
  const s = Math.max(0, Math.round(ms / 1000));
  const parts = [[s / 86_400, "d"], [s / 3600 % 24, "h"], [s / 60 % 60, "m"], [s % 60, "s"]] as const;
  const first = parts.findIndex(([count]) => count >= 1);
  if (first < 0) return "0s";
  return parts.slice(first, first + 2).filter(([n]) => n >= 1).map(([n, unit]) => Math.floor(n) + unit).join(" ");
}

export function formatElapsed(start: string | undefined, end: string | undefined): string | undefined {
  return start && end && formatDuration(Date.parse(end) - Date.parse(start));
}

export function Time({ at }: { at: string | undefined }): JSX.Element | null {
  const now = useNow();
  if (!at) return null;
  const ahead = Date.parse(at) - now;
  return (
    <time dateTime={at} title={new Date(at).toLocaleString()}>
      {ahead > 2000 ? `in ${formatDuration(ahead)}` : `${formatDuration(-ahead)} ago`}
    </time>
  );
}
