/** Shows what the inventory and the tree know about an object. It needs no further permission. @module */
import type { JSX } from "preact";
import type { LiveContainer } from "../../../../../shared/api/live/mod.ts";
import { formatCount, formatObject } from "../common/format.ts";
import { Fields } from "../common/layout.tsx";
import { Time } from "../../components/time.tsx";
import { ChangedBy } from "./live_difference.tsx";
import { describeNode, type TreeContext } from "./node_state.tsx";
import { selectionHref, type TreeNode } from "./tree_model.ts";

export function describeContainer({ state, reason, restarts, exitCode }: LiveContainer): string {
  const exit = exitCode !== undefined && `${state === "Terminated" ? "" : "last "}exit code ${exitCode}`;
  return [reason ?? state, restarts > 0 && formatCount(restarts, "restart"), exit].filter(Boolean).join(", ");
}

export function ObjectSummary({ node, context }: { node: TreeNode; context: TreeContext }): JSX.Element {
  const { key, entry, hook, live, parent } = node;
  const lines = (list: string[] | undefined) => list && <code class="message">{list.join("\n")}</code>;
  return (
    <Fields
      values={{
        Namespace: key.namespace,
        "API version": entry && [entry.group, entry.version].filter(Boolean).join("/"),
        Owner: parent && <a href={selectionHref(parent.key)}>{formatObject(parent.key)}</a>,
        Wave: entry && (entry.wave ?? 0),
        "Hook phase": hook?.phase,
        Created: live?.createdAt && <Time at={live.createdAt} />,
        Message: !node.application && entry?.message || describeNode(node, context.release),
        Restarts: node.restarts,
        Images: lines(live?.images),
        Containers: live?.containers?.map((container) => (
          <div key={container.name}>
            <strong>{container.name}</strong>
            {container.init && " (init)"}: {describeContainer(container)}
          </div>
        )),
        "Changed fields": lines(entry?.drift?.fields),
        "Changed by": entry?.drift?.changedBy && <ChangedBy entry={entry} />,
        "Added manually": lines(entry?.drift?.added),
      }}
    />
  );
}
