/**
 * Checks that a merged commit converts to the same Releases whether or not confidential values are hidden.
 *
 * `convoy bootstrap` copies the top Argo CD or Flux object from the cluster, and "hides" its possibly confidential
 * values: it moves each to a Secret, and leaves a reference such as `convoy_private_…` in its place. A template that
 * transforms such a value, for example with `b64enc`, transforms the reference instead, and gets a wrong result.
 *
 * To find such results, this module converts the commit a second time, with the values from the Secret. Nothing from
 * the second conversion is stored or shown, not even a name, because any part of it may come from a confidential value.
 * @module
 */
import {
  ENTRY_JSON_PREFIX,
  ENTRY_VALUE,
  formatOrigin,
  getEntryValueKey,
  hasEntryValue,
  isEntryJsonKey,
} from "../../api/mod.ts";
import { stringifyJson } from "../../base/json/mod.ts";
import { createFileError, type SourceFiles } from "../../render/pipeline/mod.ts";
import { getId } from "../collector.ts";
import { isRelease, listSourceNames, readOrigin } from "./assemble.ts";
import { type ConversionTools, type ConvertedRepository, convertRepository } from "./convert_repository.ts";
import { findTexts } from "./entry_texts.ts";
import { isEquivalent } from "./extract_entry_values.ts";
import { type EntryCheck, listValuesSecrets, type Root } from "./following.ts";

type Values = Record<string, string>;

/**
 * Converts a commit, and ensures that no wrong value is deployed:
 * 1. It converts the commit once with the references and once with the Secret's values, and compares the results.
 * 2. If they differ, it looks for the hidden values in the commit's files. A value that occurs there is not secret, so
 *    it converts again with that value filled in.
 * 3. It blocks the deployment of each application that still differs.
 * @param root the Release that follows the repository. If `root.check` already has the result of these steps, the
 * commit is converted only once, and `values` is not used
 * @param values the data of the Secret with the hidden values
 * @throws ArtifactError, RenderError
 */
export async function convertChecked(
  root: Root,
  files: SourceFiles,
  tools: ConversionTools,
  values: Values,
): Promise<ConvertedRepository> {
  const convert = (check?: EntryCheck) => convertRepository({ ...root, check }, files, tools);
  const hidden = await convert(root.check);
  if (root.check || !mayHaveComputed(hidden)) return hidden;
  const keys = listKeys(root, values);
  const real = await convertRepository(
    { ...root, settings: { ...root.settings, computed: [] }, check: { revealed: values, held: [], heldSources: [] } },
    files,
    tools,
  );
  const check = { revealed: {}, ...findWrong(hidden, real, values) };
  if (check.held.length === 0) return hidden;

  const texts = await findTexts(
    files,
    keys.filter((key) => !isEntryJsonKey(key)).map((key) => values[key]!),
    tools.clock,
  );
  if (texts.length === 0) return await convert(check);
  const revealed = Object.fromEntries(
    keys.filter((key) => texts.includes(values[key]!)).map((key) => [key, values[key]!]),
  );
  const better = await convert({ revealed, held: [], heldSources: [] });
  const remaining = findWrong(better, real, values);
  if (remaining.held.length === 0) return better;
  return await convert(remaining.held.length < check.held.length ? { revealed, ...remaining } : check);
}

/**
 * Whether a template may have received a reference in place of a hidden value. If so, the commit must be converted
 * again with the real values. For Helm and Kustomize, the settings of each build show whether it got a reference.
 * Flux's variables and ApplicationSet templates leave no such record, so with those, any hidden value counts.
 */
function mayHaveComputed({ following: { root: { settings }, report }, builds }: ConvertedRepository): boolean {
  return hasEntryValue(settings.objects) &&
    (settings.tool === "Flux" || report.all.keys().some((key) => key.startsWith("ApplicationSet ")) ||
      builds.some((build) => hasEntryValue(build.settings)));
}

/**
 * Lists the keys that the root's Secret must have. `convoy bootstrap` moved confidential values from `root.settings` to
 * that Secret, and left a `convoy_private_…` reference for each. Each reference needs one key.
 * @throws RenderError if `values` lacks one
 */
function listKeys(root: Root, values: Values): string[] {
  const { objects, computed = [] } = root.settings;
  const keys = [
    ...stringifyJson(objects).match(ENTRY_VALUE)!.map(getEntryValueKey),
    ...computed.map(({ digest }) => ENTRY_JSON_PREFIX + digest),
  ];
  const missing = keys.find((key) => values[key] === undefined);
  if (!missing) return keys;
  const problem = `Secret "${listValuesSecrets(root).join('" or "')}" is missing or has no key "${missing}"`;
  throw createFileError("", `${problem}: restore it, or run convoy bootstrap --from again`);
}

function findWrong(
  hidden: ConvertedRepository,
  real: ConvertedRepository,
  values: Values,
): Omit<EntryCheck, "revealed"> {
  const { following } = hidden;
  const { report, root: { previous } } = following;
  const [own, right] = [hidden, real].map(({ objects }) => new Map(objects.map((one) => [getId(one), one])));
  const wrong = [...hidden.objects, ...real.objects.filter((one) => !own!.has(getId(one)))]
    .filter((one) => !isEquivalent(own!.get(getId(one)) ?? null, right!.get(getId(one)) ?? null, values));
  // Find the sources, such as GitRepositories, that exist in both conversions but differ. Skip a source that exists in
  // only one conversion. Its Releases differ too, because they name it, so they are already in `wrong`.
  const sources = wrong.filter((one) => !isRelease(one) && own!.has(getId(one)) && right!.has(getId(one)));
  const names = new Set(sources.map(({ metadata }) => metadata.name));
  const readers = hidden.objects.filter((one) =>
    isRelease(one) && listSourceNames(one).some((name) => names.has(name))
  );
  const last = previous.objects.filter(isRelease).map(readOrigin);
  // If a parent's folder fails to build, its children are taken from the saved result of an earlier build. They then
  // have the same wrong value in both conversions, so the comparison cannot detect it. If such a child was blocked for
  // a wrong value before, keep it blocked.
  const unchecked = last.filter(({ error, blockers, parents }) =>
    (error ?? blockers?.[0]?.message)?.includes(report.lacksEntryValue) &&
    parents?.some((key) => following.isRecalled(key))
  );
  const known = new Set([...report.all.keys(), ...last.map(formatOrigin)]);
  // List the Argo CD or Flux objects to block. If a new application exists only in the conversion with the Secret's
  // values, its name may be confidential, so block its closest ancestor that is known without those values.
  const held = [...[...wrong.filter(isRelease), ...readers].map(readOrigin), ...unchecked]
    .flatMap((origin) => [formatOrigin(origin), ...origin.parents ?? []].find((key) => known.has(key)) ?? []);
  return { held: [...new Set(held)], heldSources: sources.map(getId) };
}
