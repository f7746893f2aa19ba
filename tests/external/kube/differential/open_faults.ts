/** Matches differences against the known Convoy bugs in open_faults.json. A match ends the sequence. @module */
import type { ReplyPair } from "./allowed.ts";

/** A known, unfixed bug that makes Convoy differ from kube-apiserver. */
export interface KnownBug {
  id: string;
  /** Description of the error in Convoy's response. */
  fault: string;
  /** Regular expression that matches the first line of the difference. */
  line: string;
}

/** Reads the known bugs from open_faults.json. */
export function readKnownBugs(): KnownBug[] {
  return JSON.parse(Deno.readTextFileSync(new URL("open_faults.json", import.meta.url)));
}

/** Returns the ID of the known bug that explains a difference, if any. */
export function findKnownBug(knownBugs: readonly KnownBug[], pair: ReplyPair): string | undefined {
  const first = pair.lines[0];
  return first === undefined ? undefined : knownBugs.find((f) => new RegExp(f.line, "s").test(first))?.id;
}
