/** Defaulting and validation for RBAC, networking, autoscaling, scheduling, Lease and API extension kinds. @module */
import { equalJson, type JsonObject, type JsonValue } from "../../shared/base/json/mod.ts";
import { getItems, getString } from "../../shared/base/json_fields/mod.ts";
import { type FieldError, type KindStrategy, required } from "../generic/mod.ts";
import {
  asObject,
  ensureObject,
  forbidden,
  invalidField,
  listIn,
  numberIn,
  objectAt,
  setDefault,
  setDefaultString,
  unsupported,
} from "./fields.ts";
import { validateName } from "./names.ts";
import { validateLabelSelector } from "./selectors.ts";

const RBAC = "rbac.authorization.k8s.io";

/** The strategy for both RoleBinding and ClusterRoleBinding. */
export const roleBinding: KindStrategy = {
  prepare(object) {
    setDefaultString(asObject(object.roleRef), "apiGroup", RBAC);
    for (const subject of getItems(object, "subjects")) {
      const kind = getString(subject, "kind");
      if (kind === "User" || kind === "Group") setDefaultString(subject, "apiGroup", RBAC);
    }
  },
  validate(object, old) {
    const errors: FieldError[] = [];
    const ref = asObject(object.roleRef);
    const kinds = object.kind === "ClusterRoleBinding" ? ["ClusterRole"] : ["Role", "ClusterRole"];
    const group = getString(ref, "apiGroup");
    if (group !== RBAC) errors.push(unsupported("roleRef.apiGroup", group, [RBAC]));
    if (!kinds.includes(getString(ref, "kind"))) errors.push(unsupported("roleRef.kind", ref?.kind ?? "", kinds));
    if (!getString(ref, "name")) errors.push(required("roleRef.name"));
    else errors.push(...validateName("pathSegment", "roleRef.name", getString(ref, "name")));
    getItems(object, "subjects").forEach((subject, i) => {
      if (!getString(subject, "name")) errors.push(required(`subjects[${i}].name`));
      const kind = getString(subject, "kind");
      if (!["ServiceAccount", "User", "Group"].includes(kind)) {
        errors.push(unsupported(`subjects[${i}].kind`, kind, ["Group", "ServiceAccount", "User"]));
      }
      const apiGroup = getString(subject, "apiGroup");
      const prefix = `subjects[${i}]`;
      if (kind === "ServiceAccount") {
        const name = getString(subject, "name");
        if (name) errors.push(...validateName("dns1123Subdomain", `${prefix}.name`, name));
        if (apiGroup) errors.push(unsupported(`${prefix}.apiGroup`, apiGroup, [""]));
      } else if ((kind === "User" || kind === "Group") && apiGroup !== RBAC) {
        errors.push(unsupported(`${prefix}.apiGroup`, apiGroup, [RBAC]));
      }
      if (kind === "ServiceAccount" && !getString(subject, "namespace") && object.kind === "ClusterRoleBinding") {
        errors.push(required(`subjects[${i}].namespace`));
      }
    });
    if (old && !equalJson(object.roleRef ?? null, old.roleRef ?? null)) {
      errors.push(invalidField("roleRef", object.roleRef, "cannot change roleRef"));
    }
    return errors;
  },
};

/** The strategy for both Role and ClusterRole. */
export const role: KindStrategy = {
  validate(object) {
    const errors: FieldError[] = [];
    const hasItems = (rule: JsonObject, field: string) => listIn(rule, field).length > 0;
    getItems(object, "rules").forEach((rule, i) => {
      const prefix = `rules[${i}]`;
      if (!hasItems(rule, "verbs")) errors.push(required(`${prefix}.verbs`, "verbs must contain at least one value"));
      if (hasItems(rule, "nonResourceURLs")) {
        const reject = (detail: string) =>
          errors.push(invalidField(`${prefix}.nonResourceURLs`, rule.nonResourceURLs!, detail));
        if (object.kind === "Role") reject("namespaced rules cannot apply to non-resource URLs");
        if (["apiGroups", "resources", "resourceNames"].some((field) => hasItems(rule, field))) {
          reject("rules cannot apply to both regular resources and non-resource URLs");
        }
        return;
      }
      if (!hasItems(rule, "apiGroups")) {
        errors.push(required(`${prefix}.apiGroups`, "resource rules must supply at least one api group"));
      }
      if (!hasItems(rule, "resources")) {
        errors.push(required(`${prefix}.resources`, "resource rules must supply at least one resource"));
      }
    });
    const aggregation = object.kind === "ClusterRole" ? asObject(object.aggregationRule) : undefined;
    if (aggregation && !hasItems(aggregation, "clusterRoleSelectors")) {
      const detail = "at least one clusterRoleSelector required if aggregationRule is non-nil";
      errors.push(required("aggregationRule.clusterRoleSelectors", detail));
    }
    getItems(aggregation, "clusterRoleSelectors").forEach((selector, i) => {
      const prefix = `aggregationRule.clusterRoleSelectors[${i}]`;
      const found = validateLabelSelector(selector, prefix);
      if (found.length > 0) errors.push(...found, invalidField(prefix, null, "invalid label selector."));
    });
    return errors;
  },
};

