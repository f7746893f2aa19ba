/** Implements `convoy pin`, `unpin` and `history`. @module */
import type { Command } from "commander";
import { findRender } from "../../apiserver/mod.ts";
import { type Release, RELEASES, type ReleaseStatus } from "../../shared/api/mod.ts";
import { type ConnectOptions, withConnection } from "../connect.ts";
import { addCommand, type CommandHelp } from "../help.ts";
import { formatRows, parseFormat, serialize, UsageError } from "../output.ts";
import { runTargetAction } from "../target_action.ts";
import { addTargetArguments, isSingleName, listSelected, parseSelection, type SelectOptions } from "../targets.ts";
import { addConnectOptions, type CommandIo, releasePath } from "./shared.ts";
import type { KubeClient } from "../../shared/kube/client/mod.ts";
import { addMutate } from "./mutate.ts";
import { parseExpiry, warnIfInactive } from "./requests.ts";

interface Options extends ConnectOptions, SelectOptions {
  output: string;
}
interface PinOptions extends Options {
  render: string;
  revision?: string;
  reason?: string;
  for?: string;
}

const FORMATS = ["name", "json", "yaml"] as const;

const HELP = {
  pin: {
    group: "lifecycle",
    summary: "Hold a Release at one revision",
    examples: {
      "Hold the applied revision for two hours": 'convoy pin web --for 2h --reason "sales event"',
      "Return to an earlier commit": "convoy pin web --revision 4f2a9c1",
    },
  },
  unpin: {
    group: "lifecycle",
    summary: "Let a Release follow its source again",
    examples: {
      "Remove the pin of a Release": "convoy unpin web",
      "Remove the pins of several Releases": "convoy unpin -l env=prod",
    },
  },
  history: {
    group: "inspect",
    summary: "List recent rollouts",
    examples: {
      "List a Release's rollouts": "convoy history web",
      "Compare several Releases": "convoy history -l app=web",
    },
  },
} satisfies Record<string, CommandHelp>;

export function addPin(program: Command, io: CommandIo): void {
  const command = (name: keyof typeof HELP, description: string, formats = FORMATS.join("|"), format = "name") =>
    addTargetArguments(addConnectOptions(addCommand(program, name, HELP[name])))
      .description(description)
      .option("-o, --output <format>", `output format: ${formats}`, format);
  command("pin", "Pin a Release to a retained Render, so that it ignores new revisions of its source.")
    .option("--render <ref>", "Render to pin to: applied, latest, previous or a digest prefix", "applied")
    .option("--revision <revision>", "revision or commit prefix from status.renders to pin to, instead of --render")
    .option("--reason <text>", "reason to record with the pin")
    .option("--for <duration>", "duration after which the pin expires, such as 30m or 2h (default: no expiry)")
    .action(async (args: string[], options: PinOptions) => {
      if (options.render !== "applied" && options.revision !== undefined) {
        throw new UsageError("Cannot use --render together with --revision: pass only one of them");
      }
      if (options.revision === "" || options.render === "") {
        throw new UsageError("Cannot pin: the value of --revision or --render is empty");
      }
      const expiresAt = parseExpiry("pin", options.for);
      await updateReleases(args, options, io, async (client, path) => {
        const release = await client.raw<Release>({ method: "GET", path });
        const { renderRef, revision, valuesRevision } = findRender(release, options.revision ?? options.render);
        // A pin to a revision selects its newest Render, but other values or settings can give it several.
        const isNewest = release.status?.renders?.findLast((row) => row.revision === revision)?.renderRef === renderRef;
        const target = options.revision && !valuesRevision && isNewest ? { revision } : { renderRef };
        const body = { ...target, ...(options.reason ? { reason: options.reason } : {}), ...expiresAt };
        return await client.raw<Release>({ method: "PUT", path: `${path}/pin`, body });
      }, "is pinned");
    });
  command("unpin", "Remove a Release's pin, so that it follows its source again.")
    .action((args: string[], options: Options) =>
      updateReleases(
        args,
        options,
        io,
        (client, path) => client.raw<Release>({ method: "DELETE", path: `${path}/pin` }),
        "is unpinned",
      )
    );
  addMutate(program, io);
  command("history", "Show the recent rollouts of a Release.", "table|json|yaml", "table")
    .action(async (args: string[], options: Options) => {
      const format = parseFormat(options.output, ["table", "json", "yaml"]);
      const selection = parseSelection(args, options);
      await withConnection(options, async (api) => {
        const releases = selection.named.length === 0 ? await listSelected<Release>(api, selection) : await Promise.all(
          selection.named.map(({ name }) => api.client.get<Release>(RELEASES, { namespace: api.namespace, name })),
        );
        const isSingle = isSingleName(selection);
        const rows = releases.flatMap(({ metadata: { namespace = "", name }, status }) =>
          (status?.history ?? []).map((row) => ({ ...(isSingle ? {} : { namespace, release: name }), ...row }))
        );
        if (format !== "table") return io.print(serialize(rows, format));
        const header = ["NAMESPACE", "RELEASE", "STARTED", "FINISHED", "RESULT", "REVISION", "BY", "MESSAGE"];
        const lines = rows.map((row) =>
          [
            row.namespace,
            row.release,
            row.startedAt,
            row.finishedAt,
            row.result,
            formatRevisions(row),
            row.by,
            formatMessage(row),
          ]
            .map((cell) => cell ?? "")
        );
        const firstColumn = isSingle ? 2 : selection.allNamespaces ? 0 : 1;
        io.print(formatRows([header, ...lines].map((cells) => cells.slice(firstColumn))));
      });
    });
}

function formatMessage(
  { message, retries, rollbackOf }: Pick<
    NonNullable<ReleaseStatus["history"]>[number],
    "message" | "retries" | "rollbackOf"
  >,
): string {
  const remedy = rollbackOf ? `Automatic rollback of ${rollbackOf}` : retries && `Retry ${retries}`;
  return [remedy, message].filter(Boolean).join(": ");
}

function formatRevisions(
  { revision, valuesRevision }: { revision: string; valuesRevision?: string | undefined },
): string {
  return valuesRevision ? `${revision}, values ${valuesRevision}` : revision;
}

async function updateReleases(
  args: string[],
  options: Options,
  io: CommandIo,
  send: (client: KubeClient, path: string) => Promise<Release>,
  outcome: string,
): Promise<void> {
  const format = parseFormat(options.output, FORMATS);
  const selection = parseSelection(args, options);
  await withConnection(options, (api) =>
    runTargetAction(api, selection, {
      format,
      io,
      async request({ namespace, name }) {
        const release = await send(api.client, releasePath(namespace, name));
        warnIfInactive(release, io);
        return release;
      },
      describe: (_, title) => `${title} ${outcome}`,
    }));
}
