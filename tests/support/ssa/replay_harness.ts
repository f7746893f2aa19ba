/**
 * Replays a recorded sequence against the Server-Side Apply library without an API server. The harness does its own
 * patching, defaulting and pruning of unknown fields.
 * @module
 */
import { applyPatch as jsonPatch } from "rfc6902";
import { parseYaml } from "../../../shared/base/yaml/mod.ts";
import {
  applyPatch,
  compileSchema,
  ConflictError,
  finishWrite,
  type KindInfo,
  managerFromUserAgent,
  type Obj,
  type OpenApiSchema,
  resetFields,
  TypedError,
  updateManagedFields,
  type Value,
} from "../../../shared/kube/ssa/mod.ts";
import { updateScale } from "./scale.ts";
import { validateManagedFields } from "../../../apiserver/generic/validation/object_meta.ts";
import { parseExactJson } from "../../../shared/kube/ssa/path_element.ts";
import { mergePatch, pruneObject, setDefaults } from "./replay_shape.ts";
import { copyValue, equalValue, getKey, isObj, putKey } from "../../../shared/kube/ssa/value.ts";

export interface Step {
  op: string;
  clock: number;
  manager?: string;
  userAgent?: string;
  subresource?: string;
  contentType?: string;
  force?: boolean;
  version?: string;
  query?: Record<string, string>;
  rawQuery?: string;
  url?: string;
  name?: string;
  impersonate?: string;
  body?: Value;
  versions?: Record<string, OpenApiSchema>;
  served?: string[];
  unserved?: string[];
  expect?: Expected;
}

interface Expected {
  code: number;
  object?: Obj;
  status?: Obj;
  stored?: Obj;
  exists?: boolean;
  resourceVersionMoved: boolean;
  timesMoved: string[];
}

export interface Sequence {
  title: string;
  kind: { group: string; version: string; kind: string };
  schemaRef: string;
  statusSubresource?: boolean;
  servedVersions?: string[];
  steps: Step[];
}

export interface ReplayResult {
  /** The number of steps whose result was compared with the recording. */
  checked: number;
  /** The number of steps skipped because they test validation, HTTP handling or authorization. */
  skipped: number;
  differences: string[];
}

/** Reads a recorded sequence with exact integers. */
export function readSequence(text: string): Sequence {
  return parseExactJson(text) as unknown as Sequence;
}

const SERVER_SET = ["creationTimestamp", "generation", "resourceVersion", "uid", "selfLink"];

/** Replays one sequence. `schema` is the parsed content of its `schemaRef` file. */
export function replay(sequence: Sequence, schema: Value): ReplayResult {
  return new Replay(sequence, schema).run();
}

class Replay {
  private readonly result: ReplayResult = { checked: 0, skipped: 0, differences: [] };
  private readonly builtin: boolean;
  private kind: KindInfo;
  private live: Obj | undefined;

  constructor(private readonly sequence: Sequence, schema: Value) {
    this.builtin = sequence.schemaRef.includes("builtin-");
    this.kind = this.builtin ? this.builtinKind(schema as Obj) : this.customKind(schema as OpenApiSchema);
  }

  private apiVersion(version: string): string {
    const group = this.sequence.kind.group;
    return group === "" ? version : `${group}/${version}`;
  }

  private builtinKind(schema: Obj): KindInfo {
    const schemas = schema.schemas as Record<string, OpenApiSchema>;
    const root = schema.root as string | OpenApiSchema;
    const node = compileSchema(typeof root === "string" ? schemas[root] ?? { $ref: root } : root, schemas);
    return {
      schemas: new Map([[this.apiVersion(this.sequence.kind.version), node]]),
      flavor: "builtin",
      statusSubresource: this.sequence.kind.kind === "Deployment" || this.sequence.kind.kind === "Service",
      ...(this.sequence.kind.kind === "Deployment" ? { statusResetFields: [["spec"], ["metadata", "labels"]] } : {}),
    };
  }

  private customKind(schema: OpenApiSchema, versions = this.sequence.servedVersions ?? ["v1"]): KindInfo {
    const node = compileSchema(schema);
    return {
      schemas: new Map(versions.map((v) => [this.apiVersion(v), node])),
      flavor: "custom",
      statusSubresource: this.sequence.statusSubresource === true,
    };
  }

