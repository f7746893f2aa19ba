import { type Command, Option } from "commander";
import { findRender } from "../../../apiserver/mod.ts";
import {
  matchesRevision,
  type Release,
  RELEASE_SET,
  RELEASE_SETS,
  RELEASES,
  type ReleaseSet,
} from "../../../shared/api/mod.ts";
import {
  describeMissingPreview,
  formatSetting,
  readAwaitedRevision,
  type SetPreview,
} from "../../../shared/api/preview/mod.ts";
import { equalJson } from "../../../shared/base/json/mod.ts";
import { formatChangedPaths, type ReleaseDiff } from "../../../shared/cluster/diff/mod.ts";
import { findCondition } from "../../../shared/kube/controller/mod.ts";
import { ignoreForbidden, ignoreNotFound, type KubeClient } from "../../../shared/kube/client/mod.ts";
import {
  assessBase,
  compareRenders,
  explainChanges,
  isDeployedRender,
  previewHooks,
  toLocalTarget,
} from "../../../shared/release/diff/mod.ts";
import { type ApiConnection, type ConnectOptions, withConnection } from "../../common/connect.ts";
import { resolveRenderCommit } from "../../wait/commit.ts";
import {
  compareThroughHub,
  compareWithCluster,
  type DiffFormat,
  type DiffResult,
  formatReport,
  readInventory,
  readRender,
  readStoredSide,
  type Side,
  toDiffResult,
} from "../common/preview/compare.ts";
import { diffSet } from "../common/preview/set_diff.ts";
import { describeUnrendered } from "../common/preview/unrendered.ts";
import { renderFolder } from "../../local/folder_render.ts";
import { addCommand, type CommandHelp } from "../../common/help.ts";
import { connectToLiveCluster, type LiveCluster } from "../../target/live_cluster.ts";
import { addHubError, ClusterAccessError, isAccessError } from "../../target/connection.ts";
import { ExitCodeError, UsageError } from "../../common/output.ts";
import { completeNames, parseSelection } from "../../common/targets.ts";
import { addConnectOptions, type CommandIo, type Print, releasePath } from "../common/shared.ts";
import { formatCount } from "../../../shared/base/format/mod.ts";
import { awaitReleasePreview } from "../common/preview/await_previews.ts";

interface DiffOptions extends ConnectOptions {
  from?: string;
  folder?: string;
  valuesDir?: string;
  step?: string;
  revision?: string;
  output: DiffFormat;
}

interface CommandResult extends DiffResult {
  /** The command that approves the Render that was compared. */
  syncCommand?: string;
}

/** The references of the two sides. */
interface Selection {
  from: string;
  to: string;
  isDefault?: boolean;
  /** Whether `to` is the name of the Render that waits for a sync. */
  awaitsSync?: boolean;
  /** Set if `to` is the preview of the revision that the Release's set rolls out next. */
  preview?: SetPreview;
}

/** The references that never select a pending Render. */
const DEPLOYED_SIDES = ["live", "applied", "previous"];
const KINDS = [RELEASES, RELEASE_SETS];

const HELP: CommandHelp = {
  group: "inspect",
  summary: "Compare rendered manifests, live objects and local files",
  examples: {
    "Show drift": "convoy diff web",
    "Show what the last rollout changed": "convoy diff web --from previous --revision applied",
    "Preview a local change": "convoy diff web -f ./apps/web",
    "Review what a ReleaseSet's step waits for": "convoy diff releaseset/web --step prod",
  },
};

