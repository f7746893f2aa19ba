/** Measures how the time of each render step grows with its input. @module */
import { Buffer } from "node:buffer";
import type { Release } from "../../shared/api/mod.ts";
import type { Unstructured } from "../../shared/kube/client/mod.ts";
import { createManifestFinder } from "../../shared/hub/mod.ts";
import { parseManifests } from "../../shared/render/pipeline/common/documents.ts";
import { keepGenerated } from "../../shared/render/pipeline/helm/keep_generated.ts";
import {
  computeRenderRef,
  type Engines,
  ListedFiles,
  prepareRender,
  renderJob,
  type RenderSettings,
} from "../../shared/render/pipeline/mod.ts";
import { sha256 } from "../../shared/render/artifact/mod.ts";
import type { RenderFigure } from "./render.ts";

const SMALL = 1_000;
const FACTOR = 10;
const ROUNDS = 5;
/** Linear work takes about 10 times as long, and quadratic work about 100 times. */
const MAX_RATIO = 20;

const times = <T>(count: number, create: (i: number) => T): T[] => Array.from({ length: count }, (_, i) => create(i));
const configMap = (i: number, data = `a: value-${i}`) =>
  `---\napiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: a${i}\ndata:\n  ${data}\n`;
const HOOK =
  "---\napiVersion: batch/v1\nkind: Job\nmetadata: {generateName: a-, annotations: {helm.sh/hook: pre-install}}\n";

type Run = () => unknown;

/** Each function builds an input of the given size, and returns the work to measure. */
const WORKLOADS: Record<string, (count: number) => Run> = {
  "objects in one file": (count) => render([times(count, configMap).join("")]),
  "files": (count) => render(times(count, configMap)),
  "keys in one object": (count) => render([configMap(0, times(count * 5, (i) => `k${i}: v`).join("\n  "))]),
  "variables": (count) =>
    render([times(count, (i) => configMap(i, "a: ${A}")).join("")], {
      substitute: { strict: true, variables: { A: "a" } },
    }),
  "hooks with generateName": (count) => render([HOOK.repeat(count)]),
  "comments without a space": (count) => render([times(count, (i) => configMap(i, 'a: "x"# note')).join("")]),
  "duplicate keys in chart output": (count) => {
    const text = times(count, (i) => configMap(i, "a: 1\n  a: 2")).join("");
    return () => parseManifests("a.yaml", text, [], [], { notes: [] });
  },
  "generated values": (count) => {
    const [first, second, earlier] = ["a", "b", "c"].map((run) => createSample(count, run));
    return () => keepGenerated(first!, second!, async ({ metadata }) => earlier!.objects[Number(metadata.name)]);
  },
  "checksums of generated values": (count) => {
    const [first, second, earlier] = ["a", "b", "c"].map((run) => addChecksums(createSample(count / 2, run)));
    return () => keepGenerated(first!, second!, async ({ metadata }) => earlier!.objects[Number(metadata.name)]);
  },
  "objects with one name in many namespaces": (count) => {
    const keys = times(count, (i) => ({ group: "", kind: "ConfigMap", namespace: `n${i}`, name: "a" }));
    const objects = keys.map(({ kind, namespace, name }) => ({
      apiVersion: "v1",
      kind,
      metadata: { namespace, name },
    }));
    return () => keys.map(createManifestFinder(objects, { spec: { render: {} } } as Release));
  },
};

/** Returns, for each workload, the time for ten times the input divided by the time for the input. */
export async function benchScaling(): Promise<RenderFigure[]> {
  const figures: RenderFigure[] = [];
  for (const [name, create] of Object.entries(WORKLOADS)) {
    const small = create(SMALL);
    const large = create(SMALL * FACTOR);
    let smallMs = Infinity;
    let largeMs = Infinity;
    // Both samples process the same amount of input, so that garbage collection and other load affect them alike.
    for (let round = 0; round < ROUNDS; round++) {
      smallMs = Math.min(smallMs, await measureMs(small, FACTOR));
      largeMs = Math.min(largeMs, await measureMs(large, 1));
    }
    const ours = largeMs / smallMs;
    figures.push({
      work: `${FACTOR} times the ${name}`,
      ours,
      unit: "x time",
      goal: `< ${MAX_RATIO}`,
      ok: ours < MAX_RATIO,
    });
  }
  return figures;
}

function render(texts: readonly string[], settings: RenderSettings = {}): Run {
  const files = new ListedFiles(texts.map((text, i) => ({ path: `${i}.yaml`, read: async () => Buffer.from(text) })));
  return async () => {
    const job = await prepareRender(files, "", settings, { releaseName: "a" });
    // Plain manifests need no engine.
    const { objects } = await renderJob(job, { engines: {} as Engines });
    return computeRenderRef({ namespace: "a", name: "a" }, objects);
  };
}

/** Creates the output of a chart that generates a password for each Secret. */
function createSample(count: number, run: string): Parameters<typeof keepGenerated>[0] {
  const generated = times(count, (i) => ({ call: `randAlphaNum ${i}`, value: sha256(run + i).slice(0, 16) }));
  const objects = generated.map(({ value }, i): Unstructured => (
    { apiVersion: "v1", kind: "Secret", metadata: { name: String(i) }, stringData: { password: value } }
  ));
  return { objects, generated, checksums: {} };
}

/** Adds a Pod for each Secret, with the checksum of its manifest. */
function addChecksums(sample: ReturnType<typeof createSample>): ReturnType<typeof createSample> {
  const manifests = sample.objects.map((secret) => JSON.stringify(secret));
  const pods = manifests.map((text, i): Unstructured => (
    {
      apiVersion: "v1",
      kind: "Pod",
      metadata: { name: String(manifests.length + i), annotations: { checksum: sha256(text) } },
    }
  ));
  const checksums = Object.fromEntries(manifests.map((text) => [sha256(text), text]));
  return { ...sample, objects: [...sample.objects, ...pods], checksums };
}

async function measureMs(run: Run, repeats: number): Promise<number> {
  const start = performance.now();
  for (let i = 0; i < repeats; i++) await run();
  return (performance.now() - start) / repeats;
}
