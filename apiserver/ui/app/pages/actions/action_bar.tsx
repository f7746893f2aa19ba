/** Offers actions to the users who may perform them, and previews each one before it is sent. @module */
import { type ComponentChildren, createContext, type JSX } from "preact";
import { useContext, useEffect, useLayoutEffect, useState } from "preact/hooks";
import type { Release } from "../../../../../shared/api/mod.ts";
import { PREVIEW } from "../../../../../shared/api/preview/mod.ts";
import { OVERRIDE_FREEZE } from "../../../../../shared/api/state/mod.ts";
import { request, type RequestOptions } from "../../api/client.ts";
import { type Access, canI, useCanI } from "../../api/hooks.ts";
import { apiPath, RELEASE_SETS, RELEASES } from "../../api/resources.ts";
import { Icon } from "../../components/mod.ts";
import { useQuery } from "../../router.ts";
import { Banner, Dialog } from "../common/layout.tsx";
import { ReleaseMessage } from "../common/release_version.tsx";
import { DryRunDiffs, DryRunWarnings, useDryRun } from "./dry_run.tsx";

/** The values of a dialog's inputs by name. An input that the user has not changed is absent. */
export type Form = Partial<Record<string, string>>;

/** The dialog's general description of an action. The server's dry run adds what it will do in the current state. */
export interface Preview {
  summary: ComponentChildren;
  warning?: string;
  inputs?: ComponentChildren;
  /** The affected objects under a heading. */
  list?: { title: string; items: string[] };
  /** Content that loads itself. The action cannot be confirmed until it has called `onLoaded`. */
  review?(onLoaded: () => void): ComponentChildren;
}

export interface Action {
  /** Opposite actions share an ID, so that their button keeps the focus. */
  id: string;
  label: string;
  /** The title of the dialog. By default, it consists of the label and the name of the object. */
  title?: string;
  /** The permission that the action needs. It also determines the path and method of the request. */
  access: Access & { verb: keyof typeof METHODS };
  style?: "primary" | "danger";
  /** The Release that the action changes. With it, the dialog shows hashes in the server's messages as versions. */
  release?: Release;
  /** The state that the preview depends on. If it changes, the user has to review the action again. */
  basis: unknown;
  /**
   * For a rollback, the current pins as JSON. A rollback sets a pin, which holds a Release or a step of a ReleaseSet at
   * one version. If the pins change while the dialog is open, another user has probably just rolled back. The dialog
   * then hides its "Review again" button, because a second rollback would go back one version further.
   */
  pins?: string;
  /** Whether the user can confirm before the server's preview has loaded. Set it for actions needed in an incident. */
  isUrgent?: boolean;
  hasReason?: boolean | "required";
  preview(form: Form): Preview;
  query?(form: Form): Record<string, string>;
  body?(form: Form): unknown;
  /** Receives the JSON of a successful response. */
  onResponse?(body: unknown): void;
}

const METHODS = { create: "POST", update: "PUT", patch: "PATCH", delete: "DELETE" } satisfies Record<
  string,
  RequestOptions["method"]
>;
const NOTICE_MS = 6000;

const ShowAction = createContext<(action: Action) => void>(() => {});

export function ActionBar({ actions }: { actions: Action[] }): JSX.Element {
  return (
    <ActionDialogs actions={actions}>
      <ActionButtons actions={actions} />
    </ActionDialogs>
  );
}

/** Shows the dialog for any `ActionButtons` inside it. A dialog stays open when its button disappears. */
export function ActionDialogs({ actions, children }: { actions: Action[]; children: ComponentChildren }): JSX.Element {
  const [shown, setShown] = useState<Action>();
  const [requested, setRequested] = useQuery("action");
  useEffect(() => {
    if (!requested) return;
    const action = actions.find((action) => getLinkKey(action) === requested);
    if (action) canI(action.access).then((isAllowed) => isAllowed && setShown(action), () => {});
    setRequested("");
  }, [requested]);
  const [notice, setNotice] = useState("");
  useEffect(() => {
    const timer = setTimeout(() => setNotice(""), NOTICE_MS);
    return () => clearTimeout(timer);
  }, [notice]);
  return (
    <ShowAction.Provider value={setShown}>
      {children}
      <div class="notice" role="status">
        {notice && (
          <div>
            <Icon name="ok" />
            {notice}
          </div>
        )}
      </div>
      {shown && (
        <Dialog
          title={shown.title ?? `${shown.label}: ${shown.access.name}`}
          onClose={() => setShown(undefined)}
        >
          {(close) => (
            <ActionForm
              shown={shown}
              current={actions.find(({ id, label }) => id === shown.id && label === shown.label)}
              onReview={setShown}
              onCancel={close}
              onDone={() => {
                setNotice(`Requested: ${shown.label}`);
                close();
              }}
            />
          )}
        </Dialog>
      )}
    </ShowAction.Provider>
  );
}

export function ActionButtons({ actions }: { actions: Action[] }): JSX.Element {
  return <>{actions.map((action) => <ActionButton key={action.id} action={action} />)}</>;
}

/** An action that resolves a message, and the label that fits next to it. */
export interface Remedy {
  action: Action;
  label?: string | undefined;
}

/** Opens a page with the action's dialog, or only the page if the user may not perform the action. */
export function ActionLink({ page, action, label = action.label }: Remedy & { page: string }): JSX.Element | null {
  const isAllowed = useCanI(action.access);
  if (isAllowed === undefined) return null;
  const href = isAllowed ? `${page}?action=${encodeURIComponent(getLinkKey(action))}` : page;
  return <a class="button compact" href={href}>{isAllowed ? label : "View"}</a>;
}

function getLinkKey({ id, label }: Action): string {
  return `${id}/${label}`;
}

