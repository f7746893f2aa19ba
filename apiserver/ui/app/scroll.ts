/**
 * Restores a page's scroll positions after Back or a reload. The browser's own restoration fails, because it runs
 * before the lists have loaded their rows.
 * @module
 */

/** The left and top scroll offsets of the `main` element and of each list, keyed by the list's label. */
type Positions = Record<string, [left: number, top: number]>;

const MAX_WAIT_MS = 15_000;

let restoring: AbortController | undefined;

function listScrollers(): [label: string, element: Element][] {
  return [...document.querySelectorAll("main, main .scroller")].map((one) => [one.ariaLabel ?? "", one]);
}

/** Stores the positions in the current entry of the browser's history. */
export function saveScroll(): void {
  if (restoring?.signal.aborted === false) return;
  const scrolled = listScrollers().filter(([, { scrollLeft, scrollTop }]) => scrollLeft || scrollTop);
  history.replaceState(Object.fromEntries(scrolled.map(([key, one]) => [key, [one.scrollLeft, one.scrollTop]])), "");
}

/** Restores the saved positions. It retries until the page has grown enough, the user acts, or time runs out. */
export function restoreScroll(): void {
  restoring?.abort();
  const wanted: Positions = { ...history.state };
  const own = restoring = new AbortController();
  const end = performance.now() + MAX_WAIT_MS;
  for (const type of ["wheel", "pointerdown", "keydown"]) {
    addEventListener(type, () => own.abort(), { signal: own.signal, passive: true });
  }
  requestAnimationFrame(function attempt(now: number): void {
    if (own.signal.aborted) return;
    for (const [label, element] of listScrollers()) {
      if (!Object.hasOwn(wanted, label)) continue;
      const [left, top] = wanted[label]!;
      element.scrollTo(left, top);
      if (Math.abs(element.scrollLeft - left) + Math.abs(element.scrollTop - top) < 2) delete wanted[label];
    }
    if (Object.keys(wanted).length > 0 && now < end) requestAnimationFrame(attempt);
    else own.abort();
  });
}
