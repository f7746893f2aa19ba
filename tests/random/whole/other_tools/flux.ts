/** Imitates Flux. One GitRepository and one parent Kustomization supply a HelmRelease for each application. @module */
import { NAMESPACES } from "../../../../shared/api/mod.ts";
import { equalJson, type JsonObject } from "../../../../shared/base/json/mod.ts";
import { getField } from "../../../../shared/base/json_fields/mod.ts";
import { ignoreNotFound, type KubeClient, type KubeObject, type Resource } from "../../../../shared/kube/client/mod.ts";
import { FLUX_REPOSITORIES, HELM_RELEASES, KUSTOMIZATIONS } from "../../../external/switch/flux_resources.ts";
import { create, installKind } from "../../../support/switch/argocd.ts";
import type { App } from "../model/app.ts";
import {
  buildFluxEntry,
  buildToolObject,
  FIRST_FOLLOWED,
  type Followed,
  FOLLOWED_NAMES,
  nameObject,
  nameRoot,
} from "../model/followed.ts";
import { applyTag, type OtherTool, type ToolObject } from "./other_tool.ts";

const SYSTEM = "flux-system";
const REQUESTED_AT = "reconcile.fluxcd.io/requestedAt";
const PARENT_MANAGER = "kustomize-controller";
/**
 * The revision in the status of the GitRepository and of the parent Kustomization. A constant is enough, because Convoy
 * only compares the two with each other.
 */
const REVISION = "main";

export class Flux implements OtherTool {
  readonly title = "Flux";
  #applied = FIRST_FOLLOWED;

  constructor(private readonly client: KubeClient, private readonly app: App) {}

  async install(): Promise<void> {
    const { client } = this;
    const [source, parent] = buildFluxEntry(this.app);
    if (!await ignoreNotFound(client.get(NAMESPACES, { name: SYSTEM }))) {
      await create(client, NAMESPACES, { name: SYSTEM });
      for (const kind of [FLUX_REPOSITORIES, KUSTOMIZATIONS, HELM_RELEASES]) {
        await installKind(client, kind, { status: {} });
      }
      await client.create(FLUX_REPOSITORIES, source);
    }
    await client.create(KUSTOMIZATIONS, parent);
  }

  async fetch(commit: Followed): Promise<void> {
    const { client, app } = this;
    this.#applied = commit;
    const labels = {
      "kustomize.toolkit.fluxcd.io/name": nameRoot(app),
      "kustomize.toolkit.fluxcd.io/namespace": SYSTEM,
    };
    for (const name of FOLLOWED_NAMES) {
      const tag = commit.tags[name];
      const live = (await this.read(name))?.object;
      if (live && isDetached(live)) continue;
      if (tag === undefined) {
        const isKept = live?.metadata.annotations?.["kustomize.toolkit.fluxcd.io/prune"] === "disabled";
        if (live && !isKept) await client.delete(HELM_RELEASES, live.metadata);
        continue;
      }
      const desired = buildToolObject(app, name, tag) as KubeObject;
      desired.metadata.labels = labels;
      if (live) await this.#adoptFields(live);
      await client.apply(HELM_RELEASES, desired, { fieldManager: PARENT_MANAGER, force: true });
    }
  }

  /**
   * Like kustomize-controller, takes ownership of the fields that `kubectl` has set on a HelmRelease. The parent
   * Kustomization's next apply then removes those that are not in Git.
   */
  async #adoptFields({ metadata }: KubeObject): Promise<void> {
    const entries = metadata.managedFields ?? [];
    const adopted = entries.filter(({ manager }) => manager?.startsWith("kubectl"));
    if (adopted.length === 0) return;
    const managedFields = entries.filter((entry) => !adopted.includes(entry)).map((entry) =>
      entry.manager === PARENT_MANAGER
        ? { ...entry, fieldsV1: [entry, ...adopted].map(({ fieldsV1 }) => fieldsV1 as JsonObject).reduce(unite) }
        : entry
    );
    await this.client.patch(HELM_RELEASES, metadata, { type: "merge", body: { metadata: { managedFields } } });
  }

  async reconcile(newest: Followed): Promise<void> {
    const { client, app } = this;
    const source = await client.get(FLUX_REPOSITORIES, buildFluxEntry(app)[0].metadata);
    await this.#report(FLUX_REPOSITORIES, source, { ...ready("Succeeded"), artifact: { revision: REVISION } });

    const parent = await client.get(KUSTOMIZATIONS, { namespace: SYSTEM, name: nameRoot(app) });
    const isRequested = parent.metadata.annotations?.[REQUESTED_AT] !==
      getField(parent, "status", "lastHandledReconcileAt");
    if (isRequested && !newest.isBroken) await this.fetch(newest);
    const entries = Object.keys(this.#applied.tags)
      .map((name) => ({ id: `default_${nameObject(app, name)}_${HELM_RELEASES.group}_HelmRelease` }));
    await this.#report(KUSTOMIZATIONS, parent, {
      ...newest.isBroken ? ready("BuildFailed", "False") : ready("ReconciliationSucceeded"),
      lastAttemptedRevision: REVISION,
      inventory: { entries },
    });

    for (const name of FOLLOWED_NAMES) {
      const { object, writes } = await this.read(name) ?? {};
      if (!object) continue;
      const { metadata } = object;
      if (writes) await applyTag(client, metadata.name, getField(object, "spec", "values", "tag"));
      const forceAt = metadata.annotations?.["reconcile.fluxcd.io/forceAt"];
      const inventory = { entries: [{ id: `default_${metadata.name}__ConfigMap` }] };
      const result = { ...ready("UpgradeSucceeded"), inventory, ...forceAt && { lastHandledForceAt: forceAt } };
      await this.#report(HELM_RELEASES, object, writes ? result : {});
    }
  }

  /**
   * Writes the status that ends a reconciliation. It acknowledges a reconcile request even if the object is suspended.
   */
  async #report(resource: Resource, object: KubeObject, result: JsonObject): Promise<void> {
    const { generation, annotations: { [REQUESTED_AT]: token } = {} } = object.metadata;
    const status = { ...result, observedGeneration: generation!, ...token && { lastHandledReconcileAt: token } };
    if (Object.entries(status).every(([key, value]) => equalJson(getField(object, "status", key), value))) return;
    await this.client.patch(resource, object.metadata, { type: "merge", body: { status } }, { subresource: "status" });
  }

  async read(name: string): Promise<ToolObject | undefined> {
    const key = { namespace: "default", name: nameObject(this.app, name) };
    const object = await ignoreNotFound(this.client.get(HELM_RELEASES, key));
    const writes = !getField(object, "spec", "suspend");
    return object && { object, writes, deploys: writes && !isDetached(object) };
  }
}

/** Whether the parent Kustomization neither applies nor prunes the object. */
function isDetached({ metadata }: KubeObject): boolean {
  return metadata.annotations?.["kustomize.toolkit.fluxcd.io/reconcile"] === "disabled";
}

function ready(reason: string, status = "True"): JsonObject {
  return { conditions: [{ type: "Ready", status, reason, message: "" }] };
}

/** Returns the union of two sets of managed fields. */
function unite(one: JsonObject, other: JsonObject): JsonObject {
  const merged = Object.entries(other).map(([key, set]) => [key, unite(Object(one[key]), set as JsonObject)]);
  return { ...one, ...Object.fromEntries(merged) };
}
