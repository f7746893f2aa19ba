/** Measures the CPU cost of a Release status apply in Convoy's SSA library and in the Kubernetes one. @module */
import { API_VERSION } from "../../shared/api/mod.ts";
import { customResourceDefinitions, kindDefinitions } from "../../apiserver/convoy/mod.ts";
import {
  applyPatch,
  compileSchema,
  finishWrite,
  type KindInfo,
  type Obj,
  resetFields,
} from "../../shared/kube/ssa/mod.ts";
import process from "node:process";
import { isDeepStrictEqual } from "node:util";
import { buildStatus } from "./statuses.ts";
import { runGoProgram } from "./convoy_process.ts";

const MANAGER = "convoy-release-controller";
const NOW = "2026-01-01T00:00:00Z";
/** Number of distinct statuses, which are applied in rotation. */
const CONFIGS = 240;
const WARM_UP_ROUNDS = 1000;

/** The mean CPU time per apply across the process's threads, and the result of the last apply. */
export interface Cost {
  microseconds: number;
  object: Obj;
}

export const smallRelease = (): Obj => ({
  apiVersion: API_VERSION,
  kind: "Release",
  metadata: { name: "r", namespace: "default", uid: "u", creationTimestamp: NOW },
  spec: { cluster: { name: "c" }, source: { git: { repository: "apps", path: "web" } } },
});

/** The input for both implementations. `live` already has a status applied by the same field manager. */
interface Input {
  live: Obj;
  configs: Obj[];
}

function createApplier() {
  const kind = kindDefinitions().find((k) => k.kind === "Release")!;
  const info: KindInfo = {
    schemas: new Map([[API_VERSION, compileSchema(kind.versions[0]!.schema)]]),
    flavor: "custom",
    statusSubresource: true,
  };
  return (live: Obj, config: Obj): Obj => {
    const { object } = applyPatch({
      kind: info,
      apiVersion: API_VERSION,
      subresource: "status",
      live,
      config,
      manager: MANAGER,
      force: true,
      now: NOW,
    });
    return finishWrite(live, resetFields(info, "status", live, object)).object;
  };
}

function buildInput(release: Obj): Input {
  const configs = Array.from({ length: CONFIGS }, (_, n) => buildStatus("r", n) as unknown as Obj);
  return { live: createApplier()(release, configs[CONFIGS - 1]!), configs };
}

/**
 * Measures Convoy's merge, field tracking and post-processing of an apply. Each apply gets a freshly parsed live
 * object, as in a server that has just read it, so the library's per-object caches do not help.
 */
export function measureConvoySsa(release: Obj, rounds: number): Cost {
  const { live, configs } = buildInput(release);
  const apply = createApplier();
  const text = JSON.stringify(live);
  const lives = Array.from({ length: WARM_UP_ROUNDS + rounds }, () => JSON.parse(text) as Obj);
  let object = live;
  for (let n = 0; n < WARM_UP_ROUNDS; n++) object = apply(lives[n]!, configs[n % CONFIGS]!);
  const before = process.cpuUsage();
  for (let n = WARM_UP_ROUNDS; n < lives.length; n++) object = apply(lives[n]!, configs[n % CONFIGS]!);
  const { user, system } = process.cpuUsage(before);
  return { microseconds: (user + system) / rounds, object };
}

/** Measures apimachinery's field manager, configured as kube-apiserver does for a CRD (tests/external/kube/smdbench). */
export async function measureGoSsa(release: Obj, rounds: number): Promise<Cost> {
  const input = {
    ...buildInput(release),
    crd: customResourceDefinitions().find((c) => (c.metadata as { name: string }).name.startsWith("releases.")),
    version: API_VERSION.split("/")[1],
    manager: MANAGER,
    subresource: "status",
    warm: WARM_UP_ROUNDS,
    rounds,
  };
  return await runGoProgram("smdbench", input, "Cannot measure Go's SSA");
}

/** Whether both measurements produced the same object, ignoring managedFields timestamps. */
export function sameOutcome(a: Cost, b: Cost): boolean {
  return isDeepStrictEqual(withoutTimestamps(a.object), withoutTimestamps(b.object));
}

function withoutTimestamps(object: Obj): Obj {
  const { metadata, ...rest } = object;
  const { managedFields, ...meta } = metadata as Obj;
  return { ...rest, metadata: { ...meta, managedFields: (managedFields as Obj[]).map((e) => ({ ...e, time: "" })) } };
}
