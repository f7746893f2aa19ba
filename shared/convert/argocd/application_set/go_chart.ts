/**
 * Wraps the Go templates of an ApplicationSet in a chart, so that Helm's engine executes them. Helm has other functions
 * and a fixed `missingkey` option, so calls and field references are rewritten to behave as in Argo CD.
 * @module
 */
import { isObject, type JsonObject, type JsonValue, stringifyJson } from "../../../base/json/mod.ts";
import type { HelmJob } from "../../../render/pipeline/mod.ts";
import { ConversionError } from "../../fields.ts";
import { isStringMap } from "./parameters.ts";

/** The value of the `missingkey` option. */
export type MissingKey = "default" | "zero" | "error";

/** Executes each text with the values. Its output is the file `set/templates/INDEX`, a JSON list of the results. */
export interface GoCall {
  texts: readonly string[];
  values: JsonObject;
}

/** `include` keeps the text `<no value>`, and `toJson` hides it from Helm, which would remove it. */
const HELPERS = String.raw`
{{- define "convoy.run" }}
  {{- $call := mustFromJson (index . 1) }}
  {{- range $call.stringMaps }}
    {{- $parent := $call.values }}
    {{- range initial .path }}{{ $parent = index $parent (ternary . (int .) (kindIs "string" .)) }}{{ end }}
    {{- $_ := set $parent (last .path) (index (first $).Subcharts .chart).Chart.Annotations }}
  {{- end }}
  {{- $results := list }}
  {{- range $call.texts }}{{ $results = append $results (include . $call.values) }}{{ end }}
  {{- toJson $results }}
{{- end }}
{{- define "convoy.missing" }}
  {{- $at := first . }}
  {{- range $key := rest . }}
    {{- if kindIs "map" $at }}
      {{- $found := false }}
      {{- if typeIs "map[string]interface {}" $at }}{{ $found = hasKey $at $key }}
      {{- else }}{{ range $name, $_ := $at }}{{ $found = or $found (eq $name $key) }}{{ end }}{{ end }}
      {{- if not $found }}{{ $key }}{{ break }}{{ end }}
      {{- $at = index $at $key }}
    {{- end }}
  {{- end }}
{{- end }}
{{- define "convoy.require" }}
  {{- with include "convoy.missing" . }}{{ fail (printf "map has no entry for key %q" .) }}{{ end }}
{{- end }}
{{- define "convoy.normalize" }}
  {{- regexReplaceAll "[^-a-z0-9.]" (lower .) "-" | trunc 253 | trimAll "-." }}
{{- end }}
{{- define "convoy.slugify" }}
  {{- $length := ternary (first .) 50 (gt (len .) 1) }}
  {{- $keepsWords := or (lt (len .) 3) (index . 1) }}
  {{- $slug := include "convoy.normalize" (last .) }}
  {{- if not $keepsWords }}{{ $slug = trunc $length $slug }}{{ end }}
  {{- $slug = regexReplaceAll "[-.]+" $slug "-" | trimAll "-" }}
  {{- if and (gt $length 0) (gt (len $slug) $length) }}
    {{- $slug = regexReplaceAll "-[^-]*$" (trunc (int (add1 $length)) $slug) "" | trunc $length }}
  {{- end }}
  {{- $slug }}
{{- end }}
{{- define "convoy.yamlMap" }}
  {{- if and (hasKey (fromYaml .) "Error") (not (contains "Error" .)) }}{{ fail "fromYaml: the text is no YAML map" }}{{ end }}
  {{- . }}
{{- end }}
{{- define "convoy.yamlList" }}
  {{- if regexMatch "^error (converting YAML to|unmarshaling) JSON" (toString (first (fromYamlArray .))) }}
    {{- fail "fromYamlArray: the text is no YAML list" }}
  {{- end }}
  {{- . }}
{{- end }}`;

/** What replaces the name of a function, and what then follows its arguments. */
const CALLS = new Map<string, [string, string]>([
  ["normalize", ['include "convoy.normalize"', ""]],
  ["slugify", ["list", ' | include "convoy.slugify"']],
  ["fromYaml", ['include "convoy.yamlMap"', " | fromYaml"]],
  ["fromYamlArray", ['include "convoy.yamlList"', " | fromYamlArray"]],
  // Helm's own returns only maps.
  ["fromJson", ["mustFromJson", ""]],
]);
const HELM_FUNCTION =
  /^(include|tpl|required|lookup|getHostByName|(to|mustTo|from)Toml|mustToYaml|toYamlPretty|fromJsonArray)$/;
