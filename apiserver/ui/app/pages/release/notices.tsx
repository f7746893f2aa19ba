/** Says what holds a Release back, and offers the action that ends it. @module */
import type { JSX } from "preact";
import type { Release } from "../../../../../shared/api/mod.ts";
import {
  awaitsFirstPush,
  describeFailure,
  describeFailureOrigin,
  describeFirstPush,
  explainHolds,
  findDeployerFault,
  hasError,
  type Hold,
  isEffectOfFailure,
  isExplainedBy,
  isObservedApplication,
  isRejection,
  listFailures,
  listWarnings,
  readReleaseState,
  summarizeRelease,
} from "../../../../../shared/api/state/mod.ts";
import type { Tone } from "../../components/mod.ts";
import { useQuery } from "../../router.ts";
import { type Action, ActionButton } from "../actions/action_bar.tsx";
import { Banner } from "../common/layout.tsx";
import { ReleaseMessage } from "../common/release_version.tsx";

export interface Notice {
  title: Hold | "Waiting" | "Failing" | "Uncompared";
  tone: Tone;
  message: string;
  /** The ID of the action that resolves it. */
  actionId?: string | undefined;
  /** The command that resolves it, if the UI has no such action. */
  command?: string | undefined;
}

const ENDING_ACTIONS: Partial<Record<Hold, string>> = {
  Paused: "suspend",
  Stopped: "resume",
  Retired: "resume",
  Pinned: "pin",
};

/** Returns why nothing is applied, if a user must act. */
export function findBlock(release: Release): Notice | undefined {
  const fault = findDeployerFault(release);
  if (fault) return { title: "Failing", tone: "bad", message: fault.message };
  const { status, reason, message = "" } = readReleaseState(release).conditions.Applied.current ?? {};
  if (reason === "WaitingForSync") {
    const isRoutine = release.spec.syncPolicy === "Manual" && !release.status?.overwrites;
    const text = isRoutine ? "The pending change needs a manual sync" : message;
    return { title: "Waiting", tone: "progress", message: text, actionId: "sync" };
  }
  if (awaitsFirstPush(release)) return { title: "Waiting", tone: "progress", message: describeFirstPush(release) };
  if (reason === "PruneBlocked") {
    const message =
      "More objects were removed from the source than the prune limit allows, so their deletion needs a confirmation";
    return { title: "Unpruned", tone: "warn", message, actionId: "prune" };
  }
  if (status === "False" && isObservedApplication(release)) return { title: "Uncompared", tone: "warn", message };
  return status === "False" || reason === "ClusterUnreachable" ? { title: "Failing", tone: "bad", message } : undefined;
}

export function listHolds(release: Release): Notice[] {
  return explainHolds(readReleaseState(release)).map(({ hold, message, end }) => {
    const actionId = ENDING_ACTIONS[hold];
    const needsCommand = end !== undefined && actionId === undefined && hold !== "Behind";
    const command = needsCommand ? `${end.command} -n ${release.metadata.namespace}` : undefined;
    return { title: hold, tone: "paused", message, actionId, command };
  });
}

export function Notices({ release, actions }: { release: Release; actions: Action[] }): JSX.Element {
  const overview = summarizeRelease(readReleaseState(release));
  const found = findBlock(release);
  const failures = hasError(overview.overall) ? listFailures(release, overview.cause) : [];
  const isExplained = found?.title === overview.overall && failures.length > 0 &&
    isExplainedBy(failures, overview.cause!);
  const sentences = isExplained
    ? failures.flatMap((one) => [describeFailure(one), describeFailureOrigin(one)])
    : [found?.message, failures[0] && describeFailureOrigin(failures[0])];
  const block = found && { ...found, message: sentences.filter(Boolean).join(". ") };
  const [tab] = useQuery("tab");
  // The Overview tab lists rejected objects.
  const isListed = isExplained && ["", "overview"].includes(tab) && failures.some(isRejection);
  const holds = listHolds(release).filter(({ title }) =>
    title !== block?.title && !isEffectOfFailure(title as Hold, overview)
  );
  const warnings = listWarnings(release);
  function renderLine({ title, tone, message, actionId, command }: Notice): JSX.Element {
    const action = actions.find(({ id }) => id === actionId);
    const startsWithTitle = message.startsWith(`${title} `);
    return (
      <span key={title} class="line">
        <strong>{title}{startsWithTitle ? "" : ":"}</strong>{" "}
        <ReleaseMessage
          release={release}
          text={startsWithTitle ? message.slice(title.length + 1) : message}
          keepsDigests={tone === "bad" || title === "Uncompared"}
        />
        {command && (
          <>
            . To end that, run <code>{command}</code>
          </>
        )}
        {action && <ActionButton action={action} />}
      </span>
    );
  }
  return (
    <>
      {release.metadata.deletionTimestamp && <Banner tone="paused">This Release is being deleted.</Banner>}
      {block && !isListed && <Banner tone={block.tone}>{renderLine(block)}</Banner>}
      {holds.length > 0 && <Banner tone="paused">{holds.map(renderLine)}</Banner>}
      {warnings.length > 0 && (
        <Banner tone="warn">
          {warnings.map((warning) => (
            <span key={warning} class="line">
              <ReleaseMessage release={release} text={warning} keepsDigests />
            </span>
          ))}
        </Banner>
      )}
    </>
  );
}
