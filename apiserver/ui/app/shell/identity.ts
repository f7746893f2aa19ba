/** Finds out who the user is, and which namespace the UI selects when it opens. @module */
import { requestJson, untilAnswered } from "../api/client.ts";
import { canI } from "../api/hooks.ts";
import { RELEASES } from "../api/resources.ts";
import { settings } from "../api/session.ts";

export interface Identity {
  user: string;
  /** The namespace that the UI selects when it opens. Empty if the user may list Releases in all namespaces. */
  namespace: string;
  /** The namespaces in which the user may list Releases. Filled only if the user lacks cluster-wide access. */
  namespaces: string[];
}

/** Loads the user's name and namespaces, retrying until the server answers. It rejects only if the signal aborts. */
export async function loadIdentity(signal: AbortSignal): Promise<Identity> {
  const [user, seesAll] = await Promise.all([
    untilAnswered(signal, readUser, ""),
    untilAnswered(signal, () => canI({ verb: "list", resource: RELEASES }), true),
  ]);
  if (seesAll) return { user, namespace: "", namespaces: [] };
  const namespaces = settings.loopback
    ? []
    : await untilAnswered(signal, () => requestJson<string[]>("/ui/namespaces.json"), []);
  const preferred = settings.namespace ?? localStorage.getItem(`namespace of ${user}`) ??
    /^system:serviceaccount:([^:]+):/.exec(user)?.[1] ?? "default";
  return { user, namespaces, namespace: namespaces.includes(preferred) ? preferred : namespaces[0] ?? preferred };
}

/** Makes a namespace the starting point of the user's next visit. */
export function rememberNamespace(user: string, namespace: string): void {
  if (namespace) localStorage.setItem(`namespace of ${user}`, namespace);
}

async function readUser(): Promise<string> {
  const { status } = await requestJson<{ status: { userInfo: { username: string } } }>(
    "/apis/authentication.k8s.io/v1/selfsubjectreviews",
    { method: "POST", body: { apiVersion: "authentication.k8s.io/v1", kind: "SelfSubjectReview" } },
  );
  return status.userInfo.username;
}
