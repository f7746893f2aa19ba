/** Generates valid, slightly invalid and malicious request bodies in every media type. @module */
import { Buffer } from "node:buffer";
import { gzipSync } from "node:zlib";
import { manifest, type Resource } from "./kinds.ts";
import type { Random } from "./random.ts";
import { bomb, json, jsonString, key, text } from "./values.ts";

/** A request body with its Content-Type and Content-Encoding. */
export interface Body {
  type: string;
  encoding?: string;
  bytes: Uint8Array;
}

/** Protobuf bodies recorded from kubectl, used as seeds for mutations. */
const PROTOBUF = (JSON.parse(
  Deno.readTextFileSync(new URL("../../../../apiserver/generic/codec/protobuf/testdata/kubectl.json", import.meta.url)),
) as { base64: string }[]).map(({ base64 }) => new Uint8Array(Buffer.from(base64, "base64")));

const TYPES = [
  "application/json",
  "application/yaml",
  "application/vnd.kubernetes.protobuf",
  "application/apply-patch+yaml",
  "application/apply-patch+cbor",
  "application/merge-patch+json",
  "application/json-patch+json",
  "application/strategic-merge-patch+json",
  "application/cbor",
  "application/json; charset=utf-16",
  "application/json;",
  "APPLICATION/JSON",
  "text/plain",
  "multipart/form-data; boundary=x",
  "application/x-www-form-urlencoded",
  "*/*",
  "json",
  ";",
];

/** Generates the body of a write request. `size` is the approximate length of a bomb in characters. */
export function randomBody(random: Random, method: string, resource: Resource, name: string, size: number): Body {
  const generated = random.weighted<() => Body>([
    [60, () => plausibleBody(random, method, resource, name)],
    [10, () => ({ type: "application/json", bytes: utf8(json(random)) })],
    [6, () => ({ type: random.pick(TYPES), bytes: utf8(bomb(random, size)) })],
    [8, () => ({ type: "application/yaml", bytes: utf8(yaml(random, manifest(random, resource, name))) })],
    [6, () => protobuf(random, manifest(random, resource, name))],
    [4, () => ({ type: random.pick(TYPES), bytes: random.bytes(random.int(300)) })],
    [3, () => ({ type: random.pick(TYPES), bytes: utf8(text(random)) })],
    [2, () => ({ type: random.pick(TYPES), bytes: new Uint8Array() })],
  ])();
  if (random.percent(15)) generated.bytes = mutateBytes(random, generated.bytes);
  if (random.percent(4)) generated.type = random.pick(TYPES);
  if (random.percent(4)) {
    generated.encoding = random.pick(["gzip", "deflate", "br", "identity", "gzip, gzip", ""]);
    if (random.percent(70)) generated.bytes = gzipSync(generated.bytes);
  }
  return generated;
}

function plausibleBody(random: Random, method: string, resource: Resource, name: string): Body {
  if (method === "DELETE") return { type: "application/json", bytes: utf8(deleteOptions(random)) };
  const object = manifest(random, resource, name);
  if (method !== "PATCH") {
    return { type: random.pick(["application/json", "application/json", "*/*"]), bytes: utf8(object) };
  }
  return random.pick<() => Body>([
    () => ({
      type: "application/apply-patch+yaml",
      bytes: utf8(random.percent(80) ? object : yaml(random, object)),
    }),
    () => ({ type: "application/merge-patch+json", bytes: utf8(random.percent(60) ? object : json(random)) }),
    () => ({ type: "application/strategic-merge-patch+json", bytes: utf8(random.percent(60) ? object : json(random)) }),
    () => ({ type: "application/json-patch+json", bytes: utf8(jsonPatch(random)) }),
  ])();
}

function deleteOptions(random: Random): string {
  const fields: Record<string, () => string> = {
    kind: () => random.pick(['"DeleteOptions"', '"Status"', '""', "1"]),
    apiVersion: () => random.pick(['"v1"', '"meta.k8s.io/v1"', '"x/y"']),
    gracePeriodSeconds: () => random.pick(["0", "-1", "30", "9223372036854775808", '"1"', "1.5"]),
    propagationPolicy: () => random.pick(['"Foreground"', '"Background"', '"Orphan"', '"x"', "null"]),
    preconditions: () => random.pick(['{"uid":"u"}', '{"resourceVersion":"1"}', "{}", "[]", '{"uid":1}']),
    dryRun: () => random.pick(['["All"]', '["x"]', "[]", '"All"']),
    orphanDependents: () => random.pick(["true", "false", "null", "1"]),
    [key(random)]: () => json(random, 2),
  };
  return `{${
    Object.entries(fields).filter(() => random.percent(30)).map(([k, v]) => `${JSON.stringify(k)}:${v()}`).join(",")
  }}`;
}

