/** Tests that the results of the drift and health loops count only for the Render that they describe. */
import assert from "node:assert/strict";
import { formatState, readReleaseState } from "../../../shared/api/state/mod.ts";
import { Simulation } from "../../harness/simulation.ts";
import { configMap, deployment } from "../../harness/manifests.ts";
import { files, getRelease, MINUTE, readCondition, SPEC, startWithRelease } from "../../harness/simulated_release.ts";

for (const observeOnly of [true, false]) {
  Deno.test(`results for the previous commit are not current, with observeOnly: ${observeOnly}`, async () => {
    await using simulation = await startWithRelease({ settings: configMap("settings", { a: "1" }) });
    await simulation.applyRelease({ ...SPEC, observeOnly });
    const read = async (): Promise<string> => {
      await simulation.runUntilIdle(MINUTE / 2);
      const state = readReleaseState(await getRelease(simulation));
      const { InSync, Healthy } = state.conditions;
      return `${formatState(state)} ${InSync.current?.status} ${Healthy.current?.status}`;
    };
    assert.equal(await read(), observeOnly ? "Ready,Observed,Matching True True" : "Ready True True");

    simulation.kill("observer", Infinity);
    await simulation.push(files({ settings: configMap("settings", { a: "2" }) }));
    assert.equal(await read(), `${observeOnly ? "Waiting,Observed" : "Waiting"} undefined undefined`);

    simulation.restartProcess("observer");
    assert.equal(await read(), observeOnly ? "Differing,Observed False True" : "Ready True True");
  });
}

Deno.test("a mutation does not succeed on earlier health if the new result arrives during its apply", async () => {
  await using simulation = await startWithRelease({ web: deployment("web") });
  const { cluster, clock } = simulation;
  const handle = cluster.handle;
  cluster.handle = async (request) => {
    const response = await handle.call(cluster, request);
    if (request.method !== "PATCH" || !request.path.includes("/deployments/web")) return response;
    cluster.handle = handle;
    while (/^True/.test(await readCondition(simulation, "Healthy"))) {
      await new Promise((resolve) => setImmediate(resolve));
      clock.moveTo(Math.min(clock.next, clock.now() + 10));
    }
    return response;
  };
  const containers = [{ name: "c", image: "img:broken" }];
  const mergePatch = { spec: { template: { spec: { containers } } } };
  await simulation.applyRelease({
    ...SPEC,
    mutations: [{ name: "m", target: { group: "apps", kind: "Deployment" }, mergePatch }],
  });
  await simulation.runFor(MINUTE);
  assert.match(await readCondition(simulation, "RolloutSucceeded"), /^Unknown Progressing: .*Deployment apps\/web/);
});

for (const held of ["the first result", "a later result"]) {
  Deno.test(`a mutation does not succeed on a result that was being written during its apply: ${held}`, async () => {
    const delivery = Promise.withResolvers<void>();
    let isHeld = false;
    await using simulation = await Simulation.start({
      onStart({ injector }) {
        const intercept = injector.transport.bind(injector);
        injector.transport = (process, ...rest) => {
          const inner = intercept(process, ...rest);
          const request: typeof inner.request = async (sent) => {
            const isResult = process === "observer" && sent.path.includes("/releaseinventories/");
            if (isResult && /"name":"web"[^}]*"state":"Healthy"/.test(String(sent.body))) {
              isHeld = true;
              await delivery.promise;
            }
            return await inner.request(sent);
          };
          return { ...inner, request };
        };
      },
    });
    if (held === "the first result") simulation.kill("observer", 2000);
    await simulation.push(files({ web: deployment("web") }));
    await simulation.applyRelease(SPEC);
    await simulation.runFor(4000);
    assert.ok(isHeld);
    const mergePatch = { spec: { template: { spec: { containers: [{ name: "c", image: "img:broken" }] } } } };
    await simulation.applyRelease({
      ...SPEC,
      mutations: [{ name: "m", target: { group: "apps", kind: "Deployment" }, mergePatch }],
    });
    await simulation.runFor(1000);
    delivery.resolve();
    await simulation.runFor(MINUTE);
    assert.match(await readCondition(simulation, "RolloutSucceeded"), /^Unknown Progressing: .*Deployment apps\/web/);
  });
}
