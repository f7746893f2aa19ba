/** Installs the etcd of docs/operations/high-availability.md. @module */
import { join } from "node:path";
import { withTempDir } from "../../../scripts/build/run.ts";
import { ROOT } from "../../../scripts/repository.ts";
import { parseDocuments } from "../../../shared/base/yaml/mod.ts";
import { run } from "../../support/node/run.ts";
import { hasDefaultStorage } from "./cluster_defaults.ts";
import { type Tools, TOOLS_IMAGE } from "./tools.ts";

export const ETCD_MEMBERS = ["etcd-0", "etcd-1", "etcd-2"];
const EXAMPLE = join(ROOT, "deploy/high-availability");

const read = (file: string) =>
  parseDocuments(Deno.readTextFileSync(join(EXAMPLE, file))).map(({ value }) => Object(value));

/** Returns the chart's values. The Services' addresses replace their names, because the cluster may have no DNS. */
export async function installEtcd(
  tools: Tools,
  clientNamespace: string,
  cleanup: AsyncDisposableStack,
): Promise<object> {
  const { cluster } = tools;
  const kubectl = (line: string, input?: object) =>
    cluster.kubectl(`-n convoy-etcd ${line}`, input && JSON.stringify(input));
  await kubectl("create namespace convoy-etcd");
  cleanup.defer(async () =>
    void await kubectl(
      `delete ns/convoy-etcd ${ETCD_MEMBERS.map((name) => `pv/${name}`).join(" ")} --ignore-not-found --wait=false`,
    )
  );
  await withTempDir(async (dir) => {
    await run(join(EXAMPLE, "certificates.sh"), [dir]);
    await kubectl(`create secret generic etcd-tls --from-file=${dir}/etcd`);
    await cluster.kubectl(`-n ${clientNamespace} create secret generic etcd-client --from-file=${dir}/client`);
  });
  const [members, ...items] = read("etcd.yaml");
  await kubectl("apply -f -", { apiVersion: "v1", kind: "List", items });
  for (const name of await hasDefaultStorage(cluster) ? [] : ETCD_MEMBERS) {
    await tools.shell(`rm -rf /etcd/${name}; mkdir /etcd/${name}`);
    await tools.provideVolume("convoy-etcd", `data-${name}`, name, `/var/lib/convoy-e2e-etcd/${name}`);
  }
  const addresses = (await kubectl(`get service ${ETCD_MEMBERS.join(" ")} -o jsonpath={..clusterIP}`)).split(" ");
  const { spec } = members.spec.template;
  spec.containers[0].image = TOOLS_IMAGE;
  spec.hostAliases = addresses.map((ip, i) => ({ ip, hostnames: [ETCD_MEMBERS[i]] }));
  await kubectl("apply -f -", members);
  await kubectl("rollout status statefulset/etcd --timeout=2m");
  const [values] = read("values.yaml");
  values.etcd.endpoints = values.etcd.endpoints.map((url: string, i: number) =>
    url.replace(`${ETCD_MEMBERS[i]}.convoy-etcd`, addresses[i]!)
  );
  return values;
}
