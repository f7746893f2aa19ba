/**
 * Starts Convoy and a cluster with the CRDs of Argo CD or Flux. The helper `convoy` runs a command, and fails if the
 * output contains a private value, such as a password that exists only on the cluster.
 * @module
 */
import assert from "node:assert/strict";
import { NAMESPACES, type Release, RELEASES } from "../../../shared/api/mod.ts";
import type { Resource } from "../../../shared/kube/client/mod.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { NS, targetResource } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";
import { create, installKind } from "../switch/argocd.ts";

export const APPLICATIONS = targetResource("argoproj.io", "v1alpha1", "applications", "Application");
export const KUSTOMIZATIONS = targetResource("kustomize.toolkit.fluxcd.io", "v1", "kustomizations", "Kustomization");
export const FLUX_SOURCES = targetResource("source.toolkit.fluxcd.io", "v1", "gitrepositories", "GitRepository");
export const DATABASE = "Server=db;User Id=shop;Password=Winter-2027";
export const PRIVATE = /winter|hunter|dummy|7\.?3914628|\b4821\b/i;
export const CHART = "apiVersion: v2\nname: chart\nversion: 1.0.0";

export async function startTool(namespace: string, kinds: Resource[]) {
  const stack = new AsyncDisposableStack();
  const system = stack.use(await startVirtualSystem({ clusters: ["prod"] }));
  const client = stack.adopt(await system.cluster("prod").client(), (client) => client.close());
  for (const name of [namespace, "team-blue"]) await create(client, NAMESPACES, { name });
  for (const kind of kinds) await installKind(client, kind);
  async function convoy(line: string, code = 0): Promise<string> {
    const result = await runConvoy(system.ready.kubeconfig!, ...line.split(" "));
    const output = `${result.out}\n${result.err}`;
    assert.equal(result.code, code, output);
    assert.doesNotMatch(output, PRIVATE);
    return output;
  }
  return {
    system,
    client,
    convoy,
    /**
     * Runs `convoy bootstrap --from`, and returns the Releases. Checks that all applications match the cluster, and
     * that no Release contains a private value.
     */
    async bootstrap(tool: string): Promise<Release[]> {
      const output = await convoy(`bootstrap --from ${tool} --cluster prod --git ${system.repository.url}`);
      assert.match(output, /match the cluster: (\d) of \1\n/);
      const { items } = await system.client.list<Release>(RELEASES, { namespace: NS });
      assert.doesNotMatch(JSON.stringify(items), PRIVATE);
      return items;
    },
    async plan(files: Record<string, string>, output = "markdown", code = 1): Promise<string> {
      await system.repository.commitToBranch("change", files);
      return await convoy(`plan --ref change -o ${output}`, code);
    },
    [Symbol.asyncDispose]: () => stack.disposeAsync(),
  };
}
