/** Expands Argo CD's build environment variables, such as `$ARGOCD_APP_NAME`. @module */
import type { Fields, Impact } from "../../fields.ts";
import { expandBuildVariables } from "../../../render/pipeline/mod.ts";
import { removeCredentials } from "../../credentials.ts";

/** Expands the variables in a field, or in `text` if that is a part of it. */
export type Expand = (field: Fields, text?: string) => string;

export interface ApplicationIdentity {
  name: string;
  /** The name, with the Application's namespace if that is not Argo CD's. */
  instance: string;
  /** The destination namespace. */
  namespace: string | undefined;
  project: string;
}

/** Returns the expansion for one source. As in Argo CD, `$$` is a dollar sign and an unknown variable is empty. */
export function createExpansion(application: ApplicationIdentity, source: Fields, impact: Impact): Expand {
  const revision = source.string("targetRevision") ?? "";
  const commit = /^([0-9a-f]{40}|[0-9a-f]{64})$/.test(revision) ? revision : undefined;
  const variables = new Map([
    ["ARGOCD_APP_NAME", application.instance],
    ["ARGOCD_APP_NAMESPACE", application.namespace ?? ""],
    ["ARGOCD_APP_PROJECT_NAME", application.project],
    ["ARGOCD_APP_SOURCE_REPO_URL", removeCredentials(source.string("repoURL") ?? "")],
    ["ARGOCD_APP_SOURCE_PATH", source.string("path") ?? ""],
    ["ARGOCD_APP_SOURCE_TARGET_REVISION", revision],
    ["ARGOCD_APP_REVISION", commit],
    ["ARGOCD_APP_REVISION_SHORT", commit?.slice(0, 7)],
    ["ARGOCD_APP_REVISION_SHORT_8", commit?.slice(0, 8)],
  ]);
  return (field, text = field.string() ?? "") =>
    expandBuildVariables(text, (name) => {
      if (variables.has(name)) {
        return variables.get(name) ??
          field.fail("", `$${name} changes with each commit, and Convoy has no such variable: put the value in Git`);
      }
      field.note("", "a $ starts a variable that Argo CD does not set, so it is replaced with an empty string", impact);
      return "";
    });
}
