/** The global search dialog, which opens from the top bar or with a keyboard shortcut. @module */
import type { JSX } from "preact";
import { useEffect, useId, useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import type { ReleaseSet } from "../../../../shared/api/mod.ts";
import { useList, useStale } from "../api/hooks.ts";
import { RELEASE_SETS } from "../api/resources.ts";
import { Badge, Icon } from "../components/mod.ts";
import { useFleetReleases } from "../fleet/applications.ts";
import { defaultNamespace } from "../namespace.ts";
import { Dialog } from "../pages/common/layout.tsx";
import { navigate } from "../router.ts";
import { useCommitSearch } from "../api/commit_search.ts";
import { listResults } from "./results.ts";

/**
 * Shows the button that opens the search. Ctrl+K opens it too, and so does `/` unless the page has its own filter to
 * focus.
 */
export function SearchButton({ namespace }: { namespace: string }): JSX.Element {
  const [isOpen, setOpen] = useState(false);
  useLayoutEffect(() => {
    function onKey(event: KeyboardEvent): void {
      const hasModifier = event.ctrlKey || event.metaKey;
      const isSlash = event.key === "/" && !hasModifier && !(event.target as Element).matches("input, textarea");
      if (!(isSlash || (event.key === "k" && hasModifier)) || document.querySelector("dialog")) return;
      event.preventDefault();
      const filter = isSlash && document.querySelector<HTMLElement>("main input[type=search]");
      if (filter) filter.focus();
      else setOpen(true);
    }
    addEventListener("keydown", onKey);
    return () => removeEventListener("keydown", onKey);
  }, []);
  return (
    <>
      <button type="button" class="search-button" aria-keyshortcuts="Control+K Meta+K" onClick={() => setOpen(true)}>
        <Icon name="search" />
        <span>Search</span>
        <kbd aria-hidden="true">{/Mac/.test(navigator.userAgent) ? "⌘" : "Ctrl"} K</kbd>
      </button>
      {isOpen && (
        <Dialog title="Search" onClose={() => setOpen(false)}>
          {(close) => <Search chosen={namespace} close={close} />}
        </Dialog>
      )}
    </>
  );
}

function Search({ chosen, close }: { chosen: string; close(): void }): JSX.Element {
  const namespace = chosen || defaultNamespace.get();
  const releases = useFleetReleases(namespace, useStale(namespace));
  const sets = useList<ReleaseSet>(RELEASE_SETS, { namespace });
  const [text, setText] = useState("");
  const query = text.trim();
  const first = useRef(releases.data?.[0]);
  const commits = useCommitSearch(query, first.current ??= releases.data?.[0]);
  const results = useMemo(
    () =>
      listResults(query, chosen, { releases: releases.data ?? [], sets: sets.data ?? [], commits: commits.data ?? [] }),
    [query, releases.data, sets.data, commits.data],
  );
  // Track the selection by its link, not its index, because the results can be reordered while the user chooses.
  const [selected, select] = useState("");
  const active = Math.max(0, results.findIndex(({ href }) => href === selected));
  const id = useId();
  const input = useRef<HTMLInputElement>(null);
  // The dialog moves the focus when it opens, which is after this effect, so focus the input in a microtask.
  useLayoutEffect(() => queueMicrotask(() => input.current?.focus()), []);
  useEffect(() => document.getElementById(`${id}-${active}`)?.scrollIntoView({ block: "nearest" }), [active]);

  function onKeyDown(event: KeyboardEvent): void {
    const step = { ArrowDown: 1, ArrowUp: -1, Enter: 0 }[event.key];
    const result = step === undefined ? undefined : results.at((active + step) % results.length);
    if (!result || event.isComposing) return;
    event.preventDefault();
    if (step) return select(result.href);
    close();
    navigate(result.href);
  }
  const error = releases.error ?? (commits.error?.code === 403 ? undefined : commits.error);
  const isLoading = !releases.data || releases.isPartial || !(commits.data ?? commits.error);
  return (
    <div class="search">
      <input
        ref={input}
        role="combobox"
        aria-label="Search everything"
        aria-expanded={results.length > 0}
        aria-controls={id}
        aria-activedescendant={results.length > 0 ? `${id}-${active}` : undefined}
        placeholder="Application, cluster, image, commit, author or label=value"
        autocomplete="off"
        spellcheck={false}
        value={text}
        onInput={(event) => (setText(event.currentTarget.value), select(""))}
        onKeyDown={onKeyDown}
      />
      <div id={id} role="listbox" aria-label="Results" hidden={results.length === 0}>
        {results.map(({ kind, title, detail, href, state }, index) => (
          <a
            key={`${kind} ${href} ${detail}`}
            id={`${id}-${index}`}
            role="option"
            aria-selected={index === active}
            tabIndex={-1}
            href={href}
            onClick={close}
          >
            <span class="muted small">{kind}</span>
            <span>
              <bdi>{title}</bdi> <bdi class="muted small">{detail}</bdi>
            </span>
            {state && <Badge tone={state.tone}>{state.word}</Badge>}
          </a>
        ))}
      </div>
      <div class="split">
        <p class="muted small" role="status">
          {error
            ? `The search is incomplete: ${error.message}`
            : isLoading
            ? "Searching…"
            : results.length === 0
            ? `Nothing matches${namespace && ` in namespace ${namespace}`}. Try fewer words.`
            : "Choose with the arrow keys, and open with Enter."}
        </p>
        <button type="button" onClick={close}>Close</button>
      </div>
    </div>
  );
}