  run(): ReplayResult {
    this.sequence.steps.forEach((step, i) => {
      if (step.op === "schema") {
        const versions = [...step.served ?? this.sequence.servedVersions ?? ["v1"]];
        this.kind = this.customKind(step.versions!["*"]!, versions);
        return;
      }
      const location = `step ${i + 1} (${step.op})`;
      try {
        if (this.step(step, location)) this.result.checked++;
        else this.result.skipped++;
      } catch (error) {
        this.result.differences.push(`${location}: ${error instanceof Error ? error.stack : error}`);
      }
    });
    return this.result;
  }

  /** Replays one step. Returns false if the step was skipped because the library does not determine its result. */
  private step(step: Step, location: string): boolean {
    const expect = step.expect!;
    if (step.op === "get") return false;
    if (step.subresource === "scale") return this.scale(step, location);
    if (step.op === "delete") {
      if (expect.code === 200) this.live = expect.exists === false ? undefined : this.live;
      if (expect.exists === undefined && expect.code === 200 && !this.live?.metadata) this.live = undefined;
      return false;
    }
    const outcome = this.attempt(step);
    if (expect.code === 409 && isConflict(expect)) {
      if (outcome.error instanceof ConflictError) this.compareConflict(outcome.error, expect, location);
      else this.report(location, "no conflict", expect.status!);
      return true;
    }
    const message = String(getKey(expect.status ?? {}, "message") ?? "");
    if (expect.code === 500 && /failed to create (typed|manager)/.test(message)) {
      if (!(outcome.error instanceof TypedError)) this.report(location, "no typed error", message);
      else if (!sameErrors(outcome.error.message, message)) this.report(location, outcome.error.message, message);
      return true;
    }
    if (expect.code !== 200 && expect.code !== 201) return false;
    if (outcome.error) {
      this.report(location, String(outcome.error), `code ${expect.code}`);
      this.live = this.normalizeMetadata(copyValue(expect.stored ?? expect.object!));
      return true;
    }
    this.compareStored(outcome, expect, location);
    return true;
  }

  private scale(step: Step, location: string): boolean {
    if (step.op === "apply" || step.expect?.code !== 200) return false;
    const spec = (step.body as Obj).spec as Obj;
    const live = this.live!;
    const next = { ...live, spec: { ...live.spec as Obj, replicas: spec.replicas! } };
    const apiVersion = this.apiVersion(this.sequence.kind.version);
    const manager = step.manager ?? "";
    const scaled = updateScale({
      kind: this.kind,
      apiVersion,
      live,
      next,
      replicasPath: ["spec", "replicas"],
      manager,
    });
    const { object, noop } = finishWrite(live, this.normalizeMetadata(scaled));
    this.compareStored({ object, noop, previous: live }, step.expect, location);
    return true;
  }

  private attempt(step: Step): { object?: Obj; noop?: boolean; previous: Obj | undefined; error?: unknown } {
    const previous = this.live;
    try {
      const { object, noop } = this.write(step);
      return { object, noop, previous };
    } catch (error) {
      return { error, previous };
    }
  }

  private write(step: Step): { object: Obj; noop: boolean } {
    const apiVersion = this.apiVersion(step.version ?? this.sequence.kind.version);
    const now = new Date(Date.UTC(2026, 0, 1) + step.clock * 1000).toISOString().replace(".000Z", "Z");
    const subresource = step.subresource ?? "";
    const live = this.live && this.prune({ ...this.live, apiVersion }, apiVersion);
    const query = new URLSearchParams(step.rawQuery ?? "");
    const manager = query.get("fieldManager") || step.manager ||
      managerFromUserAgent(step.userAgent ?? "recorder/1.0 (test)");
    const common = { kind: this.kind, apiVersion, subresource, live, manager, now };
    let next: Obj;
    if (step.op === "apply") {
      const config = typeof step.body === "string" ? yamlBody(step.body) : step.body as Obj;
      if (readManagedFields(config) || config.apiVersion !== apiVersion) throw new Error("invalid apply body");
      const force = step.force === true || step.query?.force === "true";
      next = applyPatch({ ...common, config, force }).object;
      next = this.useRecordedContent(this.admit(this.default(next, apiVersion, step)), step);
    } else {
      const body = this.patchObject(step, live, apiVersion);
      if (validateManagedFields(body.metadata as never).length > 0) throw new Error("invalid managedFields");
      const defaulted = this.normalizeMetadata(
        this.useRecordedContent(this.default(this.prune(body, apiVersion), apiVersion, step), step),
      );
      next = this.admit(updateManagedFields({ ...common, next: defaulted }).object);
    }
    // Built-in objects always have a status, even an empty one, so restore the recorded content after the reset.
    next = this.normalizeMetadata(this.useRecordedContent(resetFields(this.kind, subresource, live, next), step));
    const { object, noop } = finishWrite(live, next);
    return { object, noop };
  }

