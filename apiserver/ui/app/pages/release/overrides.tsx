/** Shows a Release's active pin and mutations. Patch values are omitted, because they can be Secret data. @module */
import type { ComponentChildren, JSX } from "preact";
import type { Release } from "../../../../../shared/api/mod.ts";
import { activePin, hasExpired } from "../../../../../shared/api/state/mod.ts";
import { formatCount, formatObject } from "../common/format.ts";
import { Section } from "../common/layout.tsx";
import { Message } from "../common/message.tsx";
import { RenderVersion } from "../common/release_version.tsx";
import { locateVersions, Version } from "../common/version.tsx";
import { Time, useNow } from "../../components/time.tsx";

type Request = Pick<NonNullable<Release["spec"]["pin"]>, "by" | "at" | "reason" | "expiresAt">;

export function Overrides({ release }: { release: Release }): JSX.Element | null {
  useNow();
  const pin = activePin(release, Date.now());
  // An applied mutation outlasts its expiry while the Cluster is frozen.
  const mutations = (release.spec.mutations ?? []).filter((mutation) =>
    !hasExpired(release, mutation, Date.now()) || release.status?.mutations?.some(({ name }) => name === mutation.name)
  );
  if (!pin && mutations.length === 0) return null;
  const pinned = release.status?.renders?.findLast((row) =>
    row.renderRef === pin?.renderRef || row.revision === pin?.revision
  );
  return (
    <Section title="Pins and mutations">
      <ul class="item-list">
        {pin && (
          <Override
            request={pin}
            title={
              <>
                Pinned to {pinned
                  ? <RenderVersion release={release} render={pinned} />
                  : pin.revision
                  ? <Version {...locateVersions(release)} revision={pin.revision} />
                  : "a version that is no longer stored"}
              </>
            }
          />
        )}
        {mutations.map((mutation) => {
          const { name, target } = mutation;
          const result = release.status?.mutations?.find((m) => m.name === name);
          const effect = result
            ? result.message ?? `Patches ${formatCount(result.objects, "object")}`
            : "Not applied yet";
          const title = `Mutation ${name} of ${formatObject({ ...target, name: target.name ?? "*" })}`;
          return <Override key={name} request={mutation} title={title} effect={effect} />;
        })}
      </ul>
    </Section>
  );
}

function Override(
  { title, request, effect }: { title: ComponentChildren; request: Request; effect?: string },
): JSX.Element {
  return (
    <li>
      <div class="split">
        <strong class="message">{title}</strong>
        <span>
          {request.expiresAt
            ? (
              <>
                Expires <Time at={request.expiresAt} />
              </>
            )
            : "Does not expire"}
        </span>
      </div>
      <div class="origin muted">
        {request.reason && <span class="message">{request.reason}</span>}
        {effect && (
          <span class="message">
            <Message text={effect} />
          </span>
        )}
        {request.by && (
          <span class="message">
            By {request.by} <Time at={request.at} />
          </span>
        )}
      </div>
    </li>
  );
}
