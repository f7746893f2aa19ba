/** The time in which the running test waits. It is real unless the test has started a simulated platform. @module */
import { type Clock, sleep, systemClock } from "../../../shared/base/runtime/mod.ts";

export interface TestTime {
  clock: Clock;
  /** The default limit of a wait. In real time it only detects a hang, because the machine may be busy. */
  timeoutMs: number;
  /** Lets the code under test work for about `ms`, between two checks of a condition. */
  pass(ms: number, waitedMs: number): Promise<void>;
  /** Lets time pass until a command has ended. */
  runToEnd<T>(command: (clock: Clock) => Promise<T>): Promise<T>;
}

const REAL_TIME: TestTime = {
  clock: systemClock,
  timeoutMs: 60_000,
  // Frequent checks during a long wait would take the CPU from the code under test.
  pass: (ms, waitedMs) => sleep(systemClock, ms && Math.max(ms, Math.min(waitedMs / 20, 200))),
  runToEnd: (command) => command(systemClock),
};

let current = REAL_TIME;

export function getTestTime(): TestTime {
  return current;
}

export function useTestTime(time: TestTime): Disposable {
  if (current !== REAL_TIME) throw new Error("Cannot start a second simulated platform: dispose of the first one");
  current = time;
  return { [Symbol.dispose]: () => void (current = REAL_TIME) };
}
