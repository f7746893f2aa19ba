/** Runs on a real control plane, whose controllers create the claim and adopt the Pod. No driver resizes the volume. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { startControlPlane } from "../external/kube/control_plane.ts";
import { codeBlocks, readPage } from "../support/docs/markdown.ts";
import { kubectl } from "../external/kube/binaries.ts";
import { startGuide } from "./harness/guide.ts";

const PAGE = "docs/guides/enlarge-a-volume.md";
const STORAGE = `
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: disks, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}
provisioner: example.com/disks
allowVolumeExpansion: true
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: disk}
spec: {storageClassName: disks, accessModes: [ReadWriteOnce], capacity: {storage: 10Gi}, hostPath: {path: /disk}}`;

/** Returns the manifest on one side of the page's diff. */
function readManifest(omitted: "+" | "-"): string {
  const lines = codeBlocks(readPage(PAGE), "diff")[0]!.trimEnd().split("\n").filter((line) => line[0] !== omitted);
  return `apiVersion: apps/v1\n${lines.map((line) => line.slice(1)).join("\n")}
  selector: {matchLabels: {app: db}}
  template: {metadata: {labels: {app: db}}, spec: {containers: [{name: db, image: "img:1"}]}}\n`;
}

Deno.test("guide: enlarge a StatefulSet's volume", async () => {
  await using stack = new AsyncDisposableStack();
  const { kubeconfig } = stack.adopt(await startControlPlane(), (plane) => plane.stop());
  await using guide = await startGuide(PAGE, { clusters: [] });
  const { system } = guide;
  const prod = `${await kubectl()} --kubeconfig ${kubeconfig}`;
  guide.replace("kubectl --context prod", prod);
  await system.addCluster("prod", await Deno.readTextFile(kubeconfig));
  await system.repository.commit({ "db/db.yaml": readManifest("+") });
  await system.addRepository();
  const listUids = () => guide.sh(`${prod} get pod/db-0 pvc/data-db-0 -o jsonpath='{.items[*].metadata.uid}'`);
  let uids = "";
  guide.before("patch pvc", async () => {
    await guide.sh(`${prod} apply -f - <<'END'${STORAGE}\nEND`);
    await guide.sh("convoy create release db --source apps --path db --target-namespace default --wait");
    uids = await listUids();
  });
  guide.before("git commit", () => Deno.writeTextFile(join(guide.cwd, "db/db.yaml"), readManifest("-")));
  await guide.run();
  assert.equal(await listUids(), uids);
  const sizes = await guide.sh(
    `${prod} get statefulset/db pvc/data-db-0 -o jsonpath='{..spec.resources.requests.storage}'`,
  );
  assert.equal(sizes, "20Gi 20Gi");
});
