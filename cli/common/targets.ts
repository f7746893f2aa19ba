/**
 * Selects the objects that a command acts on, with kubectl's forms: `NAME...`, `KIND NAME...`, `KIND/NAME...` and
 * `[KIND] -l SELECTOR`.
 * @module
 */
import { listAll } from "./list_all.ts";
import type { Command } from "commander";
import { CONVOY_RESOURCES, GROUP, RELEASE_SETS, RELEASES, SHORT_NAMES, VERSION } from "../../shared/api/mod.ts";
import { hasReason, ignoreForbidden, type KubeObject, type Resource } from "../../shared/kube/client/mod.ts";
import type { ApiConnection } from "./connect.ts";
import { UsageError } from "./output.ts";

export interface SelectOptions {
  selector?: string;
  allNamespaces?: boolean;
}

export interface Target {
  resource: Resource;
  namespace: string;
  name: string;
}

/** A parsed command line. If it has neither names nor a selector, it stands for all objects of `resource`. */
export interface Selection extends SelectOptions {
  resource: Resource;
  named: { resource: Resource; name: string }[];
}

const acceptedKinds = new WeakMap<Command, readonly Resource[]>();

/** Adds the argument `[name...]`, `--selector` and `--all-namespaces`. A bare NAME has the first of `kinds`. */
export function addTargetArguments(command: Command, kinds: readonly Resource[] = [RELEASES]): Command {
  const [first, ...others] = kinds.map(({ kind }) => kind);
  const otherKinds = others.join(", ").replace(/, (?=\w+$)/, " or ");
  const otherForms = otherKinds ? `KIND/NAME of a ${otherKinds}` : `${first!.toLowerCase()}/NAME`;
  return completeNames(command, kinds)
    .argument("[name...]", `names of ${first}s, or ${otherForms}`)
    .option("-l, --selector <labels>", "label selector to use instead of names, such as env=prod", combineSelectors)
    .option("-A, --all-namespaces", "select in all namespaces");
}

/** A repeated `-l` narrows the selection. Keeping only the last one would act on more objects than the user meant. */
function combineSelectors(selector: string, previous: string | undefined): string {
  checkSelector(selector);
  return previous === undefined ? selector : `${previous},${selector}`;
}

/** Makes the shell complete a command's arguments with the names of these kinds. */
export function completeNames(command: Command, kinds: readonly Resource[] = [RELEASES]): Command {
  acceptedKinds.set(command, kinds);
  return command;
}

export function getAcceptedKinds(command: Command): readonly Resource[] {
  return acceptedKinds.get(command) ?? [];
}

/** Whether the part after the first dot of `releases.v1alpha1.convoy.kumodo.io` fits. Like kubectl, it takes a prefix. */
export function matchesQualifier(qualifier: string, { group, version }: Pick<Resource, "group" | "version">): boolean {
  return group.startsWith(qualifier) || qualifier === `${version}.${group}`;
}

/** Finds one of Convoy's kinds by its kind, plural, short or qualified name, without a request. */
export function findKind(input: string): Resource | undefined {
  const [name, ...qualifier] = input.toLowerCase().split(".");
  if (!matchesQualifier(qualifier.join("."), { group: GROUP, version: VERSION })) return undefined;
  return CONVOY_RESOURCES.find(({ kind, plural }) =>
    [kind.toLowerCase(), plural, ...SHORT_NAMES[kind] ?? []].includes(name!)
  );
}

/**
 * Returns the kind that the first argument names, if the arguments have the form `KIND NAME…` or `KIND -l SELECTOR`. A
 * single argument without a selector is never taken as a kind, because a Release may be called "cluster".
 */
export function findLeadingKind(args: readonly string[], selector: string | undefined): Resource | undefined {
  return args.length > 1 || selector !== undefined ? findKind(args[0] ?? "") : undefined;
}

/** Parses one `NAME` or `KIND/NAME`. @throws UsageError */
export function parseName(argument: string, kinds: readonly Resource[] = [RELEASES]): Selection["named"][number] {
  const [name, kind, ...rest] = argument.split("/").reverse();
  const resource = kind === undefined ? kinds[0] : kinds.find((k) => k.kind === findKind(kind)?.kind);
  if (resource && name && !/^\.\.?$/.test(name) && rest.length === 0) return { resource, name };
  const forms = kinds.map((k) => `${k.kind.toLowerCase()}/NAME`).join(", ");
  const message = `Cannot select "${argument}". Use NAME or ${forms}`;
  const mayBeOrigin = kind && name && rest.length === 0 && kinds.some((k) => k.kind === RELEASES.kind);
  throw mayBeOrigin ? new UnknownKindError(message, argument) : new UsageError(message);
}

