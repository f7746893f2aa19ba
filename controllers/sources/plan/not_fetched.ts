/** Turns failed fetches into the reasons that a plan reports. @module */
import { ArtifactError } from "../../../shared/render/artifact/mod.ts";
import type { NotFetched } from "./contract.ts";
import { asFailure, type FailureReason, SourceFailure } from "../common/mod.ts";

const TRANSIENT_REASONS: readonly FailureReason[] = ["HostUnreachable", "Timeout", "FetchFailed"];

/** @throws the error unless it is that of a fetch */
export function toNotFetched(subject: string, error: unknown): NotFetched {
  const failure = asFailure(error);
  if (!(failure instanceof SourceFailure)) throw error;
  const isTransient = error instanceof ArtifactError ? error.isRetryable : TRANSIENT_REASONS.includes(failure.reason);
  return { notFetched: `${subject}: ${failure.message}`, isTransient };
}

export function isNotFetched(value: object | undefined): value is NotFetched {
  return value !== undefined && "notFetched" in value;
}
