/** Reads and patches objects on one cluster. @module */
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import type { Clock } from "../../../shared/base/runtime/mod.ts";
import { createRestMapper, type KubeClient, type RestMapper } from "../../../shared/kube/client/mod.ts";
import type { FluxNode, FluxObject } from "./objects.ts";

/** kustomize-controller leaves the fields of this manager alone, whereas it removes those of kubectl. */
export const SWITCH_MANAGER = "convoy-switch";

export type Address = Pick<FluxNode, "title" | "resource" | "object">;

export class Connection {
  readonly mapper: RestMapper;

  constructor(readonly client: KubeClient, readonly clock: Clock) {
    this.mapper = createRestMapper(client, { clock });
  }

  get({ resource, object }: Address, signal: AbortSignal): Promise<FluxObject> {
    return this.client.get<FluxObject>(resource, object.metadata, { signal });
  }

  patch(
    { resource, object }: Address,
    body: JsonObject,
    signal: AbortSignal,
    fieldManager: string = SWITCH_MANAGER,
  ): Promise<FluxObject> {
    return this.client.patch<FluxObject>(resource, object.metadata, { type: "merge", body }, { fieldManager, signal });
  }
}
