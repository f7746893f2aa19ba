/** The identities with which roles and users connect to Convoy's API server. @module */

/** The identities that `--issue` accepts, with their RBAC groups. */
export const IDENTITIES: Record<string, string[]> = {
  admin: ["system:masters"],
  view: ["convoy:view"],
  "controller-manager": ["convoy:controller-manager"],
  observer: ["convoy:observer"],
};

/** The identities that `--issue-token` accepts. Each has a ServiceAccount `convoy-NAME` in the system namespace. */
export const TOKEN_IDENTITIES: readonly string[] = ["controller-manager", "observer"];

export function resolveIdentity(identity: string): { user: string; groups: string[] } {
  return { user: `system:convoy:${identity}`, groups: IDENTITIES[identity] ?? [] };
}
