/** The `releases/mutations` subresource, which patches rendered objects without changing the source. @module */
import { equalJson, isObject, type JsonObject, type JsonValue, stringifyJson } from "../../../shared/base/json/mod.ts";
import { objectItems } from "../../../shared/base/json_fields/mod.ts";
import { failure } from "../../../shared/kube/client/mod.ts";
import { rfc3339 } from "../../../shared/base/runtime/mod.ts";
import type { ActionHandler, FieldError } from "../../generic/mod.ts";
import { FieldReader, readActionBody } from "./body.ts";
import { ensureSpec, requestSync, setChangeReason } from "./requested_at.ts";

const MAX_MUTATIONS = 100;
const MAX_OPERATIONS = 100;
const OPERATIONS = ["add", "remove", "replace", "move", "copy", "test"] as const;

/**
 * PUT `{mutations: [{name, target, PATCH, updateOnly?, reason?, expiresAt?}], keepOthers?}` replaces the list. With `keepOthers`, it
 * replaces only the mutations of the same name, and appends the requested ones. Unchanged mutations keep their user and
 * time. DELETE removes all mutations, or only the one given in `?name=`. Both record `?reason=` in the history.
 */
export const mutations: ActionHandler = {
  methods: ["PUT", "DELETE"],
  run(ctx) {
    if (ctx.method === "DELETE") {
      const name = ctx.query.get("name");
      return ctx.modify((release) => {
        const spec = ensureSpec(release);
        if (name === null) delete spec["mutations"];
        else spec["mutations"] = removeMutation(objectItems(spec["mutations"]), name, ctx.name);
        requestSync(release, ctx.now);
        setChangeReason(release, ctx.query.get("reason"));
      });
    }
    const { requested, keepOthers } = readActionBody(ctx, (fields) => ({
      requested: readMutations(fields, ctx.now),
      keepOthers: fields.boolean("keepOthers"),
    }));
    return ctx.modify((release) => {
      const spec = ensureSpec(release);
      const before = objectItems(spec["mutations"]);
      const others = before.filter((old) => keepOthers && !requested.some(({ name }) => name === old["name"]));
      const updated = requested.map((mutation) => {
        const unchanged = before.find((old) =>
          equalJson({ ...old, by: null, at: null }, { ...mutation, by: null, at: null })
        );
        return unchanged ?? { ...mutation, by: ctx.user.name, at: rfc3339(ctx.now) };
      });
      spec["mutations"] = [...others, ...updated];
      requestSync(release, ctx.now);
      setChangeReason(release, ctx.query.get("reason"));
    });
  },
};

function removeMutation(list: JsonObject[], name: string, release: string): JsonObject[] {
  const rest = list.filter((mutation) => mutation["name"] !== name);
  if (rest.length < list.length) return rest;
  throw failure(404, "NotFound", `The Release "${release}" has no mutation "${name}"`, { name });
}

function readMutations(fields: FieldReader, now: number): JsonObject[] {
  const seen = new Set<string>();
  const result: JsonObject[] = [];
  for (const [i, item] of (fields.list("mutations", { required: true, max: MAX_MUTATIONS }) ?? []).entries()) {
    const path = `mutations[${i}]`;
    if (!isObject(item)) {
      fields.fail(path, "FieldValueTypeInvalid", "Invalid value: must be an object");
      continue;
    }
    const mutation = readMutation(new FieldReader(item, fields.errors, path), now);
    const name = mutation["name"];
    if (typeof name === "string" && seen.has(name)) {
      fields.fail(`${path}.name`, "FieldValueDuplicate", `Duplicate value: ${JSON.stringify(name)}`);
    } else if (typeof name === "string") seen.add(name);
    result.push(mutation);
  }
  return result;
}

function readMutation(fields: FieldReader, now: number): JsonObject {
  const mutation: JsonObject = {};
  const put = (name: string, value: JsonValue | undefined) => {
    if (value !== undefined) mutation[name] = value;
  };
  put("name", fields.text("name", { required: true, max: 63 }));
  const target = fields.record("target", { required: true });
  if (target) put("target", readTarget(new FieldReader(target, fields.errors, fields.fieldPath("target"))));
  fields.oneOf("jsonPatch", "mergePatch", "strategicMergePatch");
  const patch = fields.list("jsonPatch", { max: MAX_OPERATIONS });
  patch?.forEach((operation, i) => checkOperation(operation, `${fields.fieldPath("jsonPatch")}[${i}]`, fields.errors));
  put("jsonPatch", patch);
  put("mergePatch", fields.record("mergePatch"));
  put("strategicMergePatch", fields.record("strategicMergePatch"));
  put("updateOnly", fields.boolean("updateOnly"));
  put("reason", fields.text("reason"));
  put("expiresAt", fields.futureTime("expiresAt", now));
  // The server sets `by` and `at`. They are accepted and ignored so that clients can send back a mutation they read.
  fields.raw("by");
  fields.raw("at");
  fields.rejectUnknown();
  return mutation;
}

function readTarget(fields: FieldReader): JsonObject {
  const target: JsonObject = {};
  const group = fields.raw("group");
  if (group !== undefined && typeof group !== "string") fields.text("group");
  // Apply the schema default here so that an unchanged mutation equals its stored form.
  target["group"] = typeof group === "string" ? group : "";
  for (const name of ["kind", "namespace", "name"]) {
    const value = fields.text(name, { required: name === "kind", max: 253 });
    if (value !== undefined) target[name] = value;
  }
  fields.rejectUnknown();
  return target;
}

function checkOperation(operation: JsonValue, path: string, errors: FieldError[]): void {
  if (!isObject(operation)) {
    errors.push({ field: path, type: "FieldValueTypeInvalid", message: "Invalid value: must be an object" });
    return;
  }
  const fields = new FieldReader(operation, errors, path);
  const op = fields.enum("op", OPERATIONS);
  checkPointer(fields, "path", true);
  checkPointer(fields, "from", op === "move" || op === "copy");
  const needsValue = op === "add" || op === "replace" || op === "test";
  fields.raw("value");
  if (needsValue && !Object.hasOwn(operation, "value")) fields.fail("value", "FieldValueRequired", "Required value");
  fields.rejectUnknown();
}

/** Formats a value for an error message: a truncated string, or only the type of other values. */
function formatValue(value: JsonValue): string {
  return stringifyJson(typeof value === "string" ? value.slice(0, 200) : value === null ? null : typeof value);
}

/** Checks that a field is an RFC 6901 JSON pointer. */
function checkPointer(fields: FieldReader, name: string, required: boolean): void {
  const value = fields.raw(name, required);
  if (value === undefined) return;
  if (typeof value !== "string" || !/^(\/([^~]|~[01])*)?$/s.test(value)) {
    fields.fail(
      name,
      "FieldValueInvalid",
      `Invalid value: ${formatValue(value)}: must be a JSON pointer such as /spec/replicas`,
    );
  }
}
