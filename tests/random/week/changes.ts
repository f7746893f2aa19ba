/** The harmless changes that teams merge, and the commands with which they follow them. @module */
import { type Application, ROOT } from "./application.ts";

export interface Change {
  /** Returns the application before and after the change. `id` is unique in the run. */
  edit(app: Application, id: string): [before: Application | undefined, after: Application];
  /** Whether it needs the root, which goes first. */
  isInHub?: boolean;
  /** Runs right after the merge. */
  wait?(app: Application, commit: string): string;
  /** Runs hours later. */
  approve?(app: Application, commit: string): string;
  /** Runs after the results were read. */
  cleanUp?(app: Application): string;
}

/** The commands of the guide to waiting in CI. */
const PIPELINE: Omit<Change, "edit"> = {
  wait: ({ name }, commit) => `wait releaseset/${name} --step staging --revision ${commit}`,
  approve: ({ name, clusters }, commit) => `approve ${name} --step ${clusters[1]} --revision ${commit} --wait`,
};
const CONFIRMATION = { isInHub: true, approve: () => `sync ${ROOT} --confirm-prune --wait` };

const copy = (app: Application, id: string): Application => ({
  ...app,
  name: `${app.name}-${id}`,
  movable: [],
  worker: "",
});
const remove = (app: Application): [Application, Application] => [app, { ...app, isRemoved: true }];

export const CHANGES = {
  "a new image": { ...PIPELINE, edit: (app, image) => [app, { ...app, image }] },
  "an image with a rough start": { ...PIPELINE, edit: (app, id) => [app, { ...app, image: `${id}-crash-2s-1x` }] },
  "a new setting": { ...PIPELINE, edit: (app, setting) => [app, { ...app, setting }] },
  "a deleted CronJob": { ...PIPELINE, edit: (app, id) => [{ ...app, cronJobs: [`job-${id}`] }, app] },
  "a renamed Deployment": { ...PIPELINE, edit: (app, id) => [app, { ...app, workload: `web-${id}` }] },
  "a document": {
    edit: (app, notes) => [app, { ...app, notes }],
    wait: (_, commit) => `wait ${ROOT} --revision ${commit}`,
  },
  "a revert": { ...PIPELINE, edit: (app, image) => [{ ...app, image }, app] },
  "a new application": { ...PIPELINE, isInHub: true, edit: (app, id) => [undefined, copy(app, id)] },
  "a removed set": { ...CONFIRMATION, edit: (app, id) => remove(copy(app, id)) },
  "a removed Release": { ...CONFIRMATION, edit: (app, id) => remove({ ...copy(app, id), clusters: ["prod"] }) },
  "a hotfix": {
    edit: (app, image) => [app, { ...app, image }],
    wait: ({ name, clusters }, commit) =>
      `pin releaseset/${name} --step ${clusters[1]} --revision ${commit} --reason incident --wait`,
    cleanUp: ({ name }) => `unpin releaseset/${name}`,
  },
} satisfies Record<string, Change>;
export type ChangeName = keyof typeof CHANGES;
