/** Schema of a Release's `spec.render`. @module */
import * as z from "zod";
import { anyObject, atomicList, int, secretRef } from "../schema/common_schemas.ts";
import {
  dataKey,
  digest,
  forbidPattern,
  label,
  labelValue,
  objectName,
  pattern,
  tag,
  text,
  variableName,
  withRules,
} from "../schema/rules.ts";
import { argocd, convert } from "./release_conversion.ts";

const prefix = (source: string) => text(63, pattern(source, 'must be lower-case letters, digits, "-" and "."'));

const helmReleaseName = () =>
  text(
    53,
    pattern(
      "^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$",
      'must be lower-case letters, digits, "-" and ".", and begin and end with a letter or digit',
    ),
  );

const stringMap = () => z.record(z.string(), z.string()).meta({ maxProperties: 100 });

const globs = (description: string) =>
  atomicList(
    text(1024, forbidPattern("^(/?$|!)", "must be a glob pattern such as *.json or tests/, without a leading !")),
    100,
  ).optional().describe(description);

const patch = z.object({
  patch: text(262_144, {
    // kube-apiserver estimates a regular expression on this much text as too costly.
    rule: "self != ''",
    message: "must be a strategic merge patch or a JSON patch",
    ok: (value) => value !== "",
  }).describe(
    "A strategic merge patch or a JSON patch (RFC 6902), as YAML text.",
  ),
  target: z.object({
    group: text(253).optional().describe("API group to match, as a regular expression."),
    version: text(63).optional().describe("API version to match, as a regular expression."),
    kind: text(253).optional().describe("Kind to match, as a regular expression."),
    name: text(1024).optional().describe("Name to match, as a regular expression."),
    namespace: text(1024).optional().describe("Namespace to match, as a regular expression."),
    labelSelector: text(1024).optional().describe("Label selector, such as app=web."),
    annotationSelector: text(1024).optional().describe("Selector for annotations, in the syntax of labelSelector."),
  }).optional().describe("The objects to patch. By default, the one that a strategic merge patch names."),
  options: z.object({
    allowNameChange: z.boolean().optional().describe("Lets the patch rename the object."),
    allowKindChange: z.boolean().optional().describe("Lets the patch change the object's kind."),
  }).optional().describe("Permits changes that a patch cannot make by default."),
});

const jsonnetVariables = (description: string) =>
  atomicList(
    z.object({
      name: text(253, forbidPattern("^$", "must not be empty")).describe("Name of the variable."),
      value: text(65_536).describe("Value of the variable."),
      code: z.boolean().optional().describe("Evaluates the value as Jsonnet. By default it is a string."),
    }),
    100,
  ).optional().describe(description);

const clusterNamespace = label().optional().describe(
  "Reads the object from this namespace of the target cluster, with the Release's permissions.",
);

const generatedBy = objectName().optional().describe(
  "The Release whose kustomization generates the ConfigMap or Secret. Omit the hash suffix from the name field. The object must exist, even with optional: true.",
);

const useName = z.boolean().optional().describe(
  "Sets targetPath or variable to the generated object's current name, with its hash suffix, instead of to its data. The key field is then ignored.",
);

/** Returns the rule that an entry with `useName` has a generator, and the field that receives the name. */
const requireNameTarget = (field: "targetPath" | "variable") => ({
  rule: `!has(self.useName) || !self.useName || (has(self.generatedBy) && has(self.${field}))`,
  message: `useName needs generatedBy and ${field}: set both`,
  ok: (value: { [key in "useName" | "generatedBy" | typeof field]?: unknown }) =>
    !value.useName || (value.generatedBy !== undefined && value[field] !== undefined),
});

const GENERATED_ON_CLUSTER = {
  rule: "!has(self.generatedBy) || has(self.clusterNamespace)",
  message: "generatedBy is set, but clusterNamespace is not: name the namespace of the generated object",
  ok: (value: { generatedBy?: string | undefined; clusterNamespace?: string | undefined }) =>
    value.generatedBy === undefined || value.clusterNamespace !== undefined,
};

