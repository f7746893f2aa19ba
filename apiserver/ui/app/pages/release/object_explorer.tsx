/** The Objects tab: the graph or the table with their filters, next to the details of the selected object. @module */
import type { JSX } from "preact";
import { useLayoutEffect, useMemo } from "preact/hooks";
import { isHubOnly } from "../../../../../shared/api/browser/mod.ts";
import type { LiveTree } from "../../../../../shared/api/live/mod.ts";
import type { Release } from "../../../../../shared/api/mod.ts";
import { readInventoryStaleness, readReleaseState } from "../../../../../shared/api/state/mod.ts";
import type { StaleCauses } from "../../api/hooks.ts";
import { Empty } from "../../components/mod.ts";
import { navigate, useQuery, withQuery } from "../../router.ts";
import { formatCount } from "../common/format.ts";
import { SearchBox } from "../common/layout.tsx";
import { WORST_PROBLEM } from "./cause_link.ts";
import { Waves } from "./entry_state.tsx";
import { useLive } from "./live_api.ts";
import { LiveNotices } from "./live_notices.tsx";
import { ObjectGraph } from "./object_graph.tsx";
import { ObjectPanel } from "./object_panel.tsx";
import { ObjectTree } from "./object_tree.tsx";
import type { RootApplications } from "./root_applications.tsx";
import {
  buildObjectTree,
  type Expanded,
  filterTree,
  findWorstProblem,
  type Inventory,
  selectionHref,
} from "./tree_model.ts";

/**
 * Returns which objects the user has folded or unfolded, and a setter. The `unfold` query parameter stores their IDs,
 * with a leading "-" for a folded object.
 */
function useExpanded(): [Expanded, (id: string, isExpanded: boolean) => void] {
  const [query, setQuery] = useQuery("unfold");
  const expanded = useMemo(
    () => new Map(query.split(" ").filter(Boolean).map((word) => [word.replace(/^-/, ""), !word.startsWith("-")])),
    [query],
  );
  function setExpanded(id: string, isExpanded: boolean): void {
    setQuery([...new Map(expanded).set(id, isExpanded)].map(([id, isOpen]) => isOpen ? id : `-${id}`).join(" "));
  }
  return [expanded, setExpanded];
}

export function ObjectExplorer(
  { release, inventory, stale, applications }: {
    release: Release;
    inventory: Inventory;
    stale: StaleCauses;
    applications: RootApplications;
  },
): JSX.Element {
  const [search] = useQuery("q");
  const [wave] = useQuery("wave");
  const [problems, setProblems] = useQuery("problems");
  const [selected] = useQuery("object");
  const [layout, setLayout] = useQuery("layout");
  const [expanded, setExpanded] = useExpanded();
  const live = useLive<LiveTree>(isHubOnly(release) ? undefined : { release, subresource: "objects" });
  const tree = useMemo(
    () => buildObjectTree(inventory, live.data?.objects ?? [], applications.byName),
    [inventory, live.data, applications.byName],
  );
  const filtered = useMemo(
    () => filterTree(tree, { search, wave, problemsOnly: problems !== "" }),
    [tree, search, wave, problems],
  );
  useLayoutEffect(() => {
    if (selected !== WORST_PROBLEM) return;
    const worst = findWorstProblem(tree);
    // The URL asks for the object with the worst problem. If no object has a problem, open the Release's overview tab
    // instead, where the Release's conditions explain what is wrong.
    navigate(worst ? selectionHref(worst.key) : withQuery({ tab: "", object: "" }), { replace: true });
  }, [selected]);
  if (tree.nodes.size === 0) {
    return (
      <Empty title="No objects">
        The Release does not manage any objects at the moment. Its <a href={withQuery({ tab: "" })}>overview</a>{" "}
        shows whether it waits for something.
      </Empty>
    );
  }
  const context = {
    release,
    stale: readInventoryStaleness(readReleaseState(release, stale)),
    releaseStale: stale,
    live,
  };
  const isOpen = selected !== "" && selected !== WORST_PROBLEM;
  const isTable = layout === "table";
  const View = isTable ? ObjectTree : ObjectGraph;
  const isLoading = !isHubOnly(release) && !live.data && !live.error;
  return (
    <>
      <div class={isOpen ? "toolbar tree-filters open" : "toolbar tree-filters"}>
        <div class="segments" role="group" aria-label="View">
          <button type="button" aria-pressed={!isTable} onClick={() => setLayout("")}>Graph</button>
          <button type="button" aria-pressed={isTable} onClick={() => setLayout("table")}>Table</button>
        </div>
        <SearchBox label="Search objects" />
        <label class="check">
          <input type="checkbox" checked={!!problems} onChange={() => setProblems(problems ? "" : "true")} />
          Problems only
        </label>
        <span class="muted" role="status">
          {filtered.matches.size.toLocaleString("en")} of {formatCount(tree.nodes.size, "object")}
          {isLoading && ", loading Pods…"}
        </span>
        {(wave || (release.status?.waves?.length ?? 0) > 1) && (
          <Waves release={release} isStale={stale.Healthy !== undefined} selected={wave} />
        )}
      </div>
      <LiveNotices live={live} subject="Pods and other live objects" unreadable={live.data?.unreadable} />
      <div class={isOpen ? "explorer open" : "explorer"}>
        {filtered.roots.length === 0
          ? (
            <Empty icon="search" title="No objects match">
              <a href={withQuery({ q: "", wave: "", problems: "" })}>Clear the filters</a>
            </Empty>
          )
          : <View tree={filtered} expanded={expanded} selected={selected} context={context} onExpand={setExpanded} />}
        {isOpen && <ObjectPanel key={selected} id={selected} node={tree.nodes.get(selected)} context={context} />}
      </div>
    </>
  );
}