export const ingress: KindStrategy = {
  validate(object) {
    const spec = objectAt(object, "spec");
    const errors: FieldError[] = [];
    const rules = getItems(spec, "rules");
    if (rules.length === 0 && !asObject(spec?.defaultBackend)) {
      errors.push(invalidField("spec", null, "either `defaultBackend` or `rules` must be specified"));
    }
    rules.forEach((rule, i) => {
      getItems(objectAt(rule, "http"), "paths").forEach((path, j) => {
        const prefix = `spec.rules[${i}].http.paths[${j}]`;
        const type = getString(path, "pathType");
        const types = ["Exact", "ImplementationSpecific", "Prefix"];
        if (!type) errors.push(required(`${prefix}.pathType`, "pathType must be specified"));
        else if (!types.includes(type)) errors.push(unsupported(`${prefix}.pathType`, type, types));
        if (type !== "ImplementationSpecific" && type && !getString(path, "path").startsWith("/")) {
          errors.push(invalidField(`${prefix}.path`, path.path ?? "", "must be an absolute path"));
        }
        const backend = objectAt(path, "backend", "service");
        if (backend && !getString(backend, "name")) errors.push(required(`${prefix}.backend.service.name`));
      });
    });
    return errors;
  },
};

export const ingressClass: KindStrategy = {
  prepare(object) {
    setDefaultString(objectAt(object, "spec", "parameters"), "scope", "Cluster");
  },
};

export const networkPolicy: KindStrategy = {
  prepare(object) {
    const spec = ensureObject(object, "spec");
    if (!spec) return;
    if (listIn(spec, "policyTypes").length === 0) {
      spec.policyTypes = getItems(spec, "egress").length > 0 ? ["Ingress", "Egress"] : ["Ingress"];
    }
    for (const rule of [...getItems(spec, "ingress"), ...getItems(spec, "egress")]) {
      for (const port of getItems(rule, "ports")) setDefaultString(port, "protocol", "TCP");
    }
  },
};

export const podDisruptionBudget: KindStrategy = {
  validate(object) {
    const spec = objectAt(object, "spec");
    const isSet = (field: string) => (spec?.[field] ?? null) !== null;
    return isSet("minAvailable") && isSet("maxUnavailable")
      ? [invalidField("spec", spec, "minAvailable and maxUnavailable cannot be both set")]
      : [];
  },
};

export const horizontalPodAutoscaler: KindStrategy = {
  prepare(object) {
    const spec = ensureObject(object, "spec");
    if (!spec) return;
    setDefault(spec, "minReplicas", 1);
    setDefault(asObject(object.status), "currentMetrics", null);
    if (getItems(spec, "metrics").length === 0) {
      spec.metrics = [{
        type: "Resource",
        resource: { name: "cpu", target: { type: "Utilization", averageUtilization: 80 } },
      }];
    }
    const behavior = asObject(spec.behavior);
    if (!behavior) return;
    const up = ensureObject(behavior, "scaleUp");
    if (up) {
      setDefault(up, "stabilizationWindowSeconds", 0);
      defaultScalingRules(up, [
        { type: "Pods", value: 4, periodSeconds: 15 },
        { type: "Percent", value: 100, periodSeconds: 15 },
      ]);
    }
    const down = ensureObject(behavior, "scaleDown");
    if (down) defaultScalingRules(down, [{ type: "Percent", value: 100, periodSeconds: 15 }]);
  },
  validate(object) {
    const spec = objectAt(object, "spec");
    const errors: FieldError[] = [];
    const max = numberIn(spec, "maxReplicas");
    if (max < 1) errors.push(required("spec.maxReplicas", "must be set and greater than 0"));
    if (max < numberIn(spec, "minReplicas", 1)) {
      errors.push(invalidField("spec.maxReplicas", max, "must be greater than or equal to `minReplicas`"));
    }
    for (const field of ["kind", "name"]) {
      if (!getString(objectAt(spec, "scaleTargetRef"), field)) errors.push(required(`spec.scaleTargetRef.${field}`));
    }
    const apiVersion = getString(objectAt(spec, "scaleTargetRef"), "apiVersion");
    if (!apiVersion) {
      errors.push(invalidField("spec.scaleTargetRef.apiVersion", apiVersion, "apiVersion must specify API group"));
    }
    return errors;
  },
};

