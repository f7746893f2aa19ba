/** Sets up kube-apiserver as the reference server for the kinds under test. @module */
import { isObject, type JsonObject, stringifyJson } from "../../../../shared/base/json/mod.ts";
import { startReferencePlane } from "../control_plane.ts";
import type { TestKind } from "./kinds.ts";
import { httpsTarget, type Target } from "./target.ts";

/** The ServiceAccounts that generated Pods may reference. */
const ACCOUNTS = ["default", "sa"];

/** A running kube-apiserver with the test namespaces and CRDs installed. */
export interface ReferenceServer {
  target: Target;
  namespaces: string[];
  close(): Promise<void>;
}

/** Starts a reference server, or uses the one in `CONVOY_JUDGE` (`https://127.0.0.1:PORT,TOKEN`). */
export async function startReferenceServer(kinds: TestKind[], lanes: number): Promise<ReferenceServer> {
  const external = Deno.env.get("CONVOY_JUDGE");
  const started = external ? undefined : await startReferencePlane({ serviceAccounts: true });
  const [url, token] = external ? external.split(",") as [string, string] : [started!.url, started!.token];
  const target = httpsTarget(url, token, Math.max(lanes, 4));
  const close = async () => {
    await target.close();
    await started?.stop();
  };
  try {
    const namespaces = Array.from({ length: lanes }, (_, i) => `d${i}`);
    for (const name of namespaces) {
      await ensureObject(target, "/api/v1/namespaces", { metadata: { name } });
      for (const account of ACCOUNTS) {
        // Disable the token volume, because its name is random.
        const object = { metadata: { name: account }, automountServiceAccountToken: false };
        await ensureObject(target, `/api/v1/namespaces/${name}/serviceaccounts`, object);
      }
    }
    for (const { crd } of kinds) {
      if (crd) await ensureObject(target, "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", crd);
    }
    for (const { def, crd } of kinds) {
      if (crd) await waitUntilServed(target, `/apis/${def.group}/${def.versions[0]!.name}/${def.plural}`);
    }
    return { target, namespaces, close };
  } catch (error) {
    await close();
    throw error;
  }
}

async function ensureObject(target: Target, path: string, object: JsonObject): Promise<void> {
  const reply = await target.send({
    method: "POST",
    path,
    headers: { "content-type": "application/json" },
    body: stringifyJson(object),
  });
  if (reply.status === 201 || reply.status === 409) return;
  const name = isObject(object.metadata) ? String(object.metadata.name) : "";
  throw new Error(`Cannot install ${name} on the reference server: HTTP ${reply.status} ${reply.text.slice(0, 2000)}`);
}

async function waitUntilServed(target: Target, path: string): Promise<void> {
  for (const deadline = Date.now() + 90_000; Date.now() < deadline;) {
    const { status } = await target.send({ method: "GET", path: `${path}?limit=1`, headers: {} });
    if (status === 200) return;
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
  throw new Error(`Timed out waiting for the reference server to serve ${path}`);
}
