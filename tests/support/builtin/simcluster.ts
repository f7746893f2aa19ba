/** Test fixture for an in-process simulated cluster on a fake clock. @module */
import { type JsonObject, parseJson, stringifyJson } from "../../../shared/base/json/mod.ts";
import { FakeClock } from "../base/fake_clock.ts";
import { silentLogger } from "../../../shared/base/runtime/mod.ts";
import { ADMIN, SimCluster, type SimClusterOptions } from "../../../apiserver/simcluster/cluster.ts";
import { DEFAULT_DELAYS } from "../../../apiserver/simcluster/types.ts";

/** An API response with its parsed JSON body. */
export interface ParsedResponse {
  status: number;
  body: JsonObject;
}

/** A simulated cluster with helpers to send requests and advance time. */
export class TestCluster {
  readonly clock: FakeClock;
  readonly cluster: SimCluster;

  constructor(options: Partial<SimClusterOptions> & { clock?: FakeClock } = {}) {
    this.clock = options.clock ?? new FakeClock();
    this.cluster = new SimCluster({
      name: "test",
      logger: silentLogger,
      delays: DEFAULT_DELAYS,
      children: true,
      nodes: 2,
      kubeconfig: () => "",
      ...options,
      clock: this.clock,
    });
  }

  /** Sends a request as an external administrator, so injected faults apply. */
  async request(
    method: string,
    path: string,
    body?: JsonObject,
    contentType = "application/json",
  ): Promise<ParsedResponse> {
    const response = await this.cluster.handle({
      method,
      path,
      headers: { accept: "application/json", "content-type": contentType },
      ...(body ? { body: stringifyJson(body) } : {}),
      user: ADMIN,
    });
    return { status: response.status, body: parseJson(String(response.body)) as JsonObject };
  }

  /** Applies an object with Server-Side Apply as the given field manager. */
  apply(path: string, body: JsonObject, manager = "convoy"): Promise<ParsedResponse> {
    return this.request("PATCH", `${path}?fieldManager=${manager}`, body, "application/apply-patch+yaml");
  }

  /** Returns the object at an API path. Throws unless the response is 200. */
  async get(path: string): Promise<JsonObject> {
    const { status, body } = await this.request("GET", path);
    if (status !== 200) throw new Error(`GET ${path}: ${status} ${stringifyJson(body)}`);
    return body;
  }

  /** Returns the names of the objects in a collection. */
  async names(path: string): Promise<string[]> {
    const list = (await this.get(path))["items"] as JsonObject[];
    return list.map((object) => String((object["metadata"] as JsonObject)["name"]));
  }

  /** Advances the clock in 100 ms steps and waits for the controllers to become idle after each step. */
  async advance(ms: number): Promise<void> {
    await this.cluster.settled();
    for (let left = ms; left > 0; left -= 100) {
      await this.clock.advance(Math.min(100, left));
      await this.cluster.settled();
    }
  }
}

/** Runs a test with a new cluster, then closes the cluster. */
export async function withCluster(
  test: (t: TestCluster) => Promise<void>,
  options: Partial<SimClusterOptions> & { clock?: FakeClock } = {},
): Promise<void> {
  const t = new TestCluster(options);
  try {
    await test(t);
  } finally {
    await t.cluster.close();
  }
}

/** Builds a single-container workload of the given kind. */
export function workload(kind: string, name: string, spec: JsonObject = {}, image = "app:1"): JsonObject {
  const labels = { app: name };
  return {
    apiVersion: kind === "Job" ? "batch/v1" : "apps/v1",
    kind,
    metadata: { name, namespace: "default" },
    spec: {
      ...(kind === "Job" ? {} : { selector: { matchLabels: labels } }),
      template: {
        metadata: { labels },
        spec: { containers: [{ name: "app", image }], ...(kind === "Job" ? { restartPolicy: "Never" } : {}) },
      },
      ...spec,
    },
  };
}

/** Formats each condition of an object as `type=status/reason`. */
export function formatConditions(object: JsonObject): string[] {
  const conditions = (object["status"] as JsonObject | undefined)?.["conditions"] as JsonObject[] | undefined;
  return (conditions ?? []).map((c) => `${c["type"]}=${c["status"]}/${c["reason"] ?? ""}`);
}
