/** Runs a command's action on each selected object and reports the results. @module */
import type { Clock } from "../../shared/base/runtime/mod.ts";
import type { KubeObject } from "../../shared/kube/client/mod.ts";
import type { ApiConnection } from "./connect.ts";
import { formatError } from "./format_error.ts";
import { ExitCodeError, serialize } from "./output.ts";
import { isSingleName, type Selection, selectTargets, type Target } from "./targets.ts";

export interface TargetAction<T extends KubeObject> {
  format: "name" | "json" | "yaml";
  io: { print(text: string): void; printError(text: string): void };
  /** Runs before the first request, and throws to cancel all of them. */
  confirm?(targets: Target[]): Promise<void>;
  request(target: Target): Promise<T>;
  /** Waits for the effect of a request. All waits share one time limit, which runs from `startedAt`. */
  wait?: ((requested: T, context: WaitContext) => Promise<T>) | undefined;
  /** Returns the output for the format `name`. `title` is like `release "web"`. */
  describe(result: T, title: string): string;
}

export interface WaitContext {
  clock: Clock;
  /** A time from `clock.monotonic()`. */
  startedAt: number;
  /** Prints to standard error. If several objects are selected, it names the object. */
  report(text: string): void;
}

/**
 * Sends all requests before it waits for any. One object's failure does not stop the others. JSON and YAML output is
 * the object for a single name, and otherwise a List of the objects that succeeded.
 *
 * @throws the failure of a single name, or ExitCodeError after printing those of several objects
 */
export async function runTargetAction<T extends KubeObject>(
  api: ApiConnection,
  selection: Selection,
  action: TargetAction<T>,
): Promise<void> {
  const { format, io } = action;
  const isSingle = isSingleName(selection);
  const targets = await selectTargets(api, selection);
  await action.confirm?.(targets);
  const items: T[] = [];
  const pending = new Map<string, T>();
  const succeed = (title: string, result: T) => {
    items.push(result);
    if (format === "name") io.print(action.describe(result, title));
  };
  const fail = (title: string, error: unknown) => {
    if (isSingle) throw error;
    io.printError(`error: ${title}: ${formatError(error)}`);
  };
  for (const target of targets) {
    const title = formatTargetTitle(target, selection);
    await action.request(target).then(
      (result) => action.wait ? void pending.set(title, result) : succeed(title, result),
      (error) => fail(title, error),
    );
  }
  const startedAt = api.clock.monotonic();
  for (const [title, requested] of pending) {
    const report = (text: string) => io.printError(isSingle ? text : `${title}: ${text}`);
    await action.wait!(requested, { clock: api.clock, startedAt, report }).then(
      (result) => succeed(title, result),
      (error) => fail(title, error),
    );
  }
  if (format !== "name") io.print(serialize(isSingle ? items[0] : { apiVersion: "v1", kind: "List", items }, format));
  if (items.length === targets.length) return;
  throw new ExitCodeError(1, `${targets.length - items.length} of ${targets.length} selected objects failed`);
}

export function formatTargetTitle({ resource, namespace, name }: Target, { allNamespaces }: Selection): string {
  return `${resource.kind.toLowerCase()} "${allNamespaces ? `${namespace}/` : ""}${name}"`;
}
