/** Warns that the counts of ReleaseSets rest on stale health or drift results. @module */
import type { JSX } from "preact";
import { useStale } from "../../api/hooks.ts";
import { Banner } from "../common/layout.tsx";

export function StaleBanner({ namespace }: { namespace: string }): JSX.Element {
  const causes = Object.entries(useStale(namespace)).map(([type, cause]) => `${type} is stale: ${cause}`);
  return <>{causes.length > 0 && <Banner tone="stale">{causes.join("\n")}</Banner>}</>;
}
