/** Classifies the messages of Kubernetes that have no code or reason of their own. @module */

const PATTERNS = {
  AnonymousUser: /"system:(anonymous|unauthenticated)"/,
  /** Captures the verb and the resource. */
  RbacDenied: /^\S+ "[^"]*" is forbidden: User ".*" cannot (\w+) resource "([^"]+)"/,
  PatchDenied: /cannot patch resource/,
  /** Matches a denied read of Secrets. It captures the Secret's name, unless the request was a list. */
  SecretDenied:
    /(?:secrets "([^"]+)" is forbidden: User "[^"]*" )?cannot (?:get|list) resource "secrets" in API group ""/,
  NamesUser: /\bUser "/,
  NeedsRole: /User ".*" cannot |attempting to grant|roles\.rbac\S* ".*" not found/,
  /** Captures the cause. */
  Forbidden: /is forbidden(?:: )?(.*)/s,
  NotFound: / not found$/,
  UnknownPath: /^the server could not find the requested resource/,
  ExtensionUnavailable: /^(service unavailable|error trying to reach service: .*)$/s,
  ResourceVersionTooLarge: /^Too large resource version/,
  CrdTerminating: /custom resource definition is terminating/,

  FromWebhook: /^admission webhook /,
  FromPolicy: /AdmissionPolicy/,
  FromAdmission: /ValidatingAdmissionPolicy|admission webhook/,
  WebhookUnreachable: /^(Internal error occurred: )?failed calling webhook /,
  WebhookDenied: /denied the request/,
  Denied: /denied (the )?request|is forbidden/,
  DryRunUnsupported: /does not support dry run/,
  NamesQuota: /quota/,
  /** Captures the quota's name, and the requested, used and allowed amounts. */
  QuotaExceeded: /exceeded quota(?:: (\S+), requested: (\S+), used: (?:(\S+), limited: (\S+))?)?/,
  LimitRangeViolated: /(minimum|maximum) \S+ usage/,
  /** Captures the level. */
  PodSecurityViolated: /violates PodSecurity(?: "(\w+))?/,
  NamesServiceAccount: /service ?account/i,
  NamesClass: /(Priority|Runtime|storage)[cC]lass/,
  /** These three capture the name. */
  MissingServiceAccount: /error looking up service account .*serviceaccount "([^"]+)" not found/,
  MissingPriorityClass: /no PriorityClass with name (\S+) was found/,
  MissingRuntimeClass: /RuntimeClass "([^"]+)" not found/,
  /** Captures the policy and its binding. */
  PolicyDenied: /ValidatingAdmissionPolicy '([^']+)' with binding '([^']+)' denied/,
  PodSecurityWarning: /^would violate PodSecurity/,
  NamesGrant: /\bGrant\b/,
  AlreadyAllocated: /already allocated/,
  /** Another object could be the cause. */
  PossibleConflict: /already|conflict|duplicate|in use|unique|overlap|only (one|have one)|exceeded quota/i,
  /** Includes the usual wording of webhooks and of the validation rules of CRDs. */
  Immutable:
    /immutable|(may not|must not|cannot|can not|can't) (be )?changed?\b|updates? (to .* (is|are) forbidden|may not change)|\boldSelf\b/i,

  /** Captures the schema errors that Server-Side Apply found in a manifest, one per line. */
  TypingErrors: /^failed to create typed patch object \(.*?\): (?:errors:\n)?(.*)$/s,
  /** Captures the path. */
  UndeclaredField: /^\.?(.*): field not declared in schema$/s,
  /** Captures the path. The end of this warning is cut off if there are too many. */
  UnknownField: /^unknown field "(.*?)"?$/s,
  /** Captures the path, the expected type and the value. */
  WrongType: /^\.?(.*): expected (string|numeric|boolean|list|map)\b[^,]*, got (.*)$/,
  /** Captures the type that was found, the field and the expected type. */
  WrongMetadataType: /cannot unmarshal (\w+) into Go struct field ObjectMeta\.(\S+) of type (\S+)$/,
  /** Captures the path and the value. */
  BooleanForMap: /^\.(.+): expected map, got .*\b(true|false)\b/s,
  /** Captures the cause of a field error that names no field. */
  InvalidObject: /^Invalid value: null: (.*)/s,
  /** Captures the detail, which can be empty. */
  Required: /^Required value(.*)/s,
  NeedsQuotes: /must be of type string: "(integer|number|boolean)"$/,
  NeedsNoQuotes: /must be of type (integer|boolean): "string"$/,
  NullRejected: /^Invalid value: "null": .* in body must be of type \w+: "null"$/,
  EndsWithNull: /: "null"$/,
  /** Captures the list of unknown fields, without the object that the message also quotes. */
  StrictDecoding: /strict decoding error: ((?:unknown field "[^"]*"(?:, )?)+)$/,
  /** Captures the text before the quoted request body. */
  MissingKind: /^(.*?Object 'Kind' is missing in)/s,
  InvalidBase64: /\billegal base64 data\b/,
  InvalidListKey: /duplicate entries for key|associative list/,
  /** Captures the key. */
  MissingMergeKey: /does not contain declared merge key: (\w+)$/,
  /** A removed API version, a failing conversion webhook or a schema mismatch. */
  ConversionFailed:
    /invalid group\/version|failed to convert|conversion webhook|field not declared in schema|: expected (string|numeric|boolean|list|map)\b/,
  ValuelessWarning: /^unknown field "|\bis deprecated\b/,
  ValuelessCause: /^(Required value|Forbidden)\b/,
  FieldImmutable: /: field is immutable$/,

  FailedCreate: /FailedCreate/,
  NoFreePorts: /free ports/,
  AntiAffinity: /anti-affinity/,
  ClaimInUse: /ReadWriteOncePod/,
  NamesVolume: /volume/i,
} as const;

export type KubeMessage = keyof typeof PATTERNS;

export function isKubeMessage(message: string | undefined, type: KubeMessage): boolean {
  return PATTERNS[type].test(message ?? "");
}

/** Returns the parts that the type captures, or none for a message of another type. */
export function parseKubeMessage(message: string, type: KubeMessage): (string | undefined)[] {
  return PATTERNS[type].exec(message)?.slice(1) ?? [];
}
