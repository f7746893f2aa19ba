/** Runs one sequence on both servers and compares after each step. @module */
import {
  cloneJson,
  isObject,
  type JsonObject,
  type JsonValue,
  setKey,
  stringifyJson,
} from "../../../../shared/base/json/mod.ts";
import { findAllowingRule, type ReplyPair, type Rule, RULES } from "./allowed.ts";
import { diffReplies, newestTime, type NormalizedReply, normalizeReply, spansSeconds } from "./compare.ts";
import type { TestKind } from "./kinds.ts";
import { findKnownBug, type KnownBug } from "./open_faults.ts";
import type { Step } from "./steps.ts";
import type { ConvoyTarget, Reply, Target, TestRequest } from "./target.ts";

/** A step to which the two servers responded differently. */
export interface Difference {
  index: number;
  step: Step;
  /** One line for each differing field, with its path and both values. */
  lines: string[];
  reference: Reply;
  convoy: Reply;
  /** The request body sent to the reference server. */
  sent: string | undefined;
}

/** The result of running one sequence. */
export interface Outcome {
  steps: number;
  /** Number of steps that were not compared because the reference server rejected the object as invalid. */
  invalid: number;
  difference?: Difference;
  /** ID of the known bug that ended the sequence. */
  bug?: string;
  /** ID of the allowed difference that ended the sequence. */
  allowed?: string;
}

/** The servers and the namespace that one worker runs its sequences against. */
export interface Lane {
  reference: Target;
  convoy: ConvoyTarget;
  namespace: string;
  /** Known bugs that end a sequence without failing it. @default none */
  knownBugs?: readonly KnownBug[];
  /** Controls how responses are compared. @default the options for custom resources */
  suite?: ComparisonOptions;
}

/** Controls how a suite compares responses. */
export interface ComparisonOptions {
  /** The intended differences from kube-apiserver. */
  rules: readonly Rule[];
  /** Masks the values in a response that each server allocates independently. */
  mask?(response: NormalizedReply): NormalizedReply;
  /** Skips writes that kube-apiserver finds invalid, since Convoy validates built-in kinds less. @default false */
  skipInvalid?: boolean;
  /** Deletes the object from the reference server after each sequence. @default false */
  deleteObjects?: boolean;
}

const CUSTOM: ComparisonOptions = { rules: RULES };

/** Tracks the object as one server last returned it, and builds the requests for that server. */
class ObjectTracker {
  live: JsonObject | undefined;
  version = "";
  oldVersion = "";

