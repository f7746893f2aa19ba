/** Deliberate bugs in plans and in the environments of pull requests. @module */
import { formatPassword } from "./model/expected.ts";
import { dropWrites, type InjectedBug, misread, misreport, withRequest } from "./tampers.ts";

export const CHANGE_BUGS: Record<string, InjectedBug> = {
  "plan-applies": {
    description: "a plan applies its objects instead of sending dry runs",
    tamper: (inner) =>
      withRequest(inner, (request) => inner.request({ ...request, path: request.path.replace("dryRun=All", "") })),
    script: "app a; sleep 8; plan a:own unmerged",
    rule: /^plan\/write$/,
  },
  "unplanned-deletion": {
    description: "a plan says that a pruned object is kept",
    tamper: misreport("diff", '"type":"Delete"', '"type":"Keep"'),
    script: "app a; sleep 8; plan a:extra",
    rule: /^plan\/consequences$/,
  },
  "unplanned-hook": {
    description: "a plan omits a hook that runs after a pause",
    tamper: misreport("diff", '"type":"Hook"', '"type":"Note"'),
    script: "app a hook; sleep 8; pause a; plan a:lib; unpause a; sleep 8",
    rule: /^plan\/consequences$/,
  },
  "unplanned-render": {
    description: "a plan names another Render than the merge produces",
    tamper: misreport("diff", '"renderRef":"', "$&0"),
    script: "app a set; sleep 30; plan a:own",
    rule: /^plan\/render$/,
  },
  "unplanned-input": {
    description: "a plan omits a Release whose input outside its path changes",
    tamper: misreport("diff", '"name":"b"', '"name":"other"'),
    script: "app a; app b jsonnet; sleep 8; plan a:own b:lib",
    rule: /^plan\/diff$/,
  },
  "unplanned-parent": {
    description: "a plan omits the parent of an edited child",
    tamper: misreport("diff", '"name":"root"', '"name":"other"'),
    script: "app a child; sleep 18; plan a:option",
    rule: /^plan\/unlisted$/,
  },
  "unplanned-hold": {
    description: "a plan does not say that a Release is paused",
    tamper: misreport("diff", '"holds":', '"other":'),
    script: "app a; sleep 8; pause a; plan a:own",
    rule: /^plan\/hold$/,
  },
  "unplanned-unblock": {
    description: "a plan does not say that its change lets a waiting revision through",
    tamper: misreport("diff", '"type":"Unblock"', '"type":"Note"'),
    script: "app a set child; sleep 18; lift a",
    rule: /^plan\/unblock$/,
  },
  "passing-plan": {
    description: "the plan of a broken commit exits with 1",
    tamper: misreport("diff", '"result":"Failing"', '"result":"Changed"'),
    script: "app a; sleep 8; plan a:syntax unmerged",
    rule: /^plan\/exit$/,
  },
  "ignored-quota": {
    description: "a plan overlooks a quota that two Releases exceed together",
    tamper: (inner) =>
      withRequest(
        inner,
        (request) =>
          inner.request({ ...request, path: request.path.replace("shop/resourcequotas", "default/resourcequotas") }),
      ),
    script: "app a; app b; sleep 8; planload 4 2; planload 3 2",
    rule: /^plan\/quota$/,
  },
  "vague-plan": {
    description: "a plan is incomplete without a reason",
    tamper: misread('"ref":"plan-', '"ref":"missing-'),
    script: "app a; sleep 8; plan a:own",
    rule: /^plan\/incomplete$/,
  },
  "secret-in-plan": {
    description: "a plan shows a Secret input in base64",
    tamper: misreport("diff", '"text":"', `$&${btoa(formatPassword("v0"))}`),
    script: "app a secret; sleep 8; plan a:own",
    rule: /^secret\/plan$/,
  },
  "missing-pull-request": {
    description: "a pull request that the Git host does not find counts as closed",
    tamper: misread('"items":[]', '$&,"removed":[{"number":1,"reason":"Closed"}]'),
    script: "app a previews; open 1; sleep 8; host missing 5; sleep 8",
    rule: /^environment\/deletion$/,
  },
  "ignored-label": {
    description: "a pull request without the label gets an environment",
    tamper: misread('["other"]', '["other","preview"]'),
    script: "app a previews; open 1 unlabeled; sleep 8",
    rule: /^environment\/unselected$/,
  },
  "false-preview-status": {
    description: "a head commit gets a successful status without being deployed",
    tamper: dropWrites(({ path, body }) => path.includes("-config?") && String(body).includes('"own":"v2"')),
    script: "app a previews; open 1; sleep 8; push 1; sleep 18",
    rule: /^environment\/status$/,
  },
  "leaked-namespace": {
    description: "the namespace of a closed pull request stays",
    tamper: misread('"createNamespace":{"deletionPolicy":"Delete"', '"createNamespace":{"deletionPolicy":"Orphan"'),
    script: "app a previews; open 1; sleep 8; closepull 1",
    rule: /^environment\/progress$/,
  },
};
