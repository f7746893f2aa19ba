/** Explains why live data is missing, incomplete or old. @module */
import type { JSX } from "preact";
import type { Unreadable } from "../../../../../shared/api/live/mod.ts";
import { Banner } from "../common/layout.tsx";
import { Time } from "../../components/time.tsx";
import { type Live, MissingPermission } from "./live_api.ts";

const MAX_LISTED = 3;

/** `subject` is a plural noun phrase, such as "Live values". */
export function LiveNotices(
  { live, subject, unreadable = [] }: { live: Live<unknown>; subject: string; unreadable?: Unreadable[] | undefined },
): JSX.Element {
  const { data, error, time, isStale } = live;
  return (
    <>
      {!data && error && (
        <Banner tone={error instanceof MissingPermission ? "unknown" : "warn"}>
          <strong>{subject} are not shown.</strong> {error.message}
        </Banner>
      )}
      {data && isStale && (
        <Banner tone="stale">
          <strong>{subject} are stale.</strong> They were read <Time at={time} />. {error?.message}
        </Banner>
      )}
      {unreadable.length > 0 && (
        <Banner tone="warn">
          {unreadable.slice(0, MAX_LISTED).map(({ kind, namespace, message }, index) => (
            <span key={index} class="line">
              <strong>Cannot read {kind} objects{namespace && ` in ${namespace}`}:</strong> {message}
            </span>
          ))}
          {unreadable.length > MAX_LISTED && `${unreadable.length - MAX_LISTED} more requests failed.`}
        </Banner>
      )}
    </>
  );
}
