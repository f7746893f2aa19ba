/** Deliberate bugs that the whole-system test must detect, at least one for each check. @module */
import { type ReleaseStatus, SYNC_APPROVES } from "../../../shared/api/mod.ts";
import { type Transport, TransportError } from "../../../shared/kube/client/mod.ts";
import { parseApiPath } from "../../../shared/kube/client/paths.ts";
import { CHANGE_BUGS } from "./injected_change_bugs.ts";
import { dropWrites, editReads, type InjectedBug, misread, misreport, withRequest } from "./tampers.ts";

function widenApproval(_key: string, value: ReleaseStatus | null): unknown {
  if (!value?.approval?.renderRef || !value.next) return value;
  return { ...value, approval: { ...value.approval, renderRef: value.next.renderRef } };
}

/** A proxy's 404 counts as a missing object, or as a collection without objects. */
function trustProxy(inner: Transport): Transport {
  return withRequest(inner, async (request) => {
    const response = await inner.request(request);
    const { plural, name } = parseApiPath(request.path) ?? {};
    const isFromProxy = response.status === 404 && !response.headers["content-type"]?.includes("json");
    if (!isFromProxy || !plural || request.path.includes("watch=")) return response;
    const body = name
      ? { kind: "Status", status: "Failure", code: 404, reason: "NotFound", message: "not found", details: { name } }
      : { kind: "List", metadata: { resourceVersion: "1" }, items: [] };
    const text = async (): Promise<string> => JSON.stringify({ apiVersion: "v1", ...body });
    return { ...response, status: name ? 404 : 200, headers: { "content-type": "application/json" }, text };
  });
}

