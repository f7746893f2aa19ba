/** Schemas of the review kinds, which are evaluated on request and never stored. @module */
import type { KindDefinition } from "../../generic/mod.ts";
import type { OpenApiSchema } from "../../../shared/kube/ssa/mod.ts";

const string: OpenApiSchema = { type: "string" };
const boolean: OpenApiSchema = { type: "boolean" };
const list = (items: OpenApiSchema): OpenApiSchema => ({
  type: "array",
  items,
  "x-kubernetes-list-type": "atomic",
});
const object = (properties: Record<string, OpenApiSchema>): OpenApiSchema => ({ type: "object", properties });
const strings = list(string);
const extra: OpenApiSchema = { type: "object", additionalProperties: list(string) };

const requirement = object({ key: string, operator: string, values: strings });
const selector = object({ rawSelector: string, requirements: list(requirement) });
const resourceAttributes = object({
  namespace: string,
  verb: string,
  group: string,
  version: string,
  resource: string,
  subresource: string,
  name: string,
  fieldSelector: selector,
  labelSelector: selector,
});
const nonResourceAttributes = object({ path: string, verb: string });
const accessStatus = object({ allowed: boolean, denied: boolean, reason: string, evaluationError: string });
const accessSpec = object({
  resourceAttributes,
  nonResourceAttributes,
  user: string,
  groups: strings,
  extra,
  uid: string,
});
const userInfo = object({ username: string, uid: string, groups: strings, extra });

interface ReviewKind {
  group: string;
  namespaced?: boolean;
  spec?: OpenApiSchema;
  status: OpenApiSchema;
}

const AUTHORIZATION = "authorization.k8s.io";
const AUTHENTICATION = "authentication.k8s.io";

const REVIEW_KINDS = {
  SubjectAccessReview: { group: AUTHORIZATION, spec: accessSpec, status: accessStatus },
  LocalSubjectAccessReview: { group: AUTHORIZATION, namespaced: true, spec: accessSpec, status: accessStatus },
  SelfSubjectAccessReview: {
    group: AUTHORIZATION,
    spec: object({ resourceAttributes, nonResourceAttributes }),
    status: accessStatus,
  },
  SelfSubjectRulesReview: {
    group: AUTHORIZATION,
    spec: object({ namespace: string }),
    status: object({
      resourceRules: list(object({ verbs: strings, apiGroups: strings, resources: strings, resourceNames: strings })),
      nonResourceRules: list(object({ verbs: strings, nonResourceURLs: strings })),
      incomplete: boolean,
      evaluationError: string,
    }),
  },
  SelfSubjectReview: { group: AUTHENTICATION, status: object({ userInfo }) },
  TokenReview: {
    group: AUTHENTICATION,
    spec: object({ token: string, audiences: strings }),
    status: object({ authenticated: boolean, user: userInfo, audiences: strings, error: string }),
  },
} satisfies Record<string, ReviewKind>;

/** Builds a kind definition whose create requests go to `respond` instead of storage. */
export function reviewDefinition(
  kind: keyof typeof REVIEW_KINDS,
  respond: NonNullable<KindDefinition["review"]>,
): KindDefinition {
  const { group, namespaced = false, spec, status }: ReviewKind = REVIEW_KINDS[kind];
  return {
    group,
    kind,
    plural: `${kind.toLowerCase()}s`,
    singular: kind.toLowerCase(),
    namespaced,
    flavor: "builtin",
    noGeneration: true,
    versions: [{
      name: "v1",
      served: true,
      storage: true,
      schema: object({
        apiVersion: string,
        kind: string,
        metadata: { type: "object" },
        ...(spec ? { spec } : {}),
        status,
      }),
    }],
    review: respond,
  };
}
