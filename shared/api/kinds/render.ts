/**
 * Schema of the Render kind, an immutable snapshot of rendered manifests. Large snapshots are split into chunks.
 * @module
 */
import * as z from "zod";
import { int } from "../schema/common_schemas.ts";
import { text, withRules } from "../schema/rules.ts";

export const renderSpec = withRules(
  z.object({
    release: text(253).describe("Name of the Release."),
    revision: text(1024).describe("Source revision that was rendered."),
    inputs: text(253).optional().describe("Digest of the render inputs. Identical inputs are not rendered again."),
    masked: text(700_000).optional().describe(
      "Positions of the Secret data that the chart read with Helm's lookup function. Messages and diffs mask that data.",
    ),
    secretInputs: z.boolean().optional().describe(
      "Whether the inputs included Secrets or encrypted files. Omitted by versions that did not record it.",
    ),
    digest: text(253).describe(
      "SHA-256 digest of the manifests as canonical JSON. Equals the name without the chunk number.",
    ),
    encoding: z.enum(["gzip+base64"]).default("gzip+base64").describe("Encoding of the data field."),
    objects: int(0).describe("Number of objects in all chunks."),
    size: int(0).describe("Uncompressed size of all chunks, in bytes."),
    chunk: int(0).describe("Index of this chunk, starting at 0."),
    chunks: int(1).describe("Total number of chunks."),
    data: text(1_400_000).describe("This chunk of the compressed manifests."),
  }),
  {
    rule: "self == oldSelf",
    message:
      "a Render is immutable because its name is the digest of its content; sync the Release to create a new one",
  },
).describe("The rendered manifests and their origin.");

export type RenderSpec = z.output<typeof renderSpec>;