export const INJECTED_BUGS: Record<string, InjectedBug> = {
  ...CHANGE_BUGS,
  "lost-update": {
    description: "an update of a ConfigMap is reported as applied, but never stored",
    tamper: dropWrites(({ path, body }) => path.includes("-config?") && !String(body).includes('"own":"v0"')),
    script: "app a; sleep 18; commit a:own; sleep 18",
    rule: /^claim\/\w+\/applied$/,
  },
  "ignored-pause": {
    description: "the controller ignores a pause",
    tamper: misread('"suspend":true', '"suspend":false'),
    script: "app a; sleep 18; pause a; commit a:own; sleep 3",
    rule: /^hold\/paused$/,
  },
  "ignored-orphan": {
    description: "an uninstall ignores the deletion policy",
    tamper: misread('"deletionPolicy":"Orphan"', '"deletionPolicy":"Delete"'),
    script: "app a orphan; sleep 18; delete a; sleep 3",
    rule: /^hold\/deletion$/,
  },
  "empty-restart": {
    description: "a restart replaces no pods",
    tamper: dropWrites(({ body }) => String(body).includes("convoy.kumodo.io/restart")),
    script: "app a; sleep 18; restart a; sleep 40",
    rule: /^command\/restart$/,
  },
  "secret-in-event": {
    description: "events quote the last Secret input that was read, in base64",
    tamper(inner, _process, side) {
      let password = "";
      return side !== "hub" ? inner : withRequest(inner, async (request) => {
        const isEvent = request.method === "POST" && request.path.includes("/events");
        const body = isEvent && String(request.body).replace(/"(message|note)":"/, `$&${password} `);
        const response = await inner.request(body ? { ...request, body } : request);
        if (!/\/secrets\/\w+-input/.test(request.path)) return response;
        const text = await response.text();
        password = JSON.parse(text).data.password;
        return { ...response, text: async () => text };
      });
    },
    script: "app a secret; sleep 18",
    rule: /^secret\/events$/,
  },
  "proxy-404": {
    description: "a proxy's own 404 counts as proof that an object is absent",
    tamper: trustProxy,
    script: "app a; sleep 18; network c1 flaky 20; delete a; sleep 18",
    rule: /^claim\/deletion\/uninstalled$/,
  },
  "early-sync": {
    description: "a sync request from before the switch to manual sync approves a Render",
    tamper: misread(SYNC_APPROVES, "example.com/unused"),
    script: "app a; sleep 18; kill manager 5; sync a; manual a; commit a:own; sleep 18",
    rule: /^hold\/manualSync$/,
  },
  "wide-approval": {
    description: "an approval that cannot be used yet also covers a later Render",
    tamper: editReads((json) => json.includes('"approval"') ? JSON.stringify(JSON.parse(json, widenApproval)) : json),
    script: "app a manual; sleep 3; pause a; sync a; commit a:own; unpause a; sleep 3",
    rule: /^hold\/manualSync$/,
  },
  "endless-mutation": {
    description: "a mutation does not expire",
    tamper: misread('"expiresAt":"2026', '"expiresAt":"2036'),
    script: "app a; sleep 18; mutate a image 10; sleep 18",
    rule: /^claim\//,
  },
  "hidden-unverified": {
    description: "Healthy does not count an unverified object",
    tamper: (inner) =>
      withRequest(
        inner,
        (request) =>
          inner.request(
            request.body ? { ...request, body: String(request.body).replaceAll("1 unverified", "") } : request,
          ),
      ),
    script: "app a unverified; sleep 30",
    rule: /^claim\/Healthy\/verified$/,
  },
  "wrong-preview": {
    description: "an apply differs from its preview",
    tamper: (inner, _process, side) =>
      side === "hub" ? inner : withRequest(inner, (request) =>
        inner.request(
          request.body ? { ...request, body: String(request.body).replace('"hotfix":', '"other":"v9",$&') } : request,
        )),
    script: "app a; sleep 18; preview a config",
    rule: /^command\/preview$/,
  },
  "short-soak": {
    description: "a soak period ends early",
    tamper: misread('"soak":"30s"', '"soak":"20s"'),
    script: "app a soak; sleep 45",
    rule: /^(hold\/promotion\/evidence|claim\/ReleaseSet\/passed)$/,
  },
  "unsettled-pods": {
    description: "a step passes before its Pods have stayed up",
    tamper: misread('"settlesAt":', '"other":'),
    script: "app a settling; sleep 18",
    rule: /^(hold\/promotion\/evidence|claim\/ReleaseSet\/passed)$/,
  },
  "ignored-withdrawal": {
    description: "a Release that had to wait starts a revision that was withdrawn meanwhile",
    tamper: misread('"hold":{"revisions":["', "$&0"),
    script: "app a set; promote a; block a-c2; commit a:own; sleep 18; rollbackset a 1; sleep 3; block a-c2; sleep 3",
    rule: /^hold\/setHold$/,
  },
  "ignored-approval": {
    description: "a step starts without its approval",
    tamper: misread('"approval":"Required"', '"approval":"None"'),
    script: "app a approval; sleep 18",
    rule: /^hold\/promotion\/approval$/,
  },
  "ignored-check": {
    description: "a failing check passes",
    tamper: misread('"body.passes"', '"has(body.passes)"'),
    script: "app a checked; sleep 55; commit a:errors; sleep 55",
    rule: /^(hold\/promotion\/evidence|claim\/ReleaseSet\/passed)$/,
  },
  "ignored-budget": {
    description: "a set updates more clusters than maxUnavailable allows",
    tamper: misread('"maxUnavailable":1', '"maxUnavailable":2'),
    script: "app a parallel serial; sleep 8",
    rule: /^hold\/maxUnavailable$/,
  },
  "ignored-delay": {
    description: "a check counts the samples of its delay",
    tamper: misread('"delay":"10s"', '"delay":"0s"'),
    script: "app a checked proxied delayed; sleep 18",
    rule: /^claim\/ReleaseSet\/checkFailed$/,
  },
  "ignored-gap": {
    description: "a check passes without data",
    tamper: misread('"pass":"value', '"onNoData":"Pass","pass":"value'),
    script: "app a checked prometheus; gap 90; sleep 45",
    rule: /^(hold\/promotion\/evidence|claim\/ReleaseSet\/passed)$/,
  },
  "ignored-freeze": {
    description: "the controllers ignore a freeze",
    tamper: misread('"freeze":', '"thaw":'),
    script: "app a; sleep 18; freeze c1; commit a:own; sleep 3",
    rule: /^hold\/frozen$/,
  },
  "starved-step": {
    description: "frequent commits starve the last step",
    tamper: misread('"onChange":"Queue"', '"onChange":"Restart"'),
    script: "app a soak queue; promote a; stream a",
    rule: /^progress\/queue$/,
  },
  "stale-images": {
    description: "the status keeps the image of the previous rollout",
    tamper: (inner, _process, side) =>
      withRequest(inner, (request) => {
        const isStatus = side === "hub" && request.body && request.path.includes("/status");
        return inner.request(
          isStatus ? { ...request, body: String(request.body).replaceAll("web:v2", "web:v0") } : request,
        );
      }),
    script: "app a; sleep 18; commit a:image; sleep 8",
    rule: /^claim\/images$/,
  },
  "wrong-live-value": {
    description: "the live diff shows a value that the cluster does not have",
    tamper: misreport("diff", '"drifted"', '"other"'),
    script: "app a; sleep 18; drift a",
    rule: /^live\/diff$/,
  },
  "foreign-log": {
    description: "a Release serves the log of another Release's Pod",
    tamper: (inner) =>
      withRequest(
        inner,
        (request) => inner.request({ ...request, path: request.path.replace(/\/a(\/log\?.*pod=b-)/, "/b$1") }),
      ),
    script: "app a; app b; sleep 18",
    rule: /^live\/foreign$/,
  },
  "stuck-connection": {
    description: "the manager's connection to a cluster does not recover from an outage",
    tamper(inner, process, side) {
      let isBroken = false;
      return process !== "manager" || side === "hub" ? inner : withRequest(inner, async (request) => {
        if (isBroken && request.method !== "GET") throw new TransportError("Cannot reach the server");
        return await inner.request(request).catch((error) => {
          isBroken ||= error instanceof TransportError;
          throw error;
        });
      });
    },
    script: "app a; sleep 18; network c1 down 5; commit a:own; sleep 8",
    rule: /^convergence$/,
  },
};
