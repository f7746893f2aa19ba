/**
 * Checks the conversion of a merged commit. That conversion sees references in place of the entry point's hidden
 * values, so a template that computes with one gets a wrong result. A second conversion with the real values finds such
 * results. Nothing from the second one is passed on, not even a name, because any part of it may come from a hidden
 * value.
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
 * Converts a commit, and ensures that no wrong value is deployed. It compares a conversion that has references to the
 * hidden values with one that has the real values. If they differ, it stops hiding the values that the commit's files
 * contain anyway. It then holds the applications that still differ.
 * @param root if it already has a `check`, it is converted only once, and `values` is not used
 * @param values the data of the root's Secret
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
 * Whether a template may have computed with a reference to a hidden value. Flux's variables and the templates of an
 * ApplicationSet are evaluated outside of builds, so they always count.
 */
function mayHaveComputed({ following: { root: { settings }, report }, builds }: ConvertedRepository): boolean {
  return hasEntryValue(settings.objects) &&
    (settings.tool === "Flux" || report.all.keys().some((key) => key.startsWith("ApplicationSet ")) ||
      builds.some((build) => hasEntryValue(build.settings)));
}

/** Lists the keys of the Secret that the root refers to. @throws RenderError if one is missing */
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
  // Skip a source that only one conversion has, because the Releases that name it already differ.
  const sources = wrong.filter((one) => !isRelease(one) && own!.has(getId(one)) && right!.has(getId(one)));
  const names = new Set(sources.map(({ metadata }) => metadata.name));
  const readers = hidden.objects.filter((one) =>
    isRelease(one) && listSourceNames(one).some((name) => names.has(name))
  );
  const last = previous.objects.filter(isRelease).map(readOrigin);
  // Children that come from the outline of an earlier build have the same wrong value in both conversions, so the
  // comparison cannot detect it. Keep holding such a child if it was held before.
  const unchecked = last.filter(({ error, blockers, parents }) =>
    (error ?? blockers?.[0]?.message)?.includes(report.lacksEntryValue) &&
    parents?.some((key) => following.isRecalled(key))
  );
  const known = new Set([...report.all.keys(), ...last.map(formatOrigin)]);
  // A new application may exist only in the conversion with real values. Its closest known parent is held instead.
  const held = [...[...wrong.filter(isRelease), ...readers].map(readOrigin), ...unchecked]
    .flatMap((origin) => [formatOrigin(origin), ...origin.parents ?? []].find((key) => known.has(key)) ?? []);
  return { held: [...new Set(held)], heldSources: sources.map(getId) };
}
