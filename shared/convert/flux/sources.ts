/** Converts Flux's sources. @module */
import type { Checkout } from "../checkout.ts";
import { type Conversion, type SourceKind, type Spec, unlessEmpty } from "../conversion.ts";
import { removeCredentials } from "../credentials.ts";
import { ConversionError, type Fields } from "../fields.ts";
import { convertIgnoreRules, listIgnoreRules } from "./ignore.ts";
import { readBranch } from "./locate.ts";
import type { FluxNode } from "./objects.ts";
import { readStrings } from "./overlay.ts";

export interface ConvertedSource {
  kind: SourceKind;
  spec: Spec & { url: string };
  /** For an OCIRegistry, the fields of a Release's `source.oci` that select the artifact. */
  artifact?: Spec;
  /** The rules for `render.ignore`, if the Release's source has files that Flux omits. */
  ignore?: string[] | undefined;
}

/** Convoy selects these layers itself. */
const KNOWN_LAYER = /^application\/vnd\.cncf\.(helm\.chart|flux)\.content\.v1\.tar\+gzip$/;

/** Converts a GitRepository, HelmRepository or OCIRepository. `checkout` is its local copy. */
export async function convertSource(
  node: FluxNode,
  conversion: Conversion,
  checkout: Checkout | undefined,
): Promise<ConvertedSource> {
  const spec = conversion.fields.at("spec");
  if (node.kind === "Bucket") {
    throw new ConversionError("Convoy cannot fetch from a bucket: publish its content to Git or an OCI registry");
  }
  if (!["GitRepository", "HelmRepository", "OCIRepository"].includes(node.kind)) {
    throw new ConversionError("this kind is not supported: correct it, or use a Git, Helm or OCI source");
  }
  if (node.kind === "OCIRepository") return convertOciRepository(node, conversion, spec);
  const common = readCommonFields(node, conversion, spec);
  if (node.kind === "GitRepository") {
    if (spec.has("include")) spec.fail("include", "Convoy cannot combine repositories: use submodules instead");
    spec.ignore("gitImplementation");
    const { include, exclude, isExact } = await convertIgnoreRules(spec, checkout);
    // The root's GitRepository, which a followed source usually shares, has all files.
    const isShared = checkout && node.cluster.isFollowed;
    const ignore = isShared || !isExact ? await listIgnoreRules(spec, checkout) : undefined;
    if (!node.cluster.isFollowed) reportAssumptions(node, conversion, checkout);
    const git = {
      // Flux's default is master, and Convoy's is the remote's HEAD.
      ref: readFirst(spec.at("ref"), ["commit", "name", "semver", "tag", "branch"]) ?? { branch: "master" },
      include: unlessEmpty(include),
      exclude: unlessEmpty(exclude),
      recurseSubmodules: spec.boolean("recurseSubmodules") || undefined,
      verify: spec.has("verify")
        ? {
          mode: spec.string("verify.mode"),
          secretRef: convertSecretRef(node, conversion, spec.at("verify.secretRef")),
        }
        : undefined,
    };
    return { kind: "GitRepository", spec: { ...common, ...git }, ignore };
  }
  const insecure = spec.boolean("insecure") || undefined;
  spec.ignore("type");
  const passCredentials = spec.boolean("passCredentials") || undefined;
  return { kind: "HelmRegistry", spec: { ...common, insecure, passCredentials } };
}

function readCommonFields(node: FluxNode, conversion: Conversion, spec: Fields): ConvertedSource["spec"] {
  return {
    url: spec.requireString("url"),
    ...readStrings(spec, ["interval", "timeout"]),
    suspend: spec.boolean("suspend") || undefined,
    secretRef: convertCredentials(node, conversion, spec),
  };
}