function defaultScalingRules(rules: JsonObject, policies: JsonValue[]): void {
  setDefaultString(rules, "selectPolicy", "Max");
  if (!Array.isArray(rules.policies)) rules.policies = policies;
}

export const priorityClass: KindStrategy = {
  prepare: (object) => setDefaultString(object, "preemptionPolicy", "PreemptLowerPriority"),
  validate: (object, old) =>
    old && object.value !== old.value ? [forbidden("value", "may not be changed in an update.")] : [],
};

function prepareWebhooks(object: JsonObject, mutating: boolean): void {
  for (const hook of getItems(object, "webhooks")) {
    setDefaultString(hook, "failurePolicy", "Fail");
    setDefaultString(hook, "matchPolicy", "Equivalent");
    setDefault(hook, "namespaceSelector", {});
    setDefault(hook, "objectSelector", {});
    setDefault(hook, "timeoutSeconds", 10);
    if (mutating) setDefaultString(hook, "reinvocationPolicy", "Never");
    for (const rule of getItems(hook, "rules")) setDefaultString(rule, "scope", "*");
    setDefault(objectAt(hook, "clientConfig", "service"), "port", 443);
  }
}

function validateWebhooks(object: JsonObject): FieldError[] {
  const errors: FieldError[] = [];
  getItems(object, "webhooks").forEach((hook, i) => {
    const prefix = `webhooks[${i}]`;
    if (!getString(hook, "name")) errors.push(required(`${prefix}.name`));
    const effects = getString(hook, "sideEffects");
    if (!effects) errors.push(required(`${prefix}.sideEffects`, "must specify one of None, NoneOnDryRun"));
    if (listIn(hook, "admissionReviewVersions").length === 0) {
      errors.push(required(`${prefix}.admissionReviewVersions`, "must specify one of v1, v1beta1"));
    }
  });
  return errors;
}

export const validatingWebhooks: KindStrategy = {
  prepare: (object) => prepareWebhooks(object, false),
  validate: validateWebhooks,
};

export const mutatingWebhooks: KindStrategy = {
  prepare: (object) => prepareWebhooks(object, true),
  validate: validateWebhooks,
};

/** Defaults the names and conversion strategy of a CRD. The generic server validates and serves it. */
export const customResourceDefinition: KindStrategy = {
  prepare(object) {
    const spec = ensureObject(object, "spec");
    const names = ensureObject(spec, "names");
    const kind = getString(names, "kind");
    if (kind) {
      setDefaultString(names, "singular", kind.toLowerCase());
      setDefaultString(names, "listKind", `${kind}List`);
    }
    setDefault(spec, "conversion", { strategy: "None" });
  },
};

export const apiService: KindStrategy = {
  prepare(object) {
    setDefault(objectAt(object, "spec", "service"), "port", 443);
  },
};

/** Drops the Lease fields for coordinated leader election, whose feature gate is disabled by default. */
export const lease: KindStrategy = {
  allocate(object, old) {
    const spec = objectAt(object, "spec");
    const before = objectAt(old, "spec");
    for (const field of ["strategy", "preferredHolder"]) if (spec && !before?.[field]) delete spec[field];
  },
  validate(object) {
    const spec = objectAt(object, "spec");
    const { leaseDurationSeconds: duration, leaseTransitions: transitions } = spec ?? {};
    return [
      ...(typeof duration === "number" && duration <= 0
        ? [invalidField("spec.leaseDurationSeconds", duration, "must be greater than 0")]
        : []),
      ...(typeof transitions === "number" && transitions < 0
        ? [invalidField("spec.leaseTransitions", transitions, "must be greater than or equal to 0")]
        : []),
    ];
  },
};
