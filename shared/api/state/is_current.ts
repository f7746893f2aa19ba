/** Compares a reported result with the spec that it claims to describe. @module */

/** Whether a condition or a status was written for the object's current spec. A missing one is not current. */
export function isCurrent(
  result: { observedGeneration?: number | undefined } | undefined,
  object: { metadata: { generation?: number | undefined } },
): boolean {
  return result !== undefined && result.observedGeneration === object.metadata.generation;
}
