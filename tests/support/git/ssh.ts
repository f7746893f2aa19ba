/** Decides whether the tests that ask the real ssh for its settings can run. @module */
import { spawnSync } from "node:child_process";

/** ssh refuses to start for a user without an entry in `/etc/passwd`. With `-G`, it connects to nothing. */
export function canRunSsh(): boolean {
  return spawnSync("ssh", ["-G", "-F", "/dev/null", "host.invalid"]).status === 0;
}
