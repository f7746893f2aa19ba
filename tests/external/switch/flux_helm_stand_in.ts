/**
 * Takes the place of helm-controller, whose dependencies are not available to build it. It makes the decisions that matter
 * to a switch as version 1.6 does, and runs the real `helm`. Like older versions, it reports no inventory. The chart is a
 * local folder, and a failed action is tried once.
 * @module
 */
import { join } from "node:path";
import { equalJson } from "../../../shared/base/json/mod.ts";
import type { KubeObject } from "../../../shared/kube/client/mod.ts";
import { pinnedProgram } from "../kube/binaries.ts";
import type { RealCluster } from "../kube/suite.ts";
import { run } from "../../support/node/run.ts";
import { HELM_RELEASES } from "./flux_resources.ts";

interface Action {
  disableHooks?: boolean;
  disableTakeOwnership?: boolean;
  cleanupOnFail?: boolean;
  strategy?: { name: string };
  remediation?: { retries?: number; remediateLastFailure?: boolean; strategy?: string };
}

interface HelmRelease extends KubeObject {
  spec: { suspend?: boolean; chart: { spec: { chart: string } }; values?: object; install?: Action; upgrade?: Action };
  status?: { observedGeneration?: number; lastHandledReconcileAt?: string; lastHandledForceAt?: string };
}

const FINALIZER = "finalizers.fluxcd.io";

/** `actions` records each Helm command that changes a release, such as `upgrade`. */
export async function startHelmStandIn(
  real: Pick<RealCluster, "client" | "kubeconfig">,
  root: string,
): Promise<AsyncDisposable & { actions: string[] }> {
  const { client } = real;
  const program = await pinnedProgram("helm");
  const actions: string[] = [];

  async function reconcile({ metadata, spec, status = {} }: HelmRelease): Promise<void> {
    const { namespace = "", name, generation, annotations = {} } = metadata;
    const helm = (args: string[], input?: string) =>
      run(program, ["--kubeconfig", real.kubeconfig, "-n", namespace, ...args], input);
    const act = (verb: string, args: string[] = [], input?: string) => {
      actions.push(verb);
      return helm([verb, name, ...args], input);
    };
    const patch = (body: object, options = {}) =>
      client.patch(HELM_RELEASES, metadata, { type: "merge", body: body as never }, {
        fieldManager: "helm-controller",
        ...options,
      });
    if (metadata.deletionTimestamp) {
      if (!spec.suspend) await act("uninstall");
      return void await patch({ metadata: { finalizers: null } });
    }
    if (!metadata.finalizers) await patch({ metadata: { finalizers: [FINALIZER] } });
    const token = annotations["reconcile.fluxcd.io/requestedAt"];
    if (status.observedGeneration === generation && status.lastHandledReconcileAt === token) return;
    const handled = { observedGeneration: generation, lastHandledReconcileAt: token };
    if (spec.suspend) return void await patch({ status: handled }, { subresource: "status" });

    const readRecord = () => helm(["status", name, "-o", "json"]).then(JSON.parse, () => undefined);
    const forceAt = annotations["reconcile.fluxcd.io/forceAt"];
    const isForced = forceAt !== undefined && forceAt === token && forceAt !== status.lastHandledForceAt;
    const record = await readRecord();
    let ready = { status: "True", reason: "Succeeded", message: "" };
    if (record?.info.status !== "deployed" || isForced || !equalJson(record.config ?? {}, spec.values ?? {})) {
      const verb = record ? "upgrade" : "install";
      const { disableHooks, disableTakeOwnership, cleanupOnFail, strategy, remediation = {} } = spec[verb] ?? {};
      const flags = [
        ...disableHooks ? ["--no-hooks"] : [],
        ...disableTakeOwnership ? [] : ["--take-ownership"],
        ...cleanupOnFail ? ["--cleanup-on-fail"] : [],
      ];
      const args = [join(root, spec.chart.spec.chart), "--force-conflicts", "-f", "-", ...flags];
      await act(verb, args, JSON.stringify(spec.values ?? {})).catch(async (error) => {
        ready = { status: "False", reason: record ? "UpgradeFailed" : "InstallFailed", message: error.message };
        if (strategy?.name === "RetryOnFailure" || !remediation.retries && !remediation.remediateLastFailure) return;
        await (record && remediation.strategy !== "uninstall"
          ? act("rollback", ["--force-conflicts"])
          : act("uninstall"));
      });
    }
    const version = (await readRecord())?.version;
    const result = {
      ...handled,
      lastHandledForceAt: forceAt,
      storageNamespace: namespace,
      history: version ? [{ name, namespace, version }] : [],
      conditions: [{ type: "Ready", ...ready }],
    };
    await patch({ status: result }, { subresource: "status" });
  }

  const abort = new AbortController();
  const loop = (async () => {
    for await (const _ of await client.watch(HELM_RELEASES, { signal: abort.signal })) {
      for (const object of (await client.list<HelmRelease>(HELM_RELEASES)).items) await reconcile(object);
    }
  })().catch((error) => {
    if (!abort.signal.aborted) throw error;
  });
  return {
    actions,
    async [Symbol.asyncDispose]() {
      abort.abort();
      await loop;
    },
  };
}
