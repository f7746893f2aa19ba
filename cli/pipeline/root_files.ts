/** Plans the files and objects with which `convoy bootstrap` connects a checkout to the hub. @module */
import {
  followsSameRef,
  getSourceRef,
  GIT_REPOSITORIES,
  type GitRepository,
  NOTIFICATIONS,
  type Release,
  RELEASES,
} from "../../shared/api/mod.ts";
import { quoteForShell } from "../../shared/base/format/mod.ts";
import { getString, valueAt } from "../../shared/base/json_fields/mod.ts";
import { findCondition } from "../../shared/kube/controller/mod.ts";
import { type Change, planWrite } from "../cluster/changes.ts";
import type { ApiConnection } from "../common/connect.ts";
import { UsageError } from "../common/output.ts";
import { type BootstrapFlags, buildAccess, buildRoot, markAdoptable, type Root } from "../create/bootstrap.ts";
import { type NewObject, toObject } from "../create/objects.ts";
import type { Checkout } from "../plan/checkout.ts";
import { isSameRepository, listRemoteUrls } from "../plan/remotes.ts";
import { agrees, type FileChange, type Manifest, RootDirectory } from "./directory.ts";
import { getAdoptable } from "./hub_checks.ts";
import { checkRepository, type Repository, type RepositoryFlags } from "./repository.ts";
import { readRemoteUrl, resolveCheckoutPath } from "./workspace.ts";

export interface RootFlags extends BootstrapFlags, RepositoryFlags {
  rbac: boolean;
}

export interface RootPlan {
  directory: RootDirectory;
  repository: Repository;
  files: FileChange[];
  /** The Secret and the source, which the root needs before it can read the files. */
  changes: Change[];
  /** Whether they change the token or the branch of a root that has rendered. */
  isRepair: boolean;
  release: NewObject;
  notification: NewObject | undefined;
}

/** An object that the directory already defines is used as it is there, so a new hub gets the committed settings. */
export async function planRoot(
  api: ApiConnection,
  checkout: Checkout,
  name: string,
  flags: RootFlags,
  report: (text: string) => void,
): Promise<RootPlan> {
  const { namespace } = api;
  const root = { namespace, name };
  const remote = flags.git ?? await readRemoteUrl(checkout);
  const urls = await listRemoteUrls(checkout, remote);
  const liveRoot = await getAdoptable<Release>(api, RELEASES, name, name);
  const path = flags.path === undefined
    ? liveRoot?.spec.source.git?.path ?? "hub"
    : resolveCheckoutPath(checkout, "--path", flags.path);
  if (path === "." && !liveRoot) {
    throw new UsageError(
      "Cannot use the whole repository as --path: everything in --path is applied to the hub, and applications must be outside it. Pass a subdirectory",
    );
  }
  const directory = await RootDirectory.read(checkout, path);
  const branch = flags.branch ?? await checkout.read("branch", "--show-current");
  const sourceName = liveRoot ? getSourceRef(liveRoot).name : findSourceName(directory, root, urls, branch);
  const liveSource = await getAdoptable<GitRepository>(api, GIT_REPOSITORIES, sourceName, name);
  const defined = directory.find("GitRepository", namespace, sourceName)?.object as GitRepository | undefined;
  const other = [liveSource, defined].find((source) => source && !hasRemote(checkout, source, urls));
  if (other && defined && other !== defined && hasRemote(checkout, defined, urls)) {
    throw new Error(
      `GitRepository "${sourceName}" on the hub has another URL than in ${path}. If the repository has moved, push your ` +
        `change and run: ${formatPatch(other, { url: defined.spec.url })}\nOtherwise, run "convoy bootstrap NAME"`,
    );
  }
  if (other) {
    throw new Error(
      `GitRepository "${sourceName}" ${other === defined ? `in ${path}` : "on the hub"} has another URL than this ` +
        'checkout. If it is the same repository, pass --write --git with that URL. Otherwise, run "convoy bootstrap NAME"',
    );
  }
  const known = (defined ?? liveSource)?.spec;
  const repository = await checkRepository(api, {
    checkout,
    remote,
    defaultSecret: `${name}-git`,
    known,
    fetchedUrl: liveSource?.status?.artifact && liveSource.spec.url,
    flags,
    report,
  });

  const plan = (manifest: Manifest): Promise<FileChange> => directory.plan(manifest, namespace);
  const source = await plan(describeSource(sourceName, repository, flags));
  const release = await plan(describeRelease(await buildRoot(root, sourceName, { ...flags, path }), flags));
  const files = [source, release];
  if (flags.rbac) files.push(await plan(describeAccess(namespace, flags)));
  let notification: FileChange | undefined;
  if (repository.host) {
    const existing = directory.list("Notification", namespace).find(({ object }) =>
      getString(object.spec, "commitStatus", "source", "name") === sourceName
    );
    notification = await plan(describeNotification(existing?.object.metadata.name ?? name, sourceName, repository));
    await getAdoptable(api, NOTIFICATIONS, notification.object.metadata.name, name);
    files.push(notification);
  }
  const sourceChange = planSource(api, markAdoptable(source.object, root), liveSource, liveRoot);
  const changes = [repository.secretChange ?? [], sourceChange].flat();
  return {
    directory,
    repository,
    files,
    changes,
    isRepair: Boolean(liveRoot?.status?.renders?.length) && changes.some(({ isUpdate }) => isUpdate),
    release: markAdoptable(release.object, root),
    notification: notification?.object,
  };
}

