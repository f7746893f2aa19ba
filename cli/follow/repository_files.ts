/**
 * Reads the Argo CD or Flux repository that `convoy bootstrap --from` is about to follow. The files come from the
 * user's checkout or from a temporary clone.
 * @module
 */
import type { Clock } from "../../shared/base/runtime/mod.ts";
import { convertRepository } from "../../shared/convert/follow/convert_repository.ts";
import { containsText } from "../../shared/convert/follow/entry_texts.ts";
import type { Repository } from "../../shared/convert/follow/extract_entry_values.ts";
import { createEngines } from "../../shared/render/pipeline/mod.ts";
import { Checkout } from "../plan/checkout.ts";
import { WorkingTree } from "../plan/working_tree.ts";

/**
 * Clones the repository into a temporary folder with the user's git. Returns undefined if that fails.
 * @param stack deletes the folder when it is disposed
 */
export async function cloneRepository(
  stack: AsyncDisposableStack,
  url: string,
  branch: string | undefined,
): Promise<Checkout | undefined> {
  const folder = await Deno.makeTempDir({ prefix: "convoy-bootstrap-" });
  stack.defer(() => Deno.remove(folder, { recursive: true }));
  const args = ["clone", "--quiet", "--depth=1", ...branch ? [`--branch=${branch}`] : [], "--", url, "."];
  const clone = new Checkout(folder, new AbortController().signal);
  return await clone.run(args).then(() => clone, () => undefined);
}

export async function readRepository(checkout: Checkout, clock: Clock): Promise<Repository> {
  const paths = await checkout.list(["ls-files", "-z"]);
  const tree = new WorkingTree(checkout.root, paths);
  return {
    findTexts(texts) {
      const missing = new Set(texts);
      for (const path of paths.filter((path) => !tree.isLink(path))) {
        const data = tree.read(path).toString();
        for (const text of missing) if (containsText(data, text)) missing.delete(text);
      }
      return Promise.resolve(texts.filter((text) => !missing.has(text)));
    },
    async convert(settings) {
      const engines = createEngines({ workers: 1 });
      const root = { namespace: "default", name: "root", repository: "root", settings, previous: { objects: [] } };
      try {
        return (await convertRepository(root, tree.files, { engines, clock })).objects;
      } finally {
        engines.close();
      }
    },
  };
}
