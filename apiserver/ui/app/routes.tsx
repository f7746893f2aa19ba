/** The pages of the UI. @module */
import { CommitPage } from "./pages/commit.tsx";
import type { JSX } from "preact";
import { SOURCE_RESOURCES } from "./api/resources.ts";
import { ClusterPage, ClustersPage } from "./pages/clusters.tsx";
import type { ObjectKey } from "./pages/common/layout.tsx";
import { FleetPage } from "./pages/fleet.tsx";
import { PlansPage } from "./pages/plan/plan_list.tsx";
import { PlanPage, PullRequestPlanPage } from "./pages/plan/plan_page.tsx";
import { ReleasePage } from "./pages/release/release_page.tsx";
import { ReleaseSetsPage } from "./pages/release_set/set_list.tsx";
import { ReleaseSetPage } from "./pages/release_set/set_page.tsx";
import { SourcePage, SourcesPage } from "./pages/sources.tsx";

export interface Route {
  /** A pattern such as `/ui/releases/:namespace/:name`. */
  path: string;
  /** The navigation entry that the page belongs to. The first route of a section is the entry's target. */
  section: "Fleet" | "ReleaseSets" | "Plans" | "Clusters" | "Sources";
  render(params: Record<string, string>): JSX.Element;
}

function objectRoute(plural: string, section: Route["section"], render: (key: ObjectKey) => JSX.Element): Route {
  return {
    path: `/ui/${plural}/:namespace/:name`,
    section,
    render: ({ namespace = "", name = "" }) => render({ namespace, name }),
  };
}

export const ROUTES: Route[] = [
  { path: "/ui/", section: "Fleet", render: () => <FleetPage /> },
  objectRoute("releases", "Fleet", (key) => <ReleasePage {...key} />),
  { path: "/ui/commits/:sha", section: "Fleet", render: ({ sha = "" }) => <CommitPage key={sha} sha={sha} /> },
  { path: "/ui/releasesets", section: "ReleaseSets", render: () => <ReleaseSetsPage /> },
  objectRoute("releasesets", "ReleaseSets", (key) => <ReleaseSetPage {...key} />),
  { path: "/ui/plans", section: "Plans", render: () => <PlansPage /> },
  objectRoute("plans", "Plans", (key) => <PlanPage {...key} />),
  {
    path: "/ui/plans/:namespace/:name/:number",
    section: "Plans",
    render: ({ namespace = "", name = "", number = "" }) => <PullRequestPlanPage {...{ namespace, name, number }} />,
  },
  { path: "/ui/clusters", section: "Clusters", render: () => <ClustersPage /> },
  objectRoute("clusters", "Clusters", (key) => <ClusterPage {...key} />),
  { path: "/ui/sources", section: "Sources", render: () => <SourcesPage /> },
  ...SOURCE_RESOURCES.map((resource) =>
    objectRoute(resource.plural, "Sources", (key) => <SourcePage resource={resource} {...key} />)
  ),
];
