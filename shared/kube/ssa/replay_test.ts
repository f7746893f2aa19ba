import assert from "node:assert/strict";
import { committedRecordings } from "../../../tests/ssa_replay/recordings.ts";
import { parseExactJson } from "./path_element.ts";
import { readSequence, replay } from "../../../tests/support/ssa/replay_harness.ts";

/** The recorded sequences in which Convoy intentionally differs from kube-apiserver, keyed by file number. */
const INTENTIONAL_DIFFERENCES: Record<string, string> = {
  "001": "64-bit integers in set item paths remain exact",
  "022": "the live entries are retained if the client sends an entry with an unknown version",
  "278": "only the entry at a removed version is dropped",
  "313": "the live entries are retained if the client sends an entry with an unknown version",
};

Deno.test({
  name: "the library reproduces the recorded kube-apiserver responses",
  async fn() {
    const { sequences: files, read } = await committedRecordings();
    let checked = 0;
    let skipped = 0;
    const differences: string[] = [];
    const intentional = new Set<string>();
    for (const file of files) {
      const sequence = readSequence(read(file));
      const result = replay(sequence, parseExactJson(read(sequence.schemaRef)));
      checked += result.checked;
      skipped += result.skipped;
      if (INTENTIONAL_DIFFERENCES[file.slice(0, 3)] && result.differences.length > 0) intentional.add(file.slice(0, 3));
      else differences.push(...result.differences.map((d) => `${file} ${d}`));
    }
    console.log(
      `${files.length} sequences, ${checked} steps compared, ${skipped} steps skipped, ${differences.length} differences, ${intentional.size} sequences with intentional differences`,
    );
    assert.deepEqual(differences, []);
    assert.deepEqual([...intentional].sort(), Object.keys(INTENTIONAL_DIFFERENCES).sort());
  },
});
