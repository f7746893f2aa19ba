/** Explains what a preview cannot show about a Release's source. @module */
import type { JSX } from "preact";
import { activeRender } from "../../../../../shared/api/browser/mod.ts";
import type { Release } from "../../../../../shared/api/mod.ts";
import { findVersion } from "../../../../../shared/api/state/mod.ts";
import { useGet } from "../../api/hooks.ts";
import { apiPath, RELEASES } from "../../api/resources.ts";
import { locateVersions, Version } from "../common/version.tsx";

interface ReleaseSource {
  status?: { artifact?: { revision: string }; artifacts?: { revision: string }[] };
}

/** A source that fails to render has no pending Render, so the absence of one does not mean that nothing changes. */
export function SourceRevision({ release }: { release: Release }): JSX.Element {
  const { metadata, status } = release;
  const { data, error } = useGet<ReleaseSource>(apiPath(RELEASES, metadata.namespace, metadata.name, "source"));
  const revision = (data?.status?.artifact ?? data?.status?.artifacts?.[0])?.revision;
  const next = status?.next;
  const render = next ?? activeRender(status);
  // `previewed` is the revision to compare the source with. If no version is pending, prefer `status.source.revision`
  // to the Render's revision. A commit that changes no manifest advances only the former, so the Render's revision
  // would make that commit look undeployed.
  const previewed = !next && render?.renderRef === status?.renderRef && status?.source?.revision || render?.revision;
  const source = locateVersions(release);
  return (
    <span>
      {!next && "The result cannot be previewed: the source is read again, which may change objects or fail. "}
      {error && `The source's revision cannot be read: ${error.message}`}
      {revision && render && revision !== previewed && (
        <>
          The source is at <Version {...source} revision={revision} />, but the {next ? "pending" : "deployed"}{" "}
          version is <Version {...source} revision={findVersion(release, render).revision} />.
        </>
      )}
    </span>
  );
}
