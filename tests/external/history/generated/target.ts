/** The cluster of the replay. Its API server says whether objects are valid, and whether it has them as rendered. @module */
import { isDeepStrictEqual } from "node:util";
import { GROUP } from "../../../../shared/api/mod.ts";
import { mapLimit, systemClock } from "../../../../shared/base/runtime/mod.ts";
import {
  createKubeClient,
  createRestMapper,
  hasReason,
  ignoreNotFound,
  type KubeClient,
  kubeconfigFileTransport,
  type Resource,
  type RestMapper,
  StatusError,
} from "../../../../shared/kube/client/mod.ts";
import { targetResource } from "../../../harness/system.ts";
import { eventually } from "../../../support/base/mod.ts";
import { type ControlPlane, startControlPlane } from "../../kube/control_plane.ts";
import { denyExtensions, findAppliedFields, isHook } from "../cluster.ts";
import { type LiveObject, StandIns } from "../stand_ins.ts";
import type { Application } from "./oracle.ts";
import type { Manifest } from "./renderer.ts";

const NAMESPACES = targetResource("", "v1", "namespaces", "Namespace", false);
const DEFINITION = "CustomResourceDefinition";
const DEFINITIONS = targetResource("apiextensions.k8s.io", "v1", "customresourcedefinitions", DEFINITION, false);
/** Convoy may keep these after their manifest is removed. */
const KEPT_KINDS = ["Namespace", "PersistentVolume", "PersistentVolumeClaim", DEFINITION];
const fieldManager = "replay";

interface Located {
  id: string;
  resource: Resource;
  key: { namespace: string; name: string };
  manifest: Manifest;
}

export class Target {
  readonly #namespaces = new Set<string>();
  /** The objects that were compared, with their application. */
  readonly #seen = new Map<string, Located & { application: string }>();
  readonly #mapper: RestMapper;

  private constructor(
    readonly plane: ControlPlane,
    readonly kubeconfig: string,
    readonly version: string,
    readonly client: KubeClient,
    private readonly standIns: StandIns,
  ) {
    this.#mapper = createRestMapper(client, { clock: systemClock, refreshMs: 0 });
  }

  static async start(stack: AsyncDisposableStack, auditRules?: object[]): Promise<Target> {
    const plane = await startControlPlane({
      ...auditRules && { auditRules },
      // The accounts and priority classes may come from another repository.
      apiServerFlags: [
        "--disable-admission-plugins=MutatingAdmissionWebhook,ValidatingAdmissionWebhook,ServiceAccount,Priority",
      ],
      // Simulated Pods have no metrics, and nothing reads schedules or endpoints.
      controllerManagerFlags: [
        "--controllers=*,-horizontal-pod-autoscaler-controller,-cronjob-controller,-endpoints-controller,-endpointslice-controller",
        "--kube-api-qps=500",
        "--kube-api-burst=500",
      ],
    });
    stack.defer(() => plane.stop());
    const client = stack.adopt(createKubeClient(await kubeconfigFileTransport(plane.kubeconfig)), (c) => c.close());
    await denyExtensions(client);
    const standIns = stack.use(new StandIns(client));
    standIns.bindPods();
    const { gitVersion } = await client.raw<{ gitVersion: string }>({ method: "GET", path: "/version" });
    return new Target(plane, await Deno.readTextFile(plane.kubeconfig), gitVersion, client, standIns);
  }

