/** Keeps the trigger tables of docs/development/status-ownership.md in agreement with the code. */
import assert from "node:assert/strict";
import { TRIGGERS } from "../../controllers/release/triggers/mod.ts";
import { CONDITION_TYPES } from "../../shared/api/state/mod.ts";
import { CONTROLLER_CONDITIONS } from "../../shared/status/release/release_controller.ts";
import { walkSource } from "./source_files.ts";

const PAGE = await Deno.readTextFile(new URL("../../docs/development/status-ownership.md", import.meta.url));
const SECTION = PAGE.slice(PAGE.indexOf("## Reconcile triggers"), PAGE.indexOf("## Departures"));
const DEPARTURES = PAGE.slice(PAGE.indexOf("## Departures"));
const NAMED_FILES = new Set(
  SECTION.match(/(?<=`)(controllers|observer|shared\/(hub|release|releaseset))\/[\w/]+\.ts(?=`)/g),
);
const TRIGGER_FOLDER = "controllers/release/triggers/";

/** Subscribes to an informer, to Grants, to connections, to heartbeats or to a shard. */
const SUBSCRIPTION = /\.addHandler\(|\bwatch(Grants|Access)\(|\b(targets|heartbeats|shard)\??\.onChange\(/;
/** Returns a cache poll from a reconcile. */
const POLL = /\bnew CachePoller\(/;

async function findFiles(pattern: RegExp): Promise<string[]> {
  const loops = (await walkSource()).filter(({ path }) =>
    /^(controllers|observer|shared\/(hub|release|releaseset))\//.test(path)
  );
  return loops.filter(({ text }) => pattern.test(text.replaceAll(/^\s*(\/?\*|\/\/).*$/gm, ""))).map(({ path }) => path);
}

Deno.test("the Release controller has exactly the triggers of its table", () => {
  const table = SECTION.split("### ").find((part) => part.startsWith("Release controller"))!;
  assert.deepEqual([...new Set(table.match(/(?<=^\| `)\w+(?=`)/gm))], Object.keys(TRIGGERS));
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
  assert.deepEqual(await findFiles(POLL), ["observer/live/schedule.ts"]);
});

/** What each trigger reacts to. The last group reads no status. */
const SPECIFIED = ["release", "inventory"];
const DEPARTING = ["dependency", "set", "staleness", "source", "reference", "cluster"];
const WITHOUT_STATUS = ["restore", "connection", "access", "setPreview"];

Deno.test("the Release controller has no further handler, and each departure has a reason", async () => {
  assert.deepEqual(Object.keys(TRIGGERS).sort(), [...SPECIFIED, ...DEPARTING, ...WITHOUT_STATUS].sort());
  assert.deepEqual(DEPARTURES.match(/(?<=^\| The handler `)\w+(?=`.*\| \S.* \|$)/gm), DEPARTING);
  const counts = (await walkSource()).filter(({ path }) => path.startsWith(TRIGGER_FOLDER))
    .map(({ text }) => text.match(new RegExp(SUBSCRIPTION, "g"))?.length ?? 0);
  // `set` and `reference` subscribe in their libraries. Every other trigger subscribes once.
  assert.equal(counts.reduce((sum, count) => sum + count), Object.keys(TRIGGERS).length - 2);
});

Deno.test("a Release has no further condition", () => {
  assert.deepEqual(CONTROLLER_CONDITIONS, ["Applied", "RolloutSucceeded", "LifecycleSucceeded", "Delayed"]);
  assert.deepEqual(CONDITION_TYPES.filter((type) => !CONTROLLER_CONDITIONS.includes(type)), ["InSync", "Healthy"]);
  assert.deepEqual(DEPARTURES.match(/(?<=^\| The condition `)\w+/gm), CONTROLLER_CONDITIONS.slice(3));
});
