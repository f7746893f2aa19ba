/** `Unsafe` means a device file, a dangling symlink, or a path or symlink that escapes the root. */
type ArtifactProblem = "NotFound" | "Unsafe" | "TooLarge" | "Corrupt" | "FetchFailed";

/** An artifact or one of its entries cannot be stored, read or fetched. The message never includes file content. */
export class ArtifactError extends Error {
  override readonly name = "ArtifactError";
  constructor(readonly problem: ArtifactProblem, message: string, options?: ErrorOptions) {
    super(message, options);
  }

  /** Whether another download of the same revision may succeed. */
  get isRetryable(): boolean {
    return ["FetchFailed", "NotFound", "Corrupt"].includes(this.problem);
  }
}

/** Whether a read failed because the entry itself is unsafe, such as a dangling symlink. A retry cannot help. */
export function isUnsafeEntry(error: unknown): error is ArtifactError {
  return error instanceof ArtifactError && error.problem === "Unsafe";
}

export function isMissing(error: unknown): boolean {
  return error instanceof Error && (error as { code?: string }).code === "ENOENT";
}