function jsonPatch(random: Random): string {
  const path = () =>
    random.percent(60)
      ? random.pick(["", "/", "/spec", "/metadata/labels", "/metadata/labels/a", "/data/a", "/metadata/finalizers/-"])
      : `/${random.many(5, () => key(random).replaceAll("~", "~0").replaceAll("/", "~1")).join("/")}`;
  return `[${
    random.many(6, () => {
      const op = random.pick(["add", "remove", "replace", "test", "move", "copy", "x", ""]);
      const fields = [
        `"op":${jsonString(random, op)}`,
        `"path":${jsonString(random, path())}`,
        ...(random.percent(40) ? [`"from":${jsonString(random, path())}`] : []),
        ...(random.percent(70) ? [`"value":${json(random, 3)}`] : []),
      ];
      return `{${fields.join(",")}}`;
    }).join(",")
  }]`;
}

/** Generates a document with YAML features that JSON lacks, often wrapped around `object`. */
function yaml(random: Random, object: string): string {
  return random.pick([
    () => object,
    () => `---\n${object}\n...\n`,
    () => `%YAML ${random.pick(["1.1", "1.2", "9.9"])}\n---\n${object}\n`,
    () => `---\n${object}\n---\n${object}\n`,
    () => `# comment\n&x ${object}\n`,
    () => `apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\ndata: &d {a: b}\nx: {<<: *d, c: d}\n`,
    () => `? ${json(random, 2)}\n: ${json(random, 2)}\n`,
    () => `!!${random.pick(["map", "str", "binary", "set", "python/object", "float"])} ${object}\n`,
    () =>
      `a: ${
        random.pick(["0o17", "017", "1_000", "0b1", ".inf", ".NaN", "~", "12:30:45", "=", "<<", "yes", "!!int x"])
      }\n`,
    () => `a: |${random.pick(["", "+", "-", "9", "x"])}\n  text\n b\n`,
    () => `\t${object}`,
    () => `a: *nobody\n`,
    () => `a: &a\n  b: *a\n`,
    () => `${object}\n}`,
    () => `"a": 'it''s\n\n  b'\n"c": "\\x41\\U0001F600\\q"\n`,
  ])();
}

function protobuf(random: Random, object: string): Body {
  const type = "application/vnd.kubernetes.protobuf";
  const magic = Uint8Array.of(0x6b, 0x38, 0x73, 0);
  return random.pick<() => Body>([
    () => ({ type, bytes: random.pick(PROTOBUF) }),
    () => ({ type, bytes: mutateBytes(random, random.pick(PROTOBUF)) }),
    () => ({ type, bytes: join(magic, random.bytes(random.int(200))) }),
    () => ({ type, bytes: join(magic, Uint8Array.of(0x12, 0xff, 0xff, 0xff, 0xff, 0x7f), utf8(object)) }),
    // Deeply nested messages.
    () => ({ type, bytes: join(magic, ...Array.from({ length: 200 }, (_, i) => Uint8Array.of(0x12, 200 - i))) }),
    () => ({ type, bytes: utf8(object) }),
  ])();
}

/** Returns a copy in which a few bytes are flipped, removed, duplicated or inserted. */
export function mutateBytes(random: Random, bytes: Uint8Array): Uint8Array {
  let out: Uint8Array = Uint8Array.from(bytes);
  for (let n = 1 + random.int(3); n > 0; n--) {
    const at = random.int(out.length + 1);
    const end = Math.min(out.length, at + random.int(20));
    out = random.pick<() => Uint8Array>([
      () => {
        if (at < out.length) out[at]! ^= 1 << random.int(8);
        return out;
      },
      () => out.slice(0, at),
      () => join(out.slice(0, at), out.slice(end)),
      () => join(out.slice(0, end), out.slice(at)),
      () =>
        join(
          out.slice(0, at),
          utf8(random.pick(['"', "{", "}", "[", ":", ",", "\\", "\0", "&a ", "*a", "\n", "null"])),
          out.slice(at),
        ),
      // Insert a stray byte, an overlong encoding, a surrogate, an out-of-range code point or a byte order mark.
      () =>
        join(
          out.slice(0, at),
          random.pick(
            [[0xff], [0xc0, 0x80], [0xed, 0xa0, 0x80], [0xf4, 0x90, 0x80, 0x80], [0xef, 0xbb, 0xbf], [0xfe, 0xff]]
              .map((b) => Uint8Array.from(b)),
          ),
          out.slice(at),
        ),
      () => new Uint8Array(Buffer.from(new TextDecoder().decode(out), "utf16le")),
    ])();
  }
  return out;
}

/** Encodes text as UTF-8. A lone surrogate becomes U+FFFD. */
export function utf8(value: string): Uint8Array {
  return new TextEncoder().encode(value);
}

/** Concatenates byte arrays. */
export function join(...parts: Uint8Array[]): Uint8Array {
  return new Uint8Array(Buffer.concat(parts));
}
