/** Changes to sources, specs and referenced inputs. @module */
import {
  CONFIG_MAPS,
  FETCH_REQUESTED_AT,
  GIT_REPOSITORIES,
  HELM_REGISTRIES,
  OCI_REGISTRIES,
  RELEASE_SETS,
  RELEASES,
  SECRETS,
} from "../../../../shared/api/mod.ts";
import { hasReason, type Resource } from "../../../../shared/kube/client/mod.ts";
import { type App, type Content, type Defect, DEFECTS, type Draft, getFolder, type Settings } from "../model/app.ts";
import { formatPassword } from "../model/expected.ts";
import { buildOwner, SOURCE, TWIN } from "../model/fixtures.ts";
import { buildOverrideEntries } from "../model/set_spec.ts";
import { DELETION_DELAY_MS } from "../model/steps.ts";
import { listTrueConditions } from "../reporters.ts";
import type { World } from "../world.ts";
import { type Action, allowDeletion, onApp } from "./action.ts";

function canHave(world: World, app: App, defect: Defect): boolean {
  if (defect === "crash" || defect === "relapse") return world.platform.lagMs === 0;
  if (defect === "errors") return app.has("checked");
  if (defect === "template") return app.has("secret") && app.has("helm");
  return defect === "hook" ? app.has("hook") : defect === "syntax" || defect === "image" || app.has("secret");
}

/** The edits of a child's spec. */
function editChild(world: World, app: App, word: string, token: string): Partial<Settings> | undefined {
  if (word === "option") return { option: token };
  if (word === "lift") return { isManual: false, isPaused: false };
  if (word === "tag") return { imageTag: token };
  if (word === "remove" && !world.apps.some(({ dependency }) => dependency === app)) return { isRemoved: true };
  if (word === "add" && !app.has("set") && !world.readRelease(app)) return { isRemoved: false };
  return undefined;
}

/** The edits that a commit can contain, by their word in a script. */
function edit(world: World, app: App, content: Content, word: string): Content {
  const token = world.createToken();
  const defect = DEFECTS.find((defect) => defect === word && canHave(world, app, defect));
  if (defect || word === "own") return { ...content, own: token, defect, folders: undefined };
  if (word === "lib") return { ...content, lib: token };
  if (word === "setting" && content.setting) return { ...content, setting: token };
  if (word === "extra") return { ...content, hasExtra: !content.hasExtra };
  if (word === "override" && (app.has("helm") || app.has("jsonnet"))) {
    return { ...content, override: content.override ? undefined : token };
  }
  if (word === "move" && app.has("annex")) return { ...content, isMoved: !content.isMoved };
  const settings = content.settings && editChild(world, app, word, token);
  if (settings) return { ...content, settings: { ...content.settings!, ...settings } };
  if (word === "rename" && app.has("item") && !app.has("listed")) return { ...content, directory: `${app.name}x` };
  if (word === "revert") {
    return {
      ...(app.revisions.at(-2) ?? app.head).value,
      directory: content.directory,
      relayed: content.relayed,
      shape: content.shape,
      followed: content.followed,
      ...content.settings && { settings: content.settings },
    };
  }
  return content;
}

/** Limits an edit to the folder of one cluster, unless it concerns more than the Deployment's image. */
function limitEdit(app: App, before: Content, after: Content, cluster: string | undefined): Content {
  const isLocal = [before, after].every(({ defect }) => !defect || defect === "image" || defect === "crash");
  if (!cluster || !app.has("folders") || !isLocal) return after;
  const folders = Object.fromEntries(
    app.clusters.map((name) => [name, getFolder(name === cluster ? after : before, name)]),
  );
  return { ...before, folders, defect: Object.values(folders).find(({ defect }) => defect)?.defect };
}

/** Annotates a source as a webhook does. */
export async function announce(world: World, kind: Resource): Promise<void> {
  const body = { metadata: { annotations: { [FETCH_REQUESTED_AT]: `step ${world.step}` } } };
  for (const name of kind === GIT_REPOSITORIES && world.has("twin") ? [SOURCE, TWIN] : [SOURCE]) {
    await world.convoy.client.patch(kind, { namespace: "default", name }, { type: "merge", body });
  }
}

/** Applies the words of the form `APP:EDIT[:CLUSTER]` to the newest files. */
export function draftCommit(world: World, words: readonly string[]): Draft {
  const { contents, values }: Draft = { contents: new Map(), values: new Map() };
  for (const [name, word, cluster] of words.map((text) => text.split(":"))) {
    const app = world.apps.find((app) => app.name === name);
    if (word === "values" && app?.has("values")) values.set(app, world.createToken());
    else if (app) {
      const before = contents.get(app) ?? app.head.value;
      contents.set(app, limitEdit(app, before, edit(world, app, before, word!), cluster));
    }
  }
  return { contents, values };
}

