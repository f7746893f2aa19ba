/** Schemas of a Cluster's freeze, of its override, and of what a Release's status reports about both. @module */
import * as z from "zod";
import { atomicList, int, time } from "../schema/common_schemas.ts";
import { forbidPattern, text } from "../schema/rules.ts";
import { imageRevisions } from "./release_images.ts";

const requiredText = (max: number) => text(max, forbidPattern("^ *$", "must not be empty"));

export const freeze = z.object({
  reason: requiredText(1024).describe("Reason for the freeze."),
  expiresAt: time().describe("Time when the freeze ends."),
  by: text(1024).optional().describe("The user who last changed the freeze. Set by the API server."),
  at: time().optional().describe("Time when the freeze started. Set by the API server."),
});

export const freezeOverride = z.object({
  id: requiredText(128).describe("Unique ID of the request. Each ID lets one change through the freeze."),
  reason: requiredText(4096).describe("Reason for the override."),
  revision: requiredText(1024).optional().describe(
    "The source revision or Render that may be deployed. Defaults to the one in spec.pin, or else to the newest revision at the time of the request.",
  ),
  generation: int(1).optional().describe(
    "The only generation of the Release that the override applies to. Set by the API server.",
  ),
  by: text(1024).optional().describe("The user who made the request. Set by the API server."),
  at: time().optional().describe("Time of the request. Set by the API server."),
});

export const freezeStatus = z.object({
  reason: z.string().describe("Reason for the freeze."),
  expiresAt: time().describe("Time when the freeze ends."),
  by: z.string().optional().describe("The user who last changed the freeze."),
  at: time().optional().describe("Time when the freeze started."),
  continuesRollout: z.boolean().optional().describe(
    "Whether the most recent rollout may finish despite the freeze. It may if it was already running when the freeze started, or if an override allowed it.",
  ),
  override: z.object({
    generation: int(1).describe("The generation that is covered."),
    request: z.string().optional().describe(
      "The sync request that the override allows, identified by its value of the sync-requested-at annotation.",
    ),
    revision: z.string().optional().describe(
      "The source revision that the override allows. Once it has been rendered, renderRef identifies it instead.",
    ),
    valuesRevision: z.string().optional().describe("Revision of spec.render.helm.valuesRepository."),
    images: imageRevisions,
    renderRef: z.string().optional().describe("The Render that the override allows, in addition to the active one."),
  }).optional().describe("What spec.freezeOverride covers."),
}).optional().describe("The freeze of the Cluster, while it lasts.");

export const recordedOverrides = atomicList(z.object({
  id: z.string().describe("ID of the request."),
  reason: z.string().describe("Reason for the override."),
  by: z.string().optional().describe("The user who made the request."),
  at: time().optional().describe("Time of the request."),
})).optional().describe(
  "The last 5 freeze overrides that allowed this rollout to start, or its objects to be changed, while the Cluster was frozen.",
);
