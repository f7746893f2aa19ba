/** The time in which the running test waits. It is real unless the test has started a simulated platform. @module */
import { type Clock, sleep, systemClock } from "../../../shared/base/runtime/mod.ts";

export interface TestTime {
  clock: Clock;
  /** The default limit of a wait. In real time it only detects a hang, because the machine may be busy. */
  timeoutMs: number;
  /** Lets the code under test work for about `ms`, between two checks of a condition. */
  pass(ms: number, waitedMs: number): Promise<void>;
  /** Lets time pass until the promise has settled. */
  passUntil<T>(promise: Promise<T>): Promise<T>;
  /** Lets time pass until a command has ended. */
  runToEnd<T>(command: (clock: Clock) => Promise<T>): Promise<T>;
}

const REAL_TIME: TestTime = {
  clock: systemClock,
  timeoutMs: 300_000,
  // Frequent checks during a long wait would take the CPU from the code under test.
  pass: (ms, waitedMs) => sleep(systemClock, ms && Math.max(ms, Math.min(waitedMs / 20, 200))),
  passUntil: (promise) => promise,
  runToEnd: (command) => command(systemClock),
};

let current = REAL_TIME;

export function getTestTime(): TestTime {
  return current;
}

/** Returns the limit of a long wait: `virtualMs` in virtual time, and at least the guard against hangs in real time. */
export function getWaitLimit(virtualMs: number): number {
  return Math.max(virtualMs, current.timeoutMs);
}

export function useTestTime(time: TestTime): Disposable {
  current = time;
  return { [Symbol.dispose]: () => void (current = REAL_TIME) };
}
