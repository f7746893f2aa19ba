/** Shows one card of the graph: an object, a group of healthy objects, or the Release. @module */
import type { JSX } from "preact";
import { useMemo } from "preact/hooks";
import { readObjectDrift } from "../../../../../shared/api/state/mod.ts";
import { Badge } from "../../components/mod.ts";
import { TONES } from "../../fleet/model.ts";
import { StateBadge } from "../common/conditions.tsx";
import { formatCount } from "../common/format.ts";
import { ResultBadge } from "./entry_state.tsx";
import { type Card, CARD_WIDTH, countLines, measureCard, type PlacedCard } from "./graph_model.ts";
import { NodeHealth, type TreeContext } from "./node_state.tsx";
import { KindIcon } from "./object_icon.tsx";

interface CardProps {
  card: PlacedCard;
  /** The ID of the element. */
  id: string;
  isActive: boolean;
  isSelected: boolean;
  context: TreeContext;
}

/** Returns the class that colors a card and the edge that leads to it. */
export function selectProblemClass({ node }: Card): string {
  const severity = node?.severity ?? 0;
  return severity > 2 ? "problem tone-bad" : severity > 1 ? "problem tone-warn" : "";
}

/** Shows a card. It is memoized, so that scrolling renders only the cards that come into view. */
export function GraphCard(props: CardProps): JSX.Element {
  return useMemo(() => <CardContent {...props} />, Object.values(props));
}

function CardContent({ card, id, isActive, isSelected, context }: CardProps): JSX.Element {
  const { data, parent, depth, x0: top, y0: left } = card;
  const { kind, name, node, members, cause, isExpanded } = data;
  const siblings = parent?.children ?? [card];
  const lines = countLines(data);
  const example = node ?? members?.[0];
  return (
    <div
      role="treeitem"
      id={id}
      class={`graph-card ${selectProblemClass(data)} ${members ? "group" : ""} ${isActive ? "active" : ""}`}
      style={{ top: `${top}px`, left: `${left}px`, width: `${CARD_WIDTH}px`, height: `${measureCard(data)}px` }}
      data-card={data.id}
      aria-level={depth + 1}
      aria-posinset={siblings.indexOf(card) + 1}
      aria-setsize={siblings.length}
      aria-expanded={parent ? isExpanded : true}
      aria-selected={node && isSelected}
    >
      <KindIcon kind={example?.key.kind ?? kind} />
      <span class="kind truncate" title={kind} aria-hidden={members && true}>{kind}</span>
      <strong class="graph-name" style={{ "--lines": `${lines.name}` }} title={name}>{name}</strong>
      <span class="graph-health">
        {example
          ? <NodeHealth node={example} context={context} />
          : <StateBadge release={context.release} stale={context.releaseStale} />}
      </span>
      {data.hasNotes && <Notes card={data} context={context} />}
      {cause && <span class="graph-cause" style={{ "--lines": `${lines.cause}` }} title={cause}>{cause}</span>}
      {isExpanded !== undefined && (
        <span
          class="graph-fold"
          title={isExpanded ? "Fold" : "Unfold"}
          aria-hidden="true"
        />
      )}
    </div>
  );
}

function Notes({ card: { node, restarts }, context }: { card: Card; context: TreeContext }): JSX.Element {
  const { application, entry } = node ?? {};
  return (
    <span class="graph-notes">
      {application
        ? application.words.slice(1).map((word) => <Badge key={word} tone={TONES[word]}>{word}</Badge>)
        : entry && <ResultBadge {...readObjectDrift(entry, context.stale)} />}
      {!!restarts && (
        <span class={context.live.isStale ? "stale-value" : "graph-restarts"}>{formatCount(restarts, "restart")}</span>
      )}
    </span>
  );
}
