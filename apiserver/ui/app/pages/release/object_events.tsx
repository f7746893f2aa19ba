/** Lists the events that the target cluster has for a live object. @module */
import type { JSX } from "preact";
import type { LiveObject } from "../../../../../shared/api/live/mod.ts";
import { Badge, Empty } from "../../components/mod.ts";
import { Time } from "../../components/time.tsx";

export function ObjectEvents({ object: { events, unreadable, live } }: { object: LiveObject }): JSX.Element | null {
  if (events.length === 0) {
    if (unreadable.length > 0) return null;
    return live
      ? <Empty title="No recent events">Events expire after a while.</Empty>
      : <Empty title="No live object">It does not exist, or is not owned by this Release.</Empty>;
  }
  return (
    <ul class="item-list" aria-label="Events of the object">
      {events.map(({ type, reason, message, count, time, source }, index) => (
        <li key={index}>
          <div class="toolbar">
            {type === "Warning" ? <Badge tone="warn">{reason}</Badge> : <strong>{reason}</strong>}
            <span class="muted small">
              <Time at={time} />
              {count > 1 && `, ${count} times`}
              {source && `, from ${source}`}
            </span>
          </div>
          <p class="message">{message}</p>
        </li>
      ))}
    </ul>
  );
}
