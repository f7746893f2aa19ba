/** Charges CEL operations for the time and memory that they are about to use. @module */
import { LRUCache } from "lru-cache";
import { RE2JS } from "re2js";
import type { CostBudget } from "./budget.ts";

const CHARS_PER_UNIT = 8;
/** V8 sorts the keys of a large object each time that it lists them. */
const KEY_COST = 4;
const TIME_ZONE_COST = 3000;
const SEARCHES = new Set(["contains", "indexOf", "lastIndexOf", "split"]);

/** Each entry can grow to 8 MiB of matcher state, so only a few cheap patterns are shared between evaluations. */
const sharedPatterns = new LRUCache<string, RE2JS>({ max: 16 });
const MAX_SHARED_PATTERN_COST = 20_000;

/** Returns the cost of reading a value without its children. */
export function shallowCost(value: unknown): number {
  if (typeof value === "string") return value.length / CHARS_PER_UNIT;
  if (typeof value !== "object" || value === null) return 0;
  if (Array.isArray(value)) return value.length;
  return (value instanceof Uint8Array ? value : Object.keys(value)).length * KEY_COST;
}

/** Charges for reading a whole value. A shared child counts each time, as it does in a comparison or a conversion. */
export function chargeDeep(budget: CostBudget, value: unknown, times = 1): void {
  budget.charge((1 + shallowCost(value)) * times);
  if (typeof value !== "object" || value === null || value instanceof Uint8Array) return;
  for (const child of Array.isArray(value) ? value : Object.values(value)) chargeDeep(budget, child, times);
}

export function chargeOperator(budget: CostBudget, operator: string, left: unknown, right: unknown): void {
  if (operator === "[]" || operator === "[?]") return chargeDeep(budget, right);
  if (operator === "in") {
    if (!Array.isArray(right)) return chargeDeep(budget, left);
    chargeDeep(budget, left, Math.max(1, right.length));
    if (isComposite(left)) chargeDeep(budget, right);
  } else if (operator !== "+" && isComposite(left) && isComposite(right)) chargeDeep(budget, [left, right]);
  else if (operator === "+") budget.charge(shallowCost(left) + shallowCost(right));
  else if (typeof left === "string") budget.charge(shallowCost(left) + shallowCost(right));
}

/** Charges a function call. The receiver of a method is the first of `args`. */
export function chargeCall(budget: CostBudget, name: string, args: readonly unknown[]): void {
  const [first, second] = args;
  for (const arg of args) budget.charge(Array.isArray(arg) ? 1 : 1 + shallowCost(arg));
  if (name === "join" && Array.isArray(first)) {
    chargeDeep(budget, first);
    budget.charge(first.length * shallowCost(second));
  } else if (first instanceof Date && args.length > 1) budget.charge(TIME_ZONE_COST);
  else if (typeof first !== "string") return;
  // cel-js parses durations with a regular expression that backtracks.
  else if (name === "duration") budget.charge(first.length ** 3 / 32);
  else if (SEARCHES.has(name) && typeof second === "string") {
    budget.charge(shallowCost(first) * second.length / 16);
    if (name === "split") budget.charge(first.length / Math.max(1, second.length));
  }
}

/** Implements `matches` with RE2, as the CEL specification requires. cel-js uses JavaScript's backtracking engine. */
export function matchRegex(budget: CostBudget, text: string, pattern: string): boolean {
  let compiled = budget.patterns.get(pattern);
  if (!compiled) {
    const cost = estimateCompileCost(pattern);
    budget.charge(cost);
    compiled = sharedPatterns.get(pattern) ?? RE2JS.compile(pattern);
    budget.patterns.set(pattern, compiled);
    if (cost <= MAX_SHARED_PATTERN_COST) sharedPatterns.set(pattern, compiled);
  }
  budget.charge(20 + text.length * (4 + compiled.programSize()) / 16);
  return compiled.matcher(text).find();
}

/** RE2 expands counted repetitions, up to a nested count of 1,000, and lists the members of Unicode classes. */
function estimateCompileCost(pattern: string): number {
  let size = pattern.length;
  let copies = 1;
  for (const { 1: min, 2: max, index } of pattern.matchAll(/\{(\d{1,4})(?:,(\d{0,4}))?\}/g)) {
    const count = Math.max(1, Number(max || min));
    // An empty \Q\E can stand between a group and its count.
    if (pattern[index - 1] === ")" || pattern[index - 1] === "E") copies *= count;
    size += count;
  }
  const classes = pattern.match(/\\p/gi)?.length ?? 0;
  const foldsUnicode = /\(\?[imsU-]{0,8}i/.test(pattern) && /\\x\{|[^\0-\x7f]/.test(pattern);
  const foldedRanges = foldsUnicode ? pattern.match(/-(\\x\{|[^\0-\x7f])/g)?.length ?? 0 : 0;
  return 200 + (size * 20 + classes * 5000) * Math.min(copies, 1000) + foldedRanges * 200_000;
}

function isComposite(value: unknown): value is object {
  return typeof value === "object" && value !== null;
}
