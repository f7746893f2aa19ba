import assert from "node:assert/strict";
import { type ClaimCause, findClaims, type NeighborContent } from "./claims.ts";

const MAP = { group: "", kind: "ConfigMap", namespace: "cart", name: "settings" };
const SECRET = { ...MAP, kind: "Secret" };
const DATABASE = { ...MAP, group: "postgresql.cnpg.io", kind: "Cluster" };
const INGRESS = { ...MAP, group: "networking.k8s.io", kind: "Ingress" };
const ROLE = { group: "rbac.authorization.k8s.io", kind: "ClusterRole", namespace: "", name: "cart:reader" };
const NAMESPACE = { group: "", kind: "Namespace", namespace: "", name: "cart" };

const plain = (text: string, fields = {}): NeighborContent => ({
  type: "Unrendered",
  text,
  hasTemplates: false,
  namespaces: new Set(["pay", ""]),
  ...fields,
});
const chart = (text: string, fields = {}) => plain(text, { hasTemplates: true, ...fields });
const rendered = (has: boolean, isActive = false): NeighborContent => ({ type: "Rendered", has: () => has, isActive });
const QUEUED = { type: "Queued" } as const;
const IN_CART = { namespaces: new Set(["cart"]) };

const CASES: Record<string, [NeighborContent[], typeof MAP, string, ClaimCause?]> = {
  "no neighbor": [[], MAP, "Unclaimed"],
  "a Render with the object": [[rendered(true)], MAP, "Claimed"],
  "a Render without it": [[rendered(false)], SECRET, "Unclaimed"],
  "an active Render and a waiting one": [[rendered(true), rendered(true, true), QUEUED], MAP, "Claimed now"],
  "a Render and a sign": [[chart("cart"), rendered(true)], MAP, "Claimed"],
  "a queued neighbor": [[QUEUED, rendered(false)], MAP, "Pending"],
  "a queued neighbor and a sign": [[QUEUED, chart("cart")], MAP, "NamesNamespace"],
  "files with the name, in the same namespace": [[plain("name: settings", IN_CART)], MAP, "NamesObject"],
  "files with the name and the namespace": [[plain("{name: settings, namespace: cart}")], MAP, "NamesObject"],
  "files with the name, in another namespace": [[chart("name: settings")], MAP, "Unclaimed"],
  "files with a longer name": [[plain("name: settings-2", IN_CART)], MAP, "Unclaimed"],
  "plain files that changed together": [[plain("", { isChangedTogether: true })], MAP, "ChangedTogether"],
  "other plain files in the same namespace": [[plain("", IN_CART)], SECRET, "Unclaimed"],
  "templates in the same namespace": [[chart("", IN_CART)], MAP, "UsesNamespace"],
  "templates with a longer namespace": [[chart("namespace: cart-2")], MAP, "Unclaimed"],
  "templates that changed together": [[chart("", { isChangedTogether: true })], MAP, "ChangedTogether"],
  "templates without a history": [[chart("", { isChangedTogether: "Unknown" })], MAP, "NoHistory"],
  "templates that are about to render": [[chart("", { isAboutToRender: true })], MAP, "AboutToRender"],
  "templates and an Ingress": [[chart("")], INGRESS, "Unclaimed"],
  "templates and a Secret": [[chart("")], SECRET, "MayBeData"],
  "templates and a custom resource": [[chart("")], DATABASE, "MayBeData"],
  "templates and the Secret of an uninstall": [[chart("")], SECRET, "Unclaimed", "uninstall"],
  "templates and a cluster-scoped object": [[chart("")], ROLE, "Unclaimed"],
  "files that name a cluster-scoped object": [[plain("name: cart:reader")], ROLE, "NamesObject"],
  "templates that deploy to a removed Namespace": [[chart("", IN_CART)], NAMESPACE, "UsesNamespace"],
  "files that cannot be searched": [[plain("", { text: undefined })], MAP, "Unsearchable"],
  "the same application": [[plain("", { isSameApplication: true })], MAP, "SameApplication", "uninstall"],
};

for (const [title, [contents, key, expected, cause = "prune"]] of Object.entries(CASES)) {
  Deno.test(`findClaims(): ${title}: ${expected}`, () => {
    const neighbors = contents.map((content) => ({ content }));
    for (const order of [neighbors, neighbors.toReversed()]) {
      const claim = findClaims(order, [key], cause).get(key)!;
      assert.equal(
        "sign" in claim ? claim.sign : "isActive" in claim && claim.isActive ? "Claimed now" : claim.state,
        expected,
      );
    }
    const foreign = neighbors.map((one) => ({ ...one, sharedIds: new Set<string>() }));
    assert.equal(findClaims(foreign, [key], cause).get(key)!.state, "Unclaimed");
  });
}
