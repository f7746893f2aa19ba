/** The building blocks of the pages that show one object. @module */
import type { ComponentChildren, JSX } from "preact";
import { useId, useLayoutEffect, useRef } from "preact/hooks";
import type { Loaded } from "../../api/hooks.ts";
import { Await, Icon, PageHeader, type Tone } from "../../components/mod.ts";
import { useQuery, withQuery } from "../../router.ts";

export interface ObjectKey {
  namespace: string;
  name: string;
}

/** Like `Await`, but the page has a heading while its object is loading or unavailable. */
export function ObjectPage<T>(
  { name, value, children }: { name: string; value: Loaded<T>; children: (object: T) => ComponentChildren },
): JSX.Element {
  return (
    <>
      {value.data === undefined && <PageHeader title={name} />}
      <Await value={value}>{children}</Await>
    </>
  );
}

export function Section({ title, children }: { title: string; children: ComponentChildren }): JSX.Element {
  return (
    <section class="card section" aria-label={title}>
      <h2>{title}</h2>
      {children}
    </section>
  );
}

/** Lists labeled values, and omits those that are unset. */
export function Fields({ values }: { values: Record<string, ComponentChildren> }): JSX.Element {
  return (
    <dl class="fields">
      {Object.entries(values).filter(([, value]) => value || value === 0).map(([label, value]) => (
        <div key={label}>
          <dt>{label}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}

export function Banner({ tone, children }: { tone: Tone; children: ComponentChildren }): JSX.Element {
  return (
    <div class={`banner tone-${tone}`}>
      <Icon name={tone} />
      <div class="message">{children}</div>
    </div>
  );
}

/** Shows the tab that the `tab` query parameter names, or else the first. */
export function Tabs({ tabs }: { tabs: Record<string, () => ComponentChildren> }): JSX.Element {
  const [query] = useQuery("tab");
  const titles = Object.keys(tabs);
  const toId = (title: string) => title.toLowerCase().replace(" ", "-");
  const selected = titles.find((title) => toId(title) === query) ?? titles[0]!;
  return (
    <>
      <nav class="page-tabs" aria-label="Sections">
        {titles.map((title) => (
          <a key={title} href={withQuery({ tab: toId(title) })} aria-current={title === selected ? "page" : undefined}>
            {title}
          </a>
        ))}
      </nav>
      <div class="stack" key={selected}>{tabs[selected]!()}</div>
    </>
  );
}

/** A bar that repeats the numbers next to it, so assistive technology skips it. */
export function Bar({ total, parts }: { total: number; parts: [Tone, number][] }): JSX.Element {
  return (
    <div class="progress-bar" aria-hidden="true">
      {parts.map(([tone, count], i) =>
        count > 0 && <span key={i} class={`tone-${tone}`} style={{ width: `${100 * count / total}%` }} />
      )}
    </div>
  );
}

/** A modal dialog. The browser traps the focus, closes it on Escape and restores the focus. */
export function Dialog(
  { title, onClose, children }: { title: string; onClose(): void; children: (close: () => void) => ComponentChildren },
): JSX.Element {
  const ref = useRef<HTMLDialogElement>(null);
  const id = useId();
  useLayoutEffect(() => {
    ref.current!.showModal();
    // Starting on the title keeps a repeated Enter from confirming an action.
    ref.current!.querySelector("h2")!.focus();
  }, []);
  // The browser sends the close event later, when the user may have opened the next dialog.
  function close(): void {
    if (!ref.current) return;
    ref.current.close();
    onClose();
  }
  return (
    <dialog class="modal" ref={ref} aria-labelledby={id} onCancel={close} onClose={close}>
      <h2 id={id} tabIndex={-1}>{title}</h2>
      {children(close)}
    </dialog>
  );
}

export function SearchBox({ label }: { label: string }): JSX.Element {
  const [text, setText] = useQuery("q");
  return (
    <input
      type="search"
      class="filter-input"
      aria-label={label}
      placeholder={label}
      value={text}
      onInput={(e) => setText(e.currentTarget.value)}
    />
  );
}
