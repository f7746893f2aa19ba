/** Lists the events of one object, newest first. @module */
import type { JSX } from "preact";
import { useList } from "../../api/hooks.ts";
import { EVENTS, type KubeObject } from "../../api/resources.ts";
import { Await, Badge, type Column, Empty, Table } from "../../components/mod.ts";
import { abbreviateRevision } from "./format.ts";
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

const COLUMNS: Column<Event>[] = [
  { title: "Last seen", width: "8rem", cell: (e) => <Time at={timeOf(e)} /> },
  {
    title: "Type",
    width: "7rem",
    cell: (e) => e.type === "Warning" ? <Badge tone="warn">Warning</Badge> : <span class="muted">{e.type}</span>,
  },
  { title: "Reason", width: "12rem", cell: (e) => e.reason },
  { title: "Message", cell: (e) => <span class="message">{abbreviateRevision(e.message ?? "")}</span> },
  { title: "Count", width: "5rem", isSecondary: true, cell: (e) => e.count ?? 1 },
];

export function Events({ kind, namespace, name }: ObjectKey & { kind: string }): JSX.Element {
  const fieldSelector = `involvedObject.kind=${kind},involvedObject.name=${name}`;
  return (
    <Await value={useList<Event>(EVENTS, { namespace, fieldSelector })}>
      {(events) =>
        events.length === 0 ? <Empty title="No recent events">Events expire after a while.</Empty> : (
          <Table
            stacked
            label="Events"
            columns={COLUMNS}
            rows={events.toSorted((a, b) => timeOf(a).localeCompare(timeOf(b), "en")).reverse()}
            rowKey={(event) => event.metadata.name}
          />
        )}
    </Await>
  );
}
