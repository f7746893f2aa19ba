import { describeImages } from "../../../shared/api/state/mod.ts";
import { type Command, Option } from "commander";
import {
  activeRender,
  getSourceRef,
  GIT_REPOSITORIES,
  listAllUses,
  pendingFetchRequest,
  type PruneRequest,
  type Release,
  RELEASE_SETS,
  RELEASES,
} from "../../../shared/api/mod.ts";
import { isChildId, type Sources } from "../../../shared/relations/mod.ts";
import { withConnection } from "../../common/connect.ts";
import { addCommand, type CommandHelp } from "../../common/help.ts";
import { parseFormat, UsageError } from "../../common/output.ts";
import { addStepOption, getSelectedKind, RELEASES_OR_SETS, type StepOptions } from "../../set/selection.ts";
import { resolveRenderCommit } from "../../wait/commit.ts";
import { syncRebuilt } from "./rebuilt_sync.ts";
import { RootFetcher } from "./root_sync.ts";
import { MemberFetcher, syncRepositories, syncSets } from "./set_sync.ts";
import { formatTargetTitle, runTargetAction } from "../../common/target_action.ts";
import { addTargetArguments, isSingleName, parseSelection, type SelectOptions } from "../../common/targets.ts";
import { describeBrokenParent, findBrokenParent } from "../../wait/conversion.ts";
import { isMovingName } from "../../wait/revision.ts";
import { waitForRollout } from "../../wait/rollout.ts";
import { readSources } from "../../wait/sources.ts";
import { addChangeOptions, type ChangeOptions, sendAction, toWaitOptions } from "../common/change.ts";
import { addOverrideOption } from "../common/freeze.ts";
import { printRequestPreview } from "../common/preview/preview_request.ts";
import { addConnectOptions, type CommandIo, releasePath } from "../common/shared.ts";
import { ignoreForbidden, keyOf, type KubeClient, type ObjectKey } from "../../../shared/kube/client/mod.ts";

interface SyncOptions extends ChangeOptions, SelectOptions, StepOptions {
  output: string;
  fetch: boolean;
  confirmPrune?: boolean;
  pruneHeld?: boolean;
  revision?: string;
  rebuilt?: boolean;
  yes?: boolean;
}

const KINDS = [...RELEASES_OR_SETS, GIT_REPOSITORIES];

const HELP: CommandHelp = {
  group: "deploy",
  summary: "Fetch and apply now",
  examples: {
    "Deploy the newest revision and wait for it": "convoy sync web --wait",
    "Deploy one commit under syncPolicy Manual": "convoy sync web --revision 4f2a9c1 --wait",
    "Reapply the current revision of several Releases": "convoy sync -l env=prod --no-fetch",
    "Fetch, and wait until the newest commit has passed a step": "convoy sync releaseset/web --step staging --wait",
    "Fetch a repository for everything that uses it": "convoy sync gitrepo/apps",
    "Review and deploy the waiting changes after reinstalling Convoy without a backup": "convoy sync --rebuilt -A",
  },
};

