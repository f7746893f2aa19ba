/** The error type for failed source fetches. @module */
import { ArtifactError } from "../../../shared/render/artifact/mod.ts";

/** Reasons for `Ready=False` on a source and for failed entries in its status. */
export type FailureReason =
  | "InvalidURL"
  | "InvalidReference"
  | "InvalidPattern"
  | "SecretMissing"
  | "SecretInvalid"
  | "AuthFailed"
  | "HostDenied"
  | "HostKeyUnknown"
  | "HostNotAllowed"
  | "HostUnreachable"
  | "CertificateInvalid"
  | "NotFound"
  | "RefNotFound"
  | "VersionNotFound"
  | "InvalidIndex"
  | "InvalidArtifact"
  | "DigestMismatch"
  | "SignatureMissing"
  | "SignatureInvalid"
  | "SignerUnknown"
  | "TooLarge"
  | "TooMany"
  | "Timeout"
  | "Unsupported"
  | "FetchFailed";

/** A failed fetch. The message suggests a fix and must not contain credentials or URL query strings. */
export class SourceFailure extends Error {
  override readonly name = "SourceFailure";
  /** The delay that the server requested with Retry-After, for this failure or its cause. */
  readonly retryAfterMs: number | undefined;
  /** The message without its `advice`. It is for a caller that has no source object, and so gives its own advice. */
  readonly problem: string | undefined;

  constructor(
    readonly reason: FailureReason,
    message: string,
    options?: ErrorOptions & { retryAfterMs?: number | undefined; advice?: string | undefined },
  ) {
    super(options?.advice ? `${message}; ${options.advice}` : message, options);
    this.problem = options?.advice && message;
    const { retryAfterMs, cause } = options ?? {};
    this.retryAfterMs = retryAfterMs ?? (cause instanceof SourceFailure ? cause.retryAfterMs : undefined);
  }
}

/** The image that was selected earlier has no trusted signature either, so it must not stay selected. */
export class UntrustedSelection extends SourceFailure {}

/** A fetch that a plan does not attempt, although it may succeed after the merge. */
export class UnplannedFetch extends SourceFailure {}

export function diskFullFailure(cause?: unknown): SourceFailure {
  const message = "Cannot fetch: the disk of Convoy's data directory is full; free up space on it";
  return new SourceFailure("FetchFailed", message, { cause });
}

function isDiskFull(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  return "code" in error && (error.code === "ENOSPC" || error.code === "EDQUOT") || isDiskFull(error.cause);
}

/** Converts artifact store and file system errors to a SourceFailure. Returns other errors unchanged. */
export function asFailure(error: unknown): unknown {
  if (isDiskFull(error)) return diskFullFailure(error);
  if (error instanceof ArtifactError) {
    const reason = error.problem === "TooLarge" ? "TooLarge" : "InvalidArtifact";
    return new SourceFailure(reason, error.message, { cause: error });
  }
  const code = error instanceof Error ? (error as { code?: unknown }).code : undefined;
  if (error instanceof SourceFailure || typeof code !== "string" || !/^E[A-Z]+$/.test(code)) return error;
  const message = `Cannot fetch: Convoy's data directory is not usable (${code}); check its permissions and its disk`;
  return new SourceFailure("FetchFailed", message, { cause: error });
}

/** Sanitizes untrusted text for a message by replacing control characters and truncating it to `max` characters. */
export function printable(text: string, max = 200): string {
  // deno-lint-ignore no-control-regex
  const plain = text.replace(/[\x00-\x1f\x7f-\x9f\u2028\u2029]+/g, " ").trim();
  return plain.length > max ? `${plain.slice(0, max)}…` : plain;
}

/** Resolves with undefined if the request fails with the reason NotFound. */
export async function unlessMissing<T>(request: Promise<T>): Promise<T | undefined> {
  try {
    return await request;
  } catch (error) {
    if (error instanceof SourceFailure && error.reason === "NotFound") return undefined;
    throw error;
  }
}
