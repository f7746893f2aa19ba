/** Reads the release records that Helm and Flux store in Secrets on the target cluster. @module */
import { Buffer } from "node:buffer";
import { gunzipSync } from "node:zlib";
import type { Unstructured } from "../../../kube/client/mod.ts";
import { type LocatedObject, parseManifests } from "../common/documents.ts";
import { requireRead, type TargetReader } from "./target_reader.ts";

const MAX_RECORD_BYTES = 64 * 2 ** 20;

interface HelmRecord {
  /** The newest revision, whatever its status. */
  revision: number;
  /** The manifests of the last deployed revision. Undefined if none was deployed, empty if the record is unreadable. */
  deployed: Unstructured[] | undefined;
}

/**
 * Returns undefined if there is no record, the release was uninstalled, or the Release may not list Secrets.
 * @throws RenderError if the request fails for another reason
 */
export async function readHelmRecord(
  reader: TargetReader,
  namespace: string,
  releaseName: string,
): Promise<HelmRecord | undefined> {
  // Helm rejects longer names, and they may not be valid in a label selector.
  if (releaseName.length > 53) return undefined;
  const labelSelector = `owner=helm,name=${releaseName}`;
  const result = await reader.read({ apiVersion: "v1", kind: "Secret", namespace, name: "", labelSelector });
  if (result.state === "Failed" && result.isForbidden) return undefined;
  const list = requireRead(result, `list Helm's release records in namespace "${namespace}"`);
  const records = ((list?.items ?? []) as unknown as Unstructured[])
    .map((secret) => ({
      secret,
      revision: Number(secret.metadata.labels?.version),
      status: secret.metadata.labels?.status,
    }))
    .filter(({ revision }) => Number.isInteger(revision) && revision > 0)
    .sort((a, b) => b.revision - a.revision);
  if (!records[0] || records[0].status === "uninstalled") return undefined;
  const deployed = records.find(({ status }) => status === "deployed" || status === "superseded");
  return { revision: records[0].revision, deployed: deployed && decodeManifests(deployed.secret) };
}

/** Helm stores gzipped JSON as base64, which the Secret encodes once more. */
function decodeManifests({ data }: Unstructured): Unstructured[] {
  let manifest: unknown;
  try {
    const packed = Buffer.from(atob((data as { release: string }).release), "base64");
    ({ manifest } = JSON.parse(gunzipSync(packed, { maxOutputLength: MAX_RECORD_BYTES }).toString("utf8")));
  } catch {
    return [];
  }
  const located: LocatedObject[] = [];
  parseManifests("", String(manifest ?? ""), located, [], { notes: [] });
  return located.map(({ object }) => object);
}