export async function publishDraft(world: World, { contents, values }: Draft, isPolled: boolean): Promise<void> {
  for (const app of [...contents.keys(), ...values.keys()]) touch(world, app);
  for (const [app, value] of values) app.values.push({ value, step: world.step });
  const kinds = new Set(
    contents.keys().map((app) => app.isInGit ? GIT_REPOSITORIES : app.has("oci") ? OCI_REGISTRIES : HELM_REGISTRIES),
  );
  if (values.size > 0) kinds.add(GIT_REPOSITORIES);
  await world.publish(contents, kinds.has(GIT_REPOSITORIES));
  for (const kind of isPolled ? [] : kinds) await announce(world, kind);
}

function touch(world: World, app: App): void {
  for (const release of world.listReleases(app)) release.lastRequestStep = world.step;
}

/** Changes a spec, with a commit for a child. Returns false if the API server rejects the change. */
export async function changeSettings(world: World, app: App, change: Partial<Settings>): Promise<boolean> {
  const value = { ...app.currentSettings, ...change };
  touch(world, app);
  if (app.has("child")) {
    await world.publish(new Map([[app, { ...app.head.value, settings: value }]]));
    await announce(world, GIT_REPOSITORIES);
    return true;
  }
  if (world.listReleases(app).some(({ requests }) => requests.deleted !== undefined)) return false;
  try {
    await world.apply(app.has("set") ? RELEASE_SETS : RELEASES, buildOwner(app, value));
  } catch (error) {
    if (hasReason(error, "Invalid")) return false;
    throw error;
  }
  app.settings.push({ value, step: world.step });
  if (value.isNarrowed && !app.has("retain") && !app.has("guarded")) {
    const release = world.listReleases(app)[1]!;
    allowDeletion(world, release);
    release.deletableAt ??= world.now + DELETION_DELAY_MS;
  }
  return true;
}

export async function applyInputs(world: World, app: App): Promise<void> {
  const head = { apiVersion: "v1", metadata: { namespace: app.namespace, name: `${app.name}-input` } };
  const setting = app.configMap.at(-1)!.value;
  const data = app.has("mapped") ? buildOverrideEntries(app, setting) : { setting };
  const stringData = { password: formatPassword(app.secret.at(-1)!.value) };
  if (app.has("configmap")) await world.apply(CONFIG_MAPS, { ...head, kind: "ConfigMap", data });
  if (app.has("secret")) await world.apply(SECRETS, { ...head, kind: "Secret", stringData });
}

function mayFailPolls(app: App): boolean {
  return app.has("values") || (app.has("tagged") && app.isInGit);
}

function isSiblingPaused(world: World, { name }: App): boolean {
  return world.readRelease({ name: `${name}-inputs` })?.spec.suspend === true;
}

function changeInput(trait: "configmap" | "secret", history: "configMap" | "secret"): Action {
  return onApp({
    weight: 3,
    suits: (app) => app.has(trait),
    async run(world, app) {
      if (!app.has(trait)) return;
      touch(world, app);
      app[history].push({ value: world.createToken(), step: world.step });
      await applyInputs(world, app);
    },
  });
}

