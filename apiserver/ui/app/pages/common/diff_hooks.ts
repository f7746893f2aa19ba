/** Hooks for the diff viewer, which track the user's settings, the available width and the visible elements. @module */
import type { RefObject } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { navigate, useLocation, withQuery } from "../../router.ts";

const CHOICES = ["search", "change", "layout", "open", "toggled", "full"] as const;
/** The minimum width in pixels for a side-by-side diff. In less space, most of its lines would wrap. */
const MIN_SPLIT_WIDTH = 720;

/** The user's settings of the diff viewer. An empty string selects a setting's default. */
export type Choices = Record<typeof CHOICES[number], string>;
export type DiffChoices = [Choices, (changes: Partial<Choices>) => void];

/**
 * Returns the settings of the diff viewer, and a function that changes them.
 * @param isInUrl whether to keep them in the URL. Pass false in a dialog, because a filter that outlived the dialog
 * would hide changes from the next review.
 */
export function useDiffChoices(isInUrl: boolean): DiffChoices {
  const { searchParams } = useLocation();
  const [local, setLocal] = useState<Partial<Choices>>({});
  const entries = CHOICES.map((name) => [name, (isInUrl ? searchParams.get(`diff-${name}`) : local[name]) ?? ""]);
  function choose(changes: Partial<Choices>): void {
    if (!isInUrl) return setLocal({ ...local, ...changes });
    const query = Object.entries(changes).map(([name, value]) => [`diff-${name}`, value]);
    navigate(withQuery(Object.fromEntries(query)), { replace: true });
  }
  return [Object.fromEntries(entries), choose];
}

/** Returns a ref, and whether its element is wide enough for two columns. */
export function useIsWide(): [RefObject<HTMLDivElement | null>, boolean] {
  const ref = useRef<HTMLDivElement>(null);
  const [isWide, setWide] = useState(innerWidth >= MIN_SPLIT_WIDTH);
  useLayoutEffect(() => {
    const element = ref.current!;
    const update = (): void => setWide(element.clientWidth >= MIN_SPLIT_WIDTH);
    // Wait for the next frame: switching the layout changes the element's height, which a ResizeObserver callback must
    // not do.
    const observer = new ResizeObserver(() => requestAnimationFrame(update));
    observer.observe(element);
    update();
    return () => observer.disconnect();
  }, []);
  return [ref, isWide];
}

/**
 * Returns a ref, and whether to render its element's content. The content is rendered when the element comes near the
 * viewport, or immediately if `isEager` is set.
 */
export function useIsReached<T extends Element>(isEager: boolean): [RefObject<T | null>, boolean] {
  const ref = useRef<T>(null);
  const [wasSeen, setSeen] = useState(isEager);
  useLayoutEffect(() => {
    if (wasSeen) return;
    const observer = new IntersectionObserver(
      (entries) => entries.some(({ isIntersecting }) => isIntersecting) && setSeen(true),
      { root: ref.current!.closest(".modal-body, main"), rootMargin: "800px" },
    );
    observer.observe(ref.current!);
    return () => observer.disconnect();
  }, [wasSeen]);
  return [ref, isEager || wasSeen];
}

export function toChunks<T>(items: readonly T[], size: number): T[][] {
  return Array.from({ length: Math.ceil(items.length / size) }, (_, i) => items.slice(i * size, (i + 1) * size));
}
