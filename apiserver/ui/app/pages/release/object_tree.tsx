/**
 * Shows a Release's objects as a table, including owned objects such as ReplicaSets and Pods. Only the rows in the
 * viewport are rendered.
 * @module
 */
import type { ComponentChildren, JSX } from "preact";
import { useLayoutEffect, useMemo, useState } from "preact/hooks";
import { useViewport, visibleRange } from "../../components/mod.ts";
import { navigate } from "../../router.ts";
import { StateBadge } from "../common/conditions.tsx";
import { Time } from "../../components/time.tsx";
import { describeNode, NodeHealth, type TreeContext } from "./node_state.tsx";
import { KindIcon } from "./object_icon.tsx";
import { type Expanded, type FilteredTree, listRows, selectionHref, type TreeRow } from "./tree_model.ts";
import { ResultBadge } from "./entry_state.tsx";
import { readObjectDrift } from "../../../../../shared/api/state/mod.ts";

export interface TreeProps {
  tree: FilteredTree;
  expanded: Expanded;
  selected: string;
  context: TreeContext;
  onExpand(id: string, isExpanded: boolean): void;
}

const ROW_HEIGHT = 34;
/** The column titles and the Release. */
const LEADING_ROWS = 2;
const COLUMNS = ["Object", "Health", "Drift", "Restarts", "Images", "Details"];
const ACTIVE_ROW_ID = "active-object";

export function ObjectTree({ tree, expanded, selected, context, onExpand }: TreeProps): JSX.Element {
  const rows = useMemo(() => listRows(tree, expanded), [tree, expanded]);
  const [ref, { top, height }] = useViewport();
  const [activeId, setActiveId] = useState(selected);
  const [start, end] = visibleRange(top, height, ROW_HEIGHT, rows.length);
  const indexOf = (id: string | undefined) => rows.findIndex(({ node }) => node.id === id);
  const active = Math.max(0, indexOf(activeId));

  function moveTo(index: number): void {
    const target = Math.max(0, Math.min(rows.length - 1, index));
    const element = ref.current!;
    const bottom = (target + LEADING_ROWS + 1) * ROW_HEIGHT - element.clientHeight;
    element.scrollTop = Math.min(Math.max(element.scrollTop, bottom), target * ROW_HEIGHT);
    setActiveId(rows[target]!.node.id);
  }
  const isSelectedShown = indexOf(selected) >= 0;
  // The first live objects insert rows above the selected one.
  const hasLiveRows = context.live.data !== undefined;
  useLayoutEffect(() => void (isSelectedShown && moveTo(indexOf(selected))), [selected, isSelectedShown, hasLiveRows]);

  function onKeyDown(event: KeyboardEvent): void {
    const { node, isExpanded } = rows[active]!;
    const page = Math.floor(ref.current!.clientHeight / ROW_HEIGHT) - LEADING_ROWS;
    const actions: Partial<Record<string, () => unknown>> = {
      ArrowDown: () => moveTo(active + 1),
      ArrowUp: () => moveTo(active - 1),
      PageDown: () => moveTo(active + page),
      PageUp: () => moveTo(active - page),
      Home: () => moveTo(0),
      End: () => moveTo(rows.length),
      ArrowRight: () => isExpanded ? moveTo(active + 1) : isExpanded === false && onExpand(node.id, true),
      ArrowLeft: () => isExpanded ? onExpand(node.id, false) : node.parent && moveTo(indexOf(node.parent.id)),
      Enter: () => navigate(selectionHref(node.key)),
      Escape: () => selected && navigate(selectionHref(undefined)),
    };
    const action = event.altKey || event.ctrlKey || event.metaKey ? undefined : actions[event.key];
    if (!action) return;
    event.preventDefault();
    action();
  }

  const { release, stale, live } = context;
  const isStale = live.isStale && live.data || stale.Healthy || stale.InSync;
  return (
    <div
      class={isStale ? "scroller tree has-stale" : "scroller tree"}
      ref={ref}
      role="treegrid"
      aria-label="Objects"
      aria-rowcount={rows.length + LEADING_ROWS}
      aria-activedescendant={active >= start && active < end ? ACTIVE_ROW_ID : undefined}
      tabIndex={0}
      onKeyDown={onKeyDown}
    >
      <div role="row" class="tree-row tree-head" aria-rowindex={1}>
        {COLUMNS.map((title) => <div key={title} role="columnheader">{title}</div>)}
      </div>
      <div role="row" class="tree-row" aria-rowindex={2} aria-level={1}>
        <Cells>
          <span class="tree-name">
            <span class="tree-label">
              <span class="kind">Release</span> <strong class="truncate">{release.metadata.name}</strong>
            </span>
          </span>
          <StateBadge release={release} stale={context.releaseStale} />
        </Cells>
      </div>
      <div role="rowgroup" class="tree-body" style={{ height: `${rows.length * ROW_HEIGHT}px` }}>
        {rows.slice(start, end).map((row, offset) => (
          <Row
            key={row.node.id}
            row={row}
            index={start + offset}
            isActive={start + offset === active}
            isSelected={row.node.id === selected}
            context={context}
            onExpand={onExpand}
          />
        ))}
      </div>
    </div>
  );
}

