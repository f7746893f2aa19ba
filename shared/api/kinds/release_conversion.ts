/** Schemas of a root that follows an Argo CD or Flux repository, and of the Releases that it renders. @module */
import * as z from "zod";
import { anyObject, atomicList, time } from "../schema/common_schemas.ts";
import { forbidPattern, label, objectName, text } from "../schema/rules.ts";

/** The limits of the texts in `convertedFrom`. */
export const CONVERTED_LIMITS = { text: 2048, differences: 20, parents: 40, blockers: 5, kinds: 1000 } as const;

const tool = z.enum(["ArgoCD", "Flux"]);
const objectKey = () => text(600);

export const convert = z.object({
  tool: tool.describe("The GitOps tool that the repository is written for."),
  cluster: z.object({
    name: objectName().describe("Name of the Cluster."),
    namespace: label().optional().describe("Namespace of the Cluster, by default that of the Release."),
  }).describe("The Cluster on which the tool runs."),
  urls: atomicList(text(2048), 20).describe("The addresses under which the tool's objects refer to this repository."),
  revisions: atomicList(text(255), 20).describe(
    "The names under which the tool's objects refer to the followed branch, such as main and HEAD.",
  ),
  objects: atomicList(anyObject(), 2000).describe(
    "Argo CD or Flux objects that are not in the repository: the top-level Application or Kustomization, and the tool's settings. They contain no credentials.",
  ),
  computed: atomicList(
    z.object({
      field: text(CONVERTED_LIMITS.text).describe(
        "The Argo CD or Flux object as KIND NAMESPACE/NAME, followed by the field's path in the spec.render of its Release.",
      ),
      digest: text(12).describe(
        "Digest of the value that the template produces from the placeholder. A value with this digest is replaced with the correct one from the Secret.",
      ),
    }),
    2000,
  ).optional().describe(
    "Fields that a template derives from a confidential value, such as a base64-encoded password in an app of apps. Templates see only a placeholder for that value, so the correct results are stored in this Release's Secret. Set by convoy bootstrap --from.",
  ),
  plugins: z.record(z.string(), z.enum(["Kustomize", "Helm"])).meta({ maxProperties: 100 }).optional().describe(
    "Maps the name of each Argo CD config management plugin to Kustomize or Helm, which Convoy uses instead of running the plugin. Set by convoy bootstrap --plugin.",
  ),
  switched: atomicList(
    z.object({
      object: objectKey().describe("The tool's object, as KIND NAMESPACE/NAME."),
      time: time().describe("When it was switched."),
    }),
    10_000,
  ).optional().describe(
    "The applications that Convoy deploys instead of Argo CD or Flux. For the others, it only reports drift and health. Set by convoy switch.",
  ),
  finished: z.object({
    except: atomicList(objectKey(), 10_000).optional().describe(
      "The applications that Argo CD or Flux continues to deploy, as KIND NAMESPACE/NAME.",
    ),
  }).optional().describe(
    "Records that the parents (the Applications or Kustomizations that create others) are stopped. Convoy then also deploys the parents' remaining manifests, and applications that are added later. Set by convoy switch --finish.",
  ),
  ignoreRestrictions: z.boolean().optional().describe(
    "Allows switching an application to Convoy even if Convoy does not enforce its Argo CD or Flux restrictions, such as those of an AppProject or a ServiceAccount. Set by convoy switch --ignore-restrictions.",
  ),
}).describe(
  "Converts an Argo CD or Flux repository to Releases and sources at every commit. Set by convoy bootstrap --from. Needs hub and source.git.",
);

const patterns = (subject: string, limit: number) =>
  atomicList(text(253), limit).optional().describe(
    `${subject} to match, by default all. A leading * matches any text.`,
  );

export const argocd = z.object({
  application: text(317, forbidPattern("^$|/", "must be the name of an Application")).describe(
    "Name of the Application, which selects the override file .argocd-source-NAME.yaml. For an Application outside Argo CD's namespace, write NAMESPACE_NAME.",
  ),
  runAllHooks: z.boolean().optional().describe(
    "Runs a chart's install and upgrade hooks on both installs and upgrades, as Argo CD does. It affects only Jobs and Pods, because other hooks always run on both.",
  ),
  hasValuesObject: z.boolean().optional().describe(
    "Whether helm.values came from the Application's valuesObject. If so, the valuesObject of an override file (.argocd-source*.yaml) is merged into helm.values instead of replacing it.",
  ),
  withoutParameters: anyObject().optional().describe(
    "A merge patch that removes the Application's Helm parameters from helm.values. It is needed when an override file (.argocd-source*.yaml) replaces those parameters.",
  ),
  kubeVersion: text(63).optional().describe("The version of Kubernetes that charts see instead of the cluster's."),
  apiVersions: atomicList(text(253), 1000).optional().describe(
    "The API versions that charts see besides Helm's defaults, instead of the cluster's.",
  ),
  images: atomicList(text(1024), 100).optional().describe(
    "Arguments of kustomize edit set image that kustomize.images cannot express, such as web=mirror/web:*.",
  ),
  exclude: atomicList(
    z.object({ groups: patterns("API groups", 100), kinds: patterns("Kinds", 100), names: patterns("Names", 10_000) }),
    200,
  ).optional().describe("Objects to remove from the render, such as child Applications."),
}).describe("Renders the source path by Argo CD's rules. Set by the conversion of an Application.");

