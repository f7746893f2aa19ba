import type { Clock } from "../../shared/base/runtime/mod.ts";
import { type ApiConnection, type ConnectOptions, withConnection } from "../common/connect.ts";

/** An API connection that retains the warnings of its last response, which report stale results. */
export interface WarnedConnection extends ApiConnection {
  getWarnings(): readonly string[];
}

export function withWarnedConnection<T>(
  options: ConnectOptions,
  clock: Clock,
  action: (api: WarnedConnection) => Promise<T>,
): Promise<T> {
  let warnings: string[] = [];
  const onWarnings = (latest: string[]): void => void (warnings = latest);
  return withConnection({ ...options, onWarnings }, clock, (api) => action({ ...api, getWarnings: () => warnings }));
}