function Cells({ children }: { children: ComponentChildren[] }): JSX.Element {
  return <>{COLUMNS.map((title, index) => <div key={title} role="gridcell">{children[index]}</div>)}</>;
}

interface RowProps extends Pick<TreeProps, "context" | "onExpand"> {
  row: TreeRow;
  index: number;
  isActive: boolean;
  isSelected: boolean;
}

/** Scrolling renders only the rows that come into view. */
function Row(props: RowProps): JSX.Element {
  return useMemo(() => <RowContent {...props} />, Object.values(props));
}

function RowContent(
  { row: { node, guides, isExpanded }, index, isActive, isSelected, context, onExpand }: RowProps,
): JSX.Element {
  const { key, entry, hook, live, restarts } = node;
  const href = selectionHref(key);
  const details = describeNode(node, context.release);
  const images = live?.images ?? [];
  const liveClass = context.live.isStale ? "stale-value" : "";
  function onClick({ target }: MouseEvent): void {
    if ((target as Element).closest(".twisty")) onExpand(node.id, !isExpanded);
    else if (!(target as Element).closest("a")) navigate(href);
  }
  return (
    <div
      role="row"
      id={isActive ? ACTIVE_ROW_ID : undefined}
      class="tree-row"
      style={{ top: `${index * ROW_HEIGHT}px` }}
      aria-rowindex={index + LEADING_ROWS + 1}
      aria-level={guides.length + 1}
      aria-expanded={isExpanded}
      aria-selected={isSelected}
      onClick={onClick}
    >
      <Cells>
        <span class={node.severity > 2 ? "tree-name failing" : "tree-name"} title={node.id}>
          {guides.map((continues, depth) => (
            <span
              key={depth}
              class={`guide ${continues ? "continues" : ""} ${depth === guides.length - 1 ? "branch" : ""}`}
            />
          ))}
          <span class={isExpanded === undefined ? "leaf" : "twisty"} />
          <KindIcon kind={key.kind} />
          <span class="tree-label">
            <span class="kind">{key.kind}</span> <a class="truncate" href={href} tabIndex={-1}>{key.name}</a>{" "}
            <span class="tree-note truncate">
              {hook ? `${hook.phase} hook` : !node.parent && key.namespace}{" "}
              {isExpanded === false && `+${node.children.length}`}
            </span>
          </span>
        </span>
        <NodeHealth node={node} context={context} />
        {node.application ? <span /> : entry && <ResultBadge {...readObjectDrift(entry, context.stale)} />}
        <span class={`${restarts ? "restarts" : "muted"} ${liveClass}`}>{restarts}</span>
        <span class={`mono truncate ${liveClass}`} title={images.join("\n")}>
          {images.map((image) => image.replace(/^.*\//, "").replace(/(@sha256:.{7}).*/, "$1")).join(", ")}
        </span>
        <span class={`muted truncate ${node.parent ? liveClass : ""}`} title={details}>
          {details}
          {live?.containers && live.createdAt && !live.cause && (
            <>
              {details && ", "}created <Time at={live.createdAt} />
            </>
          )}
        </span>
      </Cells>
    </div>
  );
}
