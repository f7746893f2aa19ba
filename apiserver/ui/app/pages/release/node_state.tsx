/** Shows the state of a node of the tree, which comes from the inventory, a hook's record or the live object. @module */
import type { JSX } from "preact";
import { activeRender, isObserved } from "../../../../../shared/api/browser/mod.ts";
import type { LiveTree } from "../../../../../shared/api/live/mod.ts";
import type { Release } from "../../../../../shared/api/mod.ts";
import { Badge, type Tone } from "../../components/mod.ts";
import { getHeadword, TONES } from "../../fleet/model.ts";
import { describeEntryProblem, HealthBadge, ResultBadge, STATE_TONES } from "./entry_state.tsx";
import type { Live } from "./live_api.ts";
import type { TreeNode } from "./tree_model.ts";
import { readHookState, shortenCause, type Staleness } from "../../../../../shared/api/state/mod.ts";

export interface TreeContext {
  release: Release;
  /** Why the results in the inventory are stale. */
  stale: Staleness;
  releaseStale: Staleness;
  live: Live<LiveTree>;
}

export function NodeHealth({ node, context }: { node: TreeNode; context: TreeContext }): JSX.Element | null {
  const state = node.application && getHeadword(node.application);
  if (state) return <Badge tone={TONES[state]}>{state}</Badge>;
  if (node.entry) return <HealthBadge entry={node.entry} stale={context.stale} />;
  if (node.hook) return <ResultBadge {...readHookState(node.hook, context.stale)} />;
  const text = node.live?.status ?? node.live?.health;
  if (!text) return null;
  return context.live.isStale
    ? <Badge tone="stale" title="The live objects could not be refreshed">Stale, was {text}</Badge>
    : <Badge tone={selectLiveTone(node)} title={text}>{text}</Badge>;
}

/** An object that waits for a failing Pod makes no progress, and a Pod with a cause is not shown as healthy. */
function selectLiveTone({ live, severity }: TreeNode): Tone {
  if (live?.health === "Progressing" && severity > 2) return "bad";
  if (live?.health === "Healthy" && live.cause) return "warn";
  return STATE_TONES[live?.health ?? "Unknown"];
}

/** Returns the cause of an object's problem, or else what its badge does not show. */
export function describeNode({ entry, hook, live, application }: TreeNode, release: Release): string {
  const finding = application?.findings[0];
  if (finding) return finding.summary ?? shortenCause(finding.message);
  if (entry) {
    const isCurrent = entry.renderRef === activeRender(release.status)?.renderRef || isObserved(entry);
    return entry.cause || describeEntryProblem(entry) || (isCurrent ? entry.message ?? "" : "From an earlier version");
  }
  if (hook) return readHookState(hook).message;
  if (!live?.containers || live.status === "Succeeded") return live?.cause ?? "";
  const containers = live.containers.filter(({ init }) => !init);
  return live.cause ?? `${containers.filter(({ ready }) => ready).length}/${containers.length} ready`;
}
