/**
 * Moves possibly secret values out of the spec of a root Release that version 0.5.0 created.
 *
 * A root Release converts an Argo CD or Flux repository to other Releases. Its spec has a copy of the entry point. That
 * is the manifest that a user applies by hand to start Argo CD or Flux, such as the top Application. Version 0.5.0 kept
 * all values in that copy, even those that were not in Git. Plans could read them, and so could users with the role
 * `view`.
 *
 * This module moves the values to a Secret, and puts references in their place. If a tool applies the root from a
 * manifest, the module leaves the spec unchanged and records the references in an annotation.
 * @module
 */
import { Buffer } from "node:buffer";
import {
  activeRender,
  type ConvertSettings,
  ENTRY_REFERENCES,
  type EntryReferences,
  formatOrigin,
  getEntryValuesSecret,
  hasEntryValue,
  readEntryReferences,
  type Release,
  RELEASES,
  type Secret,
  SECRETS,
} from "../../shared/api/mod.ts";
import { canonicalJson, equalJson, type JsonValue } from "../../shared/base/json/mod.ts";
import { getField } from "../../shared/base/json_fields/mod.ts";
import { importLazily } from "../../shared/base/runtime/mod.ts";
import { getOwner } from "../../shared/cluster/target/mod.ts";
import { findTexts } from "../../shared/convert/follow/entry_texts.ts";
import type { EntryValues } from "../../shared/convert/follow/extract_entry_values.ts";
import { sha256 } from "../../shared/hub/mod.ts";
import { hasReason, keyOf, StatusError } from "../../shared/kube/client/mod.ts";
import { NotReadyError } from "../../shared/kube/controller/mod.ts";
import { isTransient } from "../../shared/release/changes/live.ts";
import { Blocked, getTarget, POLL_MS } from "../../shared/release/common/mod.ts";
import { currentArtifact, type FoundSource } from "../../shared/release/render/source.ts";
import { createEngines, listArtifact } from "../../shared/render/pipeline/mod.ts";
import type { ReconcileContext } from "./context.ts";

/**
 * Annotation: the values in this Release's spec were already moved to a Secret. If an unknown tool then restores the
 * old spec, the controller does not move them again, so that it and the tool do not keep overwriting each other.
 */
const MOVED = "convoy.kumodo.io/entry-values-moved";
/**
 * Matches the field managers of tools that apply the root Release from a manifest. That manifest has the values too, so
 * the tool would restore them if they were removed from the spec.
 */
const APPLIER = /^(argocd-|kustomize-controller|helm|kubectl-client-side-apply)/;

export class EntryValueMigration {
  /**
   * Maps a Release's key to a digest of the inputs of its last migration attempt, if that attempt changed nothing. An
   * attempt with the same inputs is skipped.
   */
  readonly #checked = new Map<string, string>();

  forget(key: string): void {
    this.#checked.delete(key);
  }

