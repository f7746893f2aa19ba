/** `convoy bootstrap` creates a root Release and its source before their files are pushed. That is a wait, not a failure. @module */
import type { GitRepository, Release } from "../kinds/types.ts";
import { OWNER_ANNOTATION, OWNER_LABEL } from "../metadata_keys.ts";
import { isMissingPath, isMissingRef } from "./stored_text.ts";

/** Whether the Release is a new root whose branch or directory does not exist. */
export function awaitsFirstPush({ metadata, status }: Release): boolean {
  const isRoot = metadata.annotations?.[OWNER_ANNOTATION] === `${metadata.namespace}/${metadata.name}`;
  if (!isRoot || status?.renders?.length) return false;
  const { reason, message = "" } = status?.conditions?.find(({ type }) => type === "Applied") ?? {};
  return reason === "SourceFailed" && (isMissingPath(message) || isMissingRef(message));
}

export function describeFirstPush({ spec: { source: { git } } }: Release): string {
  return `Waiting for the first push of the directory "${git?.path}" to the branch of GitRepository ${git?.repository}`;
}

/** Whether the source has never fetched anything, and belongs to a root that has yet to adopt it. */
export function isNewRootSource({ metadata, status }: Pick<GitRepository, "metadata" | "status">): boolean {
  return metadata.annotations?.[OWNER_ANNOTATION] !== undefined && !metadata.labels?.[OWNER_LABEL] && !status?.artifact;
}
