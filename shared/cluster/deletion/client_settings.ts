/**
 * Flattens the arguments, environment and configuration files of workloads into a list of settings, in which
 * external_stores.ts looks for the addresses of databases.
 * @module
 */
import { Buffer } from "node:buffer";
import { CONFIG_MAPS, SECRETS } from "../../api/mod.ts";
import { getField, getItems, getObject } from "../../base/json_fields/mod.ts";
import type { Unstructured } from "../../kube/client/mod.ts";
import { type ClusterReader, unlessForbidden } from "./reader.ts";
import type { Client } from "./types.ts";

/** One argument, environment variable or configuration entry of a workload. It can contain Secret data. */
export interface Setting {
  /** The setting's name, including the names of the enclosing keys and sections. */
  name: string;
  /** Unset if the value is in a Secret or ConfigMap that is missing or may not be read. */
  value?: string;
}

/** `name: value` or `name = value`, as in YAML, JSON, INI, TOML and `.env` files. */
const ASSIGNMENT = /^([\s-]*)(?:export )?["']?([\w.-]+)["']?\s*(?:=>?|:(?!\S)|(?<=["']):)(.*)$/;
const COMPACT_JSON_KEY = /(?<=[{,] ?)(?="[\w.-]+":)/;

/**
 * Lists the settings of the workloads in `client`: their containers' arguments and environment variables, and the data
 * of the Secrets and ConfigMaps that they refer to.
 */
export async function listSettings(namespace: string, client: Client, reader: ClusterReader): Promise<Setting[]> {
  const settings: Setting[] = [];
  const found = new Set<string>();
  for (const [resource, names] of [[SECRETS, client.secrets], [CONFIG_MAPS, client.configMaps]] as const) {
    for (const name of names) {
      const object = client.objects.find((one) => one.kind === resource.kind && one.metadata.name === name) ??
        await unlessForbidden(reader.get(resource, name, namespace));
      if (object) found.add(name);
      for (const setting of object ? readData(object) : listProducedKeys(name, client.objects)) settings.push(setting);
    }
  }
  for (const container of client.containers) {
    const args = [...listTexts(container, "command"), ...listTexts(container, "args")];
    for (const [at, text] of args.entries()) {
      const flag = /^-[\w.-]+$/.test(args[at - 1] ?? "") ? args[at - 1]! : "";
      settings.push({ name: flag, value: text });
      for (const [, name, value] of text.matchAll(/(?<!\S)([\w.-]+)[= ](?=([^\s-]\S*))/g)) {
        settings.push({ name: name!, value: value! });
      }
    }
    for (const { name, value, valueFrom } of getItems(container, "env")) {
      const source = getField(valueFrom, "secretKeyRef") ?? getField(valueFrom, "configMapKeyRef");
      const isKnown = !source || found.has(`${getField(source, "name")}`);
      const text = source ? settings.find((one) => one.name === getField(source, "key"))?.value : value;
      for (const one of isKnown ? parseSettings(`${name}`, `${text ?? ""}`) : [{ name: `${name}` }]) settings.push(one);
    }
  }
  const values = new Map(settings.map(({ name, value }) => [name, value]));
  return settings.map(({ name, value }) =>
    value === undefined
      ? { name }
      : { name, value: value.replace(/\$[({](\w+)[)}]/g, (text, variable) => values.get(variable) ?? text) }
  );
}

function listTexts(container: unknown, field: string): string[] {
  const list = getField(container, field);
  return Array.isArray(list) ? list.map(String) : [];
}

function readData(object: Unstructured): Setting[] {
  const decode = (value: unknown): string => Buffer.from(`${value}`, object.kind === "Secret" ? "base64" : "utf8") + "";
  return [
    ...Object.entries(getObject(object, "data")).flatMap(([key, value]) => parseSettings(key, decode(value ?? ""))),
    ...Object.entries(getObject(object, "stringData")).flatMap(([key, value]) => parseSettings(key, `${value ?? ""}`)),
  ];
}

/**
 * Lists the keys of the Secret `name`, without their values. It reads them from the ExternalSecret or SealedSecret in
 * `objects` that produces the Secret. The Secret itself may be gone, because an uninstall deletes its producer first.
 */
function listProducedKeys(name: string, objects: readonly Unstructured[]): Setting[] {
  const producers = objects.filter((object) =>
    /.Secret$/.test(object.kind) && (getField(object, "spec", "target", "name") ?? object.metadata.name) === name
  );
  return producers.flatMap(({ spec }) => [
    ...getItems(spec, "data").map(({ secretKey }) => `${secretKey}`),
    ...Object.keys({ ...getObject(spec, "encryptedData"), ...getObject(spec, "target", "template", "data") }),
    // `dataFrom` copies keys that no manifest names, so assume that one of them is the address of a database.
    ...getItems(spec, "dataFrom").length > 0 ? ["DATABASE_URL"] : [],
  ]).map((key) => ({ name: key }));
}

/**
 * Parses `text`, the value of the key or variable `name`, into settings. A text of one line is itself a setting called
 * `name`. In addition, each line is parsed as a line of a configuration file, such as `host: db`.
 */
function parseSettings(name: string, text: string): Setting[] {
  const lines = text.trim().split(text.trim().includes("\n") ? /\r?\n/ : COMPACT_JSON_KEY);
  const settings: Setting[] = lines.length === 1 ? [{ name, value: lines[0]! }] : [];
  let section = "";
  let parents: { indent: number; key: string }[] = [];
  for (const line of lines.filter((one) => !/^\s*([#;]|\/\/|$)/.test(one))) {
    section = /^\s*\[+([\w.-]+)\]+\s*$/.exec(line)?.[1] ?? section;
    const [, { length: indent } = "", key, value = line] = ASSIGNMENT.exec(line) ?? [];
    // `parents` holds the keys that enclose this line. In YAML, a key stops being a parent at the next key that is not
    // indented further. One-line JSON has no indentation, so a key followed by `{` is stored with the indent -1. It
    // then passes this filter, and is removed at its closing brace instead.
    if (key) parents = parents.filter((parent) => parent.indent < indent);
    const path = [name, section, ...parents.map((parent) => parent.key), key ?? ""];
    settings.push({ name: key ? path.join(" ") : "", value });
    if (key && /^\s*\{?\s*$/.test(value)) parents.push({ indent: value.includes("{") ? -1 : indent, key });
    for (const _ of line.replace(/\{[^{}]*\}/g, "").matchAll(/\}/g)) {
      parents = parents.slice(0, Math.max(0, parents.findLastIndex((parent) => parent.indent < 0)));
    }
  }
  return settings;
}
