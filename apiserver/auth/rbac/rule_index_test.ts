import assert from "node:assert/strict";
import type { RequestAttributes } from "../../generic/mod.ts";
import { createRbacAuthorizer } from "./authorizer.ts";
import { RBAC_PREFIX, RbacCache } from "./cache.ts";
import { type PolicyRule, ruleAllows } from "./model.ts";

/** Returns a seeded generator of pseudorandom integers from 0 to `n` - 1. */
function random(seed: number) {
  let state = seed;
  return (n: number) => {
    state = (state * 1_103_515_245 + 12_345) % 2 ** 31;
    return Math.floor(state / 65_536) % n;
  };
}

const VERBS = ["get", "list", "*", "create"];
const GROUPS = ["", "apps", "*"];
const NAMES = ["", "a", "b"];
const RESOURCES = ["pods", "pods/status", "*/status", "*", "secrets", "*/*"];
const URLS = ["/a", "/a*", "*", "/a/**", "/b"];
const USERS = ["ann", "bob"];
const NAMESPACES = ["", "x", "y"];

Deno.test("RuleIndex: agrees with a linear scan of all rules after random changes", async () => {
  const next = random(7);
  const cache = new RbacCache();
  const authorizer = createRbacAuthorizer(cache);
  const sample = (values: string[]) => Array.from({ length: 1 + next(2) }, () => values[next(values.length)]);
  const rule = () =>
    next(4) === 0 ? { verbs: sample(VERBS), nonResourceURLs: sample(URLS) } : {
      verbs: sample(VERBS),
      apiGroups: sample(GROUPS),
      resources: sample(RESOURCES),
      resourceNames: next(2) ? sample(NAMES) : [],
    };
  const step = () => {
    const namespace = NAMESPACES[next(3)]!;
    const name = `n${next(4)}`;
    const isRole = next(2) === 0;
    const plural = `${namespace ? "" : "cluster"}role${isRole ? "" : "binding"}s`;
    const key = `${RBAC_PREFIX}${plural}/${namespace ? `${namespace}/` : ""}${name}`;
    if (next(5) === 0) return cache.remove(key);
    const metadata = { name, namespace };
    const subject = () => next(2) ? { kind: "User", name: USERS[next(2)] } : { kind: "Group", name: `g${next(2)}` };
    const roleRef = { kind: namespace && next(2) ? "Role" : next(9) ? "ClusterRole" : "Odd", name: `n${next(4)}` };
    cache.set(
      key,
      JSON.stringify(
        isRole ? { metadata, rules: [rule(), rule()] } : { metadata, roleRef, subjects: [subject(), subject()] },
      ),
    );
  };
  let allowed = 0;
  for (let i = 0; i < 20_000; i++) {
    step();
    const user = { name: USERS[next(2)]!, groups: [`g${next(2)}`] };
    const isResourceRequest = next(4) > 0;
    const full = RESOURCES[next(6)]!.split("/");
    const request: RequestAttributes = {
      verb: VERBS[next(4)]!,
      isResourceRequest,
      path: isResourceRequest ? "" : URLS[next(5)]!,
      group: GROUPS[next(3)]!,
      version: "v1",
      resource: full[0]!,
      subresource: full[1] ?? "",
      namespace: isResourceRequest ? NAMESPACES[next(3)]! : "",
      name: NAMES[next(3)]!,
    };
    const found = [...cache.listGrants(user, request.namespace)].find((g) =>
      g.rules.some((r) => ruleAllows(r, request))
    );
    const expected = found ? `RBAC: allowed by ${found.source()}` : false;
    if (found) allowed++;
    const decision = await authorizer.authorize(user, request);
    assert.equal(decision.allowed && decision.reason, expected, `step ${i}: ${JSON.stringify(request)}`);
  }
  assert.ok(allowed > 2_000 && allowed < 18_000, String(allowed));
});

Deno.test("RuleIndex: applies a rule that has too many combinations to index", async () => {
  const cache = new RbacCache();
  const many = (p: string) => Array.from({ length: 40 }, (_, i) => `${p}${i}`);
  const rule: Partial<PolicyRule> = { verbs: many("v"), apiGroups: many("g"), resources: many("r") };
  cache.set(`${RBAC_PREFIX}clusterroles/c`, JSON.stringify({ metadata: { name: "c" }, rules: [rule] }));
  const subjects = [{ kind: "User", name: "ann" }];
  const roleRef = { kind: "ClusterRole", name: "c" };
  cache.set(`${RBAC_PREFIX}clusterrolebindings/b`, JSON.stringify({ metadata: { name: "b" }, roleRef, subjects }));
  const isAllowed = async (resource: string) => {
    const blank = { isResourceRequest: true, path: "", version: "", subresource: "", namespace: "", name: "" };
    const request = { ...blank, verb: "v39", group: "g0", resource };
    return (await createRbacAuthorizer(cache).authorize({ name: "ann", groups: [] }, request)).allowed;
  };
  assert.deepEqual([await isAllowed("r39"), await isAllowed("r40")], [true, false]);
});