export function addSync(program: Command, io: CommandIo): void {
  const command = addTargetArguments(addConnectOptions(addCommand(program, "sync", HELP)), KINDS);
  addChangeOptions(command, {
    wait: "wait for the rollout and print the deployed revision; exit with code 1 if fetch or rollout fails",
    dryRun:
      "check the request and print the effect of the last fetched revision, without fetching or changing anything",
  });
  addStepOption(addOverrideOption(command), "that --wait waits for")
    .description(
      "Fetch a Release's source and apply it immediately. " +
        "For a ReleaseSet, fetch its sources. If there is no new revision, the set retries a revision that was rolled back or failed a check.",
    )
    .option(
      "--no-fetch",
      "reapply the current revision without fetching the source; a ReleaseSet retries a failed revision",
    )
    .option(
      "--revision <revision>",
      "Render name, commit, digest or version to approve for deployment. Use it with syncPolicy Manual, with --override-freeze, after a rollback or on a rebuilt hub. To approve exactly the manifests that you reviewed, pass the Render name that convoy diff prints. The other forms also approve later changes to the values and the spec",
    )
    .option(
      "--confirm-prune",
      "confirm a blocked prune (PruneBlocked), which deletes the objects and their data. A prune is blocked if it removes a ReleaseSet, or exceeds spec.maxPrune or spec.hub.maxDelete",
    )
    .option(
      "--prune-held",
      "stop waiting for another Release to take over the objects removed from this one, and prune them; this deletes their data",
    )
    .addOption(
      new Option(
        "--rebuilt",
        "after a hub was rebuilt without a backup, list the changes that its Releases are waiting to make, and deploy them after confirmation",
      ).conflicts(["revision", "confirmPrune", "pruneHeld", "step", "output"]),
    )
    .option("-y, --yes", "with --rebuilt, do not ask for confirmation; required without a terminal")
    .option("-o, --output <format>", "output format: name|json|yaml", "name")
    .action(async (args: string[], options: SyncOptions) => {
      const format = parseFormat(options.output, ["name", "json", "yaml"]);
      if (options.rebuilt) {
        if (args.length > 0) {
          throw new UsageError("Cannot use names with --rebuilt: select with -l, or sync one Release with --revision");
        }
        return await syncRebuilt(parseSelection(args, options, [RELEASES], { allowAll: true }), options, io);
      }
      if (options.yes) throw new UsageError("Cannot use --yes without --rebuilt: no other sync asks for confirmation");
      const selection = parseSelection(args, options, KINDS);
      const kind = getSelectedKind(selection, options);
      if (kind !== RELEASES.kind) {
        rejectReleaseFlags(kind, options);
        return await (kind === RELEASE_SETS.kind ? syncSets : syncRepositories)(selection, options, io);
      }
      const prunes = options.confirmPrune || options.pruneHeld;
      if (options.pruneHeld && (options.confirmPrune || options.revision !== undefined)) {
        throw new UsageError("Cannot use --prune-held with --confirm-prune or --revision: run two commands");
      }
      if (options.confirmPrune && options.selector !== undefined) {
        throw new UsageError("Cannot use --confirm-prune with --selector: it deletes data, so name each Release");
      }
      if (options.revision !== undefined && (options.revision === "" || options.confirmPrune)) {
        throw new UsageError("Invalid --revision: it must not be empty, and cannot be used with --confirm-prune");
      }
      const sources = new Map<string, Sources | undefined>();
      const revisions = new Map<string, string | undefined>();
      const fetchesNewest = options.fetch && options.revision === undefined && !prunes;
      await withConnection(options, io.clock, (api) => {
        const members = new MemberFetcher(api.client);
        const context = { clock: api.clock, startedAt: api.clock.monotonic(), report: io.printError };
        const roots = new RootFetcher(api, options.wait ? toWaitOptions(options, context, io) : undefined);
        return runTargetAction<Release>(api, selection, {
          format,
          io,
          async request(target) {
            const prefix = isSingleName(selection) ? "" : `${formatTargetTitle(target, selection)}: `;
            if (fetchesNewest && !options.dryRun && !await roots.fetchFor(target)) {
              io.printError(
                `warning: ${prefix}you lack permission to fetch the repository of its root Release, so this Release's spec may be out of date`,
              );
            }
            const revision = await selectRevision(api.client, target, options);
            revisions.set(keyOf({ metadata: target }), revision);
            const body = prunes
              ? buildPruneConfirmation(
                await api.client.get<Release>(RELEASES, target),
                options.pruneHeld ? "held" : "confirm",
              )
              : { revision };
            const requested = await sendAction<Release>(
              api.client,
              {
                method: "POST",
                path: `${releasePath(target.namespace, target.name)}/sync`,
                body: { ...body, reason: options.reason || undefined, ...options.fetch ? {} : { fetch: false } },
              },
              options,
              io.printError,
            );
            if (options.dryRun && format === "name") await printRequestPreview(api, requested, io);
            if (options.dryRun && pendingFetchRequest(requested)) {
              io.printError(`warning: ${prefix}a dry run fetches nothing, so a sync may find a newer revision`);
            }
            const notFetched = fetchesNewest && !options.dryRun && await members.request(requested);
            if (notFetched && options.wait) throw new Error(notFetched);
            if (notFetched) io.printError(`warning: ${prefix}${notFetched}`);
            // With --wait, the wait reports a paused source.
            if (options.wait || !options.fetch) return requested;
            const key = JSON.stringify(listAllUses(requested).map(getSourceRef));
            // The request has succeeded, so an unreadable source must not change the exit code.
            if (!sources.has(key)) {
              sources.set(
                key,
                await readSources(api.client, requested).catch(() => undefined),
              );
            }
            const paused = sources.get(key)?.pauseWarning;
            if (paused) io.printError(`warning: ${prefix}${paused}`);
            return requested;
          },
          wait: !options.wait ? undefined : async (requested, context) => {
            const polling = {
              ...toWaitOptions(options, context, io),
              timeoutMessage: `Release "${requested.metadata.name}" was not synced`,
            };
            const removal = options.confirmPrune && findRemovingCommit(requested);
            // The other children of a parent have no part in the result.
            if (removal) return await waitForRollout(api.client, requested, { ...polling, revision: removal });
            const parent = fetchesNewest && await ignoreForbidden(findBrokenParent(api.client, requested));
            if (parent) {
              const command = `convoy wait ${requested.metadata.name} --revision COMMIT`;
              throw new Error(
                `${
                  describeBrokenParent(requested, parent)
                }. To wait for a commit to this Release's own files, run "${command}"`,
              );
            }
            return await waitForRollout(api.client, await members.wait(requested, polling), {
              ...polling,
              revision: revisions.get(keyOf(requested)),
              isSynced: true,
              newest: options.fetch,
              skipsValues: !options.fetch,
              allowScaledDown: true,
            }).catch((error) => {
              if (requested.spec.hub && requested.spec.source.git) {
                io.printError(
                  `note: a sync waits for all Releases and ReleaseSets that this Release applies. To wait only for those that your commit changes, run "convoy wait ${requested.metadata.name} --revision COMMIT"`,
                );
              }
              throw error;
            });
          },
          describe: ({ status }, title) =>
            options.wait
              ? [`${title} synced`, `revision: ${status!.source!.revision}`, describeImages(status!.source!.images)]
                .filter(Boolean).join("\n")
              : `${title} ${options.dryRun ? "would be synced (dry run)" : "will be synced"}`,
        });
      });
    });
}

