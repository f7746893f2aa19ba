import type { ReleaseSpec } from "../../../api/mod.ts";
import type { ValuesFileSettings } from "../helm/values_files.ts";

type Render = ReleaseSpec["render"];

/** The settings that determine which files are read. */
export type FileSettings =
  & { [K in "type" | "include" | "exclude" | "recurse" | "jsonnet" | "kustomize" | "convert"]?: Render[K] | undefined }
  & Pick<Partial<Render>, "argocd" | "targetNamespace" | "ignore">
  & { helm?: ValuesFileSettings | undefined };

/** Drops the settings that refer to no file, so that Releases which differ only in those share their record. */
export function selectFileSettings(render: FileSettings): FileSettings {
  const { type, include, exclude, recurse, jsonnet, kustomize, helm, argocd, targetNamespace } = render;
  return {
    // An override file can name a values file after the namespace.
    ...argocd && { argocd: { application: argocd.application }, targetNamespace },
    type,
    include,
    exclude,
    ...render.ignore && { ignore: render.ignore },
    recurse,
    jsonnet: jsonnet && {
      libraries: jsonnet.libraries,
      externalVariables: jsonnet.externalVariables?.filter(({ code }) => code),
      topLevelArguments: jsonnet.topLevelArguments?.filter(({ code }) => code),
    },
    kustomize: {
      components: kustomize?.components,
      ...(kustomize?.mode && { mode: kustomize.mode }),
      ...(kustomize?.ignoreMissingComponents && { ignoreMissingComponents: true }),
    },
    helm: { valuesFiles: helm?.valuesFiles, ignoreMissingValuesFiles: true },
  };
}