export function addDiff(program: Command, { print, printError, clock }: CommandIo): void {
  addConnectOptions(completeNames(addCommand(program, "diff", HELP), KINDS))
    .description(
      "Compare two states of a Release, by default the applied Render (a stored snapshot of its rendered manifests) and the live objects. " +
        "For a Release that only observes or waits for a sync, the default is the live objects and the pending Render. " +
        "With --from live, it shows what a rollout would do to the cluster. " +
        "For a ReleaseSet, it shows the commits, images and diffs that its steps wait for, with equal diffs grouped. " +
        "The command changes nothing and masks Secret data. " +
        "It reads the live objects through Convoy's API server, or else directly with the Cluster's credentials. " +
        "If neither is possible, it warns and reports the last observed drift. " +
        "It exits with 0 if there are no differences, 1 if there are, and 2 if the comparison failed or is incomplete.",
    )
    .argument("<name>", "name of a Release, or releaseset/NAME")
    .option(
      "--from <revision>",
      "old side: live (objects on the cluster), applied (last fully applied Render), previous (the Render before applied), latest (most recent rollout, even if unfinished; if a newer revision of the Release's ReleaseSet is waiting, the preview of that revision), next (waiting to roll out), a Render digest prefix or a revision (default: applied)",
    )
    .option(
      "--revision <revision>",
      "new side, with the same values as --from (default: live, or applied if --from is set); " +
        "for a ReleaseSet, a commit, version or revision ID (default: whichever each step waits for)",
    )
    .option("-f, --folder <dir>", "local directory to render with the Release's settings and use as the new side")
    .option("--values-dir <dir>", "with -f, local checkout of the Release's values repository")
    .option(
      "--step <step>",
      "step of a ReleaseSet: a number, a name, or final for the remaining clusters (default: all steps)",
    )
    .addOption(
      new Option("-o, --output <format>", "output format; text is a unified diff").choices(["text", "json", "yaml"])
        .default("text"),
    )
    .action(async (argument: string, options: DiffOptions) => {
      const { resource, name } = parseSelection([argument], options, KINDS).named[0]!;
      const isSet = resource.kind === RELEASE_SETS.kind;
      const others = isSet ? ["from", "folder", "valuesDir"] as const : ["step"] as const;
      const unused = others.find((flag) => options[flag] !== undefined)?.replace("Dir", "-dir");
      if (unused) {
        throw new UsageError(
          `Cannot use --${unused} with a ${resource.kind}: select ${isSet ? "a Release" : "releaseset/NAME"}`,
        );
      }
      if (isSet) return await diffSet(name, options, { print, printError, clock });
      let result: CommandResult;
      try {
        result = await withConnection(options, clock, (convoy) => diff(convoy, name, options, printError));
      } catch (error) {
        throw new ExitCodeError(2, error);
      }
      for (const warning of result.warnings ?? []) printError(`warning: ${warning}`);
      if (result.text !== "") print(result.text.trimEnd());
      if (result.syncCommand) printError(`To deploy exactly this Render: ${result.syncCommand}`);
      if (result.incomplete) {
        throw new ExitCodeError(
          2,
          `The diff is incomplete: ${result.incomplete}. To compare with the cluster, use --from live`,
        );
      }
      if (result.unknown > 0) {
        throw new ExitCodeError(2, new Error(`${formatCount(result.unknown, "object")} could not be compared`));
      }
      if (result.changedObjects > 0) throw new ExitCodeError(1);
    });
}

/** Computes the result of `convoy diff` for one Release. `options` selects the two versions to compare. */
export async function diff(
  convoy: ApiConnection,
  name: string,
  options: DiffOptions,
  printError: Print,
): Promise<CommandResult> {
  if (options.folder !== undefined && options.revision !== undefined) {
    throw new UsageError("Cannot use --folder together with --revision: both select the new side of the diff");
  }
  if (options.valuesDir !== undefined && options.folder === undefined) {
    throw new UsageError("Cannot use --values-dir without --folder: stored Renders already contain their values");
  }
  if (options.from === "" || options.revision === "") {
    throw new UsageError("Cannot compare: --from or --revision is empty");
  }
  if (!DEPLOYED_SIDES.includes(options.revision ?? "live")) await awaitReleasePreview(convoy, name);
  for (const side of ["from", "revision"] as const) {
    options = {
      ...options,
      [side]: await resolveRenderCommit(convoy.client, { namespace: convoy.namespace, name }, options[side]),
    };
  }
  const sides = await selectPreview(convoy, name, await selectSides(convoy, name, options));
  const result = await diffSides(convoy, name, sides, options, printError);
  if (sides.preview) return addPreviewDetails(result, name, sides.preview);
  if (options.revision !== undefined && result.changedObjects === 0) {
    await checkEmptyDiff(convoy, name, sides, printError);
  }
  if (!sides.awaitsSync || options.output !== "text") return result;
  return { ...result, syncCommand: `convoy sync ${name} --revision ${sides.to} -n ${convoy.namespace} --wait` };
}

/**
 * Names the preview if `to` selects it. `latest` does so if it would be the applied Render, and the preview is that of
 * the set's newest revision.
 */
