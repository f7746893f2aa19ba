/** Converts an ApplicationSet to a ReleaseSet, or to several objects if one cannot express its generators. @module */
import { cloneJson, isObject, type JsonObject, type JsonValue } from "../../../../base/json/mod.ts";
import type { Conversion } from "../../../conversion.ts";
import { ConversionError, Fields } from "../../../fields.ts";
import type { ProjectContext } from "../../context.ts";
import { addRelease, convertWindows } from "../../sync_windows/mod.ts";
import { compact, dropIfSet } from "../../values.ts";
import { createDrafts, type Draft, toVariableName } from "./draft.ts";
import { readTemplate } from "../generate.ts";
import { generate, toItems } from "./generators.ts";
import { findIdentity, namesCluster } from "./identity.ts";
import { lookUp, type Parameters, type SetContext } from "./parameters.ts";
import { hasGeneratedValue, NeedsExpansion, Placeholders } from "../../placeholders.ts";
import { reportPullRequests } from "./pull_request_sources.ts";
import { convertStrategy, findSelectingStep, readSteps, type Step } from "./rolling_sync.ts";
import { TemplateRenderer } from "./template.ts";

/** The generators to evaluate during the import, in order of preference. */
const EXPANSIONS: SetContext["expand"][] = [[], ["git"], ["clusters"], ["git", "clusters"]];

export interface DraftedSet {
  drafts: Draft[];
  context: SetContext;
}

/** @throws ConversionError, PluginError */
export function draftSet(conversion: Conversion, argo: ProjectContext & Pick<SetContext, "readMatches">): DraftedSet {
  const set = conversion.fields.at("spec");
  const placeholders = new Placeholders();
  const isGo = set.boolean("goTemplate") ?? false;
  const namespace = conversion.fields.string("metadata.namespace") ?? "";
  const context: SetContext = {
    ...argo,
    namespace,
    placeholders,
    isGo,
    copySecret: (origin) => conversion.needSecret({ namespace: namespace || "argocd", ...origin }),
    renderer: new TemplateRenderer(placeholders, isGo),
    expand: [],
  };
  set.ignore("goTemplateOptions", "applyNestedSelectors");
  conversion.fields.ignore("metadata.finalizers");
  for (const key of ["ignoreApplicationDifferences", "preservedFields"]) {
    dropIfSet(set, key, "changes made directly to a generated Application are lost: add them to spec.overrides");
  }
  if (set.items("generators").length === 0) set.fail("generators", "is required");
  return { drafts: set.items("generators").flatMap((_, index) => convertGenerator(set, index, context)), context };
}

/** Adds a ReleaseSet or a Release for each draft. @throws ConversionError */
export function addDrafts(conversion: Conversion, { drafts, context }: DraftedSet, names: readonly string[]): void {
  const set = conversion.fields.at("spec");
  const { placeholders } = context;
  const steps = readSteps(set);
  for (const draft of drafts) limitReleaseName(draft, placeholders);
  const { setPolicy, allowsPolicyOverride = !setPolicy } = context.settings;
  const ownPolicy = set.string("syncPolicy.applicationsSync");
  const policy = (allowsPolicyOverride && ownPolicy) || setPolicy || "sync";
  const metadata = conversion.copyMetadata();
  if (/^create-(only|delete)$/.test(policy)) {
    set.report("spec.syncPolicy.applicationsSync", "a ReleaseSet updates its Releases");
  }
  const onUnmatch = policy === "sync" || policy === "create-delete" ? "Delete" : "Keep";

  const sets = drafts.filter(({ parameters }) => isSet(parameters));
  for (const [i, draft] of drafts.entries()) {
    const obstacle = draft.parameters.pullRequests
      ? "pull requests are deployed independently"
      : !isSet(draft.parameters) && steps.length > 0
      ? "its Releases depend on each other"
      : undefined;
    const windows = convertWindows(conversion, draft.subject, draft.spec, context, obstacle);
    if (isSet(draft.parameters)) {
      const { itemName, problem } = findIdentity(draft, sets, placeholders);
      const spec = buildSet(set, steps, draft, itemName, context);
      spec.onUnmatch = problem ? "Keep" : onUnmatch;
      // With Follow, new commits would bypass the windows.
      if (windows) spec.strategy = { ...spec.strategy as JsonObject, commits: "Step", windows };
      conversion.add("ReleaseSet", names[i]!, spec, metadata);
      if (problem) {
        set.report(
          "spec.template.metadata.name",
          `it cannot identify the Releases, because ${problem}. A moved item or relabeled cluster can get a new ` +
            "Release, so onUnmatch is Keep: delete unmatched Releases yourself, with deletionPolicy: Orphan after a move",
        );
      } else if (draft.parameters.clusters && onUnmatch === "Delete" && !namesCluster(draft, placeholders)) {
        set.note(
          "template.metadata.name",
          "it lacks the cluster's name: if another cluster takes a name over, Convoy deletes the previous cluster's Release",
          "DataLoss",
        );
      }
      continue;
    }
    const before = drafts.map((other) => isSet(other.parameters) ? -1 : findSelectingStep(steps, other));
    const previous = Math.max(...before.filter((step) => step < before[i]!));
    const dependsOn = previous < 0
      ? undefined
      : names.filter((_, j) => before[j] === previous).map((name) => ({ name }));
    const spec = { ...draft.spec, ...compact({ dependsOn }) };
    addRelease(conversion, names[i]!, { cluster: draft.cluster!, spec, metadata: draft.metadata }, windows);
  }
  if (drafts.length === 0) {
    conversion.outputs.length = 0;
    conversion.secrets.clear();
    set.ignore("template", "templatePatch", "syncPolicy", "strategy");
  }
}

