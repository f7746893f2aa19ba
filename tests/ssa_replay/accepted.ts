/**
 * Recognizes the intentional differences from kube-apiserver. A rule matches on the recorded and actual responses,
 * never on the name of a sequence. `expected_differences.json` gives the reason for each rule.
 * @module
 */
import { isObject, type JsonObject, type JsonValue, stringifyJson } from "../../shared/base/json/mod.ts";
import list from "./expected_differences.json" with { type: "json" };
import type { Difference, Expectation, Outcome, Sequence, Step } from "./types.ts";

/** A difference together with the step that produced it. */
export interface DifferenceContext {
  difference: Difference;
  step: Step;
  expected: Expectation;
  outcome: Outcome;
  sequence: Sequence;
}

interface ExpectedDifferences {
  /** The accepted differences that are implemented in `RULES`. */
  rules: { id: string; reason: string }[];
  /** The accepted differences of individual built-in kinds. `path` is a regular expression. */
  builtin: { id: string; kind: string; op: string; path: string; reason: string }[];
}

const EXPECTED = list as ExpectedDifferences;

/** Returns the ID of the rule that accepts a difference, if any. */
export function findAcceptingRule(context: DifferenceContext): string | undefined {
  for (const { id } of EXPECTED.rules) if (RULES[id]?.(context)) return id;
  const { difference, step, sequence } = context;
  if (!sequence.schemaRef.includes("builtin-")) return undefined;
  return EXPECTED.builtin.find((b) =>
    b.kind === sequence.kind.kind && b.op === step.op && new RegExp(b.path).test(difference.path)
  )?.id;
}

/** Returns the IDs of the implemented rules, which a test compares with `expected_differences.json`. */
export function ruleIds(): string[] {
  return Object.keys(RULES);
}

/** The rule for 64-bit integers in field paths, which kube-apiserver rounds and Convoy does not. */
export const EXACT_NUMBERS = "numbers-in-owned-paths-stay-exact";

