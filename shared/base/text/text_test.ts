import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { decodeText, readFileStart, readTextFile, readTextFileSync } from "./mod.ts";

const TEXT = "a: 1\nb: Grüße\n";
const utf16 = (text: string) => Buffer.from(text, "utf16le");

Deno.test("decodeText reads UTF-8 and UTF-16, and removes the byte order mark", () => {
  const marked = `\ufeff${TEXT}`;
  for (const data of [Buffer.from(TEXT), Buffer.from(marked), utf16(marked), utf16(marked).swap16()]) {
    assert.equal(decodeText(data, "f"), TEXT);
  }
  assert.equal(decodeText(new Uint8Array(), "f"), "");
});

Deno.test("decodeText names the file, the likely encoding and the fix", () => {
  const cases: [Uint8Array, RegExp][] = [
    [Buffer.from(TEXT, "latin1"), /^f:2: .*Windows-1252.*save it as UTF-8$/],
    [utf16("a: 1"), /^f: .*UTF-16 without a byte order mark; save it as UTF-8$/],
    [utf16("a: 1").swap16(), /UTF-16 without a byte order mark/],
    [utf16("\ufeffa: 1").subarray(0, -1), /starts as UTF-16, but is truncated/],
    [Buffer.concat([Buffer.from("a: 1\n"), utf16("\ufeffb: 2")]), /^f:2: .*partly UTF-16/],
    [Uint8Array.fromHex("fffe000061000000"), /UTF-32/],
    [Uint8Array.fromHex("1f8b0800"), /compressed/],
  ];
  for (const [data, message] of cases) assert.throws(() => decodeText(data, "f"), { name: "TextError", message });
});

Deno.test("files are decoded, and are read only up to the limit", async () => {
  const path = await Deno.makeTempFile();
  try {
    await Deno.writeFile(path, utf16(`\ufeff${TEXT}`));
    assert.deepEqual([await readTextFile(path), readTextFileSync(path)], [TEXT, TEXT]);
    await Deno.truncate(path, 2 ** 21);
    await assert.rejects(readTextFile(path, 2 ** 20), /exceeds the limit of 1 MiB/);
    assert.throws(() => readTextFileSync(path, 2 ** 20), /exceeds the limit of 1 MiB/);
  } finally {
    await Deno.remove(path);
  }
  await assert.rejects(readTextFile(path), Deno.errors.NotFound);
});

Deno.test("a search of a huge file reads only its start", async () => {
  const path = await Deno.makeTempFile();
  using _ = { [Symbol.dispose]: () => Deno.removeSync(path) };
  await Deno.writeTextFile(path, TEXT);
  assert.equal(readFileStart(path).toString(), TEXT);
  await Deno.truncate(path, 650 * 2 ** 20);
  assert.equal(readFileStart(path).length, 64 * 2 ** 20);
});
