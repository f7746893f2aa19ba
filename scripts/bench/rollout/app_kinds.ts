/** The ways to package the benchmark's applications. All of them render the same objects. @module */
import { appManifests, appName } from "./apps.ts";
import { type AppContents, type Change, changedFiles } from "./kustomizations.ts";
import { folderSpec, type ReleaseSpecOf } from "./scenario.ts";

export interface AppKind {
  /** Returns the files to commit, by path. */
  changedFiles(change: Change): Record<string, string>;
  releaseSpec: ReleaseSpecOf;
  /** Whether each application is a ReleaseSet of one cluster. */
  inSets?: boolean;
  /** By default, the four objects of `appManifests`. */
  contents?: AppContents;
}

/** Each application has its own folder, so a commit can change any of them. */
export const KUSTOMIZATIONS: AppKind = { changedFiles, releaseSpec: folderSpec };

const RELEASE_NAME = "{{ .Release.Name }}";

/** All applications are releases of one chart, so every commit changes all of them. */
export const ONE_CHART: AppKind = {
  changedFiles: ({ version }) => ({
    "chart/Chart.yaml": "{apiVersion: v2, name: app, version: 1.0.0}\n",
    "chart/values.yaml": `version: ${version}\n`,
    "chart/templates/app.yaml": appManifests(RELEASE_NAME, `app: ${RELEASE_NAME}, version: {{ .Values.version }}`),
  }),
  releaseSpec: (app) => ({
    source: { git: { repository: "apps", path: "chart" } },
    render: { helm: { releaseName: appName(app) } },
  }),
};