function hasRemote(checkout: Checkout, source: object, urls: string[]): boolean {
  return urls.some((url) => isSameRepository(checkout, url, getString(source, "spec", "url")));
}

function findSourceName(directory: RootDirectory, { namespace, name }: Root, urls: string[], branch: string): string {
  const release = directory.find("Release", namespace, name);
  const named = getString(release?.object.spec, "source", "git", "repository");
  if (named) return named;
  const sources = directory.list("GitRepository", namespace).map(({ object }) => object)
    .filter((source) => agrees({ branch }, valueAt(source, ".spec.ref")));
  return sources.find((source) => hasRemote(directory.checkout, source, urls))?.metadata.name ?? name;
}

/** Once the root has rendered a commit, only a commit changes its source, unless the followed branch is gone. */
function planSource(
  { client }: ApiConnection,
  source: NewObject,
  live: GitRepository | undefined,
  root: Release | undefined,
): Change {
  // The root adds this field, so that no pull request is planned before the files are merged.
  const { pullRequests: _, ...spec } = source.spec;
  if (!live || !root?.status?.renders?.length) return planWrite(client, GIT_REPOSITORIES, { ...source, spec }, live);
  const { metadata } = source;
  if (followsSameRef(live, source as unknown as GitRepository)) {
    return planWrite(client, GIT_REPOSITORIES, { metadata }, live);
  }
  const change = { ref: spec["ref"] ?? null };
  if (findCondition(live.status?.conditions, "Ready")?.reason === "RefNotFound") {
    return planWrite(client, GIT_REPOSITORIES, { metadata, spec: change }, live);
  }
  throw new Error(
    `GitRepository "${live.metadata.name}" follows another branch. To change that, edit its spec.ref in a commit on the branch that it follows now. ` +
      `If that branch was renamed, push your change and run: ${formatPatch(live, change)}`,
  );
}

function formatPatch({ metadata: { namespace, name } }: GitRepository, spec: object): string {
  const patch = quoteForShell(JSON.stringify({ spec }));
  return `kubectl patch gitrepositories.${GIT_REPOSITORIES.group} ${name} -n ${namespace} --type merge -p ${patch}`;
}

export function describeSource(
  name: string,
  { url, branch, secretName, host }: Repository,
  flags: RootFlags,
): Manifest {
  const spec = {
    url,
    ref: { branch },
    ...secretName && { secretRef: { name: secretName } },
    ...host && { pullRequests: { type: host.type } },
  };
  return {
    file: "convoy-source.yaml",
    header: ["This repository. The root Release and all applications read it through this one source."],
    objects: [toObject("GitRepository", name, undefined, spec)],
    comments: {
      ".spec.secretRef": "the credentials are on the hub, not in Git",
      ".spec.pullRequests": "plan each open pull request",
    },
    requested: [".spec.url", ".spec.secretRef", ".spec.pullRequests.type", ...flags.branch ? [".spec.ref.branch"] : []],
  };
}

export function describeRelease({ metadata, spec }: NewObject, flags: RootFlags): Manifest {
  return {
    file: "convoy-root.yaml",
    header: [
      "The root Release, which applies this directory to the hub. Keep the manifests of applications outside it.",
    ],
    objects: [toObject("Release", metadata.name, undefined, spec)],
    comments: { ".spec.hub": "a commit here has the permissions of the ServiceAccount convoy-gitops" },
    requested: [".spec.render.decryption", ".spec.render.targetNamespace", ...flags.cluster ? [".spec.cluster"] : []],
  };
}

function describeAccess(namespace: string, { allNamespaces }: RootFlags): Manifest {
  return {
    file: "convoy-access.yaml",
    header: [
      'The permissions of the root Release. "convoy bootstrap" creates these objects if they are missing.',
      "The root Release skips these objects, so that a commit cannot extend them. Apply an edit with kubectl.",
    ],
    objects: buildAccess(namespace, allNamespaces).map(({ object }) => object),
  };
}

export function describeNotification(name: string, source: string, { host, secretName }: Repository): Manifest {
  const { type, repository, apiURL } = host!;
  const commitStatus = { source: { name: source }, repository, apiURL, context: "convoy", plans: {} };
  return {
    file: "convoy-plans.yaml",
    header: ["Reports rollouts on commits, and plans on pull requests."],
    objects: [toObject("Notification", name, undefined, { type, secretRef: { name: secretName! }, commitStatus })],
    comments: {
      ".spec.commitStatus.context": "the check of a pull request is convoy/plan",
      ".spec.commitStatus.plans": "everyone who can read a pull request sees its diffs",
    },
    requested: [".spec.type", ".spec.commitStatus.source.name", ".spec.commitStatus.plans"],
  };
}

/** Whether the fetched commit has all the files. A commit that the checkout lacks is replaced by its upstream. */
export async function isPushed({ directory: { checkout }, repository: { commit }, files }: RootPlan): Promise<boolean> {
  if (!commit) return false;
  const exists = (object: string): Promise<boolean> =>
    checkout.read("cat-file", "-e", object).then(() => true, () => false);
  const tree = await exists(commit) ? commit : "@{upstream}";
  return (await Promise.all(files.map(({ path }) => exists(`${tree}:${path}`)))).every(Boolean);
}
