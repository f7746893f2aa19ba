/** Shows the list of problems, in which each cause appears once. @module */
import { useState } from "preact/hooks";
import type { JSX } from "preact";
import type { Release, ReleaseSet } from "../../../../shared/api/mod.ts";
import { formatPlacedName, shortenCause, type StateWord } from "../../../../shared/api/state/mod.ts";
import { countAffected, type Problem, type ProblemObject } from "../../../../shared/api/state/problems/mod.ts";
import { formatNames } from "../../../../shared/base/format/mod.ts";
import { useGet } from "../api/hooks.ts";
import { apiPath, CLUSTERS, RELEASE_SETS, RELEASES, SOURCE_RESOURCES } from "../api/resources.ts";
import { Badge, NameLink } from "../components/mod.ts";
import { ActionLink } from "./actions/action_bar.tsx";
import { releaseActions } from "./actions/release_actions.tsx";
import { formatMessage, formatReason, MAX_CAUSE_LENGTH } from "./common/format.ts";
import { Message } from "./common/message.tsx";
import { findBlock, listHolds } from "./release/notices.tsx";
import { findRemedy, listSetActions } from "./release_set/set_actions.ts";
import { causeHref } from "./release/cause_link.ts";
import { objectHref, withQuery } from "../router.ts";
import { type FleetApplication, type FleetRelease, TONES } from "../fleet/model.ts";

const SHOWN = 6;
/**
 * The number of problems that each click on the "N more" button adds to the list. Each listed problem may fetch its
 * Release, so adding all of them at once could send too many requests.
 */
const SHOWN_MORE = 30;

const PAGES = [RELEASES, RELEASE_SETS, CLUSTERS, ...SOURCE_RESOURCES];

export function Causes(
  { problems, applications }: { problems: Problem[]; applications: FleetApplication[] },
): JSX.Element | null {
  const [limit, setLimit] = useState(SHOWN);
  if (problems.length === 0) return null;
  // Always show the first Stale problem and the first Waiting problem, even beyond the limit. Otherwise, a long list of
  // failures could hide them. Stale means that health results are outdated. Waiting includes a pending approval, and a
  // crash loop in a rollout that has not timed out yet.
  const kept = ["Stale", "Waiting"].map((wanted) => problems.find(({ state }) => state === wanted));
  const shown = problems.filter((problem, index) => index < limit || kept.includes(problem));
  return (
    <ul class="causes" aria-label="Needs attention">
      {shown.map((problem) => <Cause key={problem.id} problem={problem} applications={applications} />)}
      {problems.length > shown.length && (
        <li>
          <button type="button" class="compact" onClick={() => setLimit(limit + SHOWN_MORE)}>
            {problems.length - shown.length} more
          </button>
        </li>
      )}
    </ul>
  );
}

function Cause({ problem, applications }: { problem: Problem; applications: FleetApplication[] }): JSX.Element {
  const { id, kind, state, reason, message, summary, origin, note, isHold, objects, affected } = problem;
  const [isOpen, setOpen] = useState(false);
  const isApplication = kind === "Release" || kind === "ReleaseSet";
  const waiting = kind === "Release" && affected.length > 0 &&
    `Waiting for it: ${formatNames(affected.map(nameObject))}`;
  const notes = [note && formatMessage(note), origin, waiting].filter(Boolean).join(". ");
  const count = countAffected(problem);
  const isNamedByState = !isHold && (["Differing", "Uncompared"].includes(state) || reason === "Suspended");
  const more = `and ${(objects.length - 1).toLocaleString("en")} more`;
  return (
    <li>
      <Badge tone={TONES[isHold ? reason as StateWord : state]}>{isNamedByState ? state : formatReason(reason)}</Badge>
      <span class="subject">
        <ObjectLink object={objects[0]!} />
        {objects.length > 1 && (isApplication
          ? <a class="small" href={withQuery({ problem: id })}>{more}</a>
          : (
            <button type="button" class="compact small" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
              {more}
            </button>
          ))}
      </span>
      <span class="cause muted" title={formatMessage(message)}>
        <Message text={summary ?? shortenCause(message, MAX_CAUSE_LENGTH)} />
        {notes && <span class="origin">{notes}</span>}
        {count && <a class="origin" href={withQuery({ problem: id })}>It affects {count}</a>}
        {isOpen && (
          <span class="origin">
            {objects.slice(1).map((one, i) => [i > 0 && ", ", <ObjectLink key={i} object={one} />])}
          </span>
        )}
      </span>
      <Remedy problem={problem} applications={applications} />
    </li>
  );
}

function nameObject({ name, title, cluster }: ProblemObject): string {
  return formatPlacedName(title, cluster) ?? name;
}

function findPage({ kind, namespace, name }: ProblemObject): string | undefined {
  const resource = PAGES.find((resource) => resource.kind === kind);
  return resource && objectHref(resource, namespace, name);
}

function ObjectLink({ object }: { object: ProblemObject }): JSX.Element {
  const { kind, name } = object;
  const text = kind.startsWith("Release") ? nameObject(object) : `${kind} ${name}`;
  const page = findPage(object);
  return page ? <NameLink href={page} name={text} /> : <strong class="truncate">{text}</strong>;
}

/**
 * Shows a button for an action that fixes the problem. If there is no such action, or if the problem concerns several
 * objects, shows a link to the first object instead.
 */
function Remedy({ problem, applications }: { problem: Problem; applications: FleetApplication[] }): JSX.Element | null {
  const { kind, objects: [first, ...others] } = problem;
  const page = findPage(first!);
  if (!page) return null;
  const isFirst = ({ metadata }: FleetRelease | ReleaseSet): boolean =>
    metadata.name === first!.name && metadata.namespace === first!.namespace;
  if (kind === "Release") {
    const row = others.length === 0
      ? applications.values().flatMap(({ releases }) => releases).find(isFirst)
      : undefined;
    return <ReleaseRemedy problem={problem} row={row} page={page} />;
  }
  const set = kind === "ReleaseSet" && others.length === 0 && applications.find(({ set }) => set && isFirst(set))?.set;
  const actions = set ? listSetActions(set, Date.now()) : [];
  const deletion = problem.type === "DeletionBlocked" && actions.find(({ id }) => id === "deletion");
  const remedy = deletion
    ? { action: deletion, label: "Review" }
    : set && problem.type === "RolloutSucceeded" && findRemedy(set, actions);
  return remedy ? <ActionLink page={page} {...remedy} /> : <a class="button compact" href={page}>View</a>;
}

function ReleaseRemedy(
  { problem, row, page }: { problem: Problem; row: FleetRelease | undefined; page: string },
): JSX.Element {
  const { state, type = "", reason, isHold, objects: [first] } = problem;
  const { namespace, name } = first!;
  const isHeld = isHold || state === "Paused";
  const path = row && (isHeld || type === "Applied") ? apiPath(RELEASES, namespace, name) : undefined;
  const { data } = useGet<Release>(path, row?.metadata.resourceVersion);
  const notice = data && (isHeld ? listHolds(data).find(({ title }) => !isHold || title === reason) : findBlock(data));
  const action = data && releaseActions(data).find(({ id }) => id === notice?.actionId);
  if (action) return <ActionLink page={page} action={action} />;
  const isDifferent = state === "Drifted" || state === "Differing";
  const hasExplanation = !isHeld && state !== "Stale" && (type !== "InSync" || isDifferent);
  const href = hasExplanation ? causeHref(namespace, name, { type, reason }) : page;
  return (
    <a class="button compact" href={href}>
      {href === page ? "View" : isDifferent ? "View diff" : "View log and events"}
    </a>
  );
}
