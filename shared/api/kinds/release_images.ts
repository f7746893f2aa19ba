/** Schema of a Release's `spec.images`. @module */
import * as z from "zod";
import { atomicList, boundedListMap } from "../schema/common_schemas.ts";
import { forbidPattern, label, objectName, oneOf, tag, text, variableName, withRules } from "../schema/rules.ts";
import { repository, version } from "./release_source.ts";

const nonEmpty = (max: number) => text(max, forbidPattern("^$", "must not be empty: omit the field instead"));

const assignment = withRules(
  z.object({
    value: nonEmpty(250).optional().describe("Path of a chart value, such as image.tag."),
    variable: variableName().optional().describe("Name of a variable of render.substitute."),
    format: nonEmpty(512).optional().describe(
      "The text to assign, in which {name}, {tag} and {digest} are replaced. Defaults to {tag}.",
    ),
  }),
  oneOf(["value", "variable"], 1),
);

const image = withRules(
  z.object({
    name: label().describe("Identifies the image in the status and the history."),
    registry: objectName().describe("Name of an OCIRegistry in the namespace of the source."),
    repository: repository().describe("Repository path in the registry, such as team/app."),
    semver: version("Selects the highest tag in a version range, such as >=1.2.0 <2.").optional(),
    order: z.enum(["Alphabetical", "Numerical"]).optional().describe(
      "How to sort the tags. The highest tag is selected, unless descending is set.",
    ),
    tag: tag().optional().describe("Follows the digest of one tag, such as stable."),
    pattern: nonEmpty(512).optional().describe("For semver and order: a regular expression that the tags must match."),
    extract: nonEmpty(128).optional().describe(
      "The part of a matching tag that is compared, such as $1 or $timestamp. Defaults to the whole tag.",
    ),
    descending: z.boolean().optional().describe("Reverses order, so that the lowest tag is selected."),
    replaces: nonEmpty(512).optional().describe(
      "Image name in the manifests, without a tag. Defaults to the name of the followed image, unless assign is set.",
    ),
    assign: atomicList(assignment, 20).optional().describe(
      "Chart values and variables that are set to the selected tag, or to the text in format.",
    ),
    useDigest: z.boolean().optional().describe(
      "Whether containers reference the image by its digest in addition to its tag. Defaults to true.",
    ),
  }),
  oneOf(["semver", "order", "tag"], 1),
);

export const images = boundedListMap(image, 50, "name").optional().describe(
  "Images to follow. The selected tag and digest of each are an input of the Render.",
);

export const imageRevisions = z.record(z.string(), z.string()).optional().describe(
  "NAME:TAG@DIGEST of each followed image, by its name in spec.images.",
);

export type FollowedImage = z.output<typeof image>;
