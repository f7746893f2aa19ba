/**
 * Adapts the advice in the planner's messages to `convoy plan --local`. The original advice assumes a Convoy server,
 * but the user of a local plan can only edit the repository or pass flags.
 * @module
 */

const WITH = "add it to the repository, or pass it with --with";

const REWRITES: readonly [advice: RegExp, local: string][] = [
  [/[;.] (correct|Correct) the path in spec\.source, or set spec\.allowEmpty: true if this is intended/, ""],
  [/, or skip the file with spec\.render\.exclude/, ""],
  [/: (create|add) it, or set optional: true in spec\.render\.[\w.]+/, ""],
  [/ on Cluster [\w.-]+(?= not found| has no key)/, ""],
  [/add it to the repository, or run convoy bootstrap again if the cluster has it/, WITH],
  [
    /If (.+?) has got it since, run convoy bootstrap again/,
    "If $1 defines it on the cluster, pass that object with --with",
  ],
  [/ to convoy bootstrap --from or convoy plan --local/, ""],
  [/, or on a server in its root's spec\.hub\.excludeFromCheck/, ""],
  [/(?<=only the cluster can read): write the value in the manifest or in postBuild\.substitute/, ""],
  [/(?<=SOPS file can be decrypted): .*/, ": a local plan uses no key"],
  [/\bCannot convert (?=[A-Z]\w+ )/, ""],
  [/\bspec\.prune is false/, "pruning is off"],
  [/\bthe deletion policy is Orphan/, "removing its application does not delete the application's objects"],
];

/**
 * Matches the planner's warning that a change has no effect when it is rendered with placeholder values. A local plan
 * omits the warning, because it prints its own: "its diff is empty, but it was rendered with placeholders".
 */
const IRRELEVANT = /^the change has no effect with placeholders/;

const DECRYPTION = /(?<=encrypted by SOPS): reference a Secret .* decrypts it/;

/**
 * Replaces or removes the advice in a message if that advice needs a Convoy server. For example, the result suggests
 * `--with` instead of running `convoy bootstrap` again.
 * @param kind the kind of the object that defines the application in Git, such as `Kustomization`
 */
export function toLocalAdvice(message: string, kind: string | undefined): string {
  return REWRITES.reduce((text, [advice, local]) => text.replace(advice, local), message)
    .replace(DECRYPTION, kind === "Kustomization" ? ": set spec.decryption in the Kustomization" : "");
}

export function isRelevant({ message = "" }: { message?: string | undefined }): boolean {
  return !IRRELEVANT.test(message);
}

/**
 * Whether `difference` is about Convoy's own objects, commands or rollout order. A local plan omits such a note,
 * because it does not affect the diff.
 * @param difference a note on how Convoy's behavior differs from Argo CD or Flux
 */
export function concernsConvoy(difference: string): boolean {
  return /\b([Cc]onvoy|Releases?|ReleaseSets?|Cluster|Grant|hub)\b|^spec\.dependsOn\[/.test(difference);
}
