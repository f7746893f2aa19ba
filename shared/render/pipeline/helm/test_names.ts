/**
 * Replaces the random names of a chart's tests. They would make each render differ from the last, so that any edit of
 * the inputs started a rollout, and no plan could name the tests.
 * @module
 */
import { tryParseDocuments } from "../../../base/yaml/mod.ts";
import { isObject } from "../../../base/json/mod.ts";
import type { HelmJob, HelmOutput } from "../engine/mod.ts";
import { hookEvents, isTestHook, splitLikeHelm } from "./chart.ts";
import { sha256 } from "../../artifact/mod.ts";
import { getField } from "../../../base/json_fields/mod.ts";

const MAX_NAME_LENGTH = 63;
const HASH_LENGTH = 8;

interface Document {
  text: string;
  kind: unknown;
  /** The name of its object, if that is a test. */
  name: string | undefined;
  /** The replacement of a random name. */
  stableName?: string;
}

/** Also replaces the names where other tests refer to them. The output is unchanged without `hookSamples`. */
export function stabilizeTestNames(output: HelmOutput, { namespace, releaseName }: HelmJob): HelmOutput {
  const actual = new Map<string, Document[]>();
  const sampled = new Map<string, Document[]>();
  const counts = new Map<string, number>();
  for (const { path, text } of output.manifests) {
    const [first, second] = output.hookSamples[path]?.map((sample) => readDocuments(path, sample)) ?? [];
    if (!first || !second) continue;
    const documents = readDocuments(path, text);
    for (const [i, document] of documents.entries()) {
      const name = first[i]?.name;
      const other = second[i]?.name;
      if (!document.name || !name || !other || name === other) continue;
      // Objects of one kind may differ only in their random part, and objects of different kinds may share a name.
      const identity = `${document.kind}/${name}`;
      counts.set(identity, (counts.get(identity) ?? 0) + 1);
      const hash = sha256(JSON.stringify([namespace, releaseName, name, counts.get(identity)]));
      const fixedLength = [...name].findIndex((character, at) => character !== other[at]);
      const prefix = name.slice(0, Math.min(fixedLength, MAX_NAME_LENGTH - HASH_LENGTH));
      // The letter keeps YAML from reading a name without a prefix as a number.
      document.stableName = `${prefix}t${hash.slice(0, HASH_LENGTH - 1)}`;
      first[i]!.stableName = document.stableName;
    }
    actual.set(path, documents);
    sampled.set(path, first);
  }
  const texts = replaceNames(actual);
  const sampleTexts = replaceNames(sampled);
  return {
    ...output,
    manifests: output.manifests.map(({ path, text }) => ({ path, text: texts.get(path) ?? text })),
    random: output.random.filter((path) => !texts.has(path) || texts.get(path) !== sampleTexts.get(path)),
  };
}

function readDocuments(path: string, output: string): Document[] {
  return splitLikeHelm(path, output).split(/^---/m).map((text) => {
    const [object] = tryParseDocuments(text) ?? [];
    const name = getField(object, "metadata", "name");
    const isTest = isObject(object) && hookEvents(object)?.every(isTestHook);
    return { text, kind: getField(object, "kind"), name: isTest && name ? String(name) : undefined };
  });
}

/** Returns the text of each template with the stable names. */
function replaceNames(templates: ReadonlyMap<string, Document[]>): Map<string, string> {
  const renamed = [...templates.values()].flat().filter(({ stableName }) => stableName);
  const names = new Map(renamed.map(({ name, stableName }) => [name, stableName]));
  const replace = ({ text, name, stableName }: Document): string => {
    if (!name) return text;
    const replaceWord = (word: string): string | undefined => word === name ? stableName : names.get(word);
    // A name can contain dots, or be a part of a host name.
    return text.replace(
      /[\w.-]+/g,
      (word) => replaceWord(word) ?? word.replace(/[^.]+/g, (part) => replaceWord(part) ?? part),
    );
  };
  return new Map([...templates].map(([path, documents]) => [path, documents.map(replace).join("---")]));
}
