/** Shows the selected object: its logs, difference, events and manifests. @module */
import type { ComponentChildren, JSX } from "preact";
import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { isHubOnly } from "../../../../../shared/api/browser/mod.ts";
import type { LiveObject } from "../../../../../shared/api/live/mod.ts";
import { Empty, Icon, Loading } from "../../components/mod.ts";
import { RELEASES } from "../../api/resources.ts";
import { navigate, objectHref, useQuery, withQuery } from "../../router.ts";
import { ActionBar } from "../actions/action_bar.tsx";
import { objectActions } from "../actions/release_actions.tsx";
import { Banner } from "../common/layout.tsx";
import { EntryBadges } from "./entry_state.tsx";
import { useLive } from "./live_api.ts";
import { FieldChanges, ObjectDifference, recordedDifference } from "./live_difference.tsx";
import { LiveNotices } from "./live_notices.tsx";
import { describeNode, NodeHealth, type TreeContext } from "./node_state.tsx";
import { ObjectEvents } from "./object_events.tsx";
import { ObjectSummary } from "./object_summary.tsx";
import { PodLogs } from "./pod_logs.tsx";
import { canOwnPods, isRelease, listPodNodes, parseId, selectionHref, type TreeNode } from "./tree_model.ts";
import { hasDrifted, isHookFailing, rankProblem } from "../../../../../shared/api/state/mod.ts";
import type { JsonObject } from "../../../../../shared/base/json/mod.ts";
import { toYaml } from "../../../../../shared/base/yaml/mod.ts";

interface PanelProps {
  id: string;
  /** Unset while the live objects load, and after the object was deleted. */
  node: TreeNode | undefined;
  context: TreeContext;
}

const VIEWS = ["Summary", "Logs", "Difference", "Events", "Live", "Desired"] as const;
type View = typeof VIEWS[number];

const isFailing = ({ entry, hook, live, application, severity }: TreeNode): boolean =>
  application ? severity > 2 : entry ? rankProblem(entry) > 2 : hook ? isHookFailing(hook) : live?.cause !== undefined;

const LINES_PER_PAGE = 2_000;
const KEY = /^([ -]*)([\w./-]+:)( .*|)$/s;

/** Selects the view that explains the object's problem. */
function selectDefaultView(node: TreeNode | undefined, hasLogs: boolean): View {
  const { entry } = node ?? {};
  if (entry && hasDrifted(entry) && rankProblem(entry) < 4) return "Difference";
  if (entry?.state === "Healthy" && node!.severity === 0 && node!.key.kind !== "Pod") return "Summary";
  return hasLogs ? "Logs" : "Summary";
}

