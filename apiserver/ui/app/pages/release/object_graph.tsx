/** Draws the objects from a Release to its Pods. Only the cards and edges in the viewport are rendered. @module */
import type { JSX } from "preact";
import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { useViewport } from "../../components/mod.ts";
import { navigate } from "../../router.ts";
import { GraphCard, selectProblemClass } from "./graph_card.tsx";
import { buildGraph, CARD_WIDTH, COLUMN_GAP, measureCard, type PlacedCard } from "./graph_model.ts";
import type { TreeProps } from "./object_tree.tsx";
import { selectionHref } from "./tree_model.ts";

/** The space around the cards, as in graph.css. */
const PADDING = 20;
/** Cards this far outside the viewport are rendered too. It exceeds the height of any card. */
const OVERSCAN = 240;
/** The distance of an edge from the top of its cards. */
const EDGE_OFFSET = 26;
const EDGE_RADIUS = 10;
const CARDS_PER_PAGE = 8;

const toElementId = ({ data }: PlacedCard): string => `card-${encodeURIComponent(data.id)}`;

export function ObjectGraph({ tree, expanded, selected, context, onExpand }: TreeProps): JSX.Element {
  const [ref, viewport] = useViewport();
  // A group stays unfolded after the selection has left it, so that cards do not move under the pointer.
  const revealed = useRef(new Set<string>()).current.add(selected);
  const { cards, width, height } = useMemo(
    () => buildGraph(context.release, tree, expanded, revealed),
    [context.release, tree, expanded, selected],
  );
  const [activeId, setActiveId] = useState(selected);
  const find = (id: string | undefined) => cards.find(({ data }) => data.id === id);
  // The first object has the worst problem.
  const active = find(activeId) ?? cards[1]!;

  function scrollTo({ data, x0, y0 }: PlacedCard): void {
    const element = ref.current!;
    const bottom = x0 + measureCard(data) + 2 * PADDING - element.clientHeight;
    const right = y0 + CARD_WIDTH + 2 * PADDING - element.clientWidth;
    element.scrollTop = Math.min(Math.max(element.scrollTop, bottom), x0);
    element.scrollLeft = Math.min(Math.max(element.scrollLeft, right), y0);
  }
  function moveTo(card: PlacedCard | null | undefined): void {
    if (!card) return;
    scrollTo(card);
    setActiveId(card.data.id);
  }
  const selectedCard = find(selected);
  // The first live objects move the selected card, and the details take space from the graph.
  const hasLiveCards = context.live.data !== undefined;
  useLayoutEffect(() => moveTo(selectedCard), [selected, selectedCard !== undefined, hasLiveCards]);
  useLayoutEffect(() => scrollTo(active), [viewport.width]);

  function toggle({ data: { id, isExpanded } }: PlacedCard): void {
    if (isExpanded !== undefined) onExpand(id, !isExpanded);
  }
  function open(card: PlacedCard): void {
    if (card.data.members) toggle(card);
    else if (card.data.node || selected) navigate(selectionHref(card.data.node?.key));
  }
  // The children of a card that the user unfolds may be outside the viewport.
  const wasFolded = useRef<string | false>(false);
  useLayoutEffect(() => {
    if (wasFolded.current === active.data.id && active.children) [active.children[0]!, active].forEach(scrollTo);
    wasFolded.current = active.data.isExpanded === false && active.data.id;
  });

  function onClick({ target }: MouseEvent): void {
    const card = find((target as Element).closest<HTMLElement>("[data-card]")?.dataset.card);
    if (!card) return;
    wasFolded.current = card.data.isExpanded === false && card.data.id;
    setActiveId(card.data.id);
    if ((target as Element).closest(".graph-fold")) toggle(card);
    else open(card);
  }

  function onKeyDown(event: KeyboardEvent): void {
    const column = cards.filter(({ depth }) => depth === active.depth);
    const moveBy = (count: number) =>
      moveTo(column[Math.max(0, Math.min(column.length - 1, column.indexOf(active) + count))]);
    const actions: Partial<Record<string, () => unknown>> = {
      ArrowDown: () => moveBy(1),
      ArrowUp: () => moveBy(-1),
      PageDown: () => moveBy(CARDS_PER_PAGE),
      PageUp: () => moveBy(-CARDS_PER_PAGE),
      Home: () => moveBy(-Infinity),
      End: () => moveBy(Infinity),
      ArrowRight: () => active.children ? moveTo(active.children[0]) : toggle(active),
      ArrowLeft: () => moveTo(active.parent),
      " ": () => toggle(active),
      Enter: () => open(active),
      Escape: () => selected && navigate(selectionHref(undefined)),
    };
    const action = event.altKey || event.ctrlKey || event.metaKey ? undefined : actions[event.key];
    if (!action) return;
    event.preventDefault();
    action();
  }

  const [top, bottom] = [viewport.top - OVERSCAN, viewport.top + viewport.height + OVERSCAN];
  return (
    <>
      <p id="graph-keys" class="graph-keys">Arrow keys move, Enter opens, Space folds</p>
      <div
        class="scroller graph"
        ref={ref}
        role="tree"
        aria-label="Objects"
        aria-describedby="graph-keys"
        aria-activedescendant={toElementId(active)}
        tabIndex={0}
        onClick={onClick}
        onKeyDown={onKeyDown}
      >
        <div class="graph-canvas" role="none" style={{ width: `${width}px`, height: `${height}px` }}>
          <Edges cards={cards} top={top} bottom={bottom} />
          {cards.filter((card) => card === active || card.x0 >= top && card.x0 <= bottom).map((card) => (
            <GraphCard
              key={card.data.id}
              card={card}
              id={toElementId(card)}
              isActive={card === active}
              isSelected={card === selectedCard}
              context={context}
            />
          ))}
        </div>
      </div>
    </>
  );
}

/** Draws the edges between `top` and `bottom`, as one path for each color. */
function Edges({ cards, top, bottom }: { cards: PlacedCard[]; top: number; bottom: number }): JSX.Element {
  // Siblings share a vertical line, so the first one below the viewport stands for the rest.
  const visible = cards.flatMap(({ x0, x1, children = [] }) =>
    x0 > bottom || x1 < top
      ? []
      : children.filter((child, index) => child.x0 >= top && (children[index - 1]?.x0 ?? x0) <= bottom)
  );
  // The worst problems come first, and are drawn last.
  const colors = Map.groupBy(
    visible.toSorted((a, b) => severityOf(a) - severityOf(b)),
    ({ data }) => selectProblemClass(data),
  );
  return (
    <svg class="graph-edges" aria-hidden="true">
      {[...colors].map(([name, ends]) => <path key={name} class={name} d={ends.map(traceEdge).join("")} />)}
    </svg>
  );
}

const severityOf = ({ data }: PlacedCard): number => data.node?.severity ?? 0;

/** Returns the path from a card's parent to the card. */
function traceEdge({ parent, x0, y0: right }: PlacedCard): string {
  const [from, to] = [parent!.x0 + EDGE_OFFSET, x0 + EDGE_OFFSET];
  const start = `M${right - COLUMN_GAP} ${from}`;
  if (from === to) return `${start}H${right}`;
  const r = EDGE_RADIUS;
  return `${start}h${COLUMN_GAP / 2 - r}q${r} 0 ${r} ${r}V${to - r}q0 ${r} ${r} ${r}H${right}`;
}