  /** Returns the object that results from the body of a create, update or patch. */
  private patchObject(step: Step, live: Obj | undefined, apiVersion: string): Obj {
    if (typeof step.body === "string") throw new Error("the harness supports raw bodies only for apply");
    const body = copyValue(step.body ?? {});
    if (step.op === "create" || step.op === "update") return body as Obj;
    if (!live) throw new Error("cannot patch an object that does not exist");
    const base = { ...copyValue(live), apiVersion };
    if (step.op === "mergepatch") return mergePatch(base, body as Obj);
    if (step.op === "jsonpatch") {
      const errors = jsonPatch(base, body as never).filter((e) => e !== null);
      if (errors.length > 0) throw errors[0];
      return base;
    }
    return mergePatch(base, body as Obj);
  }

  /** Takes the content of a built-in object from the recording, because the harness lacks built-in defaulting. */
  private useRecordedContent(next: Obj, step: Step): Obj {
    const recorded = step.expect?.stored ?? step.expect?.object;
    if (!this.builtin || !recorded) return next;
    const fields = readManagedFields(next);
    const { managedFields: _f, ...metadata } = copyValue(recorded.metadata as Obj);
    return {
      ...copyValue(recorded),
      metadata: fields === undefined ? metadata : { ...metadata, managedFields: fields },
    };
  }

  private admit(next: Obj): Obj {
    if (this.sequence.schemaRef !== "schemas/mutant.json") return next;
    return { ...next, spec: { ...next.spec as Obj, c: "injected" } };
  }

  private normalizeMetadata(next: Obj): Obj {
    const metadata: Obj = { name: "obj", namespace: "ns1" };
    const original = isObj(next.metadata) ? next.metadata : {};
    for (const key of Object.keys(original)) {
      const value = original[key]!;
      const empty = value === null ||
        (key !== "managedFields" && typeof value === "object" && Object.keys(value).length === 0);
      if (!SERVER_SET.includes(key) && !empty) putKey(metadata, key, value);
    }
    return { ...next, kind: this.sequence.kind.kind, metadata };
  }

  private prune(object: Obj, apiVersion: string): Obj {
    return this.builtin ? object : pruneObject(this.kind.schemas.get(apiVersion)!, object);
  }

  private default(object: Obj, apiVersion: string, step: Step): Obj {
    if (this.builtin) return object;
    const out = copyValue(object);
    setDefaults(this.kind.schemas.get(apiVersion)!, out, step.op !== "apply");
    return out;
  }

  private compareStored(
    outcome: { object?: Obj; noop?: boolean; previous: Obj | undefined },
    expect: Expected,
    location: string,
  ): void {
    const object = outcome.object!;
    const recorded = this.normalizeMetadata(copyValue(expect.stored ?? expect.object!));
    const dry = expect.resourceVersionMoved === false && outcome.noop === false;
    const [actual, expected] = [withoutTimes(object), withoutTimes(recorded)];
    if (!equalValue(actual, expected)) this.report(location, actual, expected);
    else if (formatFields(object) !== formatFields(recorded)) {
      this.report(location, formatFields(object), formatFields(recorded));
    } else if (outcome.noop === expect.resourceVersionMoved) {
      this.report(location, { noop: outcome.noop! }, "resourceVersionMoved");
    }
    const moved = movedTimes(outcome.previous, object).sort();
    const expectedTimes = [...expect.timesMoved].sort();
    if (!dry && !equalValue(moved, expectedTimes)) {
      this.report(location, { timesMoved: moved }, { timesMoved: expectedTimes });
    }
    if (!dry) this.live = { ...object, apiVersion: this.apiVersion(this.sequence.kind.version) };
  }

