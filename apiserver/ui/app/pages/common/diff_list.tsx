/** The diff viewer: a list of changed objects that can be searched, filtered and collapsed. @module */
import type { ComponentChildren, JSX } from "preact";
import { useMemo } from "preact/hooks";
import { Empty, type Tone } from "../../components/mod.ts";
import { type DiffChoices, toChunks, useIsReached, useIsWide } from "./diff_hooks.ts";
import { DiffLines, LayoutSwitch, LINE_HEIGHT, ROWS_PER_CHUNK } from "./diff_lines.tsx";
import { countLines, type Hunk } from "./diff_rows.ts";
import { formatCount } from "./format.ts";

/** The label and color of each type of change, in display order. Changes that fail or can destroy data come first. */
const CHANGES = {
  Rejected: ["rejected", "bad"],
  Deleted: ["deleted", "bad"],
  Removed: ["removed", "bad"],
  Missing: ["missing", "bad"],
  Recreated: ["recreated", "bad"],
  Unknown: ["not compared", "warn"],
  Kept: ["left on the cluster", "unknown"],
  Changed: ["changed", "progress"],
  TakenOver: ["taken over", "progress"],
  Added: ["added", "ok"],
} as const satisfies Record<string, [string, Tone]>;

export interface DiffItem {
  /** The object's kind and name, such as `Deployment shop/web`. */
  title: string;
  change: keyof typeof CHANGES;
  hunks: readonly Hunk[];
  /** Where the object is, such as `web on prod`. */
  scope?: string | undefined;
  /** The number of objects that this item stands for, if several clusters have the same change. */
  count?: number;
  messages?: string[];
  /** Extra text for the search to match. For example, it has the cluster names if `scope` shows only their count. */
  keywords?: string;
  /** Extra content to show above the object's changed lines. */
  details?: ComponentChildren;
  /** Link elements that lead to the applications or clusters in `scope`. */
  links?: ComponentChildren;
}

interface DiffListProps {
  items: readonly DiffItem[];
  choices: DiffChoices;
  sides?: readonly [string, string];
}

/** With more objects than this, the list starts collapsed, so that it gives an overview. */
const MAX_OPEN = 20;
const ITEMS_PER_CHUNK = 25;
const HEADER_HEIGHT = 37;
const EAGER_ITEMS = 8;

export function countObjects(items: readonly DiffItem[]): number {
  return items.reduce((sum, { count = 1 }) => sum + count, 0);
}

export function DiffList({ items, choices, sides }: DiffListProps): JSX.Element {
  const [{ search, change, layout, open, toggled }, choose] = choices;
  const [ref, isWide] = useIsWide();
  const words = search.toLowerCase().split(/\s+/).filter(Boolean);
  const groups = useMemo(() => {
    const all = Map.groupBy(items.map((item) => ({ ...item, id: getId(item) })), (item) => item.change);
    return (Object.keys(CHANGES) as DiffItem["change"][]).flatMap((key) => all.has(key) ? [all.get(key)!] : []);
  }, [items]);
  const shown = useMemo(
    () => groups.flat().filter((item) => (!change || item.change === change) && (!search || matches(words, item))),
    [groups, search, change],
  );
  const exceptions = new Set(toggled.split(".").filter(Boolean));
  const isOpen = (id: string): boolean => (open ? open === "all" : shown.length <= MAX_OPEN) !== exceptions.has(id);
  const isAnyOpen = shown.some(({ id }) => isOpen(id));
  const scopes = new Set(items.map(({ scope }) => scope));
  const scope = scopes.size === 1 ? items[0]!.scope : undefined;
  const isLong = items.length > MAX_OPEN || countLines(items.flatMap(({ hunks }) => hunks)) > ROWS_PER_CHUNK;
  const total = formatCount(countObjects(items), "object");
  // Clear `toggled` when the filter changes. `toggled` lists the objects that the user has switched from the default,
  // which is open for up to MAX_OPEN matches and collapsed for more. If a new filter flipped that default, an object
  // that the user had opened would collapse.
  const filter = (changes: { search?: string; change?: string }): void => choose({ ...changes, toggled: "" });

  function showItem(item: typeof shown[number], position: number): JSX.Element {
    const toggle = (): void => choose({ toggled: [...exceptions.symmetricDifference(new Set([item.id]))].join(".") });
    return (
      <ObjectDiff key={position} item={item} hasScope={!scope} isOpen={isOpen(item.id)} onToggle={toggle}>
        <DiffLines
          hunks={item.hunks}
          isSplit={isWide && layout !== "unified" && hasBothSides(item.hunks)}
          sides={sides}
          isEager={position < EAGER_ITEMS}
          words={words.filter((word) => !item.title.toLowerCase().includes(word))}
        />
      </ObjectDiff>
    );
  }
  return (
    <div
      class={isLong ? "diff-list long" : "diff-list"}
      ref={ref}
      role="group"
      aria-label={scope ? `Diff of ${scope}` : "Diff"}
    >
      <div class="toolbar">
        <div class="diff-filters" role="group" aria-label="Kind of change">
          <button type="button" aria-pressed={!change} onClick={() => filter({ change: "" })}>{total}</button>
          {groups.map((group) => {
            const key = group[0]!.change;
            return (
              <button
                key={key}
                type="button"
                class={`tone-${CHANGES[key][1]}`}
                aria-pressed={change === key}
                onClick={() => filter({ change: change === key ? "" : key })}
              >
                {`${countObjects(group).toLocaleString("en")} ${CHANGES[key][0]}`}
              </button>
            );
          })}
        </div>
        {scope && <span class="muted message">{scope}</span>}
        {scope && items[0]!.links}
        <div class="toolbar diff-tools">
          {(items.length > 1 || isLong || search) && (
            <>
              {/* It belongs to no form, so that Enter does not confirm the dialog around it. */}
              <input
                type="search"
                form="none"
                aria-label="Search the diff"
                placeholder="Search names and lines"
                value={search}
                onInput={(event) => filter({ search: event.currentTarget.value })}
              />
              <button type="button" onClick={() => choose({ open: isAnyOpen ? "none" : "all", toggled: "" })}>
                {isAnyOpen ? "Collapse all" : "Expand all"}
              </button>
            </>
          )}
          {isWide && <LayoutSwitch choices={choices} />}
        </div>
      </div>
      <p class="muted small" role="status">
        {(search || change) && `${countObjects(shown).toLocaleString("en")} of ${total}`}
      </p>
      {shown.length === 0
        ? (
          <Empty icon="search" title="No object matches">
            <button type="button" onClick={() => filter({ search: "", change: "" })}>Show all objects</button>
          </Empty>
        )
        : (
          <div class="diff-frame">
            {toChunks(shown, ITEMS_PER_CHUNK).map((chunk, i) => (
              <Chunk
                key={i}
                isEager={i === 0}
                height={chunk.length * HEADER_HEIGHT +
                  countLines(chunk.flatMap(({ id, hunks }) => isOpen(id) ? hunks : [])) * LINE_HEIGHT}
              >
                {() => chunk.map((item, k) => showItem(item, i * ITEMS_PER_CHUNK + k))}
              </Chunk>
            ))}
          </div>
        )}
    </div>
  );
}

