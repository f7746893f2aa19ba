/**
 * Computes the objects that a render must produce from the oracle's own description of an application. It uses no
 * engine, no cache and no other code of Convoy.
 * @module
 */
import { type App, type Draft, type Entry, getFolder, type Revision, type Settings } from "./app.ts";

/** The objects of an application by the suffix of their name, each reduced to the fields that its inputs determine. */
export type Objects = Readonly<Record<string, string>>;

/** One combination of inputs that Convoy could have rendered. */
export interface Version {
  revision: Revision;
  settings: Settings;
  /** Whether the referenced ConfigMap, Secret, values repository and followed image have their newest values. */
  hasCurrentInputs: boolean;
  /** The token in the values repository. */
  values: string;
  /** The followed image, or "". */
  tag: string;
  /** The step from which all inputs existed. */
  step: number;
  /** The objects for each cluster. */
  renders: Readonly<Record<string, Objects>>;
  /** The image of the PreApply Job. */
  hook: string | undefined;
}

/** The tag of an image whose simulated containers exit eight seconds after each start. */
export const CRASHING = "bad-crash-8s";
export const DEFECT_TAGS: Record<string, string> = { image: "broken", crash: CRASHING, relapse: "bad-crash-55s" };

/**
 * Returns a database URL with characters that Go's JSON encoder escapes. The URL must not contain an application's
 * name. Otherwise Convoy would mistake that application for the database, and keep the Secret while that application
 * has a PersistentVolumeClaim.
 */
export function formatPassword(token: string): string {
  return `postgres://u:${PASSWORD_CORE}${token}@db/x?y=1&z=2`;
}

/** The part that all passwords share. */
export const PASSWORD_CORE = "Zq7kXmwPt4rB";

/** Lists every combination of past and present inputs that renders without an error, oldest revision first. */
export function listVersions(app: App, includesBroken = false): Version[] {
  const inputs = app.configMap.flatMap((configMap) =>
    app.secret.flatMap((secret) =>
      app.values.flatMap((values) => listTags(app).map((tag) => ({ configMap, secret, values, tag })))
    )
  );
  return app.revisions.flatMap((revision) => {
    // The spec of a child belongs to its commit.
    const { settings: inGit } = revision.value;
    // A Release that is missing from the commit has no spec there, so it keeps an earlier one.
    const commits = inGit?.isRemoved && !app.has("set")
      ? app.revisions.filter(({ value }) => !value.settings!.isRemoved)
      : [revision];
    const allSettings = inGit ? commits.map(({ value, step }) => ({ value: value.settings!, step })) : app.settings;
    return allSettings.flatMap((settings) => {
      if (!includesBroken && failsToRender(revision, settings.value)) return [];
      return inputs.map((input) => render(app, revision, settings, input, input === inputs.at(-1)));
    });
  });
}

function listTags({ tags }: App): Entry<string>[] {
  return tags.length > 0 ? tags : [{ value: "", step: 0 }];
}

function failsToRender({ value: { defect } }: Revision, { isRemoved }: Settings): boolean {
  return (defect === "syntax" || defect === "template") && !isRemoved;
}

/** Returns the objects and the hook for the newest inputs with the draft on top, unless they fail to render. */
export function renderDraft(app: App, draft?: Draft, cluster = app.clusters[0]!): Objects | undefined {
  const revision = { ...app.head, value: draft?.contents.get(app) ?? app.head.value };
  const settings = { value: revision.value.settings ?? app.currentSettings, step: 0 };
  if (failsToRender(revision, settings.value)) return undefined;
  const values = { value: draft?.values.get(app) ?? app.values.at(-1)!.value, step: 0 };
  const inputs = { configMap: app.configMap.at(-1)!, secret: app.secret.at(-1)!, values, tag: listTags(app).at(-1)! };
  const { renders, hook } = render(app, revision, settings, inputs, true);
  return { ...renders[cluster], ...hook && { migrate: hook } };
}

function render(
  app: App,
  revision: Revision,
  { value: settings, step }: Entry<Settings>,
  inputs: Record<"configMap" | "secret" | "values" | "tag", Entry<string>>,
  hasCurrentInputs: boolean,
): Version {
  const { own, lib, override, setting, hasExtra, defect } = revision.value;
  const shared = app.has("values") ? inputs.values.value : override ?? lib;
  const password = formatPassword(inputs.secret.value);
  const followed = app.has("tagged") ? ` ${inputs.tag.value}` : "";
  function renderFor(cluster: string): Objects {
    const { own, defect } = getFolder(revision.value, cluster);
    const tag = DEFECT_TAGS[defect ?? ""] ?? own;
    const objects: Record<string, string> = {
      config: [own, shared, settings.overrides?.[cluster] ?? settings.option, setting ?? inputs.configMap.value].join(
        " ",
      ),
      web: `web:${settings.imageTag ?? tag} ${own}${followed}`,
    };
    if (hasExtra) objects["extra"] = own;
    if (app.has("unverified")) objects["lamp"] = own;
    if (app.has("secret")) objects["secret"] = password;
    // The cluster rejects the label, so this object is never as expected.
    if (app.has("secret")) objects["widget"] = defect === "label" ? "rejected" : `${password} ${own}`;
    return objects;
  }
  const hasHook = app.has("hook") && !settings.isRemoved;
  return {
    revision,
    settings,
    hasCurrentInputs,
    values: inputs.values.value,
    tag: inputs.tag.value,
    step: Math.max(revision.step, step, ...Object.values(inputs).map((input) => input.step)),
    renders: Object.fromEntries(app.clusters.map((name) => [name, settings.isRemoved ? {} : renderFor(name)])),
    hook: hasHook ? `migrate:${defect === "hook" ? "broken" : own} ${own}${followed}` : undefined,
  };
}

export function formatObjects(objects: Objects): string {
  return `{${Object.entries(objects).sort().map(([name, fields]) => `${name}: ${fields}`).join(", ")}}`;
}
