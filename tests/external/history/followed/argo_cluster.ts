/** A control plane on which Argo CD deploys a repository, and which logs Convoy's writes. @module */
import { join, normalize } from "node:path";

import { asStrings, getField, getString } from "../../../../shared/base/json_fields/mod.ts";
import type { KubeObject, Unstructured } from "../../../../shared/kube/client/mod.ts";
import { APPLICATIONS } from "../../../../cli/switch/argocd/application.ts";
import { targetResource } from "../../../harness/system.ts";
import { formatId, getId, type RecordedApplication } from "../../../support/comparison/cases.ts";
import { create } from "../../../support/switch/argocd.ts";
import { type ArgoCd, startArgoCd } from "../../switch/argocd/controllers.ts";
import { type Application, readResult, syncArgoCd } from "../../switch/argocd/sync.ts";
import { applyObjects } from "../../switch/comparison/record.ts";
import { Target } from "../generated/target.ts";
import { isWithin } from "../generated/work_tree.ts";

const ACCOUNTS = targetResource("", "v1", "serviceaccounts", "ServiceAccount");
const RBAC = "rbac.authorization.k8s.io";
const BINDINGS = targetResource(RBAC, "v1", "clusterrolebindings", "ClusterRoleBinding", false);
const ACCOUNT = { namespace: "kube-system", name: "convoy" };
const AUDIT_RULES = [{
  level: "Metadata",
  users: [`system:serviceaccount:${ACCOUNT.namespace}:${ACCOUNT.name}`],
  verbs: ["create", "update", "patch", "delete", "deletecollection"],
}];

export interface ArgoResult extends RecordedApplication {
  /** Whether Argo CD has the manifests of the commit. */
  isRendered: boolean;
  /** The name and version of its chart, if that comes from a repository other than Git. */
  remoteChart: string | undefined;
  /** The rendered objects that the cluster lacks, or has in another form. */
  outOfSync: string[];
  /** When its last sync began. */
  syncedAt: string | undefined;
}

export class ArgoCluster {
  private constructor(
    readonly target: Target,
    readonly argoCd: ArgoCd,
    /** Convoy's kubeconfig. It allows everything. */
    readonly kubeconfig: string,
  ) {}

  /** @param namespace Argo CD's own */
  static async start(
    stack: AsyncDisposableStack,
    namespace: string,
    types: readonly { apiVersion: string; kind: string }[],
  ): Promise<ArgoCluster> {
    const target = await Target.start(stack, AUDIT_RULES);
    const { client, plane } = target;
    const options = { polls: false, namespace };
    const argoCd = stack.use(await startArgoCd(client, plane.kubeconfig, join(plane.dir, "argocd"), options));
    for (const type of types) await target.define(type);
    await create(client, ACCOUNTS, ACCOUNT);
    const roleRef = { apiGroup: RBAC, kind: "ClusterRole", name: "cluster-admin" };
    await create(client, BINDINGS, { name: ACCOUNT.name }, {
      roleRef,
      subjects: [{ kind: ACCOUNTS.kind, ...ACCOUNT }],
    });
    const answer = await client.raw<KubeObject>({
      method: "POST",
      path: `/api/v1/namespaces/${ACCOUNT.namespace}/serviceaccounts/${ACCOUNT.name}/token`,
      body: { spec: { expirationSeconds: 86_400 } },
    });
    return new ArgoCluster(
      target,
      argoCd,
      target.kubeconfig.replace(plane.token, getString(answer, "status", "token")),
    );
  }

  /** Applies the objects that come from outside the repository. */
  async apply(objects: readonly Unstructured[]): Promise<void> {
    const { client } = this.target;
    await applyObjects(
      client,
      objects.toSorted((a, b) => Number(a.kind === "Application") - Number(b.kind === "Application")),
    );
  }

  /** Refreshes the Applications that read one of the changed files, and waits for their syncs. */
  async sync(paths: readonly string[]): Promise<void> {
    const isAffected = (application: Application): boolean =>
      listInputs(application).some((input) => paths.some((path) => isWithin(path, input)));
    await syncArgoCd(this.target.client, isAffected);
  }

  /** Returns the results by ID. On a busy machine, Argo CD can report objects as out of sync for a while after a sync. */
  async readResults(): Promise<Map<string, ArgoResult>> {
    const { items } = await this.target.client.list<Application>(APPLICATIONS);
    return new Map(items.map((application) => {
      const { spec, status } = application;
      const id = getId({ ...application, kind: APPLICATIONS.kind });
      const source = [spec.source, ...spec.sources ?? []].find((one) => one?.chart);
      const differing = status?.resources?.filter((one) => one.status === "OutOfSync" && !one.requiresPruning) ?? [];
      return [id, {
        ...readResult(application),
        isRendered: ["Synced", "OutOfSync"].includes(status?.sync?.status ?? ""),
        remoteChart: source && `${source.chart} ${getString(source, "targetRevision")}`,
        outOfSync: differing.map(({ kind, namespace, name }) => formatId(kind, namespace, name)).sort(),
        syncedAt: status?.operationState?.startedAt,
      }];
    }));
  }

  /** Returns Convoy's requests that could change something. Reviews of its own permissions store nothing. */
  async readAuditLog(): Promise<{ writes: string[]; dryRuns: number }> {
    const lines = (await Deno.readTextFile(join(this.target.plane.dir, "audit.jsonl"))).split("\n").slice(0, -1);
    const requests = lines.map((line) => JSON.parse(line))
      .filter(({ objectRef }) => !/^selfsubject\w*reviews$/.test(objectRef?.resource))
      .map(({ verb, requestURI }) => `${verb} ${requestURI}`);
    const writes = requests.filter((request) => !/[?&]dryRun=All\b/.test(request));
    return { writes, dryRuns: requests.length - writes.length };
  }
}

/** Returns the folders and values files of an Application. With several sources or a kustomization, that can be any file. */
function listInputs({ spec, status }: Application): string[] {
  if (!spec.source || getField(status, "sourceType") === "Kustomize") return ["."];
  const { path } = spec.source;
  if (path === undefined) return [];
  const files = asStrings(getField(spec.source, "helm", "valueFiles"));
  return [path, ...files.map((file) => file.startsWith("/") ? file.slice(1) : join(path, file))]
    .map((input) => normalize(input).replace(/\/$/, ""));
}
