/**
 * Imitates Argo CD with an app of apps. The parent Application does not revert the fields that `convoy switch` changes
 * to stop a child Application.
 * @module
 */
import { type Application, APPLICATIONS } from "../../../../cli/switch/argocd/application.ts";
import { NAMESPACES } from "../../../../shared/api/mod.ts";
import { getField } from "../../../../shared/base/json_fields/mod.ts";
import { ignoreNotFound, type KubeClient } from "../../../../shared/kube/client/mod.ts";
import { create, installKind } from "../../../support/switch/argocd.ts";
import type { App } from "../model/app.ts";
import { buildToolObject, type Followed, FOLLOWED_NAMES, nameObject } from "../model/followed.ts";
import { applyTag, type OtherTool, type ToolObject } from "./other_tool.ts";

const REFRESH = "argocd.argoproj.io/refresh";

export class ArgoCd implements OtherTool {
  readonly title = "Argo CD";

  constructor(private readonly client: KubeClient, private readonly app: App) {}

  async install(): Promise<void> {
    if (await ignoreNotFound(this.client.get(NAMESPACES, { name: "argocd" }))) return;
    await create(this.client, NAMESPACES, { name: "argocd" });
    await installKind(this.client, APPLICATIONS);
  }

  async fetch({ tags }: Followed): Promise<void> {
    const { client, app } = this;
    for (const name of FOLLOWED_NAMES) {
      const tag = tags[name];
      const live = (await this.read(name))?.object;
      if (tag === undefined) {
        if (live) await client.delete(APPLICATIONS, live.metadata);
        continue;
      }
      const desired = buildToolObject(app, name, tag) as Application;
      const resources = [{ kind: "ConfigMap", namespace: "default", name: desired.metadata.name }];
      const body = { spec: { source: desired.spec.source } };
      if (live) await client.patch(APPLICATIONS, live.metadata, { type: "merge", body });
      else await client.create(APPLICATIONS, { ...desired, status: { resources, sync: { status: "Synced" } } });
    }
  }

  async reconcile(): Promise<void> {
    for (const name of FOLLOWED_NAMES) {
      const { object, writes } = await this.read(name) ?? {};
      if (!object) continue;
      if (object.metadata.annotations?.[REFRESH]) {
        const body = { metadata: { annotations: { [REFRESH]: null } } };
        await this.client.patch(APPLICATIONS, object.metadata, { type: "merge", body });
      }
      const tag = getField(object, "spec", "source", "helm", "valuesObject", "tag");
      if (writes) await applyTag(this.client, object.metadata.name, tag);
    }
  }

  async read(name: string): Promise<ToolObject | undefined> {
    const key = { namespace: "argocd", name: nameObject(this.app, name) };
    const object = await ignoreNotFound(this.client.get<Application>(APPLICATIONS, key));
    const writes = Boolean(object?.spec.syncPolicy?.automated);
    return object && { object, writes, deploys: writes };
  }
}
