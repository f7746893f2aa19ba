import type { Command } from "commander";
import { isHash, MIN_HASH_LENGTH, type Release, RELEASES } from "../../../shared/api/mod.ts";
import { hasReason, ignoreForbidden, keyOf } from "../../../shared/kube/client/mod.ts";
import { readDeployer, TOOL_NAMES } from "../../../shared/api/state/mod.ts";
import { formatNames } from "../../../shared/base/format/mod.ts";
import { OWNER_LABEL } from "../../../shared/cluster/target/mod.ts";
import { findCondition } from "../../../shared/kube/controller/mod.ts";
import { describeCurrentProblem } from "../../../shared/relations/mod.ts";
import { type ApiConnection, type ConnectOptions, withConnection } from "../../common/connect.ts";
import { fetchCommitReport } from "../../explain/commits.ts";
import { describeBrokenParent, findBrokenParent } from "../../wait/conversion.ts";
import { listAll } from "../../common/list_all.ts";
import { addCommand, type CommandHelp } from "../../common/help.ts";
import { parseFormat, UsageError } from "../../common/output.ts";
import { requestSetSync } from "../../set/client.ts";
import { addStepOption, RELEASES_OR_SETS, resolveStep, selectsSets, type StepOptions } from "../../set/selection.ts";
import { waitForSet, waitForSetSync } from "../../set/wait.ts";
import { ClusterWait } from "../../wait/clusters.ts";
import { awaitCreation, describeCarrier } from "../../wait/commit.ts";
import { runSetRequest, type SetOptions } from "../common/set_run.ts";
import { runTargetAction } from "../../common/target_action.ts";
import { addTargetArguments, parseSelection, type Selection, type SelectOptions } from "../../common/targets.ts";
import { parseTimeout } from "../../wait/poll.ts";
import { isMovingName } from "../../wait/revision.ts";
import { waitForRollout } from "../../wait/rollout.ts";
import { addConnectOptions, type CommandIo } from "../common/shared.ts";

interface WaitOptions extends ConnectOptions, SelectOptions, StepOptions {
  revision?: string;
  timeout: string;
  output: string;
}

const HELP: CommandHelp = {
  group: "deploy",
  summary: "Wait for a rollout",
  examples: {
    "Wait for the commit that you pushed": "convoy wait web --revision 4f2a9c1 --timeout 10m",
    "Wait for several Releases": "convoy wait -l env=prod",
    "Wait until a commit has passed a step": "convoy wait releaseset/web --step staging --revision 4f2a9c1",
  },
};

export function addWait(program: Command, io: CommandIo): void {
  addStepOption(
    addTargetArguments(addConnectOptions(addCommand(program, "wait", HELP)), RELEASES_OR_SETS),
    "that the revision must pass",
  )
    .description(
      "Wait until a revision of a Release or ReleaseSet is rolled out; exit with code 1 and the cause if it fails. " +
        "With --revision and without --step, it waits for every cluster that should get the revision, including soak periods and approvals.",
    )
    .option(
      "--revision <revision>",
      "commit, HEAD, version or digest to wait for (default: the last fetched revision; a ReleaseSet fetches first)",
    )
    .option("--timeout <seconds>", "time limit, in seconds or as a duration such as 10m", "300")
    .option("-o, --output <format>", "output format: name|json|yaml", "name")
    .action(async (args: string[], options: WaitOptions) => {
      const format = parseFormat(options.output, ["name", "json", "yaml"]);
      const selection = parseSelection(args, options, RELEASES_OR_SETS);
      if (selectsSets(selection, options)) return await waitForSets(selection, options, io);
      const timeoutMs = parseTimeout(options.timeout);
      const { revision } = options;
      const earlier = new Map<string, string | undefined>();
      const observations = new Map<string, string>();
      await withConnection(
        options,
        io.clock,
        (api) =>
          runTargetAction<Release>(api, selection, {
            format,
            io,
            async request(target) {
              const release = await awaitCreation<Release>(api.client, RELEASES, target, {
                revision,
                timeoutMs,
                clock: io.clock,
                onProgress: (text) => io.printError(`waiting: ${text}`),
              });
              if (revision === undefined || !isMovingName(revision, release)) return release;
              throw new UsageError(
                `Cannot wait for "${revision}": --revision takes a commit or digest of at least ${MIN_HASH_LENGTH} ` +
                  "digits, HEAD, or a version such as 1.2.3. A branch or tag name could match the previous content",
              );
            },
            async wait(release, context) {
              const done = await waitForRollout(api.client, release, {
                ...context,
                revision,
                clusters: revision && release.spec.hub
                  ? new ClusterWait(api.client, release, revision, context)
                  : undefined,
                timeoutMs,
                timeoutMessage: `Release "${release.metadata.name}" was not rolled out`,
                onProgress: (message) => context.report(`waiting: ${message}`),
                onEarlierResult: (carriedBy) => earlier.set(keyOf(release), carriedBy),
              });
              await checkParent(api, done, revision, context.report);
              // After the other commands, InSync may still describe the drift that they have just corrected.
              const drift = describeCurrentProblem(done, "InSync");
              if (drift) context.report(`warning: ${drift}`);
              const { convert } = done.spec.render;
              if (convert && !convert.finished) observations.set(keyOf(done), await describeObserved(api, done));
              return done;
            },
            describe(release, title) {
              const { spec, status } = release;
              const carriedBy = earlier.get(keyOf(release));
              const { suffix, lines } = describeCarrier(carriedBy);
              // A parent that another commit has broken stays at an earlier revision.
              const isBehind = spec.hub && findCondition(status!.conditions, "Applied")?.status === "False";
              const isOther = isBehind || (earlier.has(keyOf(release)) && !spec.hub);
              const rolledOut = carriedBy ?? ((isOther && revision) || status!.source?.revision);
              const observation = observations.get(keyOf(release));
              const result = observation ? `converted; ${observation}` : `rolled out${suffix}`;
              return [`${title} ${result}`, ...rolledOut ? [`revision: ${rolledOut}`] : [], ...lines].join("\n");
            },
          }),
      );
    });
}

