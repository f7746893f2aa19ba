import assert from "node:assert/strict";
import { expectOk, withAccessServer } from "../../support/apiserver/kubectl.ts";

Deno.test("kubectl: new roles and bindings take effect immediately and are reported by auth can-i", () =>
  withAccessServer({}, async (kubectl) => {
    const ann = (args: string) => kubectl(args, undefined, "ann");
    assert.match(
      (await ann("get secrets")).err,
      new RegExp(
        'Error from server \\(Forbidden\\): secrets is forbidden: User "ann" cannot list resource "secrets" in API group "" ' +
          'in the namespace "default"',
      ),
    );
    assert.match(
      (await ann("get releases -A")).err,
      new RegExp(
        'releases\\.convoy\\.kumodo\\.io is forbidden: User "ann" cannot list resource "releases" in API group ' +
          '"convoy\\.kumodo\\.io" at the cluster scope',
      ),
    );
    expectOk(await kubectl("create role reader --verb=get,list --resource=secrets"));
    expectOk(await kubectl("create rolebinding ann-reads --role=reader --user=ann"));
    expectOk(await ann("get secrets"));
    assert.equal((await ann("auth can-i list secrets")).out, "yes\n");
    assert.equal((await ann("auth can-i list secrets -n convoy-system")).out, "no\n");
    assert.equal((await kubectl("auth can-i list secrets --as=ann")).out, "yes\n");
    assert.equal((await kubectl("auth can-i delete secrets --as=ann")).out, "no\n");
    expectOk(await kubectl("create clusterrole syncer --verb=create --resource=releases.convoy.kumodo.io/sync"));
    expectOk(await kubectl("create clusterrolebinding syncers --clusterrole=syncer --group=sync"));
    const can = "auth can-i create releases.convoy.kumodo.io";
    assert.equal((await kubectl(`${can} --subresource=sync --as=bob --as-group=sync`)).out, "yes\n");
    assert.equal((await kubectl(`${can} --subresource=lifecycle --as=bob --as-group=sync`)).out, "no\n");
    assert.equal(
      (await kubectl("auth can-i update releases.convoy.kumodo.io --subresource=pin --as=b --as-group=convoy:admin"))
        .out,
      "yes\n",
    );
    const list = expectOk(await ann("auth can-i --list"));
    assert.match(list, /secrets +\[\] +\[\] +\[get list\]/);
    assert.match(list, /selfsubjectaccessreviews\.authorization\.k8s\.io +\[\] +\[\] +\[create\]/);
    assert.match(list, /\[\/healthz\] +\[\] +\[get\]/);
    assert.match(expectOk(await ann("auth whoami")), /Username +ann\n/);
    expectOk(await kubectl("delete rolebinding ann-reads"));
    assert.equal((await ann("auth can-i list secrets")).out, "no\n");
    expectOk(await kubectl("create rolebinding ann-views --clusterrole=view --user=ann"));
    expectOk(await ann("get releases"));
    assert.match((await ann("get secrets")).err, /forbidden/);
  }));

Deno.test("kubectl: auth reconcile merges rules, and apply, get and describe work on RBAC kinds", () =>
  withAccessServer({}, async (kubectl) => {
    const role = (rules: unknown[]) => ({
      apiVersion: "rbac.authorization.k8s.io/v1",
      kind: "ClusterRole",
      metadata: { name: "demo" },
      rules,
    });
    const secrets = { apiGroups: [""], resources: ["secrets"], verbs: ["get"] };
    const maps = { apiGroups: [""], resources: ["configmaps"], verbs: ["get"] };
    assert.match(expectOk(await kubectl("auth reconcile -f -", role([secrets]))), /demo reconciled/);
    assert.match(expectOk(await kubectl("auth reconcile -f -", role([maps]))), /demo reconciled/);
    assert.equal(JSON.parse(expectOk(await kubectl("get clusterrole demo -o json"))).rules.length, 2);
    expectOk(await kubectl("apply -f -", role([maps])));
    expectOk(await kubectl("apply --server-side --force-conflicts -f -", role([secrets])));
    const table = expectOk(await kubectl("get clusterroles"));
    assert.match(table, /^NAME +CREATED AT/);
    for (
      const name of [
        "cluster-admin",
        "admin",
        "edit",
        "view",
        "system:discovery",
        "system:basic-user",
        "convoy:observer",
      ]
    ) {
      assert.match(table, new RegExp(`^${name} `, "m"));
    }
    assert.match(
      expectOk(await kubectl("get clusterrolebindings -o wide")),
      /^convoy:view +ClusterRole\/convoy:view .* convoy:view/m,
    );
    assert.match(
      expectOk(await kubectl("describe clusterrole view")),
      /releases\.convoy\.kumodo\.io +\[\] +\[\] +\[get list watch\]/,
    );
    assert.match(expectOk(await kubectl("get role,rolebinding -n convoy-system")), /convoy:controller-manager/);
  }));

Deno.test("kubectl: escalation is denied with kube-apiserver's message, and SubjectAccessReviews can be created", () =>
  withAccessServer({}, async (kubectl) => {
    expectOk(await kubectl("create clusterrole granter --verb=create,get --resource=roles,rolebindings"));
    expectOk(await kubectl("create clusterrolebinding ann-grants --clusterrole=granter --user=ann"));
    const denied = await kubectl("create role r --verb=get --resource=secrets", undefined, "ann");
    assert.equal(
      denied.err,
      'Error from server (Forbidden): roles.rbac.authorization.k8s.io "r" is forbidden: user "ann" ' +
        '(groups=["system:authenticated"]) is attempting to grant RBAC permissions not currently held:\n' +
        '{APIGroups:[""], Resources:["secrets"], Verbs:["get"]}\n',
    );
    const review = {
      apiVersion: "authorization.k8s.io/v1",
      kind: "SubjectAccessReview",
      spec: {
        user: "ann",
        resourceAttributes: { verb: "create", group: "rbac.authorization.k8s.io", resource: "roles" },
      },
    };
    const response = JSON.parse(expectOk(await kubectl("create --validate=false -o json -f -", review)));
    assert.deepEqual(response.status, {
      allowed: true,
      reason: 'RBAC: allowed by ClusterRoleBinding "ann-grants" of ClusterRole "granter" to User "ann"',
    });
    const local = { ...review, kind: "LocalSubjectAccessReview", metadata: { namespace: "default" } };
    assert.match(
      (await kubectl("create --validate=false -f -", local)).err,
      /spec\.resourceAttributes\.namespace: Invalid value: "": must match metadata\.namespace/,
    );
  }));
