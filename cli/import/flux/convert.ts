/** Converts the Flux objects of every cluster in the input, with their image automation and alerts. @module */
import { isEmptyBuild } from "../../../shared/convert/checkout.ts";
import type { Conversion } from "../../../shared/convert/conversion.ts";
import { Converter } from "../../../shared/convert/flux/convert.ts";
import {
  type ConvertNode,
  FLUX_NAMESPACE,
  type FluxCluster,
  type FluxNode,
} from "../../../shared/convert/flux/objects.ts";
import { RenderError } from "../../../shared/render/pipeline/mod.ts";
import type { Importer } from "../importer.ts";
import { ReleaseFolders } from "../release_folders.ts";
import { discover } from "./discover.ts";
import { ImageAutomation } from "./images.ts";
import { convertAlerts } from "./notifications.ts";
import { Tracer } from "./trace.ts";

const RENOVATE_FILES = ["", ".github/", ".gitlab/"].flatMap((
  folder,
) => [`${folder}renovate.json`, `${folder}renovate.json5`])
  .concat(".renovaterc", ".renovaterc.json", ".renovaterc.json5");

export async function convertFlux(importer: Importer): Promise<void> {
  const clusters = await discover(importer);
  const tracer = await Tracer.run(importer, clusters);
  const images = new Map<FluxCluster, ImageAutomation>();
  const converter = new Converter(importer, {
    nameRelease: (node) => claimName(importer, node),
    listImages: (node, conversion) => images.get(node.cluster)?.listImages(node, conversion),
    isChartEmpty: (node, conversion) => isChartEmpty(importer, node, conversion),
  });
  const convertNode: ConvertNode = (node, convert) => converter.convertNode(node, convert);
  for (const cluster of clusters) {
    await images.getOrInsert(cluster, new ImageAutomation(cluster, importer, tracer)).convert(convertNode);
    await converter.convertNodes(cluster);
    await convertAlerts(cluster, importer, converter.outputs, convertNode);
    converter.reportOthers(cluster);
  }
  if (importer.input.checkouts.some((checkout) => RENOVATE_FILES.some((path) => checkout.file(path)))) {
    importer.report.addReminder(
      "the repository configures Renovate, which finds versions in Flux objects but not in Releases: add a custom manager for them",
    );
  }
}

function claimName({ names }: Importer, node: FluxNode): string {
  const { cluster, namespace, kind } = node;
  return names.claim(
    `${cluster.name} ${cluster.isUnreached} ${node.key}`,
    cluster.name,
    namespace === FLUX_NAMESPACE || namespace === node.name ? undefined : namespace,
    node.name,
    kind === "HelmRelease" ? "chart" : undefined,
  );
}

async function isChartEmpty(
  { input }: Importer,
  { spec, substitute }: FluxNode,
  { outputs }: Conversion,
): Promise<boolean> {
  if (substitute || spec.has("valuesFrom")) return false;
  const [chart] = new ReleaseFolders(input.checkouts, outputs).list(outputs.at(-1)!);
  if (!chart) return false;
  return await chart.checkout.build(chart.folder, chart.settings).then(isEmptyBuild, (error) => {
    if (error instanceof RenderError) return false;
    throw error;
  });
}
