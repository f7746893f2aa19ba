/** What the conversion of an Application or an ApplicationSet needs from the rest of the import. @module */
import type { JsonObject } from "../../base/json/mod.ts";
import type { SecretOrigin, SourceKind, Spec } from "../conversion.ts";
import type { Clusters } from "./clusters.ts";
import type { ApplicationRef } from "./image_rules.ts";

/** Argo CD's settings that affect what is deployed. */
export interface Settings {
  /** Rules for the `spec.drift.ignore` of every Release. */
  ignore: JsonObject[];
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

export interface ConvertedSource {
  /** What to append to the Release's name: "" for the first source, then "-2" and so on. */
  suffix: string;
  /** The Release's spec, without `cluster`. */
  spec: JsonObject;
  /** The local copy of the source path, if there is one. */
  folder: string | undefined;
}

export interface ApplicationContext {
  /** Adds a source object, or finds an equal one, and returns its name. `repoURL` selects credentials in place of `url`. */
  addSource(kind: SourceKind, spec: Spec & { url: string }, repoURL?: string): string;
  /** Returns the absolute path of a directory of a Git repository, if it is available locally. */
  findFolder(repoURL: string, path: string): string | undefined;
  /** Reports how to copy a Secret, and returns the name of the copy. Unset if the output is not printed. */
  needSecret?: ((origin: SecretOrigin) => string) | undefined;
  settings: Settings;
  /** The references of all ImageUpdaters. */
  updaters?: readonly ApplicationRef[];
  /** Whether Image Updater keeps running, so that Git decides on the images. */
  leavesImages?: boolean;
}

export interface ProjectContext extends ApplicationContext {
  clusters: Clusters;
  /** All AppProjects. */
  projects: readonly JsonObject[];
}
