/**
 * Removes the fragment from a remote `$ref` in a chart's values schemas. For example,
 * `https://example.com/schema.json#/definitions/x` becomes `https://example.com/schema.json`.
 *
 * The Helm engine does not download a remote schema. It uses the schema `true` instead, which allows any value. `true`
 * has no `definitions`, so a `$ref` with that fragment would fail the render.
 *
 * @module
 */
import { Buffer } from "node:buffer";
import { posix } from "node:path";
import { unlessRejected } from "../../../base/errors/mod.ts";
import { ArtifactError, defaultLimits, packTarGz, unpackTar } from "../../artifact/mod.ts";
import type { EngineFile } from "./contract.ts";

const SCHEMA = "values.schema.json";

/** Returns the files with the fragment (`#...`) removed from each `$ref` to a remote schema, also in subcharts. */
export async function removeFragments(files: readonly EngineFile[]): Promise<EngineFile[]> {
  const edited: EngineFile[] = [];
  for (const { path, data } of files) edited.push({ path, data: await editFile(path, data) });
  return edited;
}

async function editFile(path: string, data: Uint8Array): Promise<Uint8Array> {
  if (posix.basename(path) === SCHEMA) return Buffer.from(editSchema(Buffer.from(data).toString()));
  return /(^|\/)charts\/[^/]+\.tgz$/.test(path) && await unlessRejected(ArtifactError, editArchive(data)) || data;
}

/**
 * Removes the fragment (`#...`) from each `$ref` to a schema that is not embedded in this file. A schema counts as
 * embedded if the last path segment of its URL equals that of an `$id` in the file. Whole URLs cannot be compared,
 * because a `$ref` can be relative.
 */
function editSchema(text: string): string {
  const embedded = new Set([...text.matchAll(/"\$?id"\s*:\s*"([^"#]+)/g)].map(([, id]) => posix.basename(id!)));
  return text.replace(
    /("\$ref"\s*:\s*"([^"#]+))#[^"]*/g,
    (all, start, url) => url === SCHEMA || embedded.has(posix.basename(url)) ? all : start,
  );
}

async function editArchive(data: Uint8Array): Promise<Uint8Array> {
  const byHash = new Map<string, Uint8Array>();
  const store = (hash: string, content: Uint8Array): Promise<void> => Promise.resolve(void byHash.set(hash, content));
  const entries = await unpackTar(ReadableStream.from([data]), store, { limits: defaultLimits });
  const byPath = new Map<string, Uint8Array>();
  for (const entry of entries.filter(({ link }) => link === undefined)) {
    const content = await editFile(entry.path, byHash.get(entry.sha256)!);
    byPath.set(entry.path, content);
    entry.size = content.length;
  }
  return await new Response(packTarGz(entries, ({ path }) => Promise.resolve(byPath.get(path)!))).bytes();
}
