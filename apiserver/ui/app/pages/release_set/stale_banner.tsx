/** Shows a banner if the counts of ReleaseSets are based on stale results, and so may be outdated. @module */
import type { JSX } from "preact";
import { formatStaleness } from "../../../../../shared/api/state/mod.ts";
import { useStale } from "../../api/hooks.ts";
import { Banner } from "../common/layout.tsx";

export function StaleBanner({ namespace }: { namespace: string }): JSX.Element {
  const causes = formatStaleness(useStale(namespace));
  return <>{causes.length > 0 && <Banner tone="stale">{causes.join("\n")}</Banner>}</>;
}
