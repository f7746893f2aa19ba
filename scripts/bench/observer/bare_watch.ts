/** `bare_watch.ts KUBECONFIG` is the benchmark's baseline: it only watches and caches the deployed objects. @module */
import { silentLogger, systemClock } from "../../../shared/base/runtime/mod.ts";
import { createInformerFactory, createKubeClient, kubeconfigFileTransport } from "../../../shared/kube/client/mod.ts";
import { WATCHED } from "./resources.ts";

const client = createKubeClient(await kubeconfigFileTransport(Deno.args[0]!));
const { signal } = new AbortController();
const factory = createInformerFactory({ client, clock: systemClock, logger: silentLogger, signal });
const informers = WATCHED.map((resource) => factory.for(resource));
await factory.whenSynced(signal);
let bytes = 0;
let count = 0;
for (const informer of informers) {
  count += informer.size;
  for (const object of informer.list()) bytes += JSON.stringify(object).length;
}
console.log(JSON.stringify({ meanBytes: Math.round(bytes / count) }));
