/** The errors of reading referenced data. @module */

/** A referenced Secret, ConfigMap or key is missing, unreadable or invalid. */
export class ValuesError extends Error {
  override readonly name = "ValuesError";
}

/** A required Secret or ConfigMap, or its key, does not exist. */
export class MissingValuesError extends ValuesError {
  constructor(message: string, readonly objectName: string) {
    super(message);
  }
}

/** A generated Secret or ConfigMap is not available, and may become so without a change of the Release. */
export class ValuesPendingError extends ValuesError {}
