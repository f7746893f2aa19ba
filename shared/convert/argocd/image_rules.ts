/** Reads Argo CD Image Updater's annotations and its ImageUpdater resource into one form. @module */
import { matchesLabels } from "../../api/mod.ts";
import type { Fields } from "../fields.ts";
import { readSelector, type Selector } from "./selector.ts";
import { hasGeneratedValue } from "./placeholders.ts";
import { Match, matchPattern } from "./patterns.ts";
import { compact, isSet } from "./values.ts";

export const UPDATER_GROUP = "argocd-image-updater.argoproj.io";

/** The settings for one image. */
export interface ImageRule {
  alias?: string | undefined;
  /** The name, with a tag or version range after a colon. */
  image: string;
  strategy?: string | undefined;
  allowTags?: string | undefined;
  ignoreTags?: string[] | undefined;
  platforms?: string[] | undefined;
  pullSecret?: string | undefined;
  /** Whether the image is updated even if no Pod of the Application uses it. */
  isForced?: boolean | undefined;
  helmName?: string | undefined;
  helmTag?: string | undefined;
  helmSpec?: string | undefined;
  kustomizeName?: string | undefined;
  writesToGit?: boolean | undefined;
  /** The file to which updates are committed, such as `kustomization`. */
  target?: string | undefined;
  branch?: string | undefined;
  opensPullRequests?: boolean | undefined;
  hasKey?: boolean | undefined;
  verifies?: boolean | undefined;
}

/** An entry of an ImageUpdater's `applicationRefs`. */
export interface ApplicationRef {
  namespace: string | undefined;
  pattern: string;
  selector: Selector | undefined;
  usesAnnotations: boolean;
  inherited: Partial<ImageRule>;
  rules: ImageRule[];
  /** Set once it has matched an Application. */
  isUsed?: boolean;
}

/** Returns the references of an ImageUpdater, the most specific first. */
export function readImageUpdater(updater: Fields): ApplicationRef[] {
  const spec = updater.at("spec");
  const namespace = spec.string("namespace") ?? updater.string("metadata.namespace");
  updater.ignore("metadata");
  const global = readLevel(spec);
  const rank = ({ pattern, selector }: ApplicationRef): number =>
    (/[*?[]/.test(pattern) ? 0 : 1e6) + pattern.replace(/\[.*?\]|[*?]/g, "").length +
    (selector
      ? 1e4 + 100 * (Object.keys(selector.matchLabels ?? {}).length + (selector.matchExpressions?.length ?? 0))
      : 0);
  return spec.items("applicationRefs").map((ref) => {
    const inherited = { ...global, ...readLevel(ref) };
    return {
      namespace,
      pattern: ref.requireString("namePattern"),
      selector: readSelector(ref.at("labelSelectors")),
      usesAnnotations: ref.boolean("useAnnotations") ?? false,
      inherited,
      rules: ref.items("images").map((image) => ({
        ...inherited,
        ...readLevel(image),
        alias: image.string("alias"),
        image: image.requireString("imageName"),
        helmName: image.string("manifestTargets.helm.name"),
        helmTag: image.string("manifestTargets.helm.tag"),
        helmSpec: image.string("manifestTargets.helm.spec"),
        kustomizeName: image.string("manifestTargets.kustomize.name"),
      })),
    };
  }).sort((a, b) => rank(b) - rank(a));
}

function readLevel(level: Fields): Partial<ImageRule> {
  const common = level.at("commonUpdateSettings");
  const git = level.at("writeBackConfig.gitConfig");
  git.ignore("repository");
  return compact({
    strategy: common.string("updateStrategy"),
    allowTags: common.string("allowTags"),
    ignoreTags: common.strings("ignoreTags"),
    platforms: common.strings("platforms"),
    pullSecret: common.string("pullSecret"),
    isForced: common.boolean("forceUpdate"),
    writesToGit: level.string("writeBackConfig.method")?.startsWith("git"),
    target: git.string("writeBackTarget"),
    branch: git.string("branch"),
    opensPullRequests: git.value("pullRequest") && true,
    hasKey: level.value("imagesVerification.cosignKey") && true,
    verifies: level.boolean("imagesVerification.enabled"),
  });
}

/** Returns the rules for an Application. Its annotations apply unless a matching ImageUpdater lists images itself. */
export function findRules(metadata: Fields, refs: readonly ApplicationRef[]): ImageRule[] {
  const namespace = metadata.peek("namespace");
  const labels = Object.entries(metadata.peek("labels") ?? {});
  const match = ({ pattern, selector = {} }: ApplicationRef): number => {
    const keys = [
      ...Object.keys(selector.matchLabels ?? {}),
      ...selector.matchExpressions?.map(({ key }) => key) ?? [],
    ];
    const varies = labels.some(([key, value]) => keys.includes(key) && hasGeneratedValue(value));
    const byLabels = varies ? Match.Some : matchesLabels(selector, Object.fromEntries(labels)) ? Match.All : Match.None;
    return Math.min(byLabels, matchPattern(pattern, metadata.requireString("name")));
  };
  const ref = refs.find((ref) =>
    (!namespace || !ref.namespace || ref.namespace === namespace) && match(ref) !== Match.None
  );
  if (!ref) return readAnnotations(metadata.at("annotations"));
  ref.isUsed = true;
  const annotated = readAnnotations(metadata.at("annotations"));
  if (match(ref) === Match.Some) {
    metadata.report(
      "Image Updater",
      `"${ref.pattern}" may select only some of the Applications, so no image is followed: add it to spec.images`,
    );
    return [];
  }
  const { hasKey, verifies } = ref.inherited;
  if (ref.usesAnnotations) return annotated.map((rule) => ({ ...rule, hasKey, verifies }));
  if (annotated.length > 0) {
    metadata.report("Image Updater", "its annotations are not used, because an ImageUpdater lists the images");
  }
  return ref.rules;
}

function readAnnotations(annotations: Fields): ImageRule[] {
  const read = (key: string): string | undefined =>
    String(annotations.key(`${UPDATER_GROUP}/${key}`).value() ?? "").trim() || undefined;
  const split = (text: string | undefined): string[] =>
    text?.split(",").map((item) => item.trim()).filter(Boolean) ?? [];
  if (!isSet(annotations)) return [];
  // Without a list of images, no other setting has an effect.
  const list = split(read("image-list"));
  for (const key of Object.keys(annotations.peek() ?? {})) {
    if (list.length === 0 && key.startsWith(`${UPDATER_GROUP}/`)) annotations.key(key).value();
  }
  read("git-repository");
  return list.map((entry) => {
    const [, alias, image] = /^(?:([^=:]+)=)?(.*)$/s.exec(entry)!;
    const own = (key: string): string | undefined => alias && read(`${alias.trim().replaceAll("/", "_")}.${key}`);
    const inherit = (key: string): string | undefined => [own(key), read(key)].find(Boolean);
    return {
      alias: alias?.trim(),
      image: image!.trim(),
      strategy: inherit("update-strategy"),
      allowTags: inherit("allow-tags") ?? own("tag-match"),
      ignoreTags: split(inherit("ignore-tags")),
      platforms: split(inherit("platforms")),
      pullSecret: inherit("pull-secret"),
      isForced: inherit("force-update") === "true",
      helmName: own("helm.image-name"),
      helmTag: own("helm.image-tag"),
      helmSpec: own("helm.image-spec"),
      kustomizeName: own("kustomize.image-name"),
      writesToGit: read("write-back-method")?.startsWith("git"),
      target: read("write-back-target"),
      branch: read("git-branch"),
    };
  });
}