export function ObjectPanel({ id, node, context }: PanelProps): JSX.Element {
  const { release, stale, live } = context;
  const key = parseId(id);
  const ref = useRef<HTMLElement>(null);
  const [query] = useQuery("view");
  const [isMaximized, setMaximized] = useState(false);
  const isChild = release.spec.hub !== undefined && isRelease(key);
  const hasLogs = !isChild && canOwnPods(key, (node?.entry ?? node?.hook)?.cause) ||
    (node ? listPodNodes(node).length > 0 : false);
  const isLoaded = isHubOnly(release) || live.data !== undefined;
  // The view does not change under the reader when the object's state does.
  const [defaultView] = useState(() => selectDefaultView(node, hasLogs));
  const view = VIEWS.find((name) => name.toLowerCase() === query) ?? defaultView;
  const isRendered = node !== undefined && !node.parent;
  const offered: Partial<Record<View, boolean>> = { Logs: hasLogs, Difference: !!node?.entry, Desired: isRendered };
  // Of the objects that an operator creates, only workloads can be read.
  if (node?.parent && key.group.includes(".")) Object.assign(offered, { Events: false, Live: false });
  const needsObject = view !== "Logs" && view !== "Summary";
  const object = useLive<LiveObject>(needsObject ? { release, subresource: "objects", query: { ...key } } : undefined);
  // Only in a narrow window, where the panel replaces the tree.
  useLayoutEffect(() => {
    if (ref.current!.previousElementSibling?.checkVisibility()) return;
    ref.current!.focus({ preventScroll: true });
    ref.current!.scrollIntoView({ block: "end" });
  }, []);
  useLayoutEffect(() => {
    const { classList } = ref.current!.closest("main")!;
    classList.toggle("has-maximized", isMaximized);
    return () => classList.remove("has-maximized");
  }, [isMaximized]);

  function close(): void {
    const tree = ref.current!.previousElementSibling as HTMLElement;
    navigate(selectionHref(undefined));
    requestAnimationFrame(() => tree.focus());
  }

  function renderObject(data: LiveObject): ComponentChildren {
    if (view === "Events") return <ObjectEvents object={data} />;
    if (view === "Difference") {
      return <ObjectDifference object={data} entry={node?.entry} isStale={object.isStale === true} />;
    }
    const manifest = view === "Live" ? data.live : data.desired;
    if (manifest) return <Manifest key={view} label={`${view} manifest`} manifest={manifest} />;
    if (view === "Desired") {
      return <Empty title="No desired manifest">The current version does not contain this object.</Empty>;
    }
    return (
      <Empty title="No live object">It does not exist, cannot be read, or does not belong to this application.</Empty>
    );
  }

  const actions = node?.entry ? objectActions(release, node.entry) : [];
  const recorded = view === "Difference" && node?.entry && recordedDifference(node.entry);
  return (
    <section
      class={isMaximized ? "card panel maximized" : "card panel"}
      ref={ref}
      aria-label="Object details"
      tabIndex={-1}
      onKeyDown={({ key, target }) =>
        key === "Escape" && !(target as Element).matches("input[type=search], select, dialog, dialog *") && close()}
    >
      <div class="panel-head">
        <h2>
          <span class="kind">{key.kind}</span> {key.name}
        </h2>
        {node?.entry && !node.application
          ? <EntryBadges entry={node.entry} stale={stale} />
          : node && <NodeHealth node={node} context={context} />}
        {isChild && (
          <a class="button compact" href={`${objectHref(RELEASES, key.namespace, key.name)}?tab=objects`}>
            Open Release
          </a>
        )}
        {actions.length > 0 && (
          <div>
            <ActionBar key={id} actions={actions} />
          </div>
        )}
        <button
          type="button"
          class="maximize"
          aria-label="Maximize the details"
          aria-pressed={isMaximized}
          onClick={() => setMaximized(!isMaximized)}
        >
          <Icon name={isMaximized ? "restore" : "maximize"} />
        </button>
        <button type="button" class="close" aria-label="Close the details" onClick={close}>
          <Icon name="bad" />
        </button>
      </div>
      {node && isFailing(node) && <p class="panel-cause message">{describeNode(node, release)}</p>}
      <nav class="page-tabs" aria-label="Object">
        {VIEWS.filter((name) => name === view || offered[name] !== false).map((name) => (
          <a
            key={name}
            href={withQuery({ view: name.toLowerCase() })}
            aria-current={name === view ? "page" : undefined}
          >
            {name}
          </a>
        ))}
      </nav>
      <div class="panel-body" role="group" aria-label={view} tabIndex={view === "Logs" ? undefined : 0}>
        {!node && isLoaded && <Banner tone="unknown">This object is not among the Release's current objects.</Banner>}
        {view === "Summary" &&
          (node ? <ObjectSummary node={node} context={context} /> : !isLoaded && !live.error && <Loading />)}
        {view === "Logs" && <PodLogs node={node} context={context} />}
        {needsObject && (
          <>
            <LiveNotices live={object} subject="The object's details" unreadable={object.data?.unreadable} />
            {object.data?.valuesHidden && view !== "Events" && (
              <p class="muted small">Text that may come from a Secret or an encrypted file is shown as ***.</p>
            )}
            {object.data
              ? renderObject(object.data)
              : !object.error
              ? <Loading />
              : recorded && <FieldChanges difference={recorded} />}
          </>
        )}
      </div>
    </section>
  );
}

/** Shows an object as YAML. */
export function Manifest({ label, manifest }: { label: string; manifest: JsonObject }): JSX.Element {
  const [limit, setLimit] = useState(LINES_PER_PAGE);
  const lines = useMemo(() => toYaml(manifest).split("\n").slice(0, -1), [manifest]);
  return (
    <>
      <pre class="manifest" role="group" aria-label={label}>
        {lines.slice(0, limit).map((line, index) => {
          const [, indent, key, rest = line] = KEY.exec(line) ?? [];
          return <span key={index}>{indent}{key && <span class="key">{key}</span>}{`${rest}\n`}</span>;
        })}
      </pre>
      {limit < lines.length && (
        <button type="button" onClick={() => setLimit(limit * 4)}>Show more lines ({lines.length - limit} left)</button>
      )}
    </>
  );
}
