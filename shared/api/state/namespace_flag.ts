/** Formats the `-n` flag for the commands that messages suggest. @module */

/** Returns the flag that a suggested command needs outside the default namespace, with a leading space. */
export function formatNamespaceFlag({ metadata }: { metadata?: { namespace?: string | undefined } }): string {
  const { namespace = "default" } = metadata ?? {};
  return namespace === "default" ? "" : ` -n ${namespace}`;
}
