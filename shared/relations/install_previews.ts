/**
 * Stores the previews of the Releases that a ReleaseSet has yet to create, in Renders that the set owns. Each starts with
 * an object that no Release renders, so it never has the name of a Render that can be deployed.
 * @module
 */
import { API_VERSION, type Release, RELEASES, type ReleaseSet, type ReleaseVersion } from "../api/mod.ts";
import type { InstallPreview } from "../api/preview/mod.ts";
import type { KubeClient, Unstructured } from "../kube/client/mod.ts";
import { getRender, putRender, type RenderContent, type StoredRender } from "../render/pipeline/mod.ts";

export interface InstallRender extends RenderContent, Pick<StoredRender, "revision"> {
  /** The Release as its set would create it. */
  release: Release;
  chart?: ReleaseVersion["chart"];
}

/** Returns the name of the Render. */
export async function putInstallRender(
  client: KubeClient,
  { metadata }: ReleaseSet,
  { release: { metadata: { name }, spec }, revision, chart, objects, lookedUpSecrets, hiddenSpans }: InstallRender,
): Promise<string> {
  const owner = { kind: "ReleaseSet", metadata, spec };
  const all = [createHeader("InstallPreview", name, { spec, revision, ...chart && { chart } }), ...objects];
  return (await putRender(client, owner, revision, all, { lookedUpSecrets, hiddenSpans })).renderRef;
}

/** @throws RenderStoreError */
export async function getInstallRender(
  client: KubeClient,
  { metadata: { namespace = "" } }: ReleaseSet,
  renderRef: string,
): Promise<{ release: Release; render: StoredRender & Pick<InstallRender, "chart"> }> {
  const { objects: [header, ...objects], ...stored } = await getRender(client, namespace, renderRef);
  const metadata = { namespace, name: header!.metadata.name };
  const release = { apiVersion: API_VERSION, kind: RELEASES.kind, metadata, spec: header!["spec"] };
  return {
    release: release as unknown as Release,
    render: { ...stored, objects, chart: header!["chart"] as InstallRender["chart"] },
  };
}

/** Stores the list of a step's previews, and returns the value for its `pending.previewRef`. */
export async function putInstallPreviews(
  client: KubeClient,
  { metadata }: ReleaseSet,
  revision: string,
  items: readonly InstallPreview[],
): Promise<string> {
  const list = createHeader("InstallPreviewList", revision, { items });
  return (await putRender(client, { kind: "ReleaseSet", metadata }, revision, [list])).renderRef;
}

/** @throws RenderStoreError */
export async function getInstallPreviews(
  client: KubeClient,
  { metadata: { namespace = "" } }: ReleaseSet,
  previewRef: string,
): Promise<readonly InstallPreview[]> {
  const { objects: [list] } = await getRender(client, namespace, previewRef);
  return list?.kind === "InstallPreviewList" ? list["items"] as unknown as InstallPreview[] : [];
}

function createHeader(kind: string, name: string, fields: object): Unstructured {
  return { apiVersion: API_VERSION, kind, metadata: { name }, ...fields } as Unstructured;
}