export const convertedFrom = z.object({
  tool: tool.describe("The tool that the object belongs to."),
  kind: text(63).describe("Kind of the object, such as Application or HelmRelease."),
  namespace: text(253).describe("Namespace of the object."),
  name: text(253).describe(
    "Name of the object. Commands accept it instead of the Release's name if it is unambiguous.",
  ),
  file: text(CONVERTED_LIMITS.text).optional().describe(
    "The file or folder of the repository that defines the object.",
  ),
  parents: atomicList(objectKey(), CONVERTED_LIMITS.parents).optional().describe(
    "The Argo CD or Flux objects that apply or generate this object, as KIND NAMESPACE/NAME, starting with its direct parent.",
  ),
  keptWithout: atomicList(objectKey(), CONVERTED_LIMITS.parents).optional().describe(
    "The entries of parents whose removal from Git leaves the Release's objects on the cluster, regardless of deletionPolicy.",
  ),
  blockers: atomicList(
    z.object({
      reason: z.enum(["InstallsTool", "Restricted", "Unsupported"]).describe("The kind of obstacle."),
      message: text(CONVERTED_LIMITS.text).describe("The obstacle and its fix."),
    }),
    CONVERTED_LIMITS.blockers,
  ).optional().describe("Why the application cannot be switched to Convoy."),
  force: z.boolean().optional().describe(
    "Whether to recreate any object of the Release when an immutable field changes, like spec.force of a Flux Kustomization.",
  ),
  serverSideApply: z.boolean().optional().describe(
    "Whether the Application or HelmRelease asks for server-side apply. If it does not, unknown fields in the manifests are dropped with a warning instead of being rejected.",
  ),
  noTimeout: z.boolean().optional().describe(
    "Whether the Argo CD or Flux object has no timeout. If so, and spec.timeout has its default value, a hook or a rollout that is still making progress may take up to an hour.",
  ),
  trackingLabel: text(317).optional().describe(
    "The label in Argo CD's application.instanceLabelKey, which is not compared with the manifests.",
  ),
  storageNamespace: text(253).optional().describe(
    "The namespace of the Helm release Secrets, if it is neither the HelmRelease's namespace nor its target namespace.",
  ),
  privateConfigMaps: atomicList(text(317), 200).optional().describe(
    "ConfigMaps that supply values or variables but are not in the repository, as NAMESPACE/NAME. Convoy treats their data as confidential, like that of a Secret.",
  ),
  argocd: z.object({
    parentFile: text(CONVERTED_LIMITS.text).optional().describe("The file that defines the closest parent."),
    automated: anyObject().optional().describe("The settings of automated sync, if it is on."),
    finalizers: atomicList(text(253), 10).optional().describe("The finalizers that make a deletion cascade."),
  }).optional().describe(
    "The Application's settings in Git, which convoy switch needs to switch it and to undo the switch.",
  ),
  lapsedSwitch: time().optional().describe(
    "Time of a convoy switch that is no longer in effect. The Application was removed from Git and later added back, and Argo CD had control of it again.",
  ),
  differences: atomicList(text(CONVERTED_LIMITS.text), CONVERTED_LIMITS.differences).optional().describe(
    "Where the Release renders or behaves differently from the tool.",
  ),
  kindDifferences: atomicList(
    z.object({
      kinds: atomicList(text(600), CONVERTED_LIMITS.kinds).describe(
        "The affected kinds, as GROUP/KIND with wildcards.",
      ),
      except: atomicList(text(600), CONVERTED_LIMITS.kinds).optional().describe("The kinds that are not affected."),
      message: text(CONVERTED_LIMITS.text).describe("The setting and its effect."),
    }),
    CONVERTED_LIMITS.differences,
  ).optional().describe(
    "Argo CD or Flux settings for specific kinds that Convoy does not apply. Each causes a warning if the Render has an object of an affected kind.",
  ),
  error: text(CONVERTED_LIMITS.text).optional().describe(
    "Why the object cannot be converted. The rest of the spec is that of its last conversion, and no new revision is rendered.",
  ),
  inputs: text(64).optional().describe(
    "If error is set, a digest of the object and its files, so that a commit that edits them changes this Release.",
  ),
}).describe(
  "The Argo CD or Flux object that this Release was converted from. Set by the Release that converts the repository with spec.render.convert.",
);

export type ConvertSettings = z.output<typeof convert>;
export type ConvertedFrom = z.output<typeof convertedFrom>;
export type KindDifference = NonNullable<ConvertedFrom["kindDifferences"]>[number];
export type SwitchBlocker = NonNullable<ConvertedFrom["blockers"]>[number];

const switchTimes = new WeakMap<ConvertSettings, Map<string, string>>();

/** Returns the time of the object's entry in `switched`, unless that is the time of a switch that has lapsed. */
export function findSwitchTime(settings: ConvertSettings, key: string, lapsedSwitch?: string): string | undefined {
  const time = switchTimes
    .getOrInsertComputed(settings, () => new Map(settings.switched?.map(({ object, time }) => [object, time])))
    .get(key);
  return time === lapsedSwitch ? undefined : time;
}

/** Whether the root's spec wants Convoy to deploy the object. A commit can only hold it. */
export function isSwitchWanted(settings: ConvertSettings, key: string, lapsedSwitch?: string): boolean {
  const { finished } = settings;
  return finished ? !finished.except?.includes(key) : findSwitchTime(settings, key, lapsedSwitch) !== undefined;
}