async function selectPreview({ client, namespace }: ApiConnection, name: string, sides: Selection): Promise<Selection> {
  const { from, to } = sides;
  if (DEPLOYED_SIDES.includes(to)) return sides;
  const release = await ignoreForbidden(client.get<Release>(RELEASES, { namespace, name }));
  const preview = release && readAwaitedRevision(release)?.preview;
  if (!preview?.renderRef || !["applied", "live"].includes(from)) return sides;
  const { metadata: { labels }, status } = release!;
  if (to === "latest") {
    const key = { namespace, name: labels?.[RELEASE_SET] ?? "" };
    const set = await ignoreForbidden(ignoreNotFound(client.get<ReleaseSet>(RELEASE_SETS, key)));
    if (set?.status?.revision !== preview.setRevision || preview.baseRenderRef !== status?.renderRef) return sides;
  } else {
    const { renderRef } = findRender(release!, to);
    // A revision of the set can change the template without changing the commit.
    const isSameCommit = renderRef === status?.renderRef && matchesRevision(preview.revision, to);
    if (renderRef !== preview.renderRef && !isSameCommit) return sides;
  }
  return { from: from === "applied" && !status?.renderRef ? "none" : from, to: preview.renderRef, preview };
}

/** Changed settings count as a difference. @throws Error if an empty diff may hide a change */
function addPreviewDetails(result: DiffResult, name: string, { settings = [], warning }: SetPreview): DiffResult {
  const changedObjects = result.changedObjects + settings.length;
  if (warning && changedObjects === 0) throw new Error(`The preview of Release ${name} has no changes, but ${warning}`);
  const warnings = [
    ...result.warnings ?? [],
    ...settings.map((setting) => `the Release itself changes too: ${formatSetting(setting)}`),
    ...warning ? [warning] : [],
  ];
  return { ...result, changedObjects, warnings };
}

/** Explains a diff that is empty because it had nothing new to compare. @throws Error if that hides a newer revision */
async function checkEmptyDiff(
  { client, namespace }: ApiConnection,
  name: string,
  { from, to }: Selection,
  printError: Print,
): Promise<void> {
  if (to === "live" || from === "none") return;
  const release = await ignoreForbidden(client.get<Release>(RELEASES, { namespace, name }));
  if (!release) return;
  const { renderRef, revision } = findRender(release, to);
  const isSame = from !== "live" && findRender(release, from).renderRef === renderRef;
  const awaited = isSame && to !== "applied" ? readAwaitedRevision(release) : undefined;
  if (awaited && !awaited.preview?.renderRef) {
    throw new Error(`Cannot show the changes to Release ${name}: ${describeMissingPreview(awaited)}`);
  }
  const unrendered = to === "latest" ? await describeUnrendered(client, release) : undefined;
  if (unrendered) {
    throw new Error(`Cannot show the changes to Release ${name}: "latest" is still ${revision}, and ${unrendered}`);
  }
  if (isSame) printError(`warning: "${from}" and "${to}" are the same Render, of ${revision}`);
}

