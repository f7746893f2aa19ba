/** Reads what `deno compile` stored in an executable. The format is that of Deno's cli/standalone/binary.rs. @module */
import assert from "node:assert/strict";
import type { Buffer } from "node:buffer";
import { readFileSync } from "node:fs";

const MAGIC = "d3n0l4nd";

interface Entry {
  Dir?: { n: string; e: Entry[] };
  File?: { n: string; o: [offset: number, length: number] };
}

export interface Embedded {
  settings: Record<string, unknown>;
  files: Map<string, Buffer>;
  /** The sections that list npm packages, specifiers and remote modules. Empty ones consist of zeros. */
  modules: string;
}

export function readEmbedded(executable: string): Embedded {
  const bytes = readFileSync(executable);
  let position = bytes.lastIndexOf(MAGIC, bytes.indexOf('{"argv":[')) + MAGIC.length;
  const readSection = (): Buffer => {
    const start = position + 8;
    position = start + Number(bytes.readBigUInt64LE(position));
    return bytes.subarray(start, position);
  };
  const settings = JSON.parse(readSection().toString());
  const rest = bytes.toString("latin1", position, position + 2 ** 20);
  const modules = rest.slice(0, rest.search(/\[\{"(Dir|File)":/) - 8);
  position += modules.length;
  const entries: Entry[] = JSON.parse(readSection().toString());
  const data = readSection();
  assert.equal(bytes.toString("latin1", position, position + MAGIC.length), MAGIC, "the end of the embedded data");
  const list = ({ Dir, File }: Entry, folder: string): [string, Buffer][] =>
    Dir
      ? Dir.e.flatMap((entry) => list(entry, `${folder}${Dir.n}/`))
      : [[folder + File!.n, data.subarray(File!.o[0], File!.o[0] + File!.o[1])]];
  return { settings, modules, files: new Map(entries.flatMap((entry) => list(entry, ""))) };
}
