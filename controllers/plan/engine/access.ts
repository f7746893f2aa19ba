/** Limits a plan to the Releases and sets whose diffs its requester may read. @module */
import { GROUP, type Plan } from "../../../shared/api/mod.ts";
import type { KubeClient } from "../../../shared/kube/client/mod.ts";
import { Memo } from "./memo.ts";

export type MayDiff = (resource: "releases" | "releasesets", key: string) => Promise<boolean>;

export function createAccessCheck(client: KubeClient, { spec }: Plan, signal: AbortSignal): MayDiff {
  const { requester, pullRequest } = spec;
  // The Plan of a pull request has no requester. Each reader of its report gets only the permitted part.
  if (!requester) return () => Promise.resolve(pullRequest !== undefined);
  const decisions = new Memo<Promise<boolean>>();
  const review = (resource: string, namespace = "", name = ""): Promise<boolean> =>
    decisions.get(`${resource} ${namespace}/${name}`, [], async () => {
      const resourceAttributes = { verb: "get", group: GROUP, resource, subresource: "diff", namespace, name };
      const { status } = await client.raw<{ status?: { allowed?: boolean } }>({
        method: "POST",
        path: "/apis/authorization.k8s.io/v1/subjectaccessreviews",
        body: {
          apiVersion: "authorization.k8s.io/v1",
          kind: "SubjectAccessReview",
          spec: { user: requester.username, groups: requester.groups ?? [], resourceAttributes },
        },
        signal,
      });
      return status?.allowed === true;
    });
  return async (resource, key) => {
    const [namespace, name] = key.split("/");
    return await review(resource, namespace) || await review(resource, namespace, name);
  };
}
