/** A client that performs random reads and writes and records their outcomes. @module */
import type { Effect, ObservedState, Operation } from "../history/mod.ts";
import { Random } from "../history/random.ts";
import { type HttpClient, type JsonResponse, NoResponseError, NotSentError } from "./http.ts";
import {
  buildCondition,
  buildMetadata,
  buildObject,
  buildStatus,
  RESOURCES,
  toObservedState,
  type WorkloadResource,
} from "./objects.ts";
import type { Recorder } from "./recorder.ts";

const APPLY = "application/apply-patch+yaml";
const MERGE = "application/merge-patch+json";
const JSON_PATCH = "application/json-patch+json";

// deno-lint-ignore no-explicit-any
type Json = any;

/** Generates the operations of one client from a seed. */
export class Workload {
  readonly #random: Random;
  readonly #last = new Map<string, Json>();

  constructor(
    readonly number: number,
    readonly http: HttpClient,
    readonly recorder: Recorder,
    seed: number,
    readonly keys: number,
  ) {
    this.#random = new Random(seed * 1000 + number);
  }

  async run(stopped: () => boolean): Promise<void> {
    while (!stopped()) await this.step(stopped);
  }

  async step(stopped: () => boolean): Promise<void> {
    const random = this.#random;
    const resource = random.pick(RESOURCES);
    const name = `k${random.below(this.keys)}`;
    const roll = random.next();
    if (roll < 0.04) return await this.list(resource, false, stopped);
    if (roll < 0.07) return await this.list(resource, true, stopped);
    if (roll < 0.30) return await this.#perform(resource, name, "get", stopped, {});
    if (roll < 0.38) return await this.#perform(resource, name, "create", stopped, {});
    if (roll < 0.43) return await this.#perform(resource, name, "delete", stopped, { cas: random.chance(0.5) });
    if (roll < 0.62 && resource.status) {
      return await this.#perform(resource, name, "status", stopped, {
        cas: random.chance(0.3) && this.#last.has(`${resource.plural}/${name}`),
      });
    }
    if (roll < 0.72) return await this.#perform(resource, name, "apply", stopped, {});
    if (roll < 0.85) {
      return await this.#perform(resource, name, "main", stopped, { patch: random.pick([MERGE, JSON_PATCH]) });
    }
    return await this.#perform(resource, name, "main", stopped, { cas: true });
  }

  async #perform(
    resource: WorkloadResource,
    name: string,
    effect: Effect,
    stopped: () => boolean,
    options: { cas?: boolean; patch?: string },
  ): Promise<void> {
    const key = `${resource.plural}/${name}`;
    const known = this.#last.get(key);
    if (effect === "main" && options.cas && !known) effect = "get";
    const id = this.recorder.nextId();
    const cas = options.cas === true && known !== undefined && effect !== "get";
    const [method, path, body, type] = this.#request(
      resource,
      name,
      effect,
      id,
      cas ? known : undefined,
      options.patch ?? MERGE,
    );
    for (;;) {
      const operation = this.recorder.begin({
        id,
        client: this.number,
        key,
        effect,
        ...(effect === "status" ? { manager: String(this.number) } : {}),
        ...(cas ? { expected: Number(known.metadata.resourceVersion) } : {}),
      });
      try {
        const response = await this.http.send(method, path, body, type);
        this.#recordOutcome(operation, response, key);
        return this.recorder.end(operation);
      } catch (error) {
        if (error instanceof NotSentError) {
          if (stopped()) return;
          this.recorder.countOperation();
          await pause();
          continue;
        }
        if (!(error instanceof NoResponseError)) throw error;
        return this.recorder.end(operation);
      }
    }
  }

  /** Sets the outcome of an operation from the server's response. */
  #recordOutcome(operation: Operation, { status, body }: JsonResponse, key: string): void {
    if (status === 200 || status === 201) {
      operation.returned = this.recorder.tick();
      operation.outcome = "ok";
      if (operation.effect === "delete") {
        operation.response = null;
        this.#last.delete(key);
        return;
      }
      operation.response = this.#observe(body);
      this.#last.set(key, body);
    } else if (status === 404 && body.reason === "NotFound") {
      operation.returned = this.recorder.tick();
      if (operation.effect === "get") {
        operation.outcome = "ok";
        operation.response = null;
      } else {
        operation.outcome = "rejected";
        operation.reason = "NotFound";
      }
      this.#last.delete(key);
    } else if (status === 409) {
      operation.returned = this.recorder.tick();
      operation.outcome = "rejected";
      operation.reason = body.reason === "AlreadyExists" ? "AlreadyExists" : "Conflict";
      // A conflict on an unconditional write reveals nothing about the object, so treat the outcome as unknown.
      if (operation.reason === "Conflict" && operation.expected === undefined) {
        operation.outcome = "unknown";
        operation.returned = Infinity;
        delete operation.reason;
      }
      if (operation.reason === "Conflict") this.#last.delete(key);
    } else if (status < 500 && status !== 429) {
      this.recorder.reportUnexpected(`${operation.effect} ${key}: ${status} ${JSON.stringify(body).slice(0, 300)}`);
    }
  }

  #observe(body: Json): ObservedState {
    try {
      return toObservedState(body);
    } catch (error) {
      this.recorder.reportUnexpected(String(error));
      return { revision: 0, content: "torn|", uid: "" };
    }
  }

  #request(
    resource: WorkloadResource,
    name: string,
    effect: Effect,
    id: string,
    known: Json,
    patch: string,
  ): [method: string, path: string, body?: unknown, type?: string] {
    const path = `${resource.base}/${name}`;
    const manager = `c${this.number}`;
    switch (effect) {
      case "get":
        return ["GET", path];
      case "create":
        return ["POST", resource.base, buildObject(resource, name, id)];
      case "apply":
        return ["PATCH", `${path}?fieldManager=${manager}&force=true`, buildObject(resource, name, id), APPLY];
      case "delete":
        return [
          "DELETE",
          path,
          known ? { preconditions: { resourceVersion: known.metadata.resourceVersion } } : undefined,
        ];
      case "status": {
        if (!known) {
          const body = buildStatus(resource, name, String(this.number), id);
          return ["PATCH", `${path}/status?fieldManager=${manager}&force=true`, body, APPLY];
        }
        const condition = buildCondition(String(this.number), id);
        // deno-lint-ignore no-explicit-any
        const others = (known.status?.conditions ?? []).filter((c: any) => c.type !== condition.type);
        return ["PUT", `${path}/status?fieldManager=${manager}-put`, {
          ...known,
          status: { ...known.status, conditions: [...others, condition] },
        }];
      }
      case "main":
        if (known) {
          const metadata = { ...known.metadata, ...buildMetadata(id) };
          return ["PUT", `${path}?fieldManager=${manager}-put`, { ...known, metadata }];
        }
        if (patch === MERGE) return ["PATCH", path, { metadata: buildMetadata(id) }, MERGE];
        return ["PATCH", path, [
          { op: "add", path: "/metadata/labels", value: buildMetadata(id).labels },
          { op: "add", path: "/metadata/annotations", value: buildMetadata(id).annotations },
        ], JSON_PATCH];
    }
  }

  /** Lists a resource, either in one request or in pages of two objects. */
  async list(resource: WorkloadResource, paged: boolean, stopped: () => boolean, final = false): Promise<void> {
    for (;;) {
      const invoked = this.recorder.tick();
      try {
        const items = new Map<string, ObservedState>();
        let next = "";
        let returned = 0;
        let revision = 0;
        do {
          const query = paged ? `?limit=2${next ? `&continue=${encodeURIComponent(next)}` : ""}` : "";
          const { status, body } = await this.http.send("GET", resource.base + query);
          if (status !== 200) {
            if (status < 500 && status !== 410 && status !== 429) {
              this.recorder.reportUnexpected(`list ${resource.plural}: ${status}`);
            }
            throw new NoResponseError(String(status));
          }
          returned ||= this.recorder.tick();
          const pageRevision = Number(body.metadata.resourceVersion);
          if (revision && pageRevision !== revision) {
            this.recorder.reportUnexpected(
              `the pages of ${resource.plural} have different revisions, ${revision} and ${pageRevision}`,
            );
          }
          revision = pageRevision;
          for (const item of body.items) items.set(`${resource.plural}/${item.metadata.name}`, this.#observe(item));
          next = body.metadata.continue ?? "";
        } while (next);
        const listing = { client: this.number, scope: `${resource.plural}/`, invoked, returned, revision, items };
        if (final) this.recorder.history.final.push(listing);
        else this.recorder.list(listing);
        return;
      } catch (error) {
        if (!(error instanceof NotSentError || error instanceof NoResponseError)) throw error;
        if (stopped()) return;
        if (!final) this.recorder.countOperation();
        if (error instanceof NoResponseError && !final) return;
        await pause();
      }
    }
  }

  /** Writes the sentinel object that marks the end of the run, and retries until the write is acknowledged. */
  async writeSentinel(resource: WorkloadResource): Promise<void> {
    const name = "mark";
    const key = `${resource.plural}/${name}`;
    for (;;) {
      const id = this.recorder.nextEvenId();
      const operation = this.recorder.begin({ id, client: this.number, key, effect: "apply" });
      try {
        const query = `?fieldManager=mark&force=true`;
        this.#recordOutcome(
          operation,
          await this.http.send("PATCH", `${resource.base}/${name}${query}`, buildObject(resource, name, id), APPLY),
          key,
        );
      } catch (error) {
        if (error instanceof NotSentError) {
          await pause();
          continue;
        }
        if (!(error instanceof NoResponseError)) throw error;
      }
      this.recorder.end(operation);
      if (operation.outcome === "ok") return;
      await pause();
    }
  }
}

/** Waits briefly before a retry to avoid a busy loop. No assertion depends on this delay. */
export function pause(): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, 15));
}
