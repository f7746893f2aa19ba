import type { JSX } from "preact";
import type { PlannedRelease } from "../../../../../shared/api/plan/mod.ts";
import { RELEASES } from "../../api/resources.ts";
import { objectHref } from "../../router.ts";
import { Paged } from "./paged.tsx";

/** Links to the Releases of an entry or a diff. One that the change creates has no page yet. */
export function ReleaseLinks({ releases }: { releases: readonly PlannedRelease[] }): JSX.Element {
  return (
    <div class="release-links small">
      <Paged items={releases} size={4} label="Releases">
        {(shown) =>
          shown.map(({ namespace, name, cluster, action }, i) =>
            action === "Install"
              ? <span key={i} class="muted">{name} (new)</span>
              : (
                <a key={i} href={objectHref(RELEASES, namespace, name)} title={`${namespace}/${name} on ${cluster}`}>
                  {name}
                </a>
              )
          )}
      </Paged>
    </div>
  );
}