const RANDOM_FUNCTION = /^(now|ago|rand[A-Z]\w+|uuidv4|shuffle|bcrypt|htpasswd|encryptAES|gen[A-Z]\w+)$/;
const TOKEN =
  /\s+-\}\}|\}\}|\s+|"(?:[^"\\\n]|\\.)*"|`[^`]*`|'(?:[^'\\\n]|\\.)*'|\/\*[^]*?(?:\*\/|$)|(?:\$[\p{L}\d_]*)?(?:\.[\p{L}_][\p{L}\d_]*)+|\$?[\p{L}\d_]+|[^"`']/uy;

/** Returns the tokens of each action, and the text between the actions. Go's parser reports what is malformed. */
function* split(text: string): Generator<{ token: string; isText?: boolean }> {
  let at = 0;
  for (let start = text.indexOf("{{"); start >= 0; start = text.indexOf("{{", at)) {
    yield { token: text.slice(at, start + 2), isText: true };
    at = start + 2;
    let token: string | undefined;
    do {
      TOKEN.lastIndex = at;
      token = TOKEN.exec(text)?.[0] ?? text.slice(at);
      at += token.length;
      yield { token };
    } while (at < text.length && !/^(\s+-)?\}\}$/.test(token));
  }
  yield { token: text.slice(at), isText: true };
}

/** Returns a function of the text whose result differs at each call. */
export function findRandomFunction(text: string): string | undefined {
  return split(text).find(({ token, isText }) => !isText && RANDOM_FUNCTION.test(token))?.token;
}

function rewrite(text: string, missingKey: MissingKey): string {
  /** For each open parenthesis, what to write at the end of the current command. */
  const endings = [""];
  let previous = "";
  return split(text).map(({ token, isText }) => {
    const isAfterOperand = /[)\d]$/.test(previous);
    previous = token;
    if (isText) return token;
    if (HELM_FUNCTION.test(token)) throw new ConversionError(`a template calls ${token}, which Argo CD does not have`);
    if (token === "(") endings.push("");
    if (/^([|)]|(\s+-)?\}\})$/.test(token)) {
      const ending = endings.pop() ?? "";
      if (token !== ")") endings.push("");
      return ending + token;
    }
    const [name, ending] = CALLS.get(token) ?? [];
    if (name) endings.splice(-1, 1, ending!);
    return name ?? (/^(\$.*)?\.\D/.test(token) && !isAfterOperand ? rewriteFields(token, missingKey) : token);
  }).toArray().join("");
}

/** Rewrites `.a.b` or `$variable.a.b`. A capitalized last name stays outside, because it may be a method with arguments. */
function rewriteFields(token: string, missingKey: MissingKey): string {
  if (missingKey === "zero") return token;
  const [variable, ...keys] = token.split(".");
  const path = `(list ${variable || "."} "${keys.join('" "')}")`;
  if (missingKey === "default") {
    // Go's default yields no value below a missing key. With Helm's option, that takes parentheses.
    const value = "(".repeat(keys.length - 1) + `${variable}.${keys.join(").")}`;
    // In a map of strings, Helm's option would yield "".
    const isText = /^(labels|annotations|values)$/.test(keys.at(-2) ?? "");
    return isText ? `(ternary ${value} (first list) (empty (include "convoy.missing" ${path})))` : value;
  }
  const method = /^\p{Lu}/u.test(keys.at(-1)!) ? `.${keys.at(-1)}` : "";
  return `(or (include "convoy.require" ${path}) ${token.slice(0, token.length - method.length) || "."})${method}`;
}

/** Returns the maps that are marked as `map[string]string`, with their paths. */
export function findStringMaps(value: JsonValue, path: JsonValue[] = []): { path: JsonValue[]; map: JsonValue }[] {
  if (isStringMap(value)) return [{ path, map: value }];
  const entries = Array.isArray(value) ? [...value.entries()] : isObject(value) ? Object.entries(value) : [];
  return entries.flatMap(([key, item]) => typeof item === "object" ? findStringMaps(item, [...path, key]) : []);
}

/** The file of each text is `set/templates/_INDEX`, with its index in `texts`. @throws ConversionError */
export function createChart(calls: readonly GoCall[], missingKey: MissingKey): { job: HelmJob; texts: string[] } {
  const files = new Map<string, string>([["templates/_helpers", HELPERS]]);
  const addChart = (folder: string, name: string, annotations?: JsonValue): string => {
    files.set(`${folder}Chart.yaml`, stringifyJson({ apiVersion: "v2", name, version: "1.0.0", annotations }));
    return name;
  };
  addChart("", "set");
  const texts = new Map<string, number>();
  const charts = new Map<string, string>();
  for (const [index, call] of calls.entries()) {
    // The annotations of a chart are the only `map[string]string` that a template can be given.
    const stringMaps = findStringMaps(call.values).map(({ path, map }) => ({
      path,
      chart: charts.getOrInsertComputed(
        stringifyJson(map),
        () => addChart(`charts/m${charts.size}/`, `m${charts.size}`, map),
      ),
    }));
    const names = call.texts.map((text) => `set/templates/_${texts.getOrInsert(text, texts.size)}`);
    const input = stringifyJson({ values: call.values, texts: names, stringMaps });
    files.set(`templates/${index}`, `{{ include "convoy.run" (list $ ${JSON.stringify(input)}) }}`);
  }
  for (const [text, index] of texts) files.set(`templates/_${index}`, rewrite(text, missingKey));
  const encoded = [...files].map(([path, text]) => ({ path, data: new TextEncoder().encode(text) }));
  return {
    job: { files: encoded, releaseName: "set", namespace: "default", values: [], placeholders: true },
    texts: [...texts.keys()],
  };
}
