/** The intended differences from Helm that the sequences reach. docs/reference/helm.md explains each of them. @module */
import type { Difference } from "./compare.ts";
import type { Step } from "./sequence.ts";

/** Where a difference first appears. */
export interface DifferenceContext {
  step: Step;
  /** The step before it, and the first step of the sequence. */
  previous: Step | undefined;
  first: Step;
  /** `KIND/NAME` of the chart's hooks. */
  hooks: ReadonlySet<string>;
  /** `KIND/NAME` of the objects that Convoy created in this step. */
  created: readonly string[];
  /** The same for Helm. */
  createdByHelm: readonly string[];
  followsRollback: boolean;
  hasClaim: boolean;
}

const onlyUnder = (tool: "helm" | "convoy", difference: Difference): boolean =>
  difference.path === "exists" && difference[tool] === "true";

const isConfigHook = (object: string, { hooks }: DifferenceContext): boolean =>
  hooks.has(object) && /^\w*(ConfigMap|Secret)\//.test(object);

/** The ways in which Convoy differs from Helm on purpose, each with a function that recognizes such a difference. */
const INTENDED: Record<string, (difference: Difference, context: DifferenceContext) => boolean> = {
  "Each tool sets its own ownership labels and annotations": ({ object, path, convoy }) =>
    /^metadata\.(labels|annotations)\.(convoy\.kumodo\.io|meta\.helm\.sh)\//.test(path) ||
    convoy === undefined && path === "metadata.labels.app.kubernetes.io/managed-by" ||
    convoy === undefined && path === "metadata.labels.name" && object.startsWith("Namespace/"),

  "A hook Job has the owner label, so it does not default to its pod's labels": ({ object, path, convoy }, { hooks }) =>
    hooks.has(object) && convoy === undefined && /^metadata\.labels\..*(controller-uid|job-name)$/.test(path),

  "Convoy deletes a hook Job when the hook is removed or the application is uninstalled": (d, { step, hooks }) =>
    onlyUnder("helm", d) && hooks.has(d.object) && d.object.startsWith("Job/") &&
    (step.operation === "uninstall" || d.object === "Job/fault" && step.variant.fault !== "hook"),

  "Convoy prunes the objects that only a failed revision had": (d, { previous, hooks }) =>
    onlyUnder("helm", d) && previous?.variant.fault === "object" && !hooks.has(d.object) &&
    (d.object === `ConfigMap/probe-${previous.variant.chart}` || /^ConfigMap\/.*-[0-9a-f]{8}$/.test(d.object)),

  "A rollback restores the ConfigMaps and Secrets that are upgrade hooks": (d, context) => {
    if (context.step.operation !== "rollback") return false;
    const isRestored = (id: string): boolean => isConfigHook(id, context) && !context.createdByHelm.includes(id);
    return d.object === "hooks"
      ? d.convoy?.split(" ").filter((id) => !isRestored(id)).join(" ") === d.helm
      : isRestored(d.object) && !onlyUnder("helm", d);
  },

  "Such a hook has been created once more if the failed upgrade did not reach it": (d, context) =>
    context.followsRollback && isConfigHook(d.object, context) && d.path === "metadata.uid" &&
    Number(d.convoy?.replace(/\D/g, "")) === Number(d.helm?.replace(/\D/g, "")) + 1,

  "A failed install does not count as a revision": ({ path, helm, convoy }, { first }) =>
    first.variant.fault !== undefined && /revision$/i.test(path) &&
    Number(helm?.replaceAll('"', "")) === Number(convoy?.replaceAll('"', "")) + 1,

  "Convoy keeps bound volume claims on uninstall": (d, { step }) =>
    onlyUnder("convoy", d) && step.operation === "uninstall" && d.object.startsWith("PersistentVolumeClaim/"),

  "Convoy keeps a generated password while a claim stays": (d, { step, hasClaim }) =>
    onlyUnder("convoy", d) && step.operation === "uninstall" && d.object.startsWith("Secret/") && hasClaim,

  "The checksum of a generated password stays with it": ({ path, helm, convoy }) =>
    /\.checksum\/secrets?$/.test(path) && helm === "<value 2>" && convoy === "<value 1>",

  "Convoy keeps objects that the chart drops in the takeover itself": (d, { step, hooks, created }) =>
    onlyUnder("convoy", d) && step.name === "take over" && step.variant.chart > 0 && !hooks.has(d.object) &&
    !created.includes(d.object),
};

/** Whether a rule accepts the difference. */
export function isIntended(difference: Difference, context: DifferenceContext): boolean {
  return Object.values(INTENDED).some((accepts) => accepts(difference, context));
}