/** @throws UsageError if a flag does not apply to this kind */
function rejectReleaseFlags(kind: string, options: SyncOptions): void {
  const flags = {
    "--revision": options.revision,
    "--confirm-prune": options.confirmPrune,
    "--prune-held": options.pruneHeld,
    "--override-freeze": options.overrideFreeze,
    "--no-fetch": kind === GIT_REPOSITORIES.kind && !options.fetch || undefined,
  };
  const [flag] = Object.entries(flags).find(([, value]) => value !== undefined) ?? [];
  if (flag) throw new UsageError(`Cannot use ${flag} with a ${kind}: it applies to a Release`);
  if (options.step !== undefined && !options.wait) {
    throw new UsageError("Cannot use --step without --wait: a sync applies to all steps");
  }
}

/** Returns the only revision or Render that the sync may deploy past a manual sync policy or a freeze, if there is one. */
async function selectRevision(
  client: KubeClient,
  target: ObjectKey,
  options: SyncOptions,
): Promise<string | undefined> {
  const { revision, fetch, confirmPrune, pruneHeld } = options;
  if (revision === undefined && (fetch || confirmPrune || pruneHeld)) return undefined;
  const release = await client.get<Release>(RELEASES, target);
  if (revision !== undefined && isMovingName(revision, release)) {
    throw new UsageError(
      `Invalid --revision "${revision}": use the name of a Render, a commit or digest of at least 7 digits, or a version`,
    );
  }
  const { spec, status } = release;
  if (revision !== undefined || spec.observeOnly || spec.pin) {
    return await resolveRenderCommit(client, target, revision);
  }
  if (spec.syncPolicy !== "Manual" && !status?.freeze) return undefined;
  const active = activeRender(status);
  if (active && !status?.observedSince) return active.renderRef;
  throw new Error(
    `Cannot reapply Release "${target.name}": it has deployed nothing. Omit --no-fetch, or name the pending Render with --revision`,
  );
}

/** Confirms the deletions of the current Render only. */
function buildPruneConfirmation({ status }: Release, prune: PruneRequest): object {
  const renderRef = activeRender(status)?.renderRef;
  return { prune, ...(renderRef ? { renderRef } : {}) };
}

/** Returns the last commit that has removed a child, if only the parent's prune waits for the confirmation. */
function findRemovingCommit({ status }: Release): string | undefined {
  const { history = [], renderRef, pin } = status ?? {};
  if (pin || renderRef !== history.at(-1)?.renderRef) return undefined;
  const { changes } = history.findLast((entry) => entry.changes?.some(({ removed }) => removed) ?? true) ?? {};
  return changes?.find(({ removed, object }) => removed && isChildId(object))?.commits[0];
}