export const CHANGES: Record<string, Action> = {
  /** `commit APP:EDIT...` publishes one revision with all the edits. With the word `polled`, no webhook announces it. */
  commit: {
    weight: 24,
    followers: ["rollback", "wait", "commit", "sync", "review"],
    choose(world, random, focus) {
      const apps = random.chance(0.3) ? world.apps : [random.pick(focus).app];
      const edits = apps.flatMap((app) => {
        if (app.has("folders") && random.chance(0.6)) {
          return `${app.name}:${random.pick(["own", "own", "own", "image", "crash"])}:${random.pick(app.clusters)}`;
        }
        const defects = DEFECTS.filter((defect) => defect !== "relapse" && canHave(world, app, defect));
        const word = random.pick(["own", "own", "own", "lib", "lib", "override", "extra", "extra", "revert"]);
        const words = [random.chance(0.25) ? random.pick(defects) : word];
        if (app.has("child") && random.chance(0.4)) words.push("option");
        if (app.has("sibling") && random.chance(0.6)) words.push("setting");
        if (app.has("item") && random.chance(0.15)) words.push("rename");
        return words.map((word) => `${app.name}:${word}`);
      });
      return random.chance(0.2) ? [...edits, "polled"] : edits;
    },
    run: (world, words) => publishDraft(world, draftCommit(world, words), words.includes("polled")),
    finish(world) {
      const edits = world.apps.filter(({ head }) => head.value.defect).map(({ name }) => `${name}:own`);
      return edits.length > 0 ? [["commit", ...edits]] : [];
    },
  },

  /** `forcepush APP:EDIT...` works like `commit`, but replaces the newest commit. Only real Git has a history to rewrite. */
  forcepush: {
    weight: 0,
    choose: () => undefined,
    async run(world, words) {
      world.platform.sources.amendNext?.();
      await CHANGES["commit"]!.run(world, words);
    },
  },

  values: onApp({
    weight: 4,
    suits: (app) => app.has("values"),
    async run(world, app) {
      if (app.has("values")) await publishDraft(world, draftCommit(world, [`${app.name}:values`]), true);
    },
  }),

  /** `tag APP [polled]` publishes a higher tag of the followed image. */
  tag: onApp({
    weight: 12,
    followers: ["rollback", "wait", "tag", "sync", "review"],
    suits: (app) => app.has("tagged"),
    vary: (random) => random.chance(0.2) ? ["polled"] : [],
    async run(world, app, [polled]) {
      if (!app.has("tagged")) return;
      touch(world, app);
      world.pushImage(app);
      if (!polled) await announce(world, OCI_REGISTRIES);
    },
  }),

  /** Makes a commit while the polls for the application's chart and image fail. That excuses no delay. */
  badpoll: onApp({
    weight: 8,
    suits: mayFailPolls,
    async run(world, app) {
      const { sources } = world.platform;
      if (!mayFailPolls(app) || !sources.setFailing) return;
      const release = world.listReleases(app)[0]!;
      const isDeployed = (): boolean => {
        const newest = world.findNewest(app);
        return newest !== undefined && release.contains(newest);
      };
      const isAlone = !app.dependency && app.clusterWave === 0 && !app.has("set") && !world.hasRoot;
      const isFree = !release.isHeld && !app.currentSettings.isManual && !world.mayBeFrozen(release);
      const isDue = isAlone && isFree && world.isCalm(120_000) && world.isResponsive(release) && isDeployed() &&
        !app.head.value.defect && listTrueConditions(world.readRelease(release)).includes("RolloutSucceeded");
      sources.setFailing([app.name, `${app.name}-agent`]);
      await world.runUntil(() => false, 18_000);
      await publishDraft(world, draftCommit(world, [`${app.name}:${app.isInGit ? "own" : "values"}`]), false);
      if (!await world.runUntil(isDeployed, 35_000) && isDue) {
        world.report({ rule: "progress/poll", message: `a failed poll keeps a commit from ${release.name}`, release });
      }
      sources.setFailing([]);
      await world.runUntil(() => false, 18_000);
    },
  }),

  /** Pauses or unpauses the sibling that applies the application's ConfigMap. */
  sibling: onApp({
    weight: 6,
    followers: ["commit"],
    suits: (app) => app.has("sibling"),
    async run(world, app) {
      if (app.has("sibling")) {
        await world.run([isSiblingPaused(world, app) ? "unpause" : "pause", `${app.name}-inputs`]);
      }
    },
    finish: (world) => world.apps.filter((app) => isSiblingPaused(world, app)).map(({ name }) => ["sibling", name]),
  }),

  configmap: changeInput("configmap", "configMap"),
  secret: changeInput("secret", "secret"),

  option: onApp({
    weight: 3,
    run: async (world, app) => void await changeSettings(world, app, { option: world.createToken() }),
  }),

  /** `override APP CLUSTER` gives one cluster of a set a new value, whether or not the set selects it. */
  override: onApp({
    weight: 3,
    followers: ["narrow", "rollbackset", "commit"],
    suits: (app) => app.has("set") && !app.has("child"),
    vary: (random, app) => [app.currentSettings.isNarrowed ? "c2" : random.pick(app.clusters)],
    async run(world, app, [cluster]) {
      const release = world.listReleases(app).find((release) => release.cluster === cluster);
      if (!release || !app.has("set") || app.has("child")) return;
      const overrides = { ...app.currentSettings.overrides, [release.cluster]: world.createToken() };
      await changeSettings(world, app, { overrides });
      if (app.settings.every(({ value }) => value.isNarrowed) && cluster === "c2") {
        release.joinOverrideStep = world.step;
      }
    },
  }),

  /** Adds or removes an image override. */
  image: onApp({
    weight: 3,
    group: "overlay",
    async run(world, app) {
      await changeSettings(world, app, { imageTag: app.currentSettings.imageTag ? undefined : world.createToken() });
    },
  }),

  /** Starts or ends observe-only. */
  observe: onApp({
    weight: 4,
    group: "observe",
    followers: ["switch"],
    run: async (world, app) => void await changeSettings(world, app, { observeOnly: !app.currentSettings.observeOnly }),
    finish: (world) => world.apps.filter((app) => app.currentSettings.observeOnly).map(({ name }) => ["observe", name]),
  }),

  /** Starts or ends manual sync. */
  manual: onApp({
    weight: 2,
    group: "manual",
    followers: ["commit", "option"],
    suits: (app) => !app.has("set") && !app.has("child"),
    async run(world, app) {
      if (app.has("set") || app.has("child")) return;
      if (!await changeSettings(world, app, { isManual: !app.currentSettings.isManual })) return;
      // An earlier request approves nothing.
      for (const release of world.listReleases(app)) release.approvedStep = -1;
    },
  }),
};