  buildRequest(kind: TestKind, namespace: string, name: string, step: Step): TestRequest {
    const query = step.query.map(([k, q]) => `${k}=${encodeURIComponent(q)}`).join("&");
    const path = buildPath(kind, namespace, step.verb === "create" ? "" : name) +
      (step.subresource ? `/${step.subresource}` : "") + (query ? `?${query}` : "");
    const send = (method: string, type: string, body: string | undefined): TestRequest => ({
      method,
      path,
      headers: {
        "user-agent": step.agent,
        accept: "application/json",
        ...(body === undefined ? {} : { "content-type": type }),
      },
      ...(body === undefined ? {} : { body }),
    });
    switch (step.verb) {
      case "create":
        return send("POST", "application/json", stringifyJson(this.#withIdentity(step, step.body as JsonObject, name)));
      case "update":
        return send("PUT", "application/json", stringifyJson(this.#buildUpdate(step, name)));
      case "apply":
        return send(
          "PATCH",
          "application/apply-patch+yaml",
          stringifyJson(this.#withIdentity(step, step.body as JsonObject, name)),
        );
      case "merge": {
        const patch = cloneJson(step.body) as JsonObject;
        return send("PATCH", "application/merge-patch+json", stringifyJson(this.#withVersion(step, patch)));
      }
      case "strategic": {
        const patch = cloneJson(step.body) as JsonObject;
        return send("PATCH", "application/strategic-merge-patch+json", stringifyJson(this.#withVersion(step, patch)));
      }
      case "json":
        return send("PATCH", "application/json-patch+json", stringifyJson(step.ops));
      case "delete": {
        if (step.body === null) return send("DELETE", "", undefined);
        const text = stringifyJson(step.body).replaceAll('"<uid>"', JSON.stringify(this.#uid()))
          .replaceAll('"<rv>"', JSON.stringify(this.version || "1"));
        return send("DELETE", "application/json", text);
      }
    }
  }

  #uid(): string {
    const meta = this.live?.metadata;
    return isObject(meta) && typeof meta.uid === "string" ? meta.uid : "none";
  }

  #withVersion(step: Step, object: JsonObject): JsonObject {
    const meta = isObject(object.metadata) ? object.metadata : {};
    const versions: Record<Step["version"], string | undefined> = {
      none: undefined,
      current: this.version || "1",
      stale: this.oldVersion || "1",
      "0": "0",
      "": "",
      text: "abc",
    };
    const version = versions[step.version];
    if (version !== undefined) meta.resourceVersion = version;
    if (step.uid !== "none") meta.uid = step.uid === "wrong" ? "00000000-wrong" : this.#uid();
    if (Object.keys(meta).length > 0) object.metadata = meta;
    return object;
  }

  /** Copies a body and sets the object's name, unless the step specifies a name. */
  #withIdentity(step: Step, body: JsonObject, name: string): JsonObject {
    const object = cloneJson(body);
    const meta = isObject(object.metadata) ? object.metadata : {};
    if (meta.name === undefined && meta.generateName === undefined) meta.name = name;
    // Names must be unique per sequence, because the reference server retains the objects of earlier sequences.
    if (meta.name === "other") meta.name = `${name}-other`;
    object.metadata = meta;
    return this.#withVersion(step, object);
  }

  #buildUpdate(step: Step, name: string): JsonObject {
    if (!step.fromLive || !this.live) return this.#withIdentity(step, step.body as JsonObject, name);
    const object = cloneJson(this.live);
    for (const [a, b] of step.drop) {
      if (b === undefined) delete object[a!];
      else if (isObject(object[a!])) delete (object[a!] as JsonObject)[b];
    }
    const { metadata, apiVersion: _, kind: __, ...rest } = step.body as JsonObject;
    for (const [key, value] of Object.entries(rest)) {
      const before = object[key];
      if (isObject(before) && isObject(value)) { for (const [k, v] of Object.entries(value)) setKey(before, k, v); }
      else setKey(object, key, value);
    }
    object.metadata = {
      ...(isObject(object.metadata) ? object.metadata : {}),
      ...(isObject(metadata) ? metadata : {}),
    };
    const withVersion = this.#withVersion(step, object);
    if (step.version === "none") delete (withVersion.metadata as JsonObject).resourceVersion;
    return withVersion;
  }

  /** Records the object and resourceVersion that a successful write returned. */
  record(reply: Reply, dryRun: boolean): void {
    if (reply.status >= 300 || dryRun || !isObject(reply.body)) return;
    if (reply.body.kind === "Status") {
      this.live = undefined;
      return;
    }
    const meta = reply.body.metadata;
    if (!isObject(meta) || typeof meta.resourceVersion !== "string") return;
    this.live = reply.body;
    if (meta.resourceVersion !== this.version) this.oldVersion = this.version;
    this.version = meta.resourceVersion;
  }
}

let counter = 0;

/** Runs a sequence against an object with a unique name. */
export async function executeSequence(kind: TestKind, lane: Lane, sequence: readonly Step[]): Promise<Outcome> {
  const name = `o${Date.now().toString(36)}${(counter++).toString(36)}`;
  const outcome = await compareSteps(kind, lane, sequence, name);
  if (lane.suite?.deleteObjects) await deleteObject(kind, lane, name);
  return outcome;
}

/** Deletes an object from the reference server to free its node ports and IP addresses. */
async function deleteObject(kind: TestKind, lane: Lane, name: string): Promise<void> {
  const path = buildPath(kind, lane.namespace, name);
  const body = '{"metadata":{"finalizers":null}}';
  const headers = { "content-type": "application/merge-patch+json" };
  const { status } = await lane.reference.send({ method: "PATCH", path, headers, body });
  if (status === 200) {
    await lane.reference.send({ method: "DELETE", path: `${path}?gracePeriodSeconds=0`, headers: {} });
  }
}

function buildPath({ def }: TestKind, namespace: string, name: string): string {
  const v = def.versions[0]!.name;
  const base = def.group === "" ? `/api/${v}` : `/apis/${def.group}/${v}`;
  return `${base}/namespaces/${namespace}/${def.plural}${name === "" ? "" : `/${name}`}`;
}

async function compareSteps(kind: TestKind, lane: Lane, sequence: readonly Step[], name: string): Promise<Outcome> {
  const { rules, mask = (response: NormalizedReply) => response, skipInvalid = false } = lane.suite ?? CUSTOM;
  const reference = new ObjectTracker();
  const convoy = new ObjectTracker();
  let steps = 0;
  let invalid = 0;
  const finalRead: Step = {
    verb: "update",
    subresource: "",
    query: [],
    agent: "a/1",
    version: "none",
    uid: "none",
    body: {},
    fromLive: false,
    drop: [],
    ops: [],
  };
  for (const [index, step] of [...sequence, finalRead].entries()) {
    const last = index === sequence.length;
    const referenceRequest = reference.buildRequest(kind, lane.namespace, name, step);
    const convoyRequest = convoy.buildRequest(kind, lane.namespace, name, step);
    if (last) {
      for (const request of [referenceRequest, convoyRequest]) {
        request.method = "GET";
        delete request.body;
      }
    }
    const reply = await lane.reference.send(referenceRequest);
    // Set Convoy's clock to the reference server's time, so that timestamps can be compared too.
    lane.convoy.clock.ms = newestTime(reply, lane.convoy.clock.ms);
    steps++;
    if (spansSeconds(reply)) break;
    if (skipInvalid && isInvalid(reply)) {
      invalid++;
      continue;
    }
    const convoyReply = await lane.convoy.send(convoyRequest);
    const a = mask(normalizeReply(reply, reference.version));
    const b = mask(normalizeReply(convoyReply, convoy.version));
    const lines = diffReplies(a, b);
    if (lines.length > 0) {
      const history = sequence.slice(0, index);
      const pair: ReplyPair = {
        kind,
        step,
        history,
        reference: reply,
        convoy: convoyReply,
        lines,
        sent: referenceRequest.body,
      };
      const rule = findAllowingRule(pair, rules);
      if (rule) return { steps, invalid, allowed: rule };
      const bug = findKnownBug(lane.knownBugs ?? [], pair);
      if (bug) return { steps, invalid, bug };
      return {
        steps,
        invalid,
        difference: { index, step, lines, reference: reply, convoy: convoyReply, sent: referenceRequest.body },
      };
    }
    const dryRun = step.query.some(([k]) => k === "dryRun");
    reference.record(reply, dryRun);
    convoy.record(convoyReply, dryRun);
  }
  return { steps, invalid };
}

/** Whether a response is a validation error, as opposed to a patch that could not be applied. */
function isInvalid({ status, body }: Reply): boolean {
  if (status !== 422 || !isObject(body)) return false;
  const details = body.details;
  return isObject(details) && details.kind !== undefined;
}

/** Formats a step for a failure report, omitting empty fields. */
export function formatStep(step: Step): string {
  const short = Object.entries(step).filter(([, v]) =>
    !(Array.isArray(v) && v.length === 0) && v !== "" && v !== "none" && v !== false
  );
  return stringifyJson(Object.fromEntries(short) as JsonValue);
}