async function diffSides(
  convoy: ApiConnection,
  name: string,
  { from, to, isDefault }: Selection,
  options: DiffOptions,
  printError: Print,
): Promise<DiffResult> {
  const { client, namespace } = convoy;
  const path = releasePath(namespace, name);
  const isLive = from === "live" || (options.folder === undefined && to === "live");
  if (options.folder === undefined && !isLive) {
    const query = `${path}/diff?${new URLSearchParams({ from, to })}`;
    const text = options.output === "text" ? await convoy.text(query) : undefined;
    const result = formatReport(await client.raw<ReleaseDiff>({ method: "GET", path: query }), options.output);
    return { ...result, text: text ?? result.text };
  }
  if (from === "live" && to === "live" && options.folder === undefined) {
    throw new UsageError("Cannot compare the live objects with themselves: select a Render with --from or --revision");
  }
  const release = await client.get<Release>(RELEASES, { namespace, name });
  const format = options.output;
  const isDrift = from !== "live";
  // The default diff of an observing Release explains its InSync condition.
  const isInventoryOnly = isDrift || (isDefault === true && release.status?.observedSince !== undefined);
  const hub = options.folder === undefined
    ? await compareThroughHub(client, path, { from, to, isInventoryOnly, format })
    : {};
  // The Cluster's credentials may show what the hub hides or cannot read.
  if (hub.result?.warnings?.length === 0) return hub.result;
  let cluster: LiveCluster | undefined;
  try {
    cluster = await connectToLiveCluster(convoy, release);
  } catch (cause) {
    if (!(cause instanceof ClusterAccessError)) throw cause;
    if (hub.result) return hub.result;
    const error = hub.error ? addHubError(cause, hub.error) : cause;
    const announce = (result: DiffResult, fallback: string): DiffResult => {
      printError(`warning: ${error.message}. Showing ${fallback}`);
      return result;
    };
    if (isDefault && from === "live") {
      const { renderRef, observedSince } = release.status ?? {};
      if (observedSince) {
        return announce(
          await fetchObservedDrift(client, path, "next", options),
          "the last observed differences instead",
        );
      }
      const changes = await diff(
        convoy,
        name,
        { ...options, from: renderRef ? "applied" : "none", revision: to },
        printError,
      );
      return announce(changes, "the changes since the applied Render instead");
    }
    if (from === "live") throw error;
    if (options.folder === undefined) {
      const drift = await fetchObservedDrift(client, path, from, options);
      return announce(drift, "the last observed drift instead, as paths without values");
    }
    printError(`warning: ${error.message}. Charts are rendered with Helm's default capabilities`);
  }
  try {
    const renderLocalSide = async (dir: string): Promise<Side> => {
      const { notes, ...rendered } = await renderFolder(dir, release, {
        convoy: client,
        clock: convoy.clock,
        cluster,
        load: (renderRef) => ignoreNotFound(readRender(client, release, renderRef)),
        valuesDir: options.valuesDir,
      });
      for (const note of notes ?? []) printError(`warning: ${note}`);
      return { ...rendered, origin: { folder: dir }, label: dir };
    };
    const other = options.folder === undefined
      ? await readStoredSide(client, release, from === "live" ? to : from)
      : await renderLocalSide(options.folder);
    if (isLive) {
      const direct = await compareWithCluster(convoy, cluster!, release, other, { format, isDrift, isInventoryOnly });
      return hub.result && hub.result.unknown < direct.unknown ? hub.result : direct;
    }
    const stored = await readStoredSide(client, release, from);
    const isSame = equalJson(stored.objects, other.objects);
    const base = assessBase(release, stored.renderRef!, isSame ? stored.renderRef! : "local");
    if (!isDeployedRender(release, stored.renderRef!) || isSame) {
      return toDiffResult(release, compareRenders(release, stored, other, base), format);
    }
    const now = convoy.clock.now();
    const notes = explainChanges(stored.objects, other.objects, { release, ignoreRules: cluster?.ignoreRules, now });
    // The inventory matters only until the first rollout has succeeded.
    const inventory = release.status?.history?.at(-1)?.result === "Succeeded"
      ? undefined
      : await readInventory(client, release);
    const { hooks, skipped } = previewHooks(release, inventory, other.objects, toLocalTarget(release, other), now);
    return toDiffResult(
      release,
      compareRenders(release, stored, other, { notes: [...notes, ...skipped], hooks, ...base }),
      format,
    );
  } catch (error) {
    if (hub.result && isAccessError(error)) return hub.result;
    throw error;
  } finally {
    cluster?.close();
  }
}

/** Without flags, shows what a takeover or a manual sync would change if one is pending, and otherwise the drift. */
async function selectSides(
  { client, namespace }: ApiConnection,
  name: string,
  { from, revision: to, folder }: DiffOptions,
): Promise<Selection> {
  if (from !== undefined) return { from, to: to ?? "applied" };
  const status = (await ignoreForbidden(client.get<Release>(RELEASES, { namespace, name })))?.status;
  const awaitsSync = findCondition(status?.conditions, "Applied")?.reason === "WaitingForSync";
  const isPending = status?.next !== undefined && (awaitsSync || status.observedSince !== undefined);
  const isDeployed = status?.renderRef && !status.observedSince;
  if (isPending && (to ?? "next") === "next" && folder === undefined) {
    // The name keeps the diff and the suggested command on one Render, even if a newer one arrives.
    const pending = awaitsSync ? status.next!.renderRef : "next";
    return { from: to && isDeployed ? "applied" : "live", to: pending, isDefault: to === undefined, awaitsSync };
  }
  if (!isPending || isDeployed) return { from: "applied", to: to ?? "live" };
  return to === "live" ? { from: "next", to } : { from: "live", to: to ?? "next" };
}

/** Returns the last observed drift from the API server, for when the live objects cannot be read. */
async function fetchObservedDrift(
  client: KubeClient,
  path: string,
  from: string,
  options: DiffOptions,
): Promise<DiffResult> {
  const query = new URLSearchParams({ from, to: "live" });
  const report = await client.raw<ReleaseDiff>({ method: "GET", path: `${path}/diff?${query}` });
  if ("unchecked" in report.to) {
    throw new Error("Cannot show the drift: the Release has no inventory yet. Try again later");
  }
  return formatReport(report, options.output, () => report.objects.map(formatChangedPaths).join(""));
}
