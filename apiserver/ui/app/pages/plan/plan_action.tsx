import type { Plan } from "../../../../../shared/api/mod.ts";
import { PLANS } from "../../api/resources.ts";
import { navigate, objectHref } from "../../router.ts";
import type { Action } from "../actions/action_bar.tsx";
import type { ObjectKey } from "../common/layout.tsx";

/** Creates a Plan for a ref of a GitRepository, and opens its page. */
export function planAction({ namespace, name }: ObjectKey): Action {
  return {
    id: "plan",
    label: "Plan",
    title: `Plan a change to ${name}`,
    access: { verb: "create", resource: PLANS, namespace },
    basis: name,
    preview: () => ({
      summary: "Shows what merging a pushed change would do to every cluster. A plan changes nothing.",
      inputs: (
        <div class="form-row">
          <label>
            Branch, tag, ref or full commit hash
            <input name="ref" required maxLength={255} autocomplete="off" autocapitalize="off" spellcheck={false} />
          </label>
        </div>
      ),
    }),
    body: ({ ref = "" }) => ({
      apiVersion: `${PLANS.group}/${PLANS.version}`,
      kind: PLANS.kind,
      metadata: { generateName: `${name.replaceAll(".", "-").slice(0, 50)}-` },
      spec: { source: { name }, ref: ref.trim() },
    }),
    onResponse: (created) => navigate(objectHref(PLANS, namespace, (created as Plan).metadata.name)),
  };
}
