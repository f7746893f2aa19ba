/**
 * Shows a banner if the health or drift results of Releases may be outdated, because the process that checks them is
 * down or behind. The numbers of ready clusters on ReleaseSet pages are based on those results.
 * @module
 */
import type { JSX } from "preact";
import { formatStaleness } from "../../../../../shared/api/state/mod.ts";
import { useStale } from "../../api/hooks.ts";
import { Banner } from "../common/layout.tsx";

export function StaleBanner({ namespace }: { namespace: string }): JSX.Element {
  const causes = formatStaleness(useStale(namespace));
  return <>{causes.length > 0 && <Banner tone="stale">{causes.join("\n")}</Banner>}</>;
}
