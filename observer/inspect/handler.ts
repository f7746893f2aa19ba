/** Answers the requests for a Release's live objects, diff and logs. @module */
import {
  type Cluster,
  CLUSTERS,
  createGrantLister,
  type Grant,
  GRANTS,
  type Release,
  RELEASE_INVENTORIES,
  type ReleaseInventory,
  RELEASES,
} from "../../shared/api/mod.ts";
import { stringifyJson } from "../../shared/base/json/mod.ts";
import { TargetError } from "../../shared/cluster/target/mod.ts";
import { DiscoveryError, failure, ignoreNotFound, StatusError, TransportError } from "../../shared/kube/client/mod.ts";
import { TransientError } from "../../shared/kube/controller/mod.ts";
import type { InspectHandler, InspectRequest, InspectResponse, RoleContext } from "../../shared/role/mod.ts";
import { connectForReading, type InspectDeps, type Inspection } from "./access.ts";
import { inspectDiff } from "./diff.ts";
import { InspectLimits } from "./limits.ts";
import { inspectLog } from "./log.ts";
import { createMaskLoader } from "./masks.ts";
import { inspectObject, inspectTree } from "./objects.ts";
import { DIFF_QUERY, LOG_QUERY, OBJECT_QUERY, parseQuery, TREE_QUERY } from "./query.ts";

const CONTENT_TYPES = { json: "application/json", yaml: "application/yaml", text: "text/plain; charset=utf-8" };
/** The codes that mean the same to the user as to Convoy. A 401 of the cluster, for example, must not sign the user out. */
const RELAYED_CODES = [400, 403, 404, 409];
const MAX_ATTEMPTS = 3;

export function createInspectHandler(
  { client, clock, informers, targets }: Pick<RoleContext, "client" | "clock" | "informers" | "targets">,
): InspectHandler {
  const grants = informers.for<Grant>(GRANTS);
  const clusters = informers.for<Cluster>(CLUSTERS);
  const deps: InspectDeps = {
    client,
    clock,
    targets,
    clusters,
    listGrants: createGrantLister(grants),
    releases: informers.for<Release>(RELEASES),
    inventories: informers.for<ReleaseInventory>(RELEASE_INVENTORIES),
    loadMasks: createMaskLoader(client),
  };
  const limits = new InspectLimits();

  async function handle(request: InspectRequest): Promise<InspectResponse> {
    const { namespace, name, subresource, signal } = request;
    const respond = selectResponder(request);
    await Promise.all([grants.whenSynced(signal), clusters.whenSynced(signal)]);
    // The caches may not show yet what the user has just seen in the status.
    const readRelease = (): Promise<Release> => client.get<Release>(RELEASES, { namespace, name }, { signal });
    let release = await readRelease();
    const slots = limits.admit(release, subresource === "log" ? "logs" : "documents", signal);
    for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
      const inventory = await ignoreNotFound(
        client.get<ReleaseInventory>(RELEASE_INVENTORIES, { namespace, name }, { signal }),
      );
      const inspection = {
        ...deps,
        release,
        inventory,
        signal,
        ...await connectForReading(deps, release, slots, signal),
      };
      const masks = subresource === "log" ? undefined : await deps.loadMasks(release, inventory);
      const response = await respond(inspection).catch(async (error) => {
        if (!(error instanceof StatusError) || signal.aborted) throw error;
        if (error.code === 404 && error.status.details?.name) throw error;
        const { text: mask } = (await deps.loadMasks(await readRelease(), inventory)).current;
        const message = mask(error.message);
        throw RELAYED_CODES.includes(error.code) ? failure(error.code, error.reason, message) : unavailable(message);
      });
      if (!masks) return response;
      // A rollout during the request can put Secret values on the cluster that its masks did not know.
      const later = await readRelease();
      if (later.metadata.resourceVersion === release.metadata.resourceVersion) return response;
      if (masks.current.covers((await deps.loadMasks(later, inventory)).current)) return response;
      release = later;
    }
    throw unavailable(`The Secrets of Release ${name} changed while its objects were read; try again`);
  }

  return (request) =>
    handle(request).catch((error) => {
      if (error instanceof TargetError && error.reason === "NotGranted") throw failure(403, "Forbidden", error.message);
      const isOutage = [TargetError, DiscoveryError, TransportError, TransientError].some((type) =>
        error instanceof type
      );
      throw isOutage ? unavailable(error.message) : error;
    });
}

/** @throws StatusError 400 if the query is invalid */
function selectResponder({ subresource, query }: InspectRequest): (inspection: Inspection) => Promise<InspectResponse> {
  if (subresource === "log") {
    const options = parseQuery(LOG_QUERY, query);
    return async (inspection) => ({ contentType: CONTENT_TYPES.text, body: await inspectLog(inspection, options) });
  }
  if (subresource === "diff") {
    const options = parseQuery(DIFF_QUERY, query);
    return async (inspection) => toResponse(options.output, await inspectDiff(inspection, options));
  }
  if (Object.keys(OBJECT_QUERY.shape).some((name) => query.has(name))) {
    const key = parseQuery(OBJECT_QUERY, query);
    return async (inspection) => toResponse("json", [stringifyJson(await inspectObject(inspection, key))]);
  }
  const { labelSelector } = parseQuery(TREE_QUERY, query);
  return async (inspection) => toResponse("json", [stringifyJson(await inspectTree(inspection, labelSelector))]);
}

function toResponse(format: keyof typeof CONTENT_TYPES, parts: Iterable<string>): InspectResponse {
  async function* encode(): AsyncIterable<Uint8Array> {
    yield new TextEncoder().encode([...parts].join(""));
  }
  return { contentType: CONTENT_TYPES[format], body: encode() };
}

function unavailable(message: string): StatusError {
  return failure(503, "ServiceUnavailable", message);
}
