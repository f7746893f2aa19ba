/** Compares dry runs of built-in kinds on a simulated cluster and on kube-apiserver. */
import assert from "node:assert/strict";
import { builtinKinds } from "../../../apiserver/builtin/mod.ts";
import { MISTAKES, SAMPLES } from "../../support/builtin/sample_manifests.ts";
import { type JsonObject, parseJson, stringifyJson } from "../../../shared/base/json/mod.ts";
import { kubeconfigFileTransport, kubeconfigTransport, type Transport } from "../../../shared/kube/client/mod.ts";
import { startSimClusters } from "../../../apiserver/simcluster/mod.ts";
import { ownControlPlane } from "./suite.ts";
import { startReferencePlane } from "./control_plane.ts";

/** The accepted differences from kube-apiserver. `verb` limits an entry to "apply" or "post". */
const ACCEPTED: readonly { verb?: string; kind: string; name?: string; reason: string }[] = [
  { kind: "Pod", reason: "the simulator has no kubelet, so it mounts no token volume" },
  { kind: "CustomResourceDefinition", reason: "the simulator writes the status asynchronously after the create" },
  { verb: "post", kind: "Event", reason: "the creator owns empty strings that kube-apiserver omits" },
  { verb: "post", kind: "StatefulSet", name: "sample-ondelete", reason: "the creator owns an empty serviceName" },
];

interface Reply {
  code: number;
  body: JsonObject;
}

async function dryRun(transport: Transport, verb: string, manifest: JsonObject): Promise<Reply> {
  const apiVersion = String(manifest["apiVersion"]);
  const name = String((manifest["metadata"] as JsonObject)["name"]);
  const kind = builtinKinds((k) =>
    k.kind === manifest["kind"] && (k.group ? `${k.group}/${k.version}` : k.version) === apiVersion
  )[0]!;
  const root = kind.group ? `/apis/${apiVersion}` : `/api/${apiVersion}`;
  const path = `${root}${kind.namespaced ? "/namespaces/default" : ""}/${kind.plural}`;
  const apply = verb === "apply";
  const response = await transport.request({
    method: apply ? "PATCH" : "POST",
    path: `${path}${apply ? `/${name}` : ""}?dryRun=All&fieldManager=convoy`,
    headers: {
      "content-type": apply ? "application/apply-patch+yaml" : "application/json",
      accept: "application/json",
    },
    body: stringifyJson(manifest),
  });
  return { code: response.status, body: parseJson(await response.text()) as JsonObject };
}

/** Masks the values that differ between runs: UIDs, timestamps, IP addresses and node ports. */
function normalizeReply({ code, body }: Reply): unknown {
  const metadata = (body["metadata"] ?? {}) as JsonObject;
  for (const field of ["uid", "resourceVersion", "creationTimestamp"]) delete metadata[field];
  const text = stringifyJson(body)
    .replace(/,?"(time|lastPhaseTransitionTime)":"[^"]*"/g, "")
    .replace(/[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}/g, "UID")
    .replace(/"10\.\d+\.\d+\.\d+"/g, '"IP"')
    .replace(/"nodePort":3\d{4}/g, '"nodePort":0');
  return { code, body: JSON.parse(text) };
}

ownControlPlane.test("builtinKinds: dry runs return the same objects, field owners and errors as kube-apiserver", async () => {
  await using stack = new AsyncDisposableStack();
  const real = stack.adopt(await startReferencePlane(), (plane) => plane.stop());
  const sim = await startSimClusters({ names: ["sim"] });
  const reference = await kubeconfigFileTransport(real.kubeconfig);
  const simulated = kubeconfigTransport(sim.cluster("sim").kubeconfig(), { label: "sim" });
  try {
    const differences: string[] = [];
    for (const manifest of [...SAMPLES, ...MISTAKES]) {
      for (const verb of ["apply", "post"]) {
        const { kind, metadata } = manifest as { kind: string; metadata: { name: string } };
        const accepted = ACCEPTED.some((a) =>
          a.kind === kind && (a.verb ?? verb) === verb && (a.name ?? metadata.name) === metadata.name
        );
        if (accepted) continue;
        const [expected, actual] = [await dryRun(reference, verb, manifest), await dryRun(simulated, verb, manifest)];
        try {
          assert.deepEqual(normalizeReply(actual), normalizeReply(expected));
        } catch (error) {
          differences.push(`${verb} ${kind} ${metadata.name}: ${(error as Error).message}`);
        }
      }
    }
    assert.equal(differences.length, 0, differences.join("\n\n"));
  } finally {
    reference.close();
    simulated.close();
    await sim.close();
  }
});