  private compareConflict(error: ConflictError, expect: Expected, location: string): void {
    const status = expect.status!;
    const causes = ((status.details as Obj).causes as Obj[]).map((c) => ({ field: c.field!, message: c.message! }));
    const order = (list: { field: Value; message: Value }[]) =>
      [...list].sort((a, b) => JSON.stringify(a) < JSON.stringify(b) ? -1 : 1) as unknown as Value;
    if (error.message !== status.message) this.report(location, error.message, status.message!);
    if (!equalValue(order([...error.causes]), order(causes))) {
      this.report(location, order([...error.causes]), order(causes));
    }
  }

  private report(location: string, actual: Value, expected: Value): void {
    const [path, a, b] = firstDifference(actual, expected, "");
    this.result.differences.push(
      `${location} at ${path || "."}:\n  actual   ${text(a ?? null)}\n  expected ${text(b ?? null)}`,
    );
  }
}

/** Returns the first path at which two values differ, and both values at that path. */
function firstDifference(a: Value, b: Value, path: string): [string, Value | undefined, Value | undefined] {
  if (isObj(a) && isObj(b)) {
    for (const key of new Set([...Object.keys(a), ...Object.keys(b)])) {
      const x = getKey(a, key);
      const y = getKey(b, key);
      if (equalValue(x, y)) continue;
      return x === undefined || y === undefined ? [`${path}.${key}`, x, y] : firstDifference(x, y, `${path}.${key}`);
    }
  }
  if (Array.isArray(a) && Array.isArray(b) && a.length === b.length) {
    const i = a.findIndex((item, k) => !equalValue(item, b[k]));
    if (i >= 0) return firstDifference(a[i]!, b[i]!, `${path}[${i}]`);
  }
  return [path, a, b];
}

function yamlBody(body: string): Obj {
  return parseYaml(body, { duplicates: "report" }).value as Obj;
}

function text(value: Value): string {
  return JSON.stringify(value, (_k, v) => typeof v === "bigint" ? `${v}n` : v);
}

function isConflict(expect: Expected): boolean {
  return String(getKey(expect.status ?? {}, "message")).startsWith("Apply failed");
}

/** Checks that every recorded error is reported. kube-apiserver reports only one random unknown field per struct. */
function sameErrors(actual: string, expected: string): boolean {
  if (actual === expected) return true;
  const lines = (m: string) => m.replace(/errors:\n/, "").split(/: (?=\.)|\n/).map((l) => l.trim());
  const reported = new Set(lines(actual));
  return lines(expected).every((l) => reported.has(l) || actual.includes(l));
}

function readManagedFields(object: Obj): Value | undefined {
  const fields = isObj(object.metadata) ? getKey(object.metadata, "managedFields") : undefined;
  return fields === null ? undefined : fields;
}

function getEntries(object: Obj | undefined): Obj[] {
  const fields = object && readManagedFields(object);
  return Array.isArray(fields) ? fields as Obj[] : [];
}

function formatEntryName(entry: Obj): string {
  const at = entry.operation === "Update" ? `@${entry.apiVersion}` : "";
  return `${entry.operation}:${entry.manager ?? ""}${at}${entry.subresource ? "#" + entry.subresource : ""}`;
}

function movedTimes(before: Obj | undefined, after: Obj): string[] {
  const old = new Map(getEntries(before).map((e) => [formatEntryName(e), e.time]));
  return getEntries(after).filter((e) => e.time !== undefined && old.get(formatEntryName(e)) !== e.time).map(
    formatEntryName,
  );
}

/** Replaces entry times with a constant, because recordings only show whether an entry has a time. */
function withoutTimes(object: Obj): Obj {
  const { apiVersion: _v, ...rest } = object;
  if (readManagedFields(object) === undefined) return rest;
  const entries = getEntries(object).map((e) => e.time === undefined ? e : { ...e, time: "set" });
  return { ...rest, metadata: { ...object.metadata as Obj, managedFields: entries } };
}

function formatFields(object: Obj): string {
  return JSON.stringify(getEntries(object).map((e) => e.fieldsV1));
}
