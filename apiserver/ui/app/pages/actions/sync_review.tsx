/** Shows the report for the Render that waits for a manual sync. @module */
import type { JSX } from "preact";
import { useEffect, useMemo } from "preact/hooks";
import { activeRender } from "../../../../../shared/api/browser/mod.ts";
import type { Release } from "../../../../../shared/api/mod.ts";
import { type ReleaseReview, reportSync } from "../../../../../shared/api/preview/mod.ts";
import { useGet } from "../../api/hooks.ts";
import { apiPath, RELEASES } from "../../api/resources.ts";
import { Loading } from "../../components/mod.ts";
import { Banner } from "../common/layout.tsx";
import { Report } from "../common/report.tsx";
import { locateVersions } from "../common/version.tsx";

export function SyncReview({ release, onLoaded }: { release: Release; onLoaded(): void }): JSX.Element {
  const { metadata: { namespace, name }, status } = release;
  const from = activeRender(status)?.renderRef ?? "none";
  const query = new URLSearchParams({ from, to: status!.next!.renderRef, review: "true" });
  const { data, error } = useGet<{ review: ReleaseReview }>(`${apiPath(RELEASES, namespace, name, "diff")}?${query}`);
  const report = useMemo(() => data && reportSync(release, data.review), [data]);
  useEffect(() => void ((data || error) && onLoaded()));
  if (report) return <Report report={report} origin={locateVersions(release)} />;
  if (!error) return <Loading />;
  return <Banner tone="warn">The changes cannot be shown: {error.message}</Banner>;
}
