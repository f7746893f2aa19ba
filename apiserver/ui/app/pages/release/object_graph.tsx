/**
 * Draws a Release and its objects as a graph, including owned objects such as ReplicaSets and Pods. Only the cards and
 * edges in the viewport are rendered.
 * @module
 */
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
/** Cards within this many pixels of the viewport are rendered too. The value exceeds the height of any card. */
const OVERSCAN = 240;
/** The distance in pixels from the top of a card to the point where an edge attaches. */
const EDGE_OFFSET = 26;
const EDGE_RADIUS = 10;
const CARDS_PER_PAGE = 8;

const toElementId = ({ data }: PlacedCard): string => `card-${encodeURIComponent(data.id)}`;

export function ObjectGraph({ tree, expanded, selected, context, onExpand }: TreeProps): JSX.Element {
  const [ref, viewport] = useViewport();
  // Selecting an object unfolds the group card that contains it. Remember every object that was ever selected, so that
  // the group stays unfolded when the user selects another object. Otherwise, cards would move under the pointer.
  const revealed = useRef(new Set<string>()).current.add(selected);
  const { cards, width, height } = useMemo(
    () => buildGraph(context.release, tree, expanded, revealed),
    [context.release, tree, expanded, selected],
  );
  const [activeId, setActiveId] = useState(selected);
  const find = (id: string | undefined) => cards.find(({ data }) => data.id === id);
  // Default to the first card after the Release's own card. Cards are sorted with the worst problem first.
  const active = find(activeId) ?? cards[1]!;

  function scrollTo({ data, x0, y0 }: PlacedCard): void {
    const element = ref.current!;
    const bottom = x0 + measureCard(data) + 2 * PADDING - element.clientHeight;
    const right = y0 + CARD_WIDTH + 2 * PADDING - element.clientWidth;
    element.scrollTop = Math.min(Math.max(element.scrollTop, bottom), x0);
    element.scrollLeft = Math.min(Math.max(element.scrollLeft, right), y0);
  }
  /**
   * Scrolls a card into view. A card with children is centered horizontally, so that its parent and children stay
   * visible when the details panel narrows the graph. For a card without children, the view stays as far left as it
   * can.
   */
  function showNeighbors(card: PlacedCard | undefined): void {
    if (!card) return;
    const element = ref.current!;
    element.scrollLeft = card.children ? card.y0 + PADDING - (element.clientWidth - CARD_WIDTH) / 2 : 0;
    scrollTo(card);
  }
  function moveTo(card: PlacedCard | null | undefined): void {
    if (!card) return;
    scrollTo(card);
    setActiveId(card.data.id);
  }
  const selectedCard = find(selected);
  // Keep the selected card in view. It moves when the live objects first arrive, and the details panel can narrow the
  // graph, so scroll again in both cases.
  const hasLiveCards = context.live.data !== undefined;
  useLayoutEffect(() => {
    showNeighbors(selectedCard);
    moveTo(selectedCard);
  }, [selected, selectedCard !== undefined, hasLiveCards]);
  useLayoutEffect(() => active === selectedCard ? showNeighbors(active) : scrollTo(active), [viewport.width]);

  function toggle({ data: { id, isExpanded } }: PlacedCard): void {
    if (isExpanded !== undefined) onExpand(id, !isExpanded);
  }
  function open(card: PlacedCard): void {
    if (card.data.members) toggle(card);
    else if (card.data.node || selected) navigate(selectionHref(card.data.node?.key));
  }
  // When the user unfolds a card, scroll to its first child, which may be outside the viewport.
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

/**
 * Draws the visible lines between parents and children. The line to a child does not start at the parent, but continues
 * the line to the previous sibling. The lines therefore hardly overlap. When one scrolls into view, the browser need
 * not repaint the others.
 */
function Edges({ cards, top, bottom }: { cards: PlacedCard[]; top: number; bottom: number }): JSX.Element {
  const edges = cards.flatMap(({ x0, x1, children = [] }) =>
    x0 > bottom || x1 < top ? [] : children.flatMap((child, index) => {
      const above = children[index - 1];
      if (child.x0 < top || (above?.x0 ?? x0) > bottom) return [];
      return <path key={child.data.id} class={selectProblemClass(child.data)} d={traceEdge(child, above)} />;
    })
  );
  // Worse problems come first, so reverse the order to draw their edges on top.
  return <svg class="graph-edges" aria-hidden="true">{edges.reverse()}</svg>;
}

/**
 * Returns the SVG path data of the line that leads to a card. `above` is the card's previous sibling. A first child has
 * none and is level with its parent, so its line is straight.
 */
function traceEdge({ parent, x0, y0: right }: PlacedCard, above: PlacedCard | undefined): string {
  const [left, middle, r] = [right - COLUMN_GAP, right - COLUMN_GAP / 2, EDGE_RADIUS];
  const to = x0 + EDGE_OFFSET;
  if (!above) return `M${left} ${to}H${right}`;
  const from = above.x0 + EDGE_OFFSET;
  const start = above.x0 === parent!.x0 ? `M${middle - r} ${from}q${r} 0 ${r} ${r}` : `M${middle} ${from - r}`;
  return `${start}V${to - r}q0 ${r} ${r} ${r}H${right}`;
}
