/** The Objects tab: the tree with its filters, next to the details of the selected object. @module */
import type { JSX } from "preact";
import { useLayoutEffect, useMemo, useState } from "preact/hooks";
import { isHubOnly } from "../../../../../shared/api/browser/mod.ts";
import type { LiveTree } from "../../../../../shared/api/live/mod.ts";
import type { Release } from "../../../../../shared/api/mod.ts";
import type { StaleCauses } from "../../api/hooks.ts";
import { Empty } from "../../components/states.tsx";
import { navigate, useQuery, withQuery } from "../../router.ts";
import { formatCount } from "../common/format.ts";
import { SearchBox } from "../common/layout.tsx";
import { WORST_PROBLEM } from "./cause_link.ts";
import { Waves } from "./entry_state.tsx";
import { useLive } from "./live_api.ts";
import { LiveNotices } from "./live_notices.tsx";
import { ObjectPanel } from "./object_panel.tsx";
import { ObjectTree } from "./object_tree.tsx";
import { buildTree, findWorstProblem, type Inventory, listRows, selectionHref } from "./tree_model.ts";
import { readInventoryStaleness, readReleaseState } from "../../../../../shared/api/state/mod.ts";

export function Objects(
  { release, inventory, stale }: { release: Release; inventory: Inventory; stale: StaleCauses },
): JSX.Element {
  const [search] = useQuery("q");
  const [wave] = useQuery("wave");
  const [problems, setProblems] = useQuery("problems");
  const [selected] = useQuery("object");
  const [expanded, setExpanded] = useState<ReadonlyMap<string, boolean>>(new Map());
  const live = useLive<LiveTree>(isHubOnly(release) ? undefined : { release, subresource: "objects" });
  const tree = useMemo(() => buildTree(inventory, live.data?.objects), [inventory, live.data]);
  const { rows, matches } = useMemo(
    () => listRows(tree, { search, wave, problemsOnly: problems !== "", expanded }),
    [tree, search, wave, problems, expanded],
  );
  useLayoutEffect(() => {
    if (selected !== WORST_PROBLEM) return;
    const worst = findWorstProblem(tree);
    // If no object has a problem, the conditions on the overview have the cause.
    navigate(worst ? selectionHref(worst.key) : withQuery({ tab: "", object: "" }), { replace: true });
  }, [selected]);
  if (tree.nodes.size === 0) {
    return <Empty title="No objects">The Release does not manage any objects at the moment.</Empty>;
  }
  const context = {
    release,
    stale: readInventoryStaleness(readReleaseState(release, stale)),
    releaseStale: stale,
    live,
  };
  const isOpen = selected !== "" && selected !== WORST_PROBLEM;
  const isLoading = !isHubOnly(release) && !live.data && !live.error;
  return (
    <>
      <div class={isOpen ? "toolbar tree-filters open" : "toolbar tree-filters"}>
        <SearchBox label="Search objects" />
        <label class="check">
          <input type="checkbox" checked={!!problems} onChange={() => setProblems(problems ? "" : "true")} />
          Problems only
        </label>
        <span class="muted" role="status">
          {matches.toLocaleString("en")} of {formatCount(tree.nodes.size, "object")}
          {isLoading && ", loading Pods…"}
        </span>
        {(wave || (release.status?.waves?.length ?? 0) > 1) && (
          <Waves release={release} isStale={stale.Healthy !== undefined} selected={wave} />
        )}
      </div>
      <LiveNotices live={live} subject="Pods and other live objects" unreadable={live.data?.unreadable} />
      <div class={isOpen ? "explorer open" : "explorer"}>
        {rows.length === 0
          ? (
            <Empty icon="search" title="No objects match">
              <a href={withQuery({ q: "", wave: "", problems: "" })}>Clear the filters</a>
            </Empty>
          )
          : (
            <ObjectTree
              rows={rows}
              selected={selected}
              context={context}
              onExpand={(id, isExpanded) => setExpanded(new Map(expanded).set(id, isExpanded))}
            />
          )}
        {isOpen && <ObjectPanel key={selected} id={selected} node={tree.nodes.get(selected)} context={context} />}
      </div>
    </>
  );
}
