import type { Clock } from "../../shared/base/runtime/mod.ts";

/** Works like `AbortSignal.timeout`, on the given clock. Disposing of the result cancels its timer. */
export function startTimeout(clock: Clock, ms: number): { signal: AbortSignal } & Disposable {
  const controller = new AbortController();
  const abort = () => controller.abort(new DOMException("The operation was aborted due to timeout", "TimeoutError"));
  return { signal: controller.signal, [Symbol.dispose]: clock.after(ms, abort) };
}
