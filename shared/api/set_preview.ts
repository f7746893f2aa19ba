/** Schema of `status.setPreview`, the Render that a Release gets when its ReleaseSet updates it next. @module */
import * as z from "zod";
import { int } from "./common_schemas.ts";

export const setPreview = z.object({
  setRevision: z.string().describe("The revision of the ReleaseSet."),
  generation: int(0).describe("Generation of the Release that the preview was made for."),
  renderRef: z.string().optional().describe("Name of the Render. A pin or a sync cannot select it."),
  revision: z.string().optional().describe("Source revision of the Render."),
  size: int(0).optional().describe("Uncompressed size in bytes."),
  error: z.string().optional().describe("Why there is no Render."),
  complete: z.boolean().describe("Whether the Render has all the inputs that the rollout will use."),
}).optional().describe("The Render of the ReleaseSet revision that the Release waits for.");