/** The argument is not KIND/NAME, but can be NAMESPACE/NAME of an Argo CD or Flux object. */
export class UnknownKindError extends UsageError {
  constructor(message: string, readonly argument: string) {
    super(message);
  }
}

/** Rejects a blank selector, which matches everything and usually comes from an unset variable. @throws UsageError */
export function checkSelector(selector: string | undefined): void {
  if (selector?.trim() === "") {
    throw new UsageError("Cannot use an empty selector, which matches everything: -l takes labels such as env=prod");
  }
}

/**
 * Parses the arguments of `addTargetArguments`, without a request.
 *
 * @param allowAll accepts a command line without names and selector, for commands that only read
 * @throws UsageError
 */
export function parseSelection(
  args: readonly string[],
  { selector, allNamespaces = false, step }: SelectOptions & { step?: string },
  kinds: readonly Resource[] = [RELEASES],
  { allowAll = false } = {},
): Selection {
  checkSelector(selector);
  // Only a set has steps.
  if (step !== undefined && selector === undefined) kinds = [...new Set([RELEASE_SETS, ...kinds])];
  const leadingKind = findLeadingKind(args, selector);
  const resource = leadingKind ? kinds.find((k) => k.kind === leadingKind.kind) : kinds[0];
  if (!resource) {
    throw new UsageError(
      `Cannot select a ${leadingKind!.kind}: this command takes ${kinds.map((k) => k.kind).join(", ")}. ` +
        `If "${args[0]}" is a name, write ${kinds[0]!.kind.toLowerCase()}/${args[0]}`,
    );
  }
  const parsed = args.slice(leadingKind ? 1 : 0).map((text) => parseName(text, leadingKind ? [resource] : kinds));
  const named = [...new Map(parsed.map((item) => [`${item.resource.kind}/${item.name}`, item])).values()];
  if (named.length > 0 && selector !== undefined) throw new UsageError("Cannot use names together with --selector");
  if (named.length > 0 && allNamespaces) {
    throw new UsageError("Cannot use names together with --all-namespaces: pass --namespace instead");
  }
  if (named.length === 0 && selector === undefined && !allowAll) {
    throw new UsageError(`No ${resource.kind} is selected: pass a name, or a label selector with -l`);
  }
  return { resource, named, allNamespaces, ...(selector === undefined ? {} : { selector }) };
}

/** Whether the command line names exactly one object, so that the output is not a list. */
export function isSingleName({ named }: Selection): boolean {
  return named.length === 1;
}

/** Lists the objects of a selection that has no names. @throws Error if a selector matches nothing */
export async function listSelected<T extends KubeObject>(
  { client, namespace }: ApiConnection,
  { resource, selector, allNamespaces }: Selection,
): Promise<T[]> {
  if (!allNamespaces && namespace === "") {
    throw new UsageError("Cannot use an empty --namespace: pass a name, or -A to select in all namespaces");
  }
  const query = { ...(allNamespaces ? {} : { namespace }), labelSelector: selector ?? "" };
  const objects = await Array.fromAsync(listAll<T>(client, resource, query));
  if (objects.length > 0 || selector === undefined) return objects;
  const scope = allNamespaces ? "any namespace" : `namespace "${namespace}"`;
  throw new Error(`No ${resource.kind} in ${scope} matches the selector "${selector}"`);
}

/** Returns the selected objects' keys. @throws Error if a selector matches nothing or one of several names is missing */
export async function selectTargets(api: ApiConnection, selection: Selection): Promise<Target[]> {
  const { resource, named } = selection;
  if (named.length === 0) {
    const objects = await listSelected(api, selection);
    return objects.map(({ metadata }) => ({ resource, namespace: metadata.namespace ?? "", name: metadata.name }));
  }
  const targets = named.map((item) => ({ ...item, namespace: api.namespace }));
  // A mistyped name, or a mistyped kind that was read as a name, must stop the command before it changes anything.
  for (const target of targets.length > 1 ? targets : []) {
    await ignoreForbidden(api.client.get(target.resource, target));
  }
  return targets;
}

/** Whether a ReleaseSet has this name and no Release has. */
export async function isOnlySet(
  { client, namespace }: Pick<ApiConnection, "client" | "namespace">,
  name: string,
): Promise<boolean> {
  const key = { namespace, name };
  return await client.get(RELEASES, key).then(() => false, (error) => hasReason(error, "NotFound")) &&
    await client.get(RELEASE_SETS, key).then(() => true, () => false);
}