/** A generated name can be too long for Helm. That must not block a Release whose source is not a chart. */
function limitReleaseName({ spec }: Draft, placeholders: Placeholders): void {
  const { type, helm } = spec.render as JsonObject;
  if (type || (spec.source as JsonObject).chart || !isObject(helm) || !hasGeneratedValue(helm.releaseName)) return;
  const name = placeholders.toCel(String(helm.releaseName));
  helm.releaseName = placeholders.create({ cel: `size(${name}) <= 53 ? ${name} : 'not-a-chart'` });
}

export function isSet({ clusters, git, items, pullRequests }: Parameters): boolean {
  return Boolean(clusters ?? git ?? items ?? pullRequests);
}

/** Converts the Applications of one top-level generator, and evaluates as few generators as possible. */
function convertGenerator(set: Fields, index: number, base: SetContext): Draft[] {
  const attempt = (set: Fields, context: SetContext, useItems: boolean): Draft[] => {
    const entry = set.items("generators")[index]!;
    const all = generate(entry, context);
    const template = readTemplate(set, entry);
    const combined = useItems && !set.has("strategy.rollingSync") ? toItems(all, context) : undefined;
    const drafts = (combined ? [combined] : all).flatMap((parameters) =>
      createDrafts(set, template, parameters, context)
    );
    for (const { spec, metadata } of drafts) context.placeholders.toTemplate([spec, metadata]);
    return drafts;
  };
  const causes = new Set<string>();
  for (const expand of EXPANSIONS) {
    for (const useItems of [true, false]) {
      try {
        // The trial neither reports nor adds anything.
        const trial = { ...base, expand, addSource: () => "source", copySecret: () => "secret", needSecret: undefined };
        attempt(new Fields(cloneJson(set.peek()), set.path), trial, useItems);
      } catch (error) {
        if (!(error instanceof NeedsExpansion)) throw error;
        if (!useItems) causes.add(error.message);
        continue;
      }
      if (expand.length > 0) {
        const subject = expand.map((type) => type === "git" ? "directories or files" : "clusters").join(" and ");
        const reason = `evaluated once, because ${
          [...causes][0]
        }: new ${subject} get no Release until you import again`;
        set.report(`spec.generators[${index}]`, reason);
      }
      return attempt(set, { ...base, expand }, useItems);
    }
  }
  throw new ConversionError(`spec.generators[${index}]: ${[...causes].join(", and ")}`);
}

function buildSet(
  set: Fields,
  steps: readonly Step[],
  draft: Draft,
  itemName: string | undefined,
  context: SetContext,
): Record<string, unknown> {
  const { parameters, spec, metadata, cluster } = draft;
  const { git, items, pullRequests, where = [], layers = [] } = parameters;
  const { placeholders } = context;
  const template = placeholders.toTemplate(Object.keys(metadata).length > 0 ? { metadata, spec } : { spec });
  const listVariables = (get: (name: string) => JsonValue | undefined): JsonValue =>
    placeholders.toTemplate(
      Object.fromEntries([...draft.variables].flatMap((name) =>
        get(name) === undefined ? [] : [[toVariableName(name, parameters), String(get(name))]]
      )),
    );
  const overrides = layers.map(({ clusters, values }) => ({
    clusters,
    variables: listVariables((name) => values.get(name)),
  }))
    .filter(({ variables }) => Object.keys(variables!).length > 0);
  const namespace = (cluster ?? context.clusters.local).namespace;
  if (namespace && JSON.stringify(template).includes("cluster.annotations")) {
    set.report(
      "spec.template",
      "a ReleaseSet cannot read the annotations of Clusters in another namespace",
    );
  }
  if (pullRequests) reportPullRequests(set, pullRequests, spec);
  return {
    clusters: { ...(parameters.clusters ?? { names: [cluster!.name] }), namespace },
    items: git
      ? { git: { repository: draft.itemRepository, ...git.patterns }, name: itemName }
      : pullRequests
      ? { pullRequests: { repository: draft.itemRepository, labels: pullRequests.listing.labels } }
      : items && { list: items, name: itemName },
    variables: draft.variables.size > 0 || !(git ?? items ?? pullRequests)
      ? listVariables((name) => lookUp(parameters, name))
      : undefined,
    where: where.length > 0 ? `\${{ ${where.join(" && ")} }}` : undefined,
    overrides: overrides.length > 0 ? overrides : undefined,
    template,
    strategy: convertStrategy(set, steps, draft, context),
  };
}