/** Renders a group of objects once it is nearly visible. Until then, an empty element reserves its height. */
function Chunk(
  { isEager, height, children }: { isEager: boolean; height: number; children(): ComponentChildren },
): JSX.Element {
  const [ref, isReached] = useIsReached<HTMLDivElement>(isEager);
  return <div ref={ref} style={{ height: isReached ? "auto" : `${height}px` }}>{isReached && children()}</div>;
}

interface ObjectDiffProps {
  item: DiffItem;
  hasScope: boolean;
  isOpen: boolean;
  onToggle(): void;
  /** The lines. */
  children: ComponentChildren;
}

function ObjectDiff({ item, hasScope, isOpen, onToggle, children }: ObjectDiffProps): JSX.Element {
  const { title, change, scope, count = 1, hunks, messages = [], details } = item;
  const links = hasScope && item.links;
  const [word, tone] = CHANGES[change];
  const [added, removed] = useMemo(() => [countLines(hunks, "+"), countLines(hunks, "-")], [hunks]);
  return (
    <div class="diff-object" role="group" aria-label={title}>
      <button type="button" aria-expanded={isOpen} onClick={onToggle}>
        <span class={`badge tone-${tone}`}>{word[0]!.toUpperCase() + word.slice(1)}</span> <code>{title}</code>{" "}
        {hasScope && scope && <span class="muted">{scope}</span>}{" "}
        {count > 1 && <span class="muted">{formatCount(count, "object")}</span>}{" "}
        {added > 0 && <span class="lines tone-ok">+{added.toLocaleString("en")}</span>}{" "}
        {removed > 0 && <span class="lines tone-bad">−{removed.toLocaleString("en")}</span>}
      </button>
      {isOpen && (messages.length > 0 || details || links) && (
        <div class="diff-details">
          {messages.map((message, i) => <p key={i} class="message">{message}</p>)}
          {details}
          {links}
        </div>
      )}
      {isOpen && hunks.length > 0 && children}
    </div>
  );
}

/** Whether the diff has content for both columns. An added or removed object would leave one column empty. */
function hasBothSides(hunks: readonly Hunk[]): boolean {
  const differs = (sign: string): boolean => hunks.some(({ lines }) => lines.some((line) => line[0] !== sign));
  return hunks[0]?.field !== undefined || (differs("+") && differs("-"));
}

function matches(words: readonly string[], { title, scope, keywords, messages = [], hunks }: DiffItem): boolean {
  const lines = hunks.map(({ field = "", lines }) => `${field}\n${lines.join("\n")}`);
  const text = [title, scope, keywords, ...messages, ...lines].join("\n").toLowerCase();
  return words.every((word) => text.includes(word));
}

/** Returns a short ID of the item for the URL. It stays the same when other objects come and go. */
function getId({ title, scope, change }: DiffItem): string {
  let hash = 0;
  for (const character of `${title} ${scope} ${change}`) hash = Math.imul(hash, 131) + character.codePointAt(0)! >>> 0;
  return hash.toString(36);
}
