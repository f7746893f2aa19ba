/** Runs the storage conformance suite against etcd 3.4 and 3.7. @module */
import { storageConformance } from "../../support/storage/conformance.ts";
import { EtcdStorage } from "../../../apiserver/storage/etcd/mod.ts";
import { type Etcd, ETCD_VERSIONS, startEtcd } from "../../support/storage/etcd.ts";

for (const version of ETCD_VERSIONS) {
  let etcd: Etcd | undefined;
  let n = 0;
  Deno.test(`etcd ${version}: starts`, { sanitizeOps: false, sanitizeResources: false }, async () => {
    etcd = await startEtcd({ version });
  });
  storageConformance(`etcd ${version}`, () => new EtcdStorage([etcd!.url], { prefix: `/t${n++}`, compactEveryMs: 0 }));
  Deno.test(`etcd ${version}: stops`, { sanitizeOps: false, sanitizeResources: false }, () => etcd!.stop());
}
