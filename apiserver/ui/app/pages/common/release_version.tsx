/**
 * Shows which commit or chart version a Release deploys, and links the versions that its status messages mention.
 * @module
 */
import type { JSX } from "preact";
import type { Release } from "../../../../../shared/api/mod.ts";
import { findVersion, type NamedVersion, type RenderKey } from "../../../../../shared/api/state/mod.ts";
import { parseVersionCommit } from "./format.ts";
import { Message } from "./message.tsx";
import { splitAtReferences } from "./phrases.ts";
import { locateVersions, Version } from "./version.tsx";

export function RenderVersion(
  { release, render, hasAuthor }: { release: Release; render: RenderKey; hasAuthor?: boolean },
): JSX.Element {
  const { revision, commit } = findVersion(release, render);
  const author = hasAuthor ? commit?.author : undefined;
  return <Version {...locateVersions(release)} revision={revision} subject={commit?.subject} author={author} />;
}

/** Names a commit of the repository from which a chart's values come. */
export function ValuesVersion({ release, revision }: { release: Release; revision: string }): JSX.Element {
  const { metadata: { namespace = "" }, spec: { source, render } } = release;
  const name = render.helm?.valuesRepository;
  const repository = name ? { namespace: source.namespace ?? namespace, name } : undefined;
  return <Version revision={revision} namespace={namespace} repository={repository} />;
}

/**
 * Shows a status message with local times and short hashes. A revision of this Release, or the name of one of its
 * Renders, becomes a linked `Version`. With `keepsDigests`, only Git commits become links, and the digests of images
 * and charts stay at full length.
 */
export function ReleaseMessage(
  { release, text = "", keepsDigests = false }: {
    release: Release | undefined;
    text: string | undefined;
    keepsDigests?: boolean;
  },
): JSX.Element {
  if (!release) return <Message text={text} keepsDigests={keepsDigests} />;
  return (
    <>
      {splitAtReferences(text).map((part, index) => {
        const revision = index % 2 === 1 ? findReferenced(release, part)?.revision : undefined;
        return revision && (!keepsDigests || parseVersionCommit(revision, !!release.spec.source.git))
          ? <Version key={index} {...locateVersions(release)} revision={revision} />
          : <Message key={index} text={part} keepsDigests={keepsDigests} />;
      })}
    </>
  );
}

function findReferenced(release: Release, reference: string): NamedVersion | undefined {
  const { history = [], renders = [], next, source, renderRef, attemptedRevision } = release.status ?? {};
  const applied = source && renderRef ? { revision: source.revision, renderRef } : [];
  const render =
    [next ?? [], renders, history, applied].flat().findLast((one) =>
      one.revision === reference || one.renderRef.startsWith(reference)
    ) ?? history.findLast(({ equalRevisions }) => equalRevisions?.some(({ revision }) => revision === reference));
  if (render) return findVersion(release, render);
  const changing = [...history, next].find((one) => one?.changedBy?.revision === reference);
  return changing || reference === attemptedRevision ? { revision: reference } : undefined;
}