  /** Creates the namespaces and the CRDs that an application needs, as a cluster's administrators would have. */
  async prepare(application: Application): Promise<void> {
    for (const manifest of application.objects.filter(({ kind }) => kind === DEFINITION)) {
      await this.client.create(DEFINITIONS, manifest, { fieldManager }).catch(describeRejection);
    }
    for (const manifest of application.objects) {
      await this.define(manifest);
      const name = (await this.#locate(manifest, application))?.key.namespace;
      if (!name || this.#namespaces.has(name)) continue;
      this.#namespaces.add(name);
      const namespace = { apiVersion: "v1", kind: "Namespace", metadata: { name } };
      await this.client.apply(NAMESPACES, namespace, { fieldManager }).catch(describeRejection);
    }
  }

  /** Adds a missing custom kind, or another version of it, with a schema that accepts anything. */
  async define(type: Pick<Manifest, "apiVersion" | "kind">): Promise<void> {
    const { group, version, kind } = parseType(type);
    const isCustom = group.includes(".") && !group.endsWith(".k8s.io");
    if (!isCustom || await this.#mapper.resourceFor({ group, version, kind })) return;
    const plural = `${kind.toLowerCase()}s`;
    const name = `${plural}.${group}`;
    const existing = await ignoreNotFound(this.client.get<LiveObject>(DEFINITIONS, { name }));
    const schema = { openAPIV3Schema: { type: "object", "x-kubernetes-preserve-unknown-fields": true } };
    const added = { name: version, served: true, storage: !existing, schema, subresources: { status: {} } };
    const versions = [...existing?.spec?.versions as object[] ?? [], added];
    const spec = {
      group,
      names: { kind, plural },
      scope: kind.startsWith("Cluster") ? "Cluster" : "Namespaced",
      versions,
    };
    const definition = { apiVersion: "apiextensions.k8s.io/v1", kind: DEFINITION, metadata: { name }, spec };
    await this.client.apply(DEFINITIONS, definition, { fieldManager, force: true });
    const resource = await eventually(() => this.#mapper.resourceFor({ group, version, kind }), {
      on: name,
      every: 100,
    });
    if (!existing) this.standIns.operate(resource);
  }

  /** Returns why the application cannot be rendered or applied now. */
  async findProblem(application: Application): Promise<string | undefined> {
    const problems = await mapLimit(application.objects, async (manifest) => {
      const located = await this.#locate(manifest, application);
      if (!located) return `The cluster has no kind ${manifest.kind} in ${manifest.apiVersion}`;
      // A hook is created anew. The API server validates it before it looks for the name.
      const write = isHook(manifest)
        ? this.client.create(located.resource, located.manifest, { dryRun: true })
        : this.#dryRun(located, await this.#read(located));
      return await write.then(() => undefined, describeRejection);
    });
    return application.error ?? problems.find(Boolean);
  }

  /** Returns the objects that applying the rendered manifests would change, and the Deployments that lack their Pods. */
  async listDifferences(application: Application): Promise<string[]> {
    const differences = await mapLimit(application.objects.filter((one) => !isHook(one)), async (manifest) => {
      const located = (await this.#locate(manifest, application))!;
      this.#seen.set(located.id, { ...located, application: application.release.metadata.name });
      const live = await this.#read(located);
      if (!live) return [`${located.id} is missing`];
      const field = findDifference(readContent(live), readContent(await this.#dryRun(located, live)));
      if (field) return [`${located.id} differs in ${field}`];
      return manifest.kind === "Deployment" && !hasPods(live) ? [`${located.id} lacks its new Pods`] : [];
    });
    return differences.flat();
  }

  /** Returns the compared objects that still exist, although nothing renders them. A broken application prunes nothing. */
  async listLeftovers(applications: Iterable<Application>, broken: readonly string[]): Promise<string[]> {
    const removed = new Map(this.#seen);
    for (const application of applications) {
      for (const manifest of application.objects) removed.delete((await this.#locate(manifest, application))?.id ?? "");
    }
    const leftovers = await mapLimit([...removed.values()], async (one) => {
      const mayStay = broken.includes(one.application) || KEPT_KINDS.includes(one.manifest.kind);
      return !mayStay && await this.#read(one) ? [`${one.id} was not pruned`] : [];
    });
    return leftovers.flat();
  }

  async #locate(manifest: Manifest, { release }: Application): Promise<Located | undefined> {
    const resource = await this.#mapper.resourceFor(parseType(manifest));
    if (!resource) return undefined;
    const { name } = manifest.metadata;
    const namespace = resource.namespaced
      ? manifest.metadata.namespace || release.spec.render?.targetNamespace || "default"
      : "";
    return {
      id: `${manifest.kind} ${namespace && `${namespace}/`}${name}`,
      resource,
      key: { namespace, name },
      manifest: { ...manifest, metadata: { ...manifest.metadata, namespace } },
    };
  }

  #read({ resource, key }: Located): Promise<LiveObject | undefined> {
    return ignoreNotFound(this.client.get<LiveObject>(resource, key));
  }

  /** As the manager of the live object, so that the fields which the manifest no longer has are removed. */
  #dryRun({ resource, manifest }: Located, live: LiveObject | undefined): Promise<LiveObject> {
    const manager = (live && findAppliedFields(live)?.manager) ?? fieldManager;
    return this.client.apply<LiveObject>(resource, manifest, { fieldManager: manager, force: true, dryRun: true });
  }
}

function parseType(
  { apiVersion, kind }: Pick<Manifest, "apiVersion" | "kind">,
): { group: string; version: string; kind: string } {
  const [version, group = ""] = apiVersion.split("/").reverse();
  return { group, version: version!, kind };
}

/** @throws the error unless it is an answer of the API server */
function describeRejection(error: unknown): string | undefined {
  if (!(error instanceof StatusError)) throw error;
  const { message } = error;
  return hasReason(error, "AlreadyExists") ? undefined : message;
}

function readContent({ metadata: { labels = {}, annotations = {} }, status: _, ...content }: LiveObject): object {
  return { ...content, metadata: { labels, annotations } };
}

/** Returns the path of the first field that differs, other than Convoy's own labels and annotations. */
function findDifference(live: unknown, rendered: unknown, path = ""): string | undefined {
  if (isDeepStrictEqual(live, rendered)) return undefined;
  if (Object(live) !== live || Object(rendered) !== rendered) return path;
  return Object.keys({ ...Object(live), ...Object(rendered) }).filter((key) => !key.startsWith(`${GROUP}/`))
    .map((key) => findDifference(Object(live)[key], Object(rendered)[key], `${path}.${key}`)).find(Boolean);
}

function hasPods({ metadata, spec, status = {} }: LiveObject): boolean {
  const { observedGeneration, updatedReplicas = 0, availableReplicas = 0 } = status;
  return observedGeneration === metadata.generation && updatedReplicas === spec!.replicas &&
    Number(availableReplicas) >= Number(spec!.replicas);
}
