/** Tests that a failed test leaves a shared or supplied cluster as it found it. */
import assert from "node:assert/strict";
import { deployment, namespace } from "../../harness/manifests.ts";
import { run } from "../../support/node/run.ts";
import { pinnedProgram } from "./binaries.ts";
import { realCluster, WORKER_KUBECONFIG } from "./suite.ts";

const held = (apiVersion: string, kind: string, namespace: string): string =>
  JSON.stringify({ apiVersion, kind, metadata: { name: "held", namespace, finalizers: ["left.example/hold"] } });

const CRD = `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: things.left.example}
spec:
  group: left.example
  scope: Namespaced
  names: {kind: Thing, plural: things}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]`;

Deno.test("a failed test removes its objects despite their finalizers, and no others", async () => {
  await using outer = await realCluster();
  await using stack = new AsyncDisposableStack();
  const cache = stack.adopt(await Deno.makeTempDir(), (dir) => Deno.remove(dir, { recursive: true }));
  if (!Deno.env.has(WORKER_KUBECONFIG)) {
    Deno.env.set(WORKER_KUBECONFIG, outer.kubeconfig);
    stack.defer(() => Deno.env.delete(WORKER_KUBECONFIG));
  }
  const program = await pinnedProgram("kubectl");
  const kubectl = (args: string, input?: string): Promise<string> =>
    run(program, [`--kubeconfig=${outer.kubeconfig}`, `--cache-dir=${cache}`, ...args.split(" ")], input);
  const create = (...objects: string[]) => kubectl("create --validate=false -f -", objects.join("\n---\n"));
  const list = () =>
    kubectl("-n default get namespaces,crds,apiservices,clusterroles,secrets,deployments,pods -o name");
  await create(namespace("earlier"));
  await kubectl("-n default create secret generic earlier");
  const before = await list();

  await assert.rejects(async () => {
    await using _inner = await realCluster();
    await create(CRD, namespace("left"), ...["left", "default"].map((namespace) => deployment("web", { namespace })));
    await kubectl("create clusterrole left --verb=get --resource=pods");
    await kubectl("-n left rollout status deployment/web --timeout=2m");
    await kubectl("wait crd/things.left.example --for=condition=Established --timeout=2m");
    await kubectl(
      "create --raw /apis/left.example/v1/namespaces/left/things -f -",
      held("left.example/v1", "Thing", "left"),
    );
    for (const namespace of ["left", "default", "earlier"]) await create(held("v1", "Secret", namespace));
    throw new Error("the scenario failed");
  }, { message: "the scenario failed" });

  assert.equal(await list(), before);
  const fields = "{.metadata.finalizers[0]}{.metadata.deletionTimestamp}";
  assert.equal(await kubectl(`-n earlier get secret/held -o jsonpath=${fields}`), "left.example/hold");
});
