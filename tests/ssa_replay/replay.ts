/** Replays recorded sequences through the API server handler, in one process, on memory storage. @module */
import {
  isObject,
  type JsonObject,
  type JsonValue,
  parseJson,
  setKey,
  stringifyJson,
} from "../../shared/base/json/mod.ts";
import { FakeClock } from "../support/base/fake_clock.ts";
import { type ApiServer, type Authorizer, createApiHandler, type KindDefinition } from "../../apiserver/generic/mod.ts";
import { MemoryStorage } from "../../apiserver/storage/mod.ts";
import { compareStep } from "./compare.ts";
import { applySchemaStep, buildKind } from "./kinds.ts";
import { EXACT_NUMBERS, findAcceptingRule } from "./accepted.ts";
import type { Difference, Expectation, Outcome, Sequence, Step } from "./types.ts";

const NAMESPACE = "ns1";
const NAME = "obj";
const START = Date.UTC(2026, 5, 1);
/** The maximum object size of the etcd used for the recordings, in bytes. */
const STORE_LIMIT = 1_572_864;

const CONTENT_TYPES: Partial<Record<Step["op"], string>> = {
  apply: "application/apply-patch+yaml",
  update: "application/json",
  create: "application/json",
  mergepatch: "application/merge-patch+json",
  jsonpatch: "application/json-patch+json",
  smpatch: "application/strategic-merge-patch+json",
};

const METHODS: Record<Exclude<Step["op"], "schema">, string> = {
  apply: "PATCH",
  mergepatch: "PATCH",
  jsonpatch: "PATCH",
  smpatch: "PATCH",
  update: "PUT",
  create: "POST",
  delete: "DELETE",
  get: "GET",
};

/** The recording's impersonated user may only get and patch. */
const authorizer: Authorizer = {
  async authorize(_user, { verb }) {
    return { allowed: verb === "get" || verb === "patch" };
  },
};

/** Replays one sequence and returns all differences. Intentional differences have `accepted` set. */
export async function replay(file: string, sequence: Sequence, schema: JsonObject): Promise<Difference[]> {
  const run = new SequenceReplay(file, sequence, schema);
  try {
    return await run.runSteps();
  } finally {
    await run.close();
  }
}

class SequenceReplay {
  readonly #clock = new FakeClock(START);
  readonly #storage = new MemoryStorage({ clock: this.#clock });
  readonly #api: ApiServer;
  readonly #key: string;
  /** The stored resourceVersion after each step. */
  readonly #versions: string[] = [];
  #kind: KindDefinition;

