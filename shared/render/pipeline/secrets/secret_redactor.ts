/** Selects how text about a Release's objects is redacted, from what its Renders record. @module */
import { type Release, rendersSecrets, toRenderName } from "../../../api/mod.ts";
import { stringifyJson } from "../../../base/json/mod.ts";
import { createRedactor, type Redact } from "../../../masking/mod.ts";
import type { KubeClient } from "../../../kube/client/mod.ts";
import { getRender, RenderStoreError, type StoredRender } from "../store/store.ts";

type RenderFacts = Pick<StoredRender, "objects" | "secretInputs"> & { lookedUpSecrets?: readonly string[] | undefined };

interface Options {
  /** The values of the Secret inputs, if this process has rendered them. */
  secrets?: Iterable<string> | undefined;
  /** Further texts that the role `view` can read, such as health rules. */
  publicTexts?: readonly string[];
}

/** A Render that cannot be read may have had any input. */
const UNKNOWN_RENDER: RenderFacts = { objects: [], secretInputs: true };

/** Whether the Release or one of the Renders has Secret inputs. A pinned Render may be older than the spec. */
export function hasSecretInputs(release: Release, renders: readonly RenderFacts[]): boolean {
  return rendersSecrets(release) || renders.some((render) => render.secretInputs || render.lookedUpSecrets);
}

/** Returns the redactor for text about live objects that may come from any of the Renders. */
export function createRenderRedactor(
  release: Release,
  renders: readonly RenderFacts[],
  { secrets = [], publicTexts = [] }: Options = {},
): Redact {
  let redact: Redact | undefined;
  // Most reconciles have nothing to redact.
  return (text) =>
    (redact ??= createRedactor({
      hasSecretInputs: hasSecretInputs(release, renders),
      secrets: [...secrets, ...renders.flatMap((render) => render.lookedUpSecrets ?? [])],
      objects: renders.flatMap((render) => render.objects),
      publicTexts: () => [release.metadata.name, stringifyJson(release.spec), ...publicTexts],
    }))(text);
}

/** Returns the Render that was deployed before `renderRef`. A live object's status may still quote its values. */
function findPreviousRender({ status }: Release, renderRef: string): string | undefined {
  return status?.history?.findLast((entry) => entry.renderRef !== renderRef)?.renderRef;
}

/** Loads the Render of an inventory entry or hook, and the one that was deployed before it if that is retained. */
export async function loadRenderFacts(client: KubeClient, release: Release, ref: string): Promise<RenderFacts[]> {
  const load = (name: string): Promise<RenderFacts | undefined> =>
    getRender(client, release.metadata.namespace ?? "", name).catch((error) =>
      error instanceof RenderStoreError ? undefined : Promise.reject(error)
    );
  const name = toRenderName(ref);
  const previousName = findPreviousRender(release, name);
  const previous = previousName && await load(previousName);
  return [await load(name) ?? UNKNOWN_RENDER, ...previous ? [previous] : []];
}

/** Returns the redactor for text about an object of a stored Render. */
export async function loadRedactor(
  client: KubeClient,
  release: Release,
  renderRef: string,
  options?: Options,
): Promise<Redact> {
  return createRenderRedactor(release, await loadRenderFacts(client, release, renderRef), options);
}
