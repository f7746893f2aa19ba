/** Lists the events of one object, newest first. @module */
import type { JSX } from "preact";
import type { Release } from "../../../../../shared/api/mod.ts";
import { useList } from "../../api/hooks.ts";
import { EVENTS, type KubeObject } from "../../api/resources.ts";
import { Await, Badge, type Column, Empty, Table } from "../../components/mod.ts";
import { formatReason } from "./format.ts";
import { ReleaseMessage } from "./release_version.tsx";
import type { ObjectKey } from "./layout.tsx";
import { Time } from "../../components/time.tsx";

interface Event extends KubeObject {
  type?: string;
  reason?: string;
  message?: string;
  count?: number;
  lastTimestamp?: string;
}

const timeOf = (event: Event): string => event.lastTimestamp ?? event.metadata.creationTimestamp ?? "";

const listColumns = (release: Release | undefined): Column<Event>[] => [
  { title: "Last seen", sortBy: timeOf, width: "8rem", cell: (e) => <Time at={timeOf(e)} /> },
  {
    title: "Type",
    sortBy: (e) => e.type,
    width: "7rem",
    cell: (e) => e.type === "Warning" ? <Badge tone="warn">Warning</Badge> : <span class="muted">{e.type}</span>,
  },
  {
    title: "Reason",
    sortBy: (e) => formatReason(e.reason ?? ""),
    width: "12rem",
    cell: (e) => formatReason(e.reason ?? ""),
  },
  {
    title: "Message",
    sortBy: (e) => e.message,
    cell: (e) => (
      <span class="message">
        <ReleaseMessage release={release} text={e.message} />
      </span>
    ),
  },
  { title: "Count", sortBy: (e) => e.count ?? 1, width: "5rem", isSecondary: true, cell: (e) => e.count ?? 1 },
];

/** Shows the Events of an object. Pass the object as `release` if it is a Release. */
export function Events(
  { kind, namespace, name, release }: ObjectKey & { kind: string; release?: Release },
): JSX.Element {
  const fieldSelector = `involvedObject.kind=${kind},involvedObject.name=${name}`;
  return (
    <Await value={useList<Event>(EVENTS, { namespace, fieldSelector })}>
      {(events) =>
        events.length === 0
          ? <Empty title="No recent events">Events expire after a while. New ones appear here as they happen.</Empty>
          : (
            <Table
              stacked
              label="Events"
              columns={listColumns(release)}
              rows={events.toSorted((a, b) => timeOf(a).localeCompare(timeOf(b), "en")).reverse()}
              rowKey={(event) => event.metadata.name}
            />
          )}
    </Await>
  );
}
