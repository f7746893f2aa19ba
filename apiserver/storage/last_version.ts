/** The version of the API server that last started on a store. A backup includes it. @module */
import { compareVersions, parseVersion } from "../../shared/base/semver/mod.ts";
import { VERSION } from "../../shared/base/version/mod.ts";
import { type Storage, StorageConflict } from "./contract.ts";
import { VERSION_KEY } from "./reserved_keys.ts";

/** Returns the version in the value of {@link VERSION_KEY}, if it is later than the running one. */
export function readLaterVersion(value: string | undefined): string | undefined {
  const { version = "" } = JSON.parse(value ?? "{}") as { version?: string };
  const parsed = parseVersion(version);
  return parsed && compareVersions(parsed, parseVersion(VERSION)!) > 0 ? version : undefined;
}

export async function recordVersion(storage: Storage): Promise<void> {
  const value = JSON.stringify({ metadata: { name: "last" }, version: VERSION });
  const stored = await storage.get(VERSION_KEY);
  if (stored?.value === value) return;
  try {
    await (stored ? storage.update(VERSION_KEY, value, stored.revision) : storage.create(VERSION_KEY, value));
  } catch (error) {
    // Another replica is starting too.
    if (!(error instanceof StorageConflict)) throw error;
  }
}
