/** Determines the visible part of a long list, so that only that part is rendered. @module */
import type { RefObject } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";

export interface Viewport {
  top: number;
  left: number;
  width: number;
  height: number;
}

/** Tracks the scroll position and width of the element that gets the returned ref. The height is the window's. */
export function useViewport(): [RefObject<HTMLDivElement | null>, Viewport] {
  const ref = useRef<HTMLDivElement>(null);
  const [viewport, setViewport] = useState({ top: 0, left: 0, width: innerWidth, height: innerHeight });
  useLayoutEffect(() => {
    const element = ref.current!;
    const update = () =>
      setViewport({
        top: element.scrollTop,
        left: element.scrollLeft,
        width: element.clientWidth,
        height: innerHeight,
      });
    // A scrollbar that appears changes the width too.
    const observer = new ResizeObserver(update);
    observer.observe(element);
    update();
    element.addEventListener("scroll", update, { passive: true });
    addEventListener("resize", update);
    return () => {
      observer.disconnect();
      removeEventListener("resize", update);
    };
  }, []);
  return [ref, viewport];
}

/** Returns the range of items to render. The margin lets the Tab key reach items outside the viewport. */
export function visibleRange(offset: number, extent: number, size: number, count: number): [number, number] {
  const margin = size > 100 ? 1 : 2;
  const length = Math.ceil(extent / size) + 2 * margin + 1;
  const start = Math.max(0, Math.min(Math.floor(offset / size) - margin, count - length));
  return [start, Math.min(count, start + length)];
}
