/** Explains what a preview cannot show about a Release's source. @module */
import type { JSX } from "preact";
import { activeRender } from "../../../../../shared/api/browser/mod.ts";
import type { Release } from "../../../../../shared/api/mod.ts";
import { useGet } from "../../api/hooks.ts";
import { apiPath, RELEASES } from "../../api/resources.ts";
import { abbreviateRevision } from "../common/format.ts";
import { findRevision } from "../common/renders.ts";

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
  const previewed = render && findRevision(release, render);
  const sentences = [
    !next && "The result cannot be previewed: the source is rendered again, which may change objects or fail.",
    error && `The source's revision cannot be read: ${error.message}`,
    revision && previewed && revision !== previewed &&
    `The source is at ${abbreviateRevision(revision)}, but the ${next ? "pending" : "deployed"} revision is ${
      abbreviateRevision(previewed)
    }.`,
  ];
  return <span>{sentences.filter(Boolean).join(" ")}</span>;
}
