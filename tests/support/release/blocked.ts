/** Assertions on the results of reconcile steps. @module */
import assert from "node:assert/strict";
import { Blocked } from "../../../shared/release/common/mod.ts";

/** Asserts that the step was blocked with this reason and message. */
export function assertBlocked(result: unknown, reason: string, message: RegExp): Blocked {
  assert.ok(result instanceof Blocked);
  assert.equal(result.reason, reason);
  assert.match(result.message, message);
  return result;
}

/** Returns the result of a step that must not be blocked. */
export function unblocked<T>(result: T | Blocked): T {
  if (result instanceof Blocked) assert.fail(`${result.reason}: ${result.message}`);
  return result;
}
