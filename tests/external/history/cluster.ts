/** A control plane for arbitrary applications, and what Convoy has done to it. Nothing here reads Convoy's status. @module */
import { join } from "node:path";
import type { PlanObject } from "../../../shared/api/plan/mod.ts";
import {
  createKubeClient,
  ignoreNotFound,
  type KubeClient,
  kubeconfigFileTransport,
  type KubeObject,
  type Resource,
} from "../../../shared/kube/client/mod.ts";
import { targetResource } from "../../harness/system.ts";
import { eventually } from "../../support/base/mod.ts";
import { type ControlPlane, startControlPlane } from "../kube/control_plane.ts";
import { type LiveObject, StandIns } from "./stand_ins.ts";

const ADMISSION = "admissionregistration.k8s.io";

export interface Snapshot {
  /** The objects that Convoy has applied, without hooks, by {@link formatId}. */
  objects: Map<string, LiveObject>;
  /** The objects that Convoy has created since the previous snapshot, including hooks that are gone again. */
  created: Set<string>;
}

export const formatId = ({ group, kind, namespace, name }: PlanObject): string =>
  `${kind}${group && `.${group}`} ${namespace && `${namespace}/`}${name}`;

export const isHook = ({ metadata }: KubeObject): boolean =>
  Object.keys(metadata.annotations ?? {}).some((key) => key.endsWith("/hook"));

export class ObservedCluster {
  /** The kinds to which Convoy has written. */
  readonly #resources = new Map<string, Resource>();
  #auditLines = 0;

  private constructor(readonly plane: ControlPlane, readonly client: KubeClient) {}

  static async start(stack: AsyncDisposableStack): Promise<ObservedCluster> {
    const plane = await startControlPlane({
      auditRules: [
        { level: "None", resources: [{ group: "", resources: ["events", "*/status"] }] },
        { level: "Metadata", verbs: ["create", "patch"] },
      ],
      apiServerFlags: ["--disable-admission-plugins=MutatingAdmissionWebhook,ValidatingAdmissionWebhook"],
      // Simulated Pods have no metrics.
      controllerManagerFlags: ["--controllers=*,-horizontal-pod-autoscaler-controller"],
    });
    stack.defer(() => plane.stop());
    const client = stack.adopt(createKubeClient(await kubeconfigFileTransport(plane.kubeconfig)), (c) => c.close());
    await denyExtensions(client);
    stack.use(new StandIns(client));
    return new ObservedCluster(plane, client);
  }

  async takeSnapshot(): Promise<Snapshot> {
    const snapshot: Snapshot = { objects: new Map(), created: await this.#readAuditLog() };
    await Promise.all(
      this.#resources.values().map(async (resource) => {
        const list = await ignoreNotFound(this.client.list<LiveObject>(resource));
        for (const object of list?.items ?? []) {
          const { namespace = "", name, deletionTimestamp } = object.metadata;
          if (isHook(object) || deletionTimestamp || !findAppliedFields(object)) continue;
          snapshot.objects.set(formatId({ ...resource, namespace, name }), { ...object, kind: resource.kind });
        }
      }),
    );
    return snapshot;
  }

  async #readAuditLog(): Promise<Set<string>> {
    const lines = (await Deno.readTextFile(join(this.plane.dir, "audit.jsonl"))).split("\n").slice(0, -1);
    const created = new Set<string>();
    for (const line of lines.slice(this.#auditLines)) {
      const { requestURI, objectRef, responseStatus } = JSON.parse(line);
      if (responseStatus.code !== 201 || !/fieldManager=convoy/.test(requestURI) || /dryRun/.test(requestURI)) continue;
      const { apiGroup = "", apiVersion, resource: plural, namespace = "", name = "" } = objectRef;
      const resource = await this.#findResource(apiGroup, apiVersion, plural);
      created.add(formatId({ ...resource, namespace: resource.namespaced ? namespace : "", name }));
    }
    this.#auditLines = lines.length;
    return created;
  }

  async #findResource(group: string, version: string, plural: string): Promise<Resource> {
    const key = `${plural}.${group}`;
    if (!this.#resources.has(key)) {
      const path = group ? `/apis/${group}/${version}` : "/api/v1";
      const list = await this.client.raw<{ resources: (Resource & { name: string })[] }>({ method: "GET", path });
      const { kind, namespaced } = list.resources.find(({ name }) => name === plural)!;
      this.#resources.set(key, { group, version, plural, kind, namespaced });
    }
    return this.#resources.get(key)!;
  }
}

export function findAppliedFields(
  { metadata }: LiveObject,
): { manager?: string; time?: string; fieldsV1?: unknown } | undefined {
  return metadata.managedFields?.find(({ manager }) => manager?.startsWith("convoy"));
}

/** Keeps kube-apiserver from dialing the address of a Service. */
export async function denyExtensions(client: KubeClient): Promise<void> {
  const name = "no-extensions";
  const add = (plural: string, kind: string, spec: object): Promise<unknown> => {
    const object = { apiVersion: `${ADMISSION}/v1`, kind, metadata: { name }, spec };
    return client.create(targetResource(ADMISSION, "v1", plural, kind, false), object);
  };
  const resources = ["apiservices", "customresourcedefinitions"];
  await add("validatingadmissionpolicies", "ValidatingAdmissionPolicy", {
    matchConstraints: {
      resourceRules: [{ apiGroups: ["*"], apiVersions: ["*"], operations: ["CREATE", "UPDATE"], resources }],
    },
    validations: [{ expression: "!has(object.spec.service) && !object.spec.?conversion.?webhook.hasValue()" }],
  });
  await add("validatingadmissionpolicybindings", "ValidatingAdmissionPolicyBinding", {
    policyName: name,
    validationActions: ["Deny"],
  });
  const services = targetResource("apiregistration.k8s.io", "v1", "apiservices", "APIService", false);
  const service = { namespace: "default", name: "probe" };
  const probe = {
    apiVersion: "apiregistration.k8s.io/v1",
    kind: "APIService",
    metadata: { name: "v1.probe.invalid" },
    spec: { group: "probe.invalid", version: "v1", groupPriorityMinimum: 1, versionPriority: 1, service },
  };
  await eventually(
    () => client.create(services, probe, { dryRun: true }).then(() => false, ({ message }) => message.includes(name)),
    { timeout: 60_000, every: 250, on: "the admission policy" },
  );
}
