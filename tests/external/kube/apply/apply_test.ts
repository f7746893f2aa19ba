/** Reruns the apply tests on a real control plane, with its defaulting, validation and concurrent writes. @module */
import { runTestsOn } from "../../../support/cluster/apply.ts";
import { kubeconfigFileTransport } from "../../../../shared/kube/client/mod.ts";
import { type RealCluster, realCluster } from "../suite.ts";
import { testFieldOwners } from "./field_owners.ts";
import { testRealKinds } from "./kinds.ts";
import { testReleases } from "./releases.ts";

let real: RealCluster;
Deno.test.beforeAll(async () => void (real = await realCluster({ changes: "extensions" })));
Deno.test.afterAll(async () => await real[Symbol.asyncDispose]());
runTestsOn(() =>
  Promise.resolve({
    isShared: true,
    connect: () => kubeconfigFileTransport(real.kubeconfig),
    close: () => Promise.resolve(),
  })
);

await import("../../../../shared/cluster/apply/ignore_test.ts");
await import("../../../../shared/cluster/apply/adopt_test.ts");
await import("../../../../shared/cluster/apply/write/recreate_test.ts");
await import("../../../../shared/cluster/apply/write/irreversible_test.ts");
await import("../../../../shared/cluster/apply/apply_test.ts");
await import("../../../../shared/cluster/apply/common/annotations_test.ts");
await import("../../../../shared/cluster/apply/common/nulls_test.ts");
await import("../../../../shared/cluster/apply/field_owners_test.ts");
await import("../../../../shared/cluster/apply/namespace_test.ts");
await import("../../../../shared/cluster/apply/cached_test.ts");
testFieldOwners(() => real.kubeconfig);
testRealKinds(() => real.kubeconfig);
testReleases(() => real);
