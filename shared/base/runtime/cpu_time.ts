/** Measures computation in CPU time, which does not pass while a thread waits for a busy machine. @module */
import process from "node:process";

/** The CPU time that a thread and its process have used, in milliseconds. */
export interface CpuTime {
  thread: number;
  process: number;
}

const toMs = ({ user, system }: NodeJS.CpuUsage): number => (user + system) / 1000;

/** @param thread the usage of a worker, by default that of the calling thread */
export function readCpuTime(thread: NodeJS.CpuUsage = process.threadCpuUsage()): CpuTime {
  return { thread: toMs(thread), process: toMs(process.cpuUsage()) };
}

/**
 * Returns the milliseconds that a thread has computed between two readings. On Linux, Deno reports 0 for a thread if it
 * cannot open a file in /proc. The time of the process is then the upper bound.
 */
export function cpuTimeBetween(start: CpuTime, end: CpuTime): number {
  return Math.min(end.thread > 0 ? end.thread - start.thread : Infinity, end.process - start.process);
}
