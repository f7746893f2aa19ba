/** Measures times in the browser. @module */
import type { Page } from "../../../tests/support/ui/browser.ts";

export const percentile = (values: number[], p: number): number =>
  values.toSorted((a, b) => a - b)[Math.floor(values.length * p)]!;

/** Waits for an element, and returns the milliseconds since the page started to load. */
export async function waitFor(page: Page, selector: string): Promise<number> {
  const found = `document.querySelector(${JSON.stringify(selector)})`;
  return await page.evaluate<number>(`new Promise((resolve, reject) => {
    setTimeout(() => reject(new Error(${JSON.stringify(`${selector} did not appear`)})), 60000);
    const check = () => ${found} ? resolve(performance.now()) : requestAnimationFrame(check);
    check();
  })`);
}

/** Scrolls by 120 pixels in each of 120 frames, and returns the 95th percentile of the frame time. */
export async function measureScrolling(
  page: Page,
  selector: string,
  axis: "scrollTop" | "scrollLeft",
): Promise<number> {
  const frames = await page.evaluate<number[]>(`(async () => {
    const element = document.querySelector(${JSON.stringify(selector)}), times = [];
    for (let last = await new Promise(requestAnimationFrame); times.length < 120;) {
      element.${axis} += 120;
      const now = await new Promise(requestAnimationFrame);
      times.push(now - last);
      last = now;
    }
    return times;
  })()`);
  return percentile(frames, 0.95);
}
