/** Turns failed fetches into the reasons that a plan reports. @module */
import { ArtifactError } from "../../../shared/render/artifact/mod.ts";
import type { NotFetched } from "./contract.ts";
import { asFailure, type FailureReason, SourceFailure } from "../common/mod.ts";
import type { GapCause } from "../../../shared/api/plan/mod.ts";
import { UnplannedFetch } from "../../common/remote/mod.ts";

/** A plan uses only the addresses and credentials that are already in use, so the change cannot be the cause of these. */
const OUTAGES: readonly FailureReason[] = [
  "HostUnreachable",
  "Timeout",
  "FetchFailed",
  "AuthFailed",
  "SecretMissing",
  "SecretInvalid",
  "HostKeyUnknown",
  "CertificateInvalid",
  "InvalidIndex",
];

/** @throws the error unless it is that of a fetch */
export function toNotFetched(subject: string, error: unknown): NotFetched {
  const failure = asFailure(error);
  if (!(failure instanceof SourceFailure)) throw error;
  return { cause: classify(failure), notFetched: `${subject}: ${failure.message}` };
}

function classify(failure: SourceFailure): GapCause {
  const { cause, reason } = failure;
  if (failure instanceof UnplannedFetch) return "Limitation";
  if (cause instanceof SourceFailure && cause.reason === reason) return classify(cause);
  const isOutage = cause instanceof ArtifactError ? cause.isRetryable : OUTAGES.includes(reason);
  return isOutage ? "Unavailable" : "Failure";
}

export function isNotFetched(value: object | undefined): value is NotFetched {
  return value !== undefined && "notFetched" in value;
}
