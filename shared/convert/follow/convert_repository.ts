/** The render step of a following root. See docs/reference/following.md. @module */
import type { Clock } from "../../base/runtime/mod.ts";
import type { Engines, SourceFiles } from "../../render/pipeline/mod.ts";
import { followArgoCd } from "./argocd.ts";
import { ArtifactCheckout } from "./artifact_checkout.ts";
import { assemble, type Assembled } from "./assemble.ts";
import { followFlux } from "./flux.ts";
import { Following, type Root } from "./following.ts";

export interface ConvertedRepository extends Assembled {
  /** An encoded summary of each build. The next conversion falls back on it if that build fails. */
  outlines: string | undefined;
}

/** Converts one commit. An object that cannot be converted is no error. @throws ArtifactError, EngineFailure */
export async function convertRepository(
  root: Root,
  files: SourceFiles,
  { engines, clock }: { engines: Engines; clock: Clock },
): Promise<ConvertedRepository> {
  const following = new Following(root, new ArtifactCheckout(files, root.settings.urls, engines, clock), clock);
  const nameRelease = await (root.settings.tool === "Flux" ? followFlux : followArgoCd)(following);
  return { ...assemble(following, nameRelease), outlines: following.encodeOutlines() };
}