export const render = withRules(
  z.object({
    type: z.enum(["Auto", "Manifests", "Kustomize", "Helm"]).default("Auto").describe(
      "The renderer to use. Auto checks for Chart.yaml, then kustomization.yaml, and otherwise reads plain manifests.",
    ),
    include: globs(
      "Glob patterns of the plain manifests and subdirectories to read, relative to the source path. Defaults to all.",
    ),
    exclude: globs(
      "Glob patterns of the plain manifests and subdirectories to skip. They take precedence over include.",
    ),
    ignore: atomicList(text(1024), 500).optional().describe(
      "Rules in the syntax of .gitignore, relative to the root of the source. All renderers treat the matching files as absent.",
    ),
    recurse: z.boolean().optional().describe(
      "Whether plain manifests in subdirectories are read. Defaults to true. Has no effect on a chart or a kustomization.",
    ),
    helm: z.object({
      releaseName: helmReleaseName().optional().describe(
        "Helm release name (.Release.Name). Defaults to the name of the Release.",
      ),
      values: anyObject().optional()
        .describe("Chart values, as a map. They take precedence over valuesFrom."),
      valuesFiles: atomicList(text(1024, forbidPattern("^$", "must not be empty")), 50).optional().describe(
        "Values files in the source, relative to the chart. Later files take precedence, and valuesFrom overrides them all.",
      ),
      valuesRepository: objectName().optional().describe(
        "A GitRepository in the namespace of the source. valuesFiles that start with $values/ are read from its root.",
      ),
      ignoreMissingValuesFiles: z.boolean().optional().describe("Skips the valuesFiles that do not exist."),
      valuesFrom: atomicList(
        withRules(
          z.object({
            kind: z.enum(["Secret", "ConfigMap"]).describe("Kind of the object that contains the values."),
            name: objectName().describe("Name of the object, in the namespace of the Release."),
            clusterNamespace,
            generatedBy,
            useName,
            key: dataKey().default("values.yaml").describe("Data key that contains the values as YAML."),
            targetPath: text(250).optional().describe(
              "Uses the key's text as the single value at this path, such as db.password. Do not also set it in values.",
            ),
            optional: z.boolean().default(false).describe("Skips this entry if the object or the key does not exist."),
          }),
          GENERATED_ON_CLUSTER,
          requireNameTarget("targetPath"),
        ),
        50,
      ).optional().describe("Secrets and ConfigMaps with chart values. Later entries take precedence."),
      includeCRDs: z.boolean().default(true).describe("Whether the objects in the chart's crds/ are installed."),
      upgradeCRDs: z.boolean().optional().describe(
        "Whether existing objects from crds/ are updated. By default only those that this Release owns are.",
      ),
      runTests: z.boolean().optional().describe(
        "Runs the chart's test hooks in each rollout, once it is healthy. A failed test fails the rollout.",
      ),
      expectsNewVersion: z.boolean().optional().describe(
        "Warns if the chart's files have changed but its version has not. Flux would not deploy such a change.",
      ),
      keepGenerated: z.boolean().optional().describe(
        "Whether an upgrade keeps the values that the chart generates, such as passwords: all if true, and none if false. " +
          "By default, it keeps the random values in Secrets, and generates certificates and all other values again.",
      ),
    }).optional().describe("Settings for rendering a Helm chart."),
    kustomize: z.object({
      mode: z.enum(["Overlay", "Edit"]).optional().describe(
        "How these settings are applied to the source's kustomization: in an overlay on top of it (the default), or by editing it, as Argo CD and Flux do.",
      ),
      components: atomicList(text(1024), 50).optional().describe(
        "Directories of Kustomize components, relative to the source path.",
      ),
      ignoreMissingComponents: z.boolean().optional().describe("Skips the components that do not exist."),
      patches: atomicList(patch, 200).optional().describe("Patches, as in a kustomization. They are applied in order."),
      namespace: label().optional().describe("Namespace to move all objects to, as in a kustomization."),
      labels: atomicList(
        z.object({
          pairs: stringMap().describe("The labels to add."),
          includeSelectors: z.boolean().optional().describe("Also adds them to selectors and pod templates."),
          includeTemplates: z.boolean().optional().describe("Also adds them to pod templates."),
        }),
        20,
      ).optional().describe("Labels to add, as in a kustomization."),
      commonAnnotations: stringMap().optional().describe("Annotations added to objects and their pod templates."),
      replicas: atomicList(
        z.object({
          name: text(253).describe("Name of the workload."),
          count: int(0).describe("Number of replicas."),
        }),
        100,
      ).optional().describe("Replica counts to replace."),
      namePrefix: prefix("^[a-z0-9][-a-z0-9.]*$").optional().describe("Prefix added to object names."),
      nameSuffix: prefix("^[-a-z0-9.]*[a-z0-9]$").optional().describe("Suffix added to object names."),
      images: atomicList(
        z.object({
          name: text(512, forbidPattern("^$", "must be an image name as it appears in the manifests")).describe(
            "Image name as it appears in the manifests, without a tag.",
          ),
          newName: text(512).optional().describe("Replacement image name."),
          newTag: tag().optional().describe("Replacement tag."),
          digest: digest().optional().describe("Digest of the image. It replaces the tag, unless newTag is set too."),
        }),
        100,
      ).optional().describe("Images to replace."),
    }).optional().describe(
      "Kustomize settings applied on top of the manifests, the kustomization or the chart's output.",
    ),
    jsonnet: z.object({
      externalVariables: jsonnetVariables("Values for std.extVar."),
      topLevelArguments: jsonnetVariables("Arguments for files that evaluate to a function."),
      libraries: atomicList(text(1024), 50).optional().describe(
        "Directories to search for imports, relative to the root of the source.",
      ),
    }).optional().describe("Evaluates the .jsonnet files among plain manifests. {} enables it without settings."),
    argocd: argocd.optional(),
    convert: convert.optional(),
    substitute: z.object({
      variables: z.record(z.string(), z.string()).meta({ maxProperties: 1000 }).optional().describe(
        "Variable values by name. Names consist of letters, digits and _. They take precedence over variablesFrom.",
      ),
      variablesFrom: atomicList(
        withRules(
          z.object({
            kind: z.enum(["Secret", "ConfigMap"]).describe("Kind of the object that contains the variables."),
            name: objectName().describe("Name of the object, in the namespace of the Release."),
            clusterNamespace,
            generatedBy,
            useName,
            key: dataKey().optional().describe("A single data key to read. By default every key becomes a variable."),
            variable: variableName().optional().describe(
              "Name of the variable that receives the value of key. Defaults to the key.",
            ),
            optional: z.boolean().default(false).describe("Skips this entry if the object or the key does not exist."),
          }),
          {
            rule: "!has(self.variable) || has(self.key) || (has(self.useName) && self.useName)",
            message: "variable is set, but key is not: name the key that holds its value",
            ok: (value) => value.variable === undefined || value.key !== undefined || value.useName === true,
          },
          GENERATED_ON_CLUSTER,
          requireNameTarget("variable"),
        ),
        50,
      ).optional().describe("Secrets and ConfigMaps with variables. Later entries take precedence."),
      target: z.enum(["Objects", "Values"]).optional().describe(
        "Where to substitute: in the rendered objects (the default), or only in helm.values before the chart is rendered.",
      ),
      strict: z.boolean().default(true).describe(
        "Fails the render if a variable is unset. If false, an empty string is substituted.",
      ),
      strategy: z.enum(["Always", "WithVariables"]).optional().describe(
        "Always (the default) substitutes even if no variables are defined. WithVariables then leaves every ${NAME} as it is, as Flux does.",
      ),
      required: atomicList(variableName(), 1000).optional().describe(
        "Variables without which the render fails, even if it does not use them.",
      ),
    }).optional().describe(
      "Replaces ${NAME} in the rendered objects, except those annotated with convoy.kumodo.io/substitute: Disabled.",
    ),
    decryption: z.object({
      secretRef: secretRef.optional().describe(
        "A Secret with age keys (*.agekey), PGP keys (*.asc) or credentials for the sops program. Without it, sops uses the credentials of Convoy's own process.",
      ),
    }).optional().describe("Decrypts files that SOPS encrypted, in memory."),
    targetNamespace: label().optional().describe("Namespace for objects that do not specify one."),
    overrideNamespace: z.boolean().optional().describe(
      "Moves every namespaced object to targetNamespace, even if its manifest specifies another namespace.",
    ),
    restartOnConfigChange: z.boolean().optional().describe(
      "Which workloads restart when a rollout changes their data in a ConfigMap or Secret. If unset, workloads that read the data only at startup (env or subPath) restart, except in an application converted from Argo CD or Flux. If true, workloads that mount it as a directory restart too. If false, none restart.",
    ),
    commonLabels: z.record(z.string(), labelValue()).meta({ maxProperties: 100 }).optional().describe(
      "Labels added to every object.",
    ),
    commonAnnotations: z.record(z.string(), z.string()).optional().describe("Annotations added to every object."),
  }),
  {
    rule: "!has(self.helm) || !has(self.type) || self.type in ['Auto', 'Helm']",
    message: "helm is set, but type is neither Auto nor Helm: change type or remove helm",
    ok: (value) => value.helm === undefined || ["Auto", "Helm"].includes(value.type),
  },
  {
    rule: "!has(self.overrideNamespace) || !self.overrideNamespace || has(self.targetNamespace)",
    message: "overrideNamespace is true, but targetNamespace is not set: set it or remove overrideNamespace",
    ok: (value) => !value.overrideNamespace || value.targetNamespace !== undefined,
  },
);