/** Converts the spec of an OCIRepository, or the same fields in the chart template of a HelmRelease. */
export function convertOciRepository(node: FluxNode, conversion: Conversion, spec: Fields): ConvertedSource {
  const common = readCommonFields(node, conversion, spec);
  const insecure = spec.boolean("insecure") || undefined;
  if (spec.has("ref.semverFilter")) spec.fail("ref.semverFilter", "Convoy cannot filter tags: use a tag or a range");
  const layer = spec.peek("layerSelector.mediaType");
  if (layer === undefined || KNOWN_LAYER.test(String(layer))) spec.ignore("layerSelector");
  const [, host, repository] = /^oci:\/\/([^/]+)\/(.+?)\/*$/.exec(removeCredentials(common.url)) ??
    spec.fail("url", "it must have the form oci://HOST/REPOSITORY");
  if (removeCredentials(common.url) !== common.url) spec.drop("url", "its credentials were removed: use a Secret");
  return {
    kind: "OCIRegistry",
    spec: { ...common, url: `oci://${host}`, insecure, verify: readVerify(node, conversion, spec.at("verify")) },
    artifact: { repository, ...readFirst(spec.at("ref"), ["digest", "semver", "tag"]) },
  };
}

function reportAssumptions({ key }: FluxNode, conversion: Conversion, checkout: Checkout | undefined): void {
  if (!checkout) {
    return conversion.note(
      `the files of ${key} are not in the input, so it is taken to have no .sourceignore: add a clone with -f`,
    );
  }
  const { branch } = checkout;
  if (branch && branch !== readBranch(conversion.fields.at("spec.ref"))) {
    conversion.note(
      `the working tree has the branch "${branch}", which is not the source's ref: check that out, and import again`,
    );
  }
}

/** Flux uses the first field that is set, and Convoy accepts only one. */
function readFirst(ref: Fields, keys: readonly string[]): Spec | undefined {
  const [first] = Object.entries(readStrings(ref, keys));
  return first && Object.fromEntries([first]);
}

export function convertSecretRef(node: FluxNode, conversion: Conversion, reference: Fields): { name: string } {
  const origin = { namespace: node.namespace, name: reference.requireString("name"), cluster: node.cluster.name };
  return { name: conversion.needSecret(origin) };
}

/** Convoy reads the login and the certificates from one Secret. */
export function convertCredentials(node: FluxNode, conversion: Conversion, spec: Fields): { name: string } | undefined {
  const provider = spec.string("provider") ?? "generic";
  // Convoy recognizes a GitHub App by the keys of its Secret.
  if (provider !== "generic" && provider !== "github") {
    spec.drop("provider", `Convoy does not log in to ${provider} itself: reference a Secret in the source's secretRef`);
  }
  const field = ["secretRef", "certSecretRef"].find((field) => spec.has(field));
  if (field === "secretRef") spec.drop("certSecretRef", "add its keys to the copy of the Secret in secretRef");
  return field === undefined ? undefined : convertSecretRef(node, conversion, spec.at(field));
}

/** Converts the cosign settings of a chart or an artifact. */
export function readVerify(node: FluxNode, conversion: Conversion, verify: Fields): Spec | undefined {
  if (!verify.has()) return undefined;
  const isCosign = (verify.string("provider") ?? "cosign") === "cosign";
  if (isCosign && verify.has("secretRef")) {
    return { mode: "key", secretRef: convertSecretRef(node, conversion, verify.at("secretRef")) };
  }
  const identities = verify.items("matchOIDCIdentity")
    .map((item) => ({ issuer: toGlob(item.requireString("issuer")), subject: toGlob(item.requireString("subject")) }));
  if (isCosign && identities.length > 0 && identities.every((i) => i.issuer && !i.issuer.includes("*") && i.subject)) {
    conversion.secrets.set("sigstore-root", "create it with Sigstore's trust root in the key trusted_root.json");
    return { mode: "keyless", secretRef: { name: "sigstore-root" }, identities };
  }
  const message = `Flux verifies the signatures of ${node.key}, and Convoy would not: use cosign keys or exact ` +
    "identities, or accept that with --ignore-restrictions";
  conversion.blockers.push({ reason: "Restricted", message });
  verify.drop("", "signatures will NOT be verified: set the registry's verify to cosign keys or to exact identities");
  return undefined;
}

/** Converts a regular expression that consists of text and `.*`. The result never matches more than the expression. */
function toGlob(expression: string): string | undefined {
  const parts = expression.replace(/^\^|\$$/g, "").split(".*").map((part) => part.replace(/\\([./-])/g, "$1"));
  return parts.some((part) => /[\\*+?()[\]{}|^$]/.test(part)) ? undefined : parts.join("*");
}