const TYPED = /^failed to create (typed (patch|live) object|manager for existing fields) ?[(:]/;

const RULES: Record<string, (context: DifferenceContext) => boolean> = {
  "typed-error-is-400"({ expected, outcome }) {
    if (expected.code !== 500 || outcome.code !== 400 || getReason(outcome) !== "BadRequest") return false;
    const want = getMessage(expected.status);
    const got = getMessage(outcome.body);
    if (!TYPED.test(want) || !isUnchanged(outcome) || getCauses(outcome.body).length === 0) return false;
    if (expected.messageVaries) return TYPED.test(got);
    // Convoy reports all errors, whereas kube-apiserver stops at the first error in a struct or list.
    const [, prefix, error] = /^(.*?(?:\): | to smd typed: ))(.*)$/s.exec(want) ?? [];
    return got === want || (prefix !== undefined && got.startsWith(prefix) &&
      error!.split("\n").every((line) => got.includes(line.trim())));
  },

  "emptied-container-stays"({ expected, outcome, step }) {
    if (step.op !== "apply" || expected.code !== 422 || outcome.code !== 200) return false;
    const causes = getCauses(expected.status);
    return causes.length > 0 &&
      causes.every((c) => /must be of type (object|array): "null"$/.test(String(c.message))) &&
      causes.every((c) => isEmptied(valueAt(outcome.body, String(c.field))));
  },

  "emptied-parent-stays"({ expected, outcome, step }) {
    // kube-apiserver rejects the emptied map as null. Convoy retains it and reports its missing required fields.
    if (step.op !== "apply" || expected.code !== 422 || outcome.code !== 422) return false;
    const causes = getCauses(expected.status);
    const actual = getCauses(outcome.body);
    return causes.length > 0 &&
      causes.every((c) => /must be of type (object|array): "null"$/.test(String(c.message))) &&
      actual.length > 0 &&
      actual.every((c) =>
        c.reason === "FieldValueRequired" && causes.some((u) => String(c.field).startsWith(`${String(u.field)}.`))
      );
  },

  "bad-version-is-400"({ expected, outcome }) {
    return expected.code === 500 && outcome.code === 400 && getReason(outcome) === "BadRequest" &&
      /^(strconv\.ParseUint: parsing .*|resourceVersion should not be set on objects to be created)$/s.test(
        getMessage(expected.status),
      ) && getMessage(expected.status) === getMessage(outcome.body) && isUnchanged(outcome);
  },

  "no-storage-key-in-answers"({ difference, expected, outcome }) {
    const want = getMessage(expected.status);
    const got = getMessage(outcome.body);
    return difference.path === "status.message" && expected.code === 409 && outcome.code === 409 &&
      /StorageError: .*Key: \/registry\//.test(want) && !got.includes("/registry") &&
      got.includes("Precondition failed: UID in precondition: ");
  },

  "unknown-version-is-dropped"({ expected, outcome }) {
    return expected.code === 500 && outcome.code === 200 &&
      /^request to convert CR to an invalid group\/version: /.test(getMessage(expected.status));
  },

  "tracking-failure-keeps-owners"({ difference, expected, outcome, step }) {
    const managed = (o: JsonValue | undefined) => valueAt(o, "metadata.managedFields");
    const tracked = step.op !== "apply" && expected.code === outcome.code && managed(expected.object) === undefined &&
      managed(outcome.body) !== undefined && outcome.before !== undefined && managed(outcome.before) !== undefined;
    if (!tracked) return false;
    return difference.path === "object.metadata.managedFields" || difference.path === "timesMoved" ||
      (difference.path === "warnings" && outcome.warnings.some((w) => w.includes("metadata.managedFields was left")));
  },

  [EXACT_NUMBERS]({ difference, sequence, outcome }) {
    if (!/\.fieldsV1$/.test(difference.path) || sequence.schemaRef.includes("builtin-") || outcome.code >= 300) {
      return false;
    }
    return stringifyJson(roundKeys(difference.expected)) === stringifyJson(roundKeys(difference.got));
  },

  "store-has-its-own-limit"({ expected, outcome }) {
    // The size limit and its error message depend on the storage backend.
    const tooLarge = /^(etcdserver: request is too large|rpc error: code = ResourceExhausted .*)$/;
    return expected.code === 500 && outcome.code === 500 && tooLarge.test(getMessage(expected.status)) &&
      tooLarge.test(getMessage(outcome.body)) && isUnchanged(outcome);
  },
};

function isUnchanged({ before, after }: Outcome): boolean {
  return stringifyJson(before ?? null) === stringifyJson(after ?? null);
}

function getMessage(status: JsonValue | undefined): string {
  return isObject(status) && typeof status.message === "string" ? status.message : "";
}

function getReason({ body }: Outcome): string {
  return isObject(body) && typeof body.reason === "string" ? body.reason : "";
}

function getCauses(status: JsonValue | undefined): JsonObject[] {
  const details = isObject(status) ? status.details : undefined;
  return isObject(details) && Array.isArray(details.causes) ? details.causes.filter(isObject) : [];
}

function valueAt(value: JsonValue | undefined, path: string): JsonValue | undefined {
  for (const key of path.split(".")) {
    if (!isObject(value)) return undefined;
    value = value[key];
  }
  return value;
}

/** Reports whether a value could be the result of pruning: an empty list, or a map (which may contain defaults). */
function isEmptied(value: JsonValue | undefined): boolean {
  return Array.isArray(value) ? value.length === 0 : isObject(value);
}

/** Rounds the integers in fieldsV1 keys to float64, as kube-apiserver does when it reads them. */
function roundKeys(value: JsonValue | undefined): JsonValue {
  if (!isObject(value)) return value ?? null;
  const out: JsonObject = {};
  for (const key of Object.keys(value).sort()) {
    const text = /^[vk]:/.test(key) ? key.replace(/-?\d{16,}/g, (n) => String(Number(n))) : key;
    out[text] = roundKeys(value[key]);
  }
  const keys = Object.keys(out).sort();
  return Object.fromEntries(keys.map((k) => [k, out[k]!]));
}
