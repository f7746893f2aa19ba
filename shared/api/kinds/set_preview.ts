/** Schema of `status.setPreview`, the Render that a Release gets when its ReleaseSet updates it next. @module */
import * as z from "zod";
import { atomicList, int } from "../schema/common_schemas.ts";
import { imageRevisions } from "./release_images.ts";

export const chart = z.object({
  name: z.string().describe("Name of the chart."),
  version: z.string().describe("Version of the chart."),
}).optional().describe("The Helm chart that was rendered.");

export const pendingAction = z.enum(["Install", "Upgrade"]).optional().describe(
  "Whether the pending rollout installs or upgrades. Set if that depends on whether the application already exists on the cluster.",
);

export const setPreview = z.object({
  setRevision: z.string().describe("The revision of the ReleaseSet."),
  generation: int(0).describe("Generation of the Release that the preview was made for."),
  baseRenderRef: z.string().optional().describe("The Render that was active when the preview was made."),
  renderRef: z.string().optional().describe("Name of the Render. A pin or a sync cannot select it."),
  revision: z.string().optional().describe("Source revision of the Render."),
  valuesRevision: z.string().optional().describe("Revision of spec.render.helm.valuesRepository."),
  chart,
  images: imageRevisions,
  action: pendingAction,
  size: int(0).optional().describe("Uncompressed size in bytes."),
  error: z.string().optional().describe("Why there is no Render."),
  complete: z.boolean().describe(
    "Whether the revision determines all inputs of the Render, so that the rollout will read none of them again.",
  ),
  warning: z.string().optional().describe("Which inputs the rollout will read again, if the preview is not complete."),
  settings: atomicList(z.object({
    path: z.string().describe("Path of the field, such as /spec/prune."),
    from: z.string().optional().describe("The current value as JSON. A long one is truncated."),
    to: z.string().optional().describe("The new value as JSON. A long one is truncated."),
  })).optional().describe("The first 50 fields of the Release that change, except for the inputs of its Render."),
}).optional().describe("The Render of the ReleaseSet revision that the Release waits for.");
