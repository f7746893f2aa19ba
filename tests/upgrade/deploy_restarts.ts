/**
 * Uses an earlier version of Convoy to create the state of a `-restarts` upgrade fixture: workloads that read
 * ConfigMaps and Secrets.
 * @module
 */
import * as api from "../../shared/api/mod.ts";
import { namespace } from "../harness/manifests.ts";
import type { Recorder } from "./deploy_holds.ts";
import { applyObject } from "./deploy_steps.ts";
import { waitForCommit } from "./state.ts";

/** The `spec.render` of each Release, by name. Each Release has a chart and a namespace of the same name. */
const RENDERS: Readonly<Record<string, object>> = {
  unset: {},
  written: { restartOnConfigChange: true },
  imported: { argocd: { application: "imported" } },
};

function buildReader(name: string, container: object, annotations: object = {}): string {
  const labels = { app: name };
  const volumes = [{ name: "files", configMap: { name: "settings" } }];
  const template = { metadata: { labels }, spec: { containers: [{ name, image: "web:1", ...container }], volumes } };
  const spec = { selector: { matchLabels: labels }, template };
  return JSON.stringify({ apiVersion: "apps/v1", kind: "Deployment", metadata: { name, annotations }, spec });
}

/**
 * Returns the charts of all Releases. The values `a` and `b` go into the ConfigMap `settings`, and `unread` goes into a
 * ConfigMap that no workload reads.
 */
export function restartFiles(values: Record<"a" | "b" | "unread", number>): Record<string, string> {
  const env = { env: [{ name: "A", valueFrom: { configMapKeyRef: { name: "settings", key: "a" } } }] };
  const mount = (subPath?: string): object => ({ volumeMounts: [{ name: "files", mountPath: "/etc/app", subPath }] });
  const documents = [
    "kind: ConfigMap\napiVersion: v1\nmetadata: {name: settings}\ndata: {a: '{{ .Values.a }}', b: '{{ .Values.b }}'}",
    "kind: ConfigMap\napiVersion: v1\nmetadata: {name: unread}\ndata: {a: '{{ .Values.unread }}'}",
    "kind: Secret\napiVersion: v1\nmetadata: {name: key, annotations: {helm.sh/hook: pre-install}}\n" +
    "stringData: {key: 'dummy-{{ randAlphaNum 8 }}'}",
    buildReader("env", env),
    buildReader("reloaded", env, { "reloader.stakater.com/auto": "true" }),
    buildReader("directory", mount()),
    buildReader("file-b", mount("b")),
    buildReader("installed", { envFrom: [{ secretRef: { name: "key" } }] }),
  ];
  return Object.fromEntries(
    Object.keys(RENDERS).flatMap((name) => [
      [`${name}/Chart.yaml`, `apiVersion: v2\nname: ${name}\nversion: 1.0.0\n`],
      [`${name}/values.yaml`, JSON.stringify(values)],
      [`${name}/templates/ns.yaml`, namespace(name)],
      [`${name}/templates/all.yaml`, documents.join("\n---\n")],
    ]),
  );
}

export async function deployRestarts({ client, sim, repository, url }: Recorder): Promise<void> {
  const apply = applyObject.bind(undefined, client);
  const first = await repository.commit(restartFiles({ a: 1, b: 1, unread: 1 }));
  await apply(api.SECRETS, "c1", { stringData: { kubeconfig: sim.cluster("c1").kubeconfig() } });
  await apply(api.CLUSTERS, "c1", { spec: { kubeconfigSecretRef: { name: "c1" } } });
  await apply(api.GIT_REPOSITORIES, "apps", { spec: { url, ref: { branch: "main" }, interval: "1s" } });
  for (const [name, settings] of Object.entries(RENDERS)) {
    const source = { git: { repository: "apps", path: name } };
    const render = { targetNamespace: name, ...settings };
    await apply(api.RELEASES, name, { spec: { cluster: { name: "c1" }, source, render } });
  }
  await waitForCommit(client, first);
  await waitForCommit(client, await repository.commit(restartFiles({ a: 2, b: 1, unread: 1 })));
}
