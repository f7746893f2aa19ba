import type { Command } from "commander";
import { EVENTS } from "../../../shared/api/mod.ts";
import type { KubeObject } from "../../../shared/kube/client/mod.ts";
import { type ConnectOptions, withConnection } from "../../common/connect.ts";
import { rejectKnownName } from "../../common/known_name.ts";
import { addCommand, type CommandHelp } from "../../common/help.ts";
import { type Format, formatRows, FORMATS, parseFormat, serialize, UsageError } from "../../common/output.ts";
import { resolveResource } from "../../common/resolve.ts";
import { completeNames, findKind, isOnlySet } from "../../common/targets.ts";
import { addConnectOptions, type CommandIo } from "../common/shared.ts";

interface Event extends KubeObject {
  type?: string;
  reason?: string;
  message?: string;
  count?: number;
  firstTimestamp?: string;
  lastTimestamp?: string;
  eventTime?: string;
  involvedObject?: { kind?: string; name?: string; namespace?: string };
}

interface EventsOptions extends ConnectOptions {
  output: string;
  allNamespaces?: boolean;
  watch?: boolean;
}

const HELP: CommandHelp = {
  group: "inspect",
  summary: "List events",
  examples: {
    "List a Release's events": "convoy events web",
    "Follow a ReleaseSet's events": "convoy events releaseset/web --watch",
  },
};

export function addEvents(program: Command, { print, clock }: CommandIo): void {
  addConnectOptions(completeNames(addCommand(program, "events", HELP)))
    .description("List the events of a namespace or of one object, oldest first.")
    .argument("[name]", "name of a Release, or KIND/NAME such as releaseset/web")
    .option("-A, --all-namespaces", "list events in all namespaces")
    .option("-o, --output <format>", `output format: ${FORMATS.join("|")}`, "table")
    .option("-w, --watch", "keep running and print new events as they occur")
    .action(async (target: string | undefined, options: EventsOptions) => {
      const format = parseFormat(options.output);
      await withConnection(options, clock, async ({ client, namespace }) => {
        const [name, kind, ...rest] = target?.split("/").reverse() ?? [];
        if (name === "" || kind === "" || rest.length > 0) {
          throw new UsageError(`Cannot select "${target}". Use NAME or KIND/NAME`);
        }
        if (target && !findKind(kind ?? "")) await rejectKnownName({ client, namespace }, target);
        const involvedKind = kind
          ? (await resolveResource(client, kind)).kind
          : name && await isOnlySet({ client, namespace }, name)
          ? "ReleaseSet"
          : "Release";
        const query = {
          ...(options.allNamespaces ? {} : { namespace }),
          ...(name ? { fieldSelector: `involvedObject.kind=${involvedKind},involvedObject.name=${name}` } : {}),
        };
        const list = await client.list<Event>(EVENTS, query);
        list.items.sort((a, b) => getLastSeen(a).localeCompare(getLastSeen(b), "en"));
        if (list.items.length > 0 || !options.watch) print(formatEvents(list.items, format, options, list));
        if (!options.watch) return;
        const events = await client.watch<Event>(EVENTS, { ...query, resourceVersion: list.metadata.resourceVersion });
        for await (const e of events) {
          if (e.type === "ADDED" || e.type === "MODIFIED") {
            print(formatEvents([e.object], format, options, e.object, false));
          }
        }
      });
    });
}

const getLastSeen = (e: Event) => e.lastTimestamp ?? e.eventTime ?? e.metadata.creationTimestamp ?? "";

function formatEvents(
  items: Event[],
  format: Format,
  options: EventsOptions,
  response: unknown,
  withHeader = true,
): string {
  if (format === "json" || format === "yaml") return serialize(response, format);
  if (format === "name") return items.map((e) => `events/${e.metadata.name}`).join("\n");
  if (items.length === 0) return "No events.";
  const rows = items.map((e) => [
    ...(options.allNamespaces ? [e.metadata.namespace ?? ""] : []),
    getLastSeen(e),
    e.type ?? "",
    e.reason ?? "",
    `${(e.involvedObject?.kind ?? "").toLowerCase()}/${e.involvedObject?.name ?? ""}`,
    ...(format === "wide" ? [String(e.count ?? 1), e.firstTimestamp ?? ""] : []),
    (e.message ?? "").replaceAll(/\s+/g, " "),
  ]);
  const header = [
    ...(options.allNamespaces ? ["NAMESPACE"] : []),
    "LAST SEEN",
    "TYPE",
    "REASON",
    "OBJECT",
    ...(format === "wide" ? ["COUNT", "FIRST SEEN"] : []),
    "MESSAGE",
  ];
  return formatRows(withHeader ? [header, ...rows] : rows);
}
