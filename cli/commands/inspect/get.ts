import type { Command } from "commander";
import { addConnectOptions, type CommandIo, type Print } from "../common/shared.ts";
import { GROUP, shortenRevisions } from "../../../shared/api/mod.ts";
import { type Clock, sleep } from "../../../shared/base/runtime/mod.ts";
import {
  collectionPath,
  keyOf,
  type KubeClient,
  type KubeObject,
  listQuery,
  type ObjectKey,
  objectPath,
  type Resource,
} from "../../../shared/kube/client/mod.ts";
import { type ConnectOptions, withConnection } from "../../common/connect.ts";
import { addCommand, type CommandHelp } from "../../common/help.ts";
import {
  type Format,
  FORMATS,
  formatTable,
  parseFormat,
  serialize,
  type Table,
  UsageError,
} from "../../common/output.ts";
import { resolveArguments } from "../../common/resolve.ts";

export interface GetOptions extends ConnectOptions {
  output: string;
  allNamespaces?: boolean;
  selector?: string;
  fieldSelector?: string;
  watch?: boolean;
  showManagedFields?: boolean;
}

interface GetContext {
  client: KubeClient;
  clock: Clock;
  resource: Resource;
  scope: { namespace?: string };
  format: Format;
  options: GetOptions;
  print: Print;
}

const WARNING_POLL_MS = 3_000;

type Versioned = { metadata: { resourceVersion: string } };

const HELP: CommandHelp = {
  group: "inspect",
  summary: "List or show objects",
  examples: {
    "List the Releases": "convoy get",
    "Show two Releases": "convoy get releases web api",
    "Print a Cluster as YAML": "convoy get cluster/prod-eu -o yaml",
    "Watch the production Releases of all namespaces": "convoy get releases -A -l env=prod --watch",
  },
};

export function addGet(program: Command, io: CommandIo): void {
  addGetOptions(addCommand(program, "get", HELP))
    .description("List the objects of a resource, or show one object.")
    .argument(
      "[resource]",
      "resource name, kind or short name, such as clusters or gitrepositories, or KIND/NAME",
      "releases",
    )
    .argument("[name...]", "names of the objects to show (default: all objects)")
    .action((target: string, names: string[], options: GetOptions) => runGet([target, ...names], options, io));
}

export function addGetOptions(command: Command): Command {
  return addConnectOptions(command)
    .option("-o, --output <format>", `output format: ${FORMATS.join("|")}`, "table")
    .option("-A, --all-namespaces", "list objects in all namespaces")
    .option("-l, --selector <labels>", "label selector to filter by, such as env=prod")
    .option("--field-selector <fields>", "field selector to filter by, such as spec.cluster.name=prod")
    .option("-w, --watch", "keep running and print each change")
    .option("--show-managed-fields", "include managedFields in JSON and YAML output");
}

/** @param args a resource followed by names, or arguments of the form KIND/NAME */
export async function runGet(
  args: string[],
  options: GetOptions,
  { print, printError, clock }: CommandIo,
): Promise<void> {
  const format = parseFormat(options.output);
  let warnings: string[] = [];
  const onWarnings = (latest: string[]) => {
    for (const text of latest) if (!warnings.includes(text)) printError(`warning: ${text}`);
    warnings = latest;
  };
  await withConnection({ ...options, onWarnings }, clock, async ({ client, namespace }) => {
    const requests = (await resolveArguments(client, args)).map(({ resource, names }) => {
      const scope = resource.namespaced && !options.allNamespaces ? { namespace } : {};
      return { client, clock, resource, scope, format, options, print, names };
    });
    const ctx = requests[0]!;
    const { resource, scope, names: [name] } = ctx;
    if (requests.length > 1 || ctx.names.length > 1) return await printSeveral(requests);
    // An object's own resourceVersion may be too old to watch from, so the collection's is read first.
    const before = name && options.watch ? await client.list(resource, { ...scope, limit: 1 }) : undefined;
    if (name) await printObject(ctx, { ...scope, name });
    const list = name ? before : await printList(ctx);
    if (!options.watch) return;
    const ended = new AbortController();
    await Promise.all([
      resource.group === GROUP && followWarnings(ctx, name, () => warnings.join(), ended.signal),
      printChanges(ctx, list!.metadata.resourceVersion, name).finally(() => ended.abort()),
    ]);
  });
}

