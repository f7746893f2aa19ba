/**
 * Avoids rendering a chart twice: once to find the applications that it defines, and again to compute its diff.
 * @module
 */
import { sha256 } from "../../shared/render/artifact/mod.ts";
import { encodeJob, type Engines } from "../../shared/render/pipeline/mod.ts";

/**
 * Wraps the render engines so that they run fewer Helm jobs. The engines run identical jobs only once, so the wrapper
 * normalizes two options where that cannot change the manifests:
 * - `listSnippets` only requests an extra field in the output. The wrapper always sets it.
 * - `placeholders` replaces generated values, such as random passwords, with fixed ones. The wrapper drops it if an
 *   earlier render of the job's files and settings generated no values.
 */
export function withoutRepeatedCharts(engines: Engines): Engines {
  const deterministic = new Set<string>();
  return {
    async helm({ files, placeholders, listSnippets: _, ...settings }, limits) {
      const key = sha256(encodeJob("helm", settings, files));
      const job = { ...settings, files, listSnippets: true };
      if (placeholders && !deterministic.has(key)) return await engines.helm({ ...job, placeholders }, limits);
      const output = await engines.helm(job, limits);
      if (output.generated.length === 0) deterministic.add(key);
      return output;
    },
    kustomize: (job, limits) => engines.kustomize(job, limits),
    jsonnet: (job, limits) => engines.jsonnet(job, limits),
    close: () => engines.close(),
  };
}
