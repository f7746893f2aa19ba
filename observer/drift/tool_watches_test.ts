import assert from "node:assert/strict";
import { type Release, SWITCH_RECORD } from "../../shared/api/mod.ts";
import { FakeClock } from "../../tests/support/base/fake_clock.ts";
import type { Target, Targets, TargetWatchHandler } from "../../shared/cluster/target/mod.ts";
import type { Unstructured } from "../../shared/kube/client/mod.ts";
import { entryId } from "../../shared/status/inventory/mod.ts";
import { ToolWatches } from "./tool_watches.ts";

const COUNT = 2000;
const TYPE = { group: "argoproj.io", kind: "Application" };

function application(name: string, reconciledAt: string, annotations: object = {}): Unstructured {
  return {
    apiVersion: "argoproj.io/v1alpha1",
    kind: TYPE.kind,
    metadata: { namespace: "argocd", name, annotations },
    spec: { destination: { name: "in-cluster" } },
    status: { reconciledAt, resources: [{ kind: "ConfigMap", namespace: "apps", name }] },
  } as Unstructured;
}

Deno.test("Releases share a watch, whose events enqueue only the Release whose result can change", async () => {
  const handlers: TargetWatchHandler[] = [];
  const target = {
    key: "default/prod",
    resourceFor: ({ kind }: typeof TYPE) =>
      Promise.resolve(kind === TYPE.kind ? { ...TYPE, namespaced: true } : undefined),
    watch(_resource: unknown, handler: TargetWatchHandler) {
      handlers.push(handler);
      return () => {};
    },
    cached: () => undefined,
  } as unknown as Target;
  const targets = { get: () => Promise.resolve(target), onChange: () => () => {} } as unknown as Targets;
  const enqueued: string[] = [];
  const watches = new ToolWatches(targets, new FakeClock(), (key) => enqueued.push(key));
  const names = Array.from({ length: COUNT }, (_, i) => `app${i}`);
  for (const [i, name] of names.entries()) {
    const release = { metadata: { namespace: "default", name }, spec: { cluster: { name: "prod" } } } as Release;
    if (i % 2 === 0) await watches.lookUp(release, [{ ...TYPE, namespace: "argocd", name }]);
    else await watches.search(release, [entryId({ kind: "ConfigMap", namespace: "apps", name })]);
  }
  // `lookUp` and `search` have each registered one handler, regardless of the number of Releases. A real `Target` would
  // serve both handlers from one watch.
  assert.equal(handlers.length, 2);
  const send = (object: Unstructured, old?: Unstructured): string[] => {
    for (const handler of handlers) handler.onChange(object, old);
    return [...new Set(enqueued.splice(0))];
  };
  const stop = { [SWITCH_RECORD]: JSON.stringify({ releases: ["default/other"] }) };
  for (const name of names) {
    assert.deepEqual(send(application(name, "1")), [`default/${name}`]);
    assert.deepEqual(send(application(name, "2"), application(name, "1")), []);
    assert.deepEqual(send(application(name, "2", stop), application(name, "2")), [`default/${name}`]);
  }
  watches.close();
});
