/** What the conversion of an Application or an ApplicationSet needs from the rest of the import. @module */
import type { ConvertSettings, KindDifference } from "../../api/mod.ts";
import type { JsonObject } from "../../base/json/mod.ts";
import { getString } from "../../base/json_fields/mod.ts";
import type { SecretOrigin, SourceKind, Spec } from "../conversion.ts";
import type { Fields, Impact } from "../fields.ts";
import type { Exclusion } from "./exclusions.ts";
import type { Clusters } from "./clusters.ts";
import type { ApplicationRef } from "./image_rules.ts";

/** Argo CD's settings that affect what is deployed. */
export interface Settings {
  /** Rules for the `spec.drift.ignore` of every Release. */
  ignore: JsonObject[];
  /** The namespace of Argo CD, if it is known. */
  namespace?: string | undefined;
  /** If set, it receives `resource.exclusions`, which is otherwise only reported. */
  exclusions?: Exclusion[];
  /**
   * If set, this list collects the Argo CD settings that Convoy does not reproduce for certain kinds, such as a Lua
   * health check. `clusters` limits an entry to the clusters whose server URL matches one of its patterns.
   */
  kindDifferences?: (KindDifference & { clusters?: string[] })[];
  /** Argo CD's sync timeout, if one is configured. The conversion raises it to at least 5m, a Release's default. */
  timeout?: string;
  /** The value of `application.instanceLabelKey`. */
  trackingLabel?: string;
  /** How often sources are polled. */
  interval?: string;
  /** Whether a sync wave waits until the child Applications of earlier waves are healthy. */
  assessesApplications?: boolean;
  /** The projects whose sync windows other projects inherit, each with `projectName` and `labelSelector`. */
  globalProjects?: JsonObject[];
  /** The ApplicationSet controller's value for `applicationsSync`. */
  setPolicy?: string;
  /** Whether an ApplicationSet may override `setPolicy`. */
  allowsPolicyOverride?: boolean;
}

/** Returns the `applicationsSync` policy that holds for an ApplicationSet. */
export function readSetPolicy(set: JsonObject, { setPolicy, allowsPolicyOverride = !setPolicy }: Settings): string {
  return (allowsPolicyOverride && getString(set, "spec", "syncPolicy", "applicationsSync")) || setPolicy || "sync";
}

export interface ConvertedSource {
  /** What to append to the Release's name: "" for the first source, then "-2" and so on. */
  suffix: string;
  /** The Release's spec, without `cluster`. */
  spec: JsonObject;
  /** The URL of the source, if it is a Git repository. */
  repoURL: string | undefined;
}

export interface ApplicationContext {
  /** Adds a source object, or finds an equal one, and returns its name. `repoURL` selects credentials in place of `url`. */
  addSource(kind: SourceKind, spec: Spec & { url: string }, repoURL?: string): string;
  /** Reports how to copy a Secret, and returns the name of the copy. Unset if the output is not printed. */
  needSecret?: ((origin: SecretOrigin) => string) | undefined;
  settings: Settings;
  /** Maps the name of each Argo CD plugin to the renderer that replaces it, such as Helm. */
  plugins?: ConvertSettings["plugins"];
  /** The references of all ImageUpdaters. */
  updaters?: readonly ApplicationRef[];
  /** Converts Image Updater's settings. If unset, it keeps running, and Git decides on the images. */
  convertImages?(application: Fields, releases: readonly ConvertedSource[], context: ApplicationContext): void;
  /** Set for a following root. Returns whether a URL and a revision name its branch. */
  isFollowed?(url: string, revision: string): boolean;
}

export interface ProjectContext extends ApplicationContext {
  clusters: Clusters;
  /** All AppProjects. */
  projects: readonly JsonObject[];
}

/** A hint helps with a one-time import, but is no difference that a following root should show at every commit. */
export function getHintImpact(context: ApplicationContext): Impact {
  return context.isFollowed ? "Minor" : "Deployment";
}