  constructor(private readonly file: string, private readonly sequence: Sequence, schema: JsonObject) {
    this.#kind = buildKind(sequence, schema);
    const { group, plural } = sequence.kind;
    this.#key = `/${group || "core"}/${plural}/${NAMESPACE}/${NAME}`;
    this.#api = createApiHandler({
      kinds: [this.#kind],
      storage: this.#storage,
      clock: this.#clock,
      authorizer,
      checkNamespaces: false,
      // No kube-controller-manager was running when the sequences were recorded.
      workers: false,
      maxObjectBytes: STORE_LIMIT,
      ...(sequence.kind.kind === "Mutant" ? { admit: injectField } : {}),
    });
  }

  async close(): Promise<void> {
    await this.#api.close();
    await this.#storage.close();
  }

  async runSteps(): Promise<Difference[]> {
    const differences: Difference[] = [];
    for (const [i, step] of this.sequence.steps.entries()) {
      const target = START + (step.clock ?? 0) * 1000;
      if (target > this.#clock.now()) await this.#clock.advance(target - this.#clock.now());
      if (step.op === "schema") {
        this.#kind = applySchemaStep(this.#kind, step);
        this.#api.setKinds([this.#kind]);
        this.#versions.push(await this.#readVersion());
        continue;
      }
      const outcome = await this.#send(step);
      const expected = step.expect!;
      const found = compareStep(expected, outcome).map((d): Difference => ({ sequence: this.file, step: i, ...d }));
      if (found.length > 0) {
        for (const d of found) {
          const id = findAcceptingRule({ difference: d, step, expected, outcome, sequence: this.sequence });
          if (id) d.accepted = id;
        }
        // Continue from the recorded state, so that an accepted difference does not affect later steps. This is
        // unnecessary for exact integers, which result in the same objects.
        const restore = found.every((d) => d.accepted) && found.some((d) => d.accepted !== EXACT_NUMBERS);
        if (restore) await this.#restoreRecorded(expected, outcome);
      }
      differences.push(...found);
      this.#versions.push(await this.#readVersion());
    }
    return differences;
  }

  async #readVersion(): Promise<string> {
    return String((await this.#storage.get(this.#key))?.revision ?? "");
  }

  async #readLive(): Promise<JsonObject | undefined> {
    const stored = await this.#storage.get(this.#key);
    if (!stored) return undefined;
    const object = parseJson(stored.value) as JsonObject;
    (object.metadata as JsonObject).resourceVersion = String(stored.revision);
    return object;
  }

  async #send(step: Step): Promise<Outcome> {
    const before = await this.#readLive();
    const headers: Record<string, string> = {
      accept: "application/json",
      "user-agent": step.userAgent ?? "recorder/1.0 (test)",
    };
    const contentType = step.contentType === undefined ? CONTENT_TYPES[step.op] : step.contentType;
    if (contentType !== undefined && contentType !== null) headers["content-type"] = contentType;
    const body = this.#buildBody(step, before);
    const response = await this.#api.handle({
      method: METHODS[step.op as keyof typeof METHODS],
      path: this.#buildPath(step),
      headers,
      ...(body === undefined ? {} : { body }),
      user: step.impersonate
        ? { name: step.impersonate, groups: ["system:authenticated"] }
        : { name: "admin", groups: ["system:masters"] },
    });
    const raw = String(response.body);
    const warnings = [...(response.headers["warning"] ?? "").matchAll(/299 - "(?:[^"\\]|\\.)*"/g)].map((m) => m[0]);
    return { code: response.status, body: parseBody(raw), raw, warnings, before, after: await this.#readLive() };
  }

  #buildPath(step: Step): string {
    if (step.url) return step.url;
    const { group, version, plural } = this.sequence.kind;
    const v = step.version ?? version;
    const base = `${group ? `/apis/${group}/${v}` : `/api/${v}`}/namespaces/${NAMESPACE}/${plural}`;
    const path = step.op === "create" ? base : `${base}/${step.name ?? NAME}`;
    const query = new URLSearchParams();
    if (step.manager !== undefined && step.manager !== null) query.set("fieldManager", step.manager);
    if (step.force !== undefined && step.force !== null) query.set("force", String(step.force));
    for (const [key, value] of Object.entries(step.query ?? {})) query.set(key, value);
    const text = step.rawQuery ?? query.toString();
    return path + (step.subresource ? `/${step.subresource}` : "") + (text ? `?${text}` : "");
  }

  #buildBody(step: Step, live: JsonObject | undefined): string | undefined {
    if (step.body === undefined || step.body === null) return undefined;
    const meta = isObject(live?.metadata) ? live.metadata : {};
    const fill = (text: string) =>
      text.replace(/<rv>/g, String(meta.resourceVersion ?? "")).replace(/<uid>/g, String(meta.uid ?? ""))
        .replace(/<rv:(\d+)>/g, (_, n) => this.#versions[Number(n)] ?? "")
        .replace(/<repeat:(.):(\d+)>/gs, (_, c, n) => String(c).repeat(Number(n)));
    if (typeof step.body === "string") {
      const ops = /^<ops:(\d+)>$/.exec(step.body);
      return ops ? testOps(Number(ops[1]), this.#kind.kind) : fill(step.body);
    }
    return stringifyJson(expandPlaceholders(step.body, fill));
  }

  /** Overwrites the stored object with the state that kube-apiserver had after the step. */
  async #restoreRecorded(expected: Expectation, outcome: Outcome): Promise<void> {
    const isResource = isObject(expected.object) && expected.object.kind === this.#kind.kind;
    let recorded = expected.stored ?? (isResource ? expected.object : undefined);
    if (expected.code >= 400) recorded = outcome.before;
    const stored = await this.#storage.get(this.#key);
    if (!recorded) {
      if (stored) await this.#storage.delete(this.#key, stored.revision);
      return;
    }
    const source = outcome.after ?? outcome.before;
    const object = resolvePlaceholders(recorded, source) as JsonObject;
    object.apiVersion = this.#kind.group
      ? `${this.#kind.group}/${this.#kind.versions.find((v) => v.storage)!.name}`
      : this.#kind.versions[0]!.name;
    const { apiVersion, kind, metadata, ...rest } = object;
    const { resourceVersion: _, ...meta } = metadata as JsonObject;
    const text = stringifyJson({ apiVersion, kind, metadata: meta, ...rest });
    if (!stored) await this.#storage.create(this.#key, text);
    else if (text !== stored.value) await this.#storage.update(this.#key, text, stored.revision);
  }
}

/** Parses a response body. A body that is not JSON is returned as text. */
function parseBody(raw: string): JsonValue {
  try {
    return parseJson(raw);
  } catch {
    return raw;
  }
}

/** Reproduces the mutating admission step that was active for the Mutant kind during recording. */
function injectField(object: JsonObject): void {
  if (!isObject(object.spec)) object.spec = {};
  object.spec.c = "injected";
}

function testOps(count: number, kind: string): string {
  return stringifyJson(Array.from({ length: count }, () => ({ op: "test", path: "/kind", value: kind })));
}

function expandPlaceholders(value: JsonValue, fill: (text: string) => string): JsonValue {
  if (typeof value === "string") {
    const ops = /^<ops:(\d+)>$/.exec(value);
    return ops ? parseJson(testOps(Number(ops[1]), "Thing")) : fill(value);
  }
  if (Array.isArray(value)) return value.map((v) => expandPlaceholders(v, fill));
  if (!isObject(value)) return value;
  const out: JsonObject = {};
  for (const key of Object.keys(value)) setKey(out, key, expandPlaceholders(value[key]!, fill));
  return out;
}

/** Replaces the placeholders in a recorded value with the values at the same paths in `source`. */
function resolvePlaceholders(value: JsonValue, source: JsonValue | undefined): JsonValue {
  if (typeof value === "string") {
    if (!/^<(uid|rv|time|clusterip)>$/.test(value)) return value;
    return typeof source === "string" ? source : value === "<time>" ? "2026-06-01T00:00:00Z" : "1";
  }
  if (Array.isArray(value)) {
    return value.map((v, i) => resolvePlaceholders(v, Array.isArray(source) ? source[i] : undefined));
  }
  if (!isObject(value)) return value;
  const out: JsonObject = {};
  for (const key of Object.keys(value)) {
    setKey(out, key, resolvePlaceholders(value[key]!, isObject(source) ? source[key] : undefined));
  }
  return out;
}
