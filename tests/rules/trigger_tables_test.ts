/** Keeps the trigger tables of docs/development/status-ownership.md in agreement with the code. */
import assert from "node:assert/strict";
import { TRIGGERS } from "../../controllers/release/triggers/mod.ts";
import { walkSource } from "./source_files.ts";

const PAGE = await Deno.readTextFile(new URL("../../docs/development/status-ownership.md", import.meta.url));
const SECTION = PAGE.slice(PAGE.indexOf("## Reconcile triggers"));
const NAMED_FILES = new Set(
  SECTION.match(/(?<=`)(controllers|observer|shared\/(hub|release|releaseset))\/[\w/]+\.ts(?=`)/g),
);
const TRIGGER_FOLDER = "controllers/release/triggers/";

/** Subscribes to an informer, to Grants, to connections, to heartbeats or to a shard. */
const SUBSCRIPTION = /\.addHandler\(|\bwatch(Grants|Access)\(|\b(targets|heartbeats|shard)\??\.onChange\(/;
/** Returns a cache poll from a reconcile. */
const POLL = /(?<!\$)[{,]\s*when\s*[:,}]/;

async function findFiles(pattern: RegExp): Promise<string[]> {
  const loops = (await walkSource()).filter(({ path }) =>
    /^(controllers|observer|shared\/(hub|release|releaseset))\//.test(path)
  );
  return loops.filter(({ text }) => pattern.test(text.replaceAll(/^\s*(\/?\*|\/\/).*$/gm, ""))).map(({ path }) => path);
}

Deno.test("the Release controller has one trigger for each row of its table", () => {
  const table = SECTION.split("### ").find((part) => part.startsWith("Release controller"))!;
  assert.deepEqual(table.match(/(?<=^\| `)\w+(?=`)/gm), Object.keys(TRIGGERS));
});

Deno.test("every row of the trigger tables is complete, so each trigger has a reason", () => {
  const rows = SECTION.split("\n").filter((line) => line.startsWith("| "));
  assert.ok(rows.length > Object.keys(TRIGGERS).length);
  assert.deepEqual(rows.filter((row) => /\|\s*\|/.test(row)), []);
});

Deno.test("every other file that subscribes to changes is on the page, and every file on the page exists", async () => {
  const subscribers = (await findFiles(SUBSCRIPTION)).filter((path) => !path.startsWith(TRIGGER_FOLDER));
  assert.ok(subscribers.length > 0);
  assert.deepEqual(
    subscribers.filter((path) => !NAMED_FILES.has(path)),
    [],
    "add these to docs/development/status-ownership.md",
  );
  assert.deepEqual([...NAMED_FILES.difference(new Set(await findFiles(/^/)))], []);
});

Deno.test("only the observer polls a cache for another loop's status write", async () => {
  assert.deepEqual(await findFiles(POLL), ["observer/live/reconcile.ts"]);
});