/** Prints one table for each resource, or a single List. */
async function printSeveral(requests: (GetContext & { names: string[] })[]): Promise<void> {
  const { client, format, options, print } = requests[0]!;
  const items: KubeObject[] = [];
  if (options.watch) throw new UsageError("Cannot watch several names or resources: select one, or use -l");
  const query = { labelSelector: options.selector ?? "", fieldSelector: options.fieldSelector ?? "" };
  for (const [index, ctx] of requests.entries()) {
    const { resource, scope, names } = ctx;
    const keys = names.map((name) => ({ ...scope, name }));
    if (format === "table" || format === "wide") {
      if (index > 0) print("");
      const tables = await Promise.all(keys.map((key) => getTable(client, objectPath(resource, key))));
      if (!tables[0]) await printList(ctx);
      else printTable(ctx, { ...tables[0], rows: tables.flatMap((t) => t.rows) });
      continue;
    }
    const objects = keys.length > 0
      ? await Promise.all(keys.map((key) => client.get<KubeObject>(resource, key)))
      : (await client.list<KubeObject>(resource, { ...scope, ...query })).items;
    for (const object of objects) format === "name" ? print(formatName(resource, object)) : items.push(object);
  }
  if (format !== "json" && format !== "yaml") return;
  print(serialize({ apiVersion: "v1", kind: "List", items }, format, { managedFields: !!options.showManagedFields }));
}

async function printObject(ctx: GetContext, key: ObjectKey): Promise<void> {
  const { client, resource, format, options, print } = ctx;
  if (format === "table" || format === "wide") {
    return printTable(ctx, await getTable(client, objectPath(resource, key)));
  }
  const object = await client.get<KubeObject>(resource, key);
  print(
    format === "name"
      ? formatName(resource, object)
      : serialize(object, format, { managedFields: options.showManagedFields === true }),
  );
}

async function printList(ctx: GetContext): Promise<Versioned> {
  const { client, resource, scope, format, options, print } = ctx;
  const query = { labelSelector: options.selector ?? "", fieldSelector: options.fieldSelector ?? "" };
  if (format === "table" || format === "wide") {
    const { namespace } = scope;
    const table = await getTable(client, collectionPath(resource, namespace) + listQuery(query));
    if (table.rows.length === 0 && !options.watch) {
      print(namespace ? `No ${resource.plural} in namespace "${namespace}".` : `No ${resource.plural}.`);
    } else {
      const namespaces = resource.namespaced && namespace === undefined;
      printTable(ctx, table, { namespaces });
    }
    return table;
  }
  const list = await client.list<KubeObject>(resource, { ...scope, ...query });
  if (format === "name") print(list.items.map((item) => formatName(resource, item)).join("\n"));
  else print(serialize(list, format, { managedFields: options.showManagedFields === true }));
  return list;
}

async function printChanges(ctx: GetContext, resourceVersion: string, name?: string) {
  const { client, resource, scope, format, options, print } = ctx;
  const events = await client.watch<KubeObject>(resource, {
    ...scope,
    labelSelector: options.selector ?? "",
    fieldSelector: [options.fieldSelector, name && `metadata.name=${name}`].filter(Boolean).join(","),
    resourceVersion,
  });
  for await (const event of events) {
    if (event.type === "BOOKMARK" || event.type === "ERROR") continue;
    if (format === "name") print(formatName(resource, event.object));
    else if (format === "json" || format === "yaml") print(serialize(event.object, format));
    else if (event.type === "DELETED") print(`${keyOf(event.object)} deleted`);
    else {
      const table = await getTable(client, objectPath(resource, event.object.metadata));
      const namespaces = resource.namespaced && scope.namespace === undefined;
      printTable(ctx, table, { head: false, namespaces });
    }
  }
}

/** Results become stale without a watch event, so this polls for warnings and prints the table again when they change. */
async function followWarnings(
  ctx: GetContext,
  name: string | undefined,
  getWarnings: () => string,
  signal: AbortSignal,
) {
  const { client, resource, scope, format } = ctx;
  for (let shown = getWarnings(); !signal.aborted;) {
    try {
      await sleep(ctx.clock, WARNING_POLL_MS, signal);
      await (name
        ? client.get(resource, { ...scope, name }, { signal })
        : client.list(resource, { ...scope, limit: 1, signal }));
      const warnings = getWarnings();
      if (warnings === shown || (format !== "table" && format !== "wide")) continue;
      await (name ? printObject(ctx, { ...scope, name }) : printList(ctx));
      shown = warnings;
    } catch {
      // The watch itself reports a deleted object or a lost connection.
    }
  }
}

/** Abbreviates revisions only on a terminal, because scripts search the output for a full commit hash. */
function printTable(
  { format, print }: GetContext,
  table: Table,
  options: { head?: boolean; namespaces?: boolean } = {},
): void {
  const wide = format === "wide";
  const abbreviates = !wide && Deno.stdout.isTerminal();
  const column = abbreviates ? table.columnDefinitions.findIndex(({ name }) => name === "Revision") : -1;
  const rows = table.rows.map((row) => ({
    ...row,
    cells: row.cells.map((cell, i) => i === column && typeof cell === "string" ? shortenRevisions(cell) : cell),
  }));
  print(formatTable({ ...table, rows }, { ...options, wide }));
}

function getTable(client: KubeClient, path: string): Promise<Table & Versioned> {
  return client.raw({ method: "GET", path, accept: "application/json;as=Table;v=v1;g=meta.k8s.io,application/json" });
}

const formatName = (resource: Resource, object: KubeObject) =>
  `${resource.plural}${resource.group ? `.${resource.group}` : ""}/${object.metadata.name}`;
