/** Why a Notification cannot deliver. @module */

export type NotificationReason =
  | "SecretMissing"
  | "SecretInvalid"
  | "HostNotAllowed"
  | "SourceNotReady"
  | "TooManyReleases"
  | "PullRequestFailed"
  | "DeliveryFailed"
  | "DeliveryRejected";

/** The message is shown in the status. It contains nothing from the Secret or from a response body. */
export class NotificationFailure extends Error {
  override readonly name = "NotificationFailure";
  constructor(readonly reason: NotificationReason, message: string, readonly retryAfterMs = 0) {
    super(message);
  }
}
