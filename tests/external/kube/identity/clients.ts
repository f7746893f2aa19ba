/** Asks an API server who the user of a kubeconfig file is, with kubectl and as Convoy's CLI does. @module */
import { dirname } from "node:path";
import { loadKubeconfig } from "../../../../cli/common/kubeconfig.ts";
import { createKubeClient, kubeconfigTransport } from "../../../../shared/kube/client/mod.ts";

export interface UserInfo {
  username?: string;
  uid?: string;
  groups?: string[];
  extra?: Record<string, string[]>;
}

export type Outcome = { user: UserInfo; error?: undefined } | { user?: undefined; error: string };

const PATH = "/apis/authentication.k8s.io/v1/selfsubjectreviews";
const REVIEW = { apiVersion: "authentication.k8s.io/v1", kind: "SelfSubjectReview" };

/** @param defaultServer replaces localhost:8080, which kubectl uses if the kubeconfig has no server */
export async function askKubectl(program: string, file: string, defaultServer: string): Promise<Outcome> {
  const { success, stdout, stderr } = await new Deno.Command(program, {
    args: ["--kubeconfig", file, "auth", "whoami", "-o", "json"],
    clearEnv: true,
    env: { HOME: dirname(file), PATH: Deno.env.get("PATH")!, KUBERNETES_MASTER: defaultServer },
  }).output();
  const decoder = new TextDecoder();
  return success ? { user: JSON.parse(decoder.decode(stdout)).status.userInfo } : { error: decoder.decode(stderr) };
}

export async function askConvoy(...files: string[]): Promise<Outcome> {
  using cleanup = new DisposableStack();
  try {
    const config = { ...await loadKubeconfig(files), hasTerminal: false, env: {} };
    const client = cleanup.adopt(createKubeClient(kubeconfigTransport(config.text, config)), (c) => c.close());
    const review = await client.raw<{ status: { userInfo: UserInfo } }>({ method: "POST", path: PATH, body: REVIEW });
    return { user: review.status.userInfo };
  } catch (error) {
    return { error: (error as Error).message };
  }
}

/** Returns a kubeconfig with one context. */
export function buildKubeconfig(cluster: object, user: object | null, root: object = {}): string {
  return JSON.stringify({
    apiVersion: "v1",
    kind: "Config",
    "current-context": "c",
    contexts: [{ name: "c", context: { cluster: "k", user: "u" } }],
    clusters: [{ name: "k", cluster }],
    users: [{ name: "u", user }],
    ...root,
  });
}