export function ActionButton({ action, label = action.label }: Remedy): JSX.Element | null {
  const show = useContext(ShowAction);
  if (!useCanI(action.access)) return null;
  return (
    <button
      type="button"
      class={action.style}
      title={action.title}
      aria-haspopup="dialog"
      onClick={() => show(action)}
    >
      {label}
    </button>
  );
}

function AffectedObjects({ list }: { list: Preview["list"] }): JSX.Element | null {
  if (!list?.items.length) return null;
  return (
    <div>
      <h3>{list.title} ({list.items.length})</h3>
      <ul class="affected mono">{list.items.map((item) => <li key={item}>{item}</li>)}</ul>
    </div>
  );
}

interface ActionFormProps {
  /** The action as it was when the user opened it. */
  shown: Action;
  /** The same action for the object's current state, if it still applies. */
  current: Action | undefined;
  onReview(action: Action): void;
  onCancel(): void;
  onDone(): void;
}

function send(
  action: Action,
  form: Form,
  parameters: Record<string, string> = {},
  signal?: AbortSignal,
): Promise<Response> {
  const { access: { resource, namespace, name, subresource, verb }, query, body } = action;
  const search = `${new URLSearchParams({ ...query?.(form), ...parameters })}`;
  const path = apiPath(resource, namespace, name, subresource) + (search && `?${search}`);
  return request(path, { method: METHODS[verb], body: body?.(form), ...signal && { signal } });
}

/**
 * Returns the form to send in a dry run, with a placeholder in each text field that asks the user for a reason. The
 * text does not affect the preview, but the server would reject the dry run while a required reason is still empty.
 */
function withoutReasons(form: Form): Form {
  return { ...form, reason: "preview", ...form[OVERRIDE_FREEZE] && { [OVERRIDE_FREEZE]: "preview" } };
}

function ActionForm({ shown, current, onReview, onCancel, onDone }: ActionFormProps): JSX.Element {
  const [form, setForm] = useState<Form>({});
  const [isSending, setSending] = useState(false);
  const [error, setError] = useState("");
  const [reviewed, setReviewed] = useState<Action>();
  const preview = shown.preview(form);
  const hasChanged = !current || JSON.stringify(current.basis) !== JSON.stringify(shown.basis);
  const isOutdated = !isSending && hasChanged;
  const { resource, namespace = "" } = shown.access;
  const hasDryRun = resource === RELEASES || resource === RELEASE_SETS;
  const inputs = withoutReasons(form);
  const dryRun = useDryRun(
    hasDryRun ? JSON.stringify([shown.basis, Object.entries(inputs).sort(), isOutdated]) : undefined,
    (signal) => send(shown, inputs, { dryRun: "All", [PREVIEW]: "true" }, signal),
  );
  // A failed preview does not block the action, because a rollback may be needed exactly then.
  const isBlocked = isSending || isOutdated || (hasDryRun && !shown.isUrgent && !dryRun.data && !dryRun.error) ||
    (preview.review !== undefined && reviewed !== shown);
  // A request that has been sent cannot be canceled, so Escape must not close the dialog meanwhile.
  useLayoutEffect(() => {
    const keepOpen = (event: KeyboardEvent): void =>
      void (isSending && event.key === "Escape" && event.preventDefault());
    document.addEventListener("keydown", keepOpen);
    return () => document.removeEventListener("keydown", keepOpen);
  }, [isSending]);

  async function submit(event: Event): Promise<void> {
    event.preventDefault();
    if (isBlocked) return;
    const { onResponse } = current!;
    setSending(true);
    try {
      const text = await (await send(current!, form)).text();
      onDone();
      onResponse?.(JSON.parse(text));
    } catch (cause) {
      setError((cause as Error).message);
      setSending(false);
    }
  }
  function readForm(element: HTMLFormElement): void {
    setForm(Object.fromEntries([...new FormData(element)].filter(([, value]) => value !== "")) as Form);
  }

  return (
    <form onSubmit={submit} onInput={(event) => readForm(event.currentTarget)}>
      <div class="modal-body stack" role="group" aria-label="Preview" tabIndex={0}>
        <p class="message">{preview.summary}</p>
        {preview.warning && (
          <Banner tone="warn">
            <ReleaseMessage release={shown.release} text={preview.warning} />
          </Banner>
        )}
        {hasDryRun && <DryRunWarnings value={dryRun} release={shown.release} />}
        {preview.inputs}
        <AffectedObjects list={preview.list} />
        {preview.review
          ? preview.review(() => setReviewed(shown))
          : <DryRunDiffs value={dryRun} namespace={namespace} isSet={resource === RELEASE_SETS} />}
      </div>
      <div class="modal-alert" role="alert">
        {isOutdated
          ? (
            <Banner tone="warn">
              {current ? "The object has changed since this preview." : "This action no longer applies."}
            </Banner>
          )
          : error && (
            <Banner tone="bad">
              <ReleaseMessage release={shown.release} text={error} keepsDigests />
            </Banner>
          )}
      </div>
      <div class="modal-footer">
        {shown.hasReason && (
          <input
            name="reason"
            aria-label="Reason"
            placeholder={`Reason (${shown.hasReason === "required" ? "required" : "optional"})`}
            required={shown.hasReason === "required"}
            maxLength={1024}
            autocomplete="off"
          />
        )}
        <button type="button" onClick={onCancel} disabled={isSending}>Cancel</button>
        {isOutdated && current && current.pins === shown.pins && (
          <button
            type="button"
            onClick={() => onReview(current)}
          >
            Review again
          </button>
        )}
        <button type="submit" class={shown.style ?? "primary"} disabled={isBlocked}>{shown.label}</button>
      </div>
    </form>
  );
}
