/** Converts an Application's `syncPolicy` and `ignoreDifferences`. @module */
import type { JsonObject } from "../../../base/json/mod.ts";
import type { Fields } from "../../fields.ts";
import { compact, dropIfSet, isSet } from "../values.ts";
import type { ApplicationContext } from "../context.ts";
import { convertIgnoreRule } from "./ignore_differences.ts";

/** Options that are converted, are Argo CD's default, or describe what Convoy always does. */
const CARRIED_OPTIONS = new RegExp(
  "^((CreateNamespace|ApplyOutOfSyncOnly|SkipDryRunOnMissingResource|FailOnSharedResource|" +
    "RespectIgnoreDifferences)=(true|false)|(Prune|Delete)=(true|false|confirm)|" +
    "(ServerSideApply|PruneLast|Validate|ClientSideApplyMigration)=true|(Replace|Force)=false|" +
    "PrunePropagationPolicy=(foreground|background))$",
);

const LOST_OPTIONS = new Map([
  ["Validate=false", "Convoy rejects unknown fields unless the object itself has this sync option"],
  ["Replace=true", "Convoy applies server-side, which also works for large objects"],
  ["Force=true", "annotate the objects that may be recreated with convoy.kumodo.io/recreate: Enabled"],
  ["PruneLast=false", "Convoy prunes only when the rollout is healthy"],
  ["ServerSideApply=false", "Convoy always applies server-side"],
  ["ClientSideApplyMigration=false", "Convoy adopts the fields of kubectl apply unless spec.adoptManagers is set"],
  ["PrunePropagationPolicy=orphan", "Convoy DELETES the dependents of a pruned object"],
]);

/** Argo CD retries an automated sync this often unless `retry` is set. */
const DEFAULT_RETRIES = 5;
const MAX_RETRIES = 1000;

/** Returns fields of the Release's spec. `cascades` is whether deleting the Application deletes its objects. */
export function convertSyncPolicy(spec: Fields, cascades: boolean, context: ApplicationContext): JsonObject {
  const { settings } = context;
  const policy = spec.at("syncPolicy");
  const automated = policy.at("automated");
  const isAutomatic = automated.boolean("enabled") ?? automated.has();
  const isOn = (key: string): boolean => Boolean(automated.boolean(key)) && isAutomatic;
  const options = readOptions(policy, context);
  const prune = isOn("prune") && !options.has("Prune=false");
  const deletes = cascades && !options.has("Delete=false") && !options.has("Delete=confirm");
  if (options.has("Delete=confirm")) {
    policy.drop("syncOptions", "Delete=confirm: deleting the Release orphans instead", "Minor");
  }

  // Without RespectIgnoreDifferences, Argo CD hides the ignored fields from its diff, but still applies them in a sync.
  // `applyChanges` imitates that: Convoy applies an ignored field when its value in the manifest changes.
  const ignore = [...spec.items("ignoreDifferences").flatMap(convertIgnoreRule), ...settings.ignore]
    .map((rule) => options.has("RespectIgnoreDifferences=true") ? rule : { ...rule, applyChanges: true });
  const retries = readRetries(policy, isAutomatic);
  return {
    ...convertNamespace(policy, options.has("CreateNamespace=true") && isSet(spec.at("destination"), "namespace")),
    ...compact({
      syncPolicy: isAutomatic ? undefined : "Manual",
      timeout: settings.timeout,
      prune,
      maxPrune: prune && options.has("Prune=confirm") ? 0 : undefined,
      allowEmpty: isOn("allowEmpty") || undefined,
      deletionPolicy: deletes ? "Delete" : "Orphan",
      drift: compact({ mode: isOn("selfHeal") ? "Correct" : "Report", ignore }),
      remediation: retries === 0 ? undefined : { retries },
    }),
  };
}

function readOptions(policy: Fields, { isFollowed }: ApplicationContext): Set<string> {
  return new Set(
    policy.items("syncOptions").map((item) => {
      const option = item.string() ?? "";
      // Do not warn about Validate=false when Convoy follows the repository. The Releases then drop unknown fields in
      // the same cases as Argo CD, so the option makes no difference.
      if (!CARRIED_OPTIONS.test(option) && !(isFollowed && option === "Validate=false")) {
        const impact = option === "PrunePropagationPolicy=orphan" ? "DataLoss" : "Deployment";
        item.drop("", `${option}: ${LOST_OPTIONS.get(option) ?? "the option is unknown"}`, impact);
      }
      return option;
    }),
  );
}

function readRetries(policy: Fields, isAutomatic: boolean): number {
  if (!policy.has("retry")) return isAutomatic ? DEFAULT_RETRIES : 0;
  const retry = policy.at("retry");
  const limit = retry.number("limit") ?? 0;
  dropIfSet(retry, "backoff", "Convoy uses its own backoff between retries", "Minor");
  // A new revision always supersedes the retries of an older one.
  retry.ignore("refresh");
  return limit < 0 || limit > MAX_RETRIES ? -1 : limit;
}

function convertNamespace(policy: Fields, isCreated: boolean): JsonObject {
  if (!isCreated) {
    dropIfSet(
      policy,
      "managedNamespaceMetadata",
      "it has no effect without CreateNamespace=true and a namespace",
      "Minor",
    );
    return {};
  }
  const metadata = policy.at("managedNamespaceMetadata");
  const labels = metadata.stringMap("labels");
  const annotations = metadata.stringMap("annotations");
  return { createNamespace: compact({ labels, annotations }) };
}