  /**
   * Moves the values in the Release's spec to a Secret, if it needs that migration. A failure does not fail the
   * reconcile.
   * @returns the delay in ms before the next reconcile, if one is needed. It is 1 if the Release was updated
   */
  async run(ctx: ReconcileContext): Promise<number | undefined> {
    const { release, events } = ctx;
    const settings = release.spec.render.convert;
    if (!settings || release.metadata.deletionTimestamp) return undefined;
    const { annotations = {} } = release.metadata;
    const objects = canonicalJson(settings.objects);
    const hasReferences = hasEntryValue(objects);
    const keepsSpec = isApplied(release);
    if (!keepsSpec && (hasReferences ? !annotations[ENTRY_REFERENCES] : annotations[MOVED])) return undefined;
    const source = currentArtifact(ctx);
    if (source instanceof Blocked) return undefined;
    const key = keyOf(release);
    const recorded = readEntryReferences(release);
    const digest = sha256(`${release.metadata.uid} ${objects}`);
    if (keepsSpec && recorded?.digest === digest) return undefined;
    const forSpec = `${digest} ${keepsSpec} ${recorded?.digest}`;
    const forCommit = forSpec + source.artifact.digest;
    if ([forSpec, forCommit].includes(this.#checked.get(key) ?? "")) return undefined;
    try {
      // `record` derives the Secret's name from the salt. Keep the salt constant across attempts, or a retry would
      // create a second Secret and leave the first one behind.
      const salt = keepsSpec ? recorded?.salt ?? sha256(`salt ${release.metadata.uid}`) : undefined;
      const extracted = hasReferences && !keepsSpec
        ? { settings, values: {}, readable: [] }
        : await extract(ctx, settings, source, salt);
      const hasChanged = extracted && await (salt ? record(ctx, extracted, digest, salt) : move(ctx, extracted));
      // Do not remember a successful attempt. Someone can reapply the Release's old manifest, which must then be
      // migrated again.
      if (hasChanged) this.#checked.delete(key);
      else this.#checked.set(key, extracted ? forSpec : forCommit);
      for (const place of extracted?.readable ?? []) {
        const message =
          `Plans and users with the role view can read ${place}, because a template or a setting needs its value`;
        events.event(release, "Warning", "EntryValuesReadable", `${message}. If it is a password, move it to a Secret`);
      }
      return hasChanged ? 1 : undefined;
    } catch (error) {
      ctx.signal.throwIfAborted();
      if (hasReason(error, "Conflict")) return 1;
      if (error instanceof NotReadyError) return error.retryMs;
      if (error instanceof StatusError && isTransient(error)) return POLL_MS;
      // An attempt is expensive, because it converts the repository several times. Retry only at the next commit.
      this.#checked.set(key, forCommit);
      const message = `Cannot move the values of the top-level Argo CD or Flux objects to a Secret: ${
        (error as Error).message
      }`;
      events.event(release, "Warning", "EntryValuesReadable", `${message}. Run convoy bootstrap --from again`);
      return undefined;
    }
  }
}

function isApplied(root: Release): boolean {
  return getOwner(root) !== undefined ||
    (root.metadata.managedFields ?? []).some(({ manager = "", operation, fieldsV1 }) =>
      (operation === "Apply" || APPLIER.test(manager)) &&
      getField(fieldsV1, "f:spec", "f:render", "f:convert", "f:objects")
    );
}

/**
 * Splits the conversion settings in two: the values for the Secret, and settings that refer to those values. Returns
 * undefined if the conversion fails for an application that Convoy has taken over with `convoy switch`, because that
 * application's values are then unknown.
 */
async function extract(
  ctx: ReconcileContext,
  settings: ConvertSettings,
  { artifact }: FoundSource,
  salt: string | undefined,
): Promise<EntryValues | undefined> {
  const { release, status, clock } = ctx;
  const [{ convertRepository }, { extractEntryValues }, { isRelease, getReleaseSpec, readOrigin }] = await importLazily(
    () =>
      Promise.all([
        import("../../shared/convert/follow/convert_repository.ts"),
        import("../../shared/convert/follow/extract_entry_values.ts"),
        import("../../shared/convert/follow/assemble.ts"),
      ]),
  );
  const files = await listArtifact(ctx.artifacts, artifact);
  using stack = new DisposableStack();
  const engines = stack.adopt(createEngines({ workers: 1 }), (engines) => engines.close());
  const { namespace = "", name } = release.metadata;
  const root = { namespace, name, repository: release.spec.source.git!.repository, previous: { objects: [] } };
  const convert = async (settings: ConvertSettings) => {
    ctx.signal.throwIfAborted();
    return (await convertRepository({ ...root, settings }, files, { engines, clock })).objects;
  };
  const repository = { convert, findTexts: (texts: readonly string[]) => findTexts(files, texts, clock) };
  const extracted = await extractEntryValues(settings, [], () => Promise.resolve(repository), true, salt);
  if (Object.keys(extracted.values).length === 0) return extracted;
  const listDeploying = (objects: Awaited<ReturnType<typeof convert>>): Set<string> =>
    new Set(
      objects.filter((one) => isRelease(one) && !getReleaseSpec(one).observeOnly).map(readOrigin).map(formatOrigin),
    );
  const active = activeRender(status);
  const deployed = active && await ctx.renderer.loadContent(release, active.renderRef);
  const deploying = listDeploying((deployed?.objects ?? []) as never);
  return deploying.size === 0 || deploying.isSubsetOf(listDeploying(await convert(settings))) ? extracted : undefined;
}

/**
 * Stores the values in a Secret, and replaces them in the Release's spec with references to that Secret. Returns
 * whether the Release has changed.
 * @throws StatusError
 */
async function move(ctx: ReconcileContext, { settings, values }: EntryValues): Promise<boolean> {
  const { metadata, spec } = ctx.release;
  if (equalJson(settings, spec.render.convert)) return await removeRecord(ctx);
  await createSecret(ctx, getEntryValuesSecret(metadata.name), values);
  await updateRoot(ctx, { [MOVED]: "true" }, { objects: settings.objects, computed: settings.computed });
  return true;
}

/**
 * Stores the values in a Secret, and records the references to it in an annotation of the Release, without changing the
 * spec. Returns whether the Release has changed.
 * @throws StatusError
 */
async function record(
  ctx: ReconcileContext,
  { settings: { computed }, values }: EntryValues,
  digest: string,
  salt: string,
): Promise<boolean> {
  const keys = Object.keys(values);
  if (keys.length === 0) return await removeRecord(ctx);
  const secret = getEntryValuesSecret(
    `${ctx.release.metadata.name}-${sha256(salt + canonicalJson(values)).slice(0, 8)}`,
  );
  await createSecret(ctx, secret, values);
  const references: EntryReferences = { digest, salt, secret, keys, computed };
  await updateRoot(ctx, { [ENTRY_REFERENCES]: JSON.stringify(references) });
  return true;
}

async function removeRecord(ctx: ReconcileContext): Promise<boolean> {
  if (!ctx.release.metadata.annotations?.[ENTRY_REFERENCES]) return false;
  await updateRoot(ctx, {});
  return true;
}

async function createSecret(ctx: ReconcileContext, name: string, values: EntryValues["values"]): Promise<void> {
  const { release, client, signal } = ctx;
  const metadata = { namespace: release.metadata.namespace!, name };
  const entries = Object.entries(values).map(([key, value]) => [key, Buffer.from(value).toString("base64")] as const);
  if (entries.length === 0) return;
  const secret = { apiVersion: "v1", kind: "Secret", metadata, data: Object.fromEntries(entries) };
  await client.create<Secret>(SECRETS, secret, { signal }).catch(async (error) => {
    if (!hasReason(error, "AlreadyExists")) throw error;
    const { data = {} } = await client.get<Secret>(SECRETS, metadata, { signal });
    if (entries.some(([key, value]) => data[key] !== value)) throw error;
  });
  // Check that this Release's ServiceAccount may read the Secret. Without that permission, it could not apply the
  // converted Releases that refer to the Secret.
  await (await getTarget(ctx)).client.get(SECRETS, metadata, { signal });
}

/**
 * Adds annotations to the Release, and applies `changes` to its `spec.render.convert`. It drops an earlier
 * `ENTRY_REFERENCES` annotation. Writes nothing if `convert.objects` has changed since the reconcile read the Release.
 */
async function updateRoot(
  { release, client, signal, writer }: ReconcileContext,
  added: Record<string, string>,
  changes?: Pick<ConvertSettings, "objects" | "computed">,
): Promise<void> {
  const live = await client.get<Release>(RELEASES, release.metadata, { signal });
  // Use the settings that were just read, because `convoy switch` may have edited them since the reconcile began.
  const { convert } = live.spec.render;
  if (!convert || !equalJson(convert.objects as JsonValue, release.spec.render.convert!.objects as JsonValue)) return;
  const { [ENTRY_REFERENCES]: _, ...annotations } = live.metadata.annotations ?? {};
  const updated = {
    ...live,
    metadata: { ...live.metadata, annotations: { ...annotations, ...added } },
    spec: { ...live.spec, render: { ...live.spec.render, convert: { ...convert, ...changes } } },
  };
  writer.writeCache.record(await client.update<Release>(RELEASES, updated, { signal }));
}