/**
 * Says whether Argo CD or Flux still deploys the applications of the given Release. That Release follows an Argo CD or
 * Flux repository, and has one child Release for each application in it.
 */
async function describeObserved({ client }: ApiConnection, { metadata, spec }: Release): Promise<string> {
  const tool = TOOL_NAMES[spec.render.convert!.tool];
  const query = { namespace: metadata.namespace!, labelSelector: `${OWNER_LABEL}=${metadata.uid}` };
  const children = await ignoreForbidden(Array.fromAsync(listAll<Release>(client, RELEASES, query))) ?? [];
  const byType = Map.groupBy(children, (child) => readDeployer(child).type);
  const format = (releases: Release[]): string => formatNames(releases.map(({ metadata }) => metadata.name), 3);
  const [neither, unknown] = [byType.get("Neither"), byType.get("Unknown")];
  if (neither) return `neither ${tool} nor Convoy deploys ${format(neither)}`;
  return unknown
    ? `it is unknown whether ${tool} deploys ${format(unknown)}`
    : `${tool} deploys the applications that it observes`;
}

/** Implements `convoy wait` for ReleaseSets. */
function waitForSets(
  selection: Selection,
  options: SetOptions & { revision?: string },
  io: CommandIo,
): Promise<void> {
  const { revision } = options;
  return runSetRequest(
    selection,
    { ...options, wait: true, addedBy: revision },
    io,
    async (set, { client, report }) => {
      const step = resolveStep(set, options);
      if (revision !== undefined && isMovingName(revision, set.spec.template as Release)) {
        throw new UsageError(
          `Cannot wait for "${revision}": --revision takes a revision ID, a commit or digest of at least ` +
            `${MIN_HASH_LENGTH} digits, HEAD, or a version such as 1.2.3. A branch or tag name could match the previous content`,
        );
      }
      // Until the sources are fetched, the newest revision of the set can be older than the user's push.
      const fetching = revision !== undefined ? undefined : await requestSetSync(client, set.metadata, { retry: false })
        .catch((error) => {
          if (!hasReason(error, "Forbidden")) throw error;
          report(
            "warning: you lack permission to fetch the sources, so this waits for the last fetched revision. To wait for another, pass --revision",
          );
        });
      return {
        set,
        async wait(context) {
          if (fetching) await waitForSetSync(client, fetching, context);
          const isWhole = revision !== undefined && step === undefined && !set.spec.items?.pullRequests;
          const clusters = isWhole ? new ClusterWait(client, set, revision, context) : undefined;
          return await waitForSet(client, set, { ...context, step, revision, clusters });
        },
        describe: (title, waited) => `${title} ${waited}`,
      };
    },
  );
}

/** @throws Error if the commit changes a parent that cannot be built, and so may not have reached the switched Release */
async function checkParent(
  api: ApiConnection,
  release: Release,
  revision: string | undefined,
  report: (text: string) => void,
): Promise<void> {
  const parent = await ignoreForbidden(findBrokenParent(api.client, release));
  if (!parent) return;
  const answer = revision && isHash(revision) ? await fetchCommitReport(api, revision) : undefined;
  const message = describeBrokenParent(release, parent);
  if (answer?.applications.some((metadata) => keyOf({ metadata }) === keyOf(parent))) throw new Error(message);
  report(`warning: ${message}`);
}
