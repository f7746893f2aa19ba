/** Takes a case through its commits on a new control plane. As a program, it writes the recording: `record.ts CASE FILE`. @module */
import { join } from "node:path";
import { NAMESPACES } from "../../../../shared/api/mod.ts";
import { systemClock } from "../../../../shared/base/runtime/mod.ts";
import { toYaml } from "../../../../shared/base/yaml/mod.ts";
import {
  createKubeClient,
  createRestMapper,
  type KubeClient,
  kubeconfigFileTransport,
  type Unstructured,
} from "../../../../shared/kube/client/mod.ts";
import { makeCommit, readCase, type RecordedCommit, REPOSITORY_URL } from "../../../support/comparison/cases.ts";
import { startGitHttp } from "../../../support/sources/git_http.ts";
import { TestRepository } from "../../../support/sources/repository.ts";
import { create } from "../../../support/switch/argocd.ts";
import { denyExtensions } from "../../history/cluster.ts";
import { startControlPlane } from "../../kube/control_plane.ts";
import { startArgoCd } from "../argocd/controllers.ts";
import { syncArgoCd } from "../argocd/sync.ts";
import { startFlux } from "../flux_controllers.ts";
import { startHelmStandIn } from "../flux_helm_stand_in.ts";
import { syncFlux } from "../flux_sync.ts";
import { listObjects, readAppliedContent } from "../../../support/comparison/cluster_state.ts";

const HEADER = "# deno-fmt-ignore-file\n# Written by tests/external/switch/comparison_test.ts.\n";

/** Returns the text of the recording. For Argo CD, the caller must have a network namespace of its own. */
export async function recordCase(name: string): Promise<string> {
  await using stack = new AsyncDisposableStack();
  const apiServerFlags = ["--disable-admission-plugins=MutatingAdmissionWebhook,ValidatingAdmissionWebhook"];
  const plane = stack.adopt(await startControlPlane({ apiServerFlags }), (plane) => plane.stop());
  const { kubeconfig, dir } = plane;
  const client = stack.adopt(createKubeClient(await kubeconfigFileTransport(kubeconfig)), (one) => one.close());
  await denyExtensions(client);
  const repository = await TestRepository.create(dir);
  const url = `${stack.adopt(await startGitHttp(dir), (server) => server.close()).url}/${repository.name}`;
  const { tool, objects, flags, commits } = readCase(name, url);
  if (tool === "ArgoCD") stack.use(await startArgoCd(client, kubeconfig, join(dir, "argocd"), { polls: false }));
  else {
    await create(client, NAMESPACES, { name: "flux-system" });
    stack.use(await startFlux({ client, kubeconfig }, dir, flags));
    stack.use(await startHelmStandIn({ client, kubeconfig }, repository.folder));
  }
  const installation = await listObjects(client);
  const recording: RecordedCommit[] = [];
  for (const commit of commits) {
    await makeCommit(repository, commit);
    if (recording.length === 0) await applyObjects(client, objects);
    const applications = await (tool === "ArgoCD" ? syncArgoCd(client) : syncFlux(client));
    for (const application of Object.values(applications)) {
      application.refusal &&= omitVaryingText(application.refusal.replaceAll(dir, "DIR"));
    }
    const added = [...await listObjects(client)].filter(([id]) => !installation.has(id));
    const cluster = Object.fromEntries(added.map(([id, object]) => [id, readAppliedContent(object)]));
    recording.push({ commit: commit.message, applications, cluster });
  }
  const sorted = recording.map(({ commit, ...state }) =>
    `- commit: ${toYaml(commit)}${toYaml(state).replace(/^(?=.)/gm, "  ")}`
  );
  return HEADER + sorted.join("").replaceAll(url, REPOSITORY_URL);
}

export async function applyObjects(client: KubeClient, objects: readonly Unstructured[]): Promise<void> {
  const mapper = createRestMapper(client, { clock: systemClock, refreshMs: 0 });
  for (const object of objects) {
    const [version, group = ""] = object.apiVersion.split("/").reverse();
    const resource = await mapper.resourceFor({ group, version: version!, kind: object.kind });
    await client.apply(resource!, object, { fieldManager: "administrator", force: true });
  }
}

function omitVaryingText(text: string): string {
  return text.replace(/Manifest generation error \(cached\): |rpc error: code = \w+ desc = /g, "")
    .replace(/\b[0-9a-f]{40}\b/g, "COMMIT").replace(/(DIR|\/tmp|\/dev\/shm)\/[^\s"':]+/g, "FILE").trim();
}

if (import.meta.main) await Deno.writeTextFile(Deno.args[1]!, await recordCase(Deno.args[0]!));
