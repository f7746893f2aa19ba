/** A link whose text is a name. Long names mostly differ at the end, so a narrow place cuts their middle. @module */
import type { JSX } from "preact";

const MIN_LENGTH = 25;
const TAIL_LENGTH = 12;

export function NameLink({ name, href, title = name }: { name: string; href: string; title?: string }): JSX.Element {
  if (name.length < MIN_LENGTH) return <a class="name-link truncate" href={href} title={title}>{name}</a>;
  // The style draws both parts, so that assistive technology gets the name as one word.
  const parts = { "data-head": name.slice(0, -TAIL_LENGTH), "data-tail": name.slice(-TAIL_LENGTH) };
  return (
    <a class="name-link cut" href={href} title={title} {...parts}>
      <span class="visually-hidden">{name}</span>
    </a>
  );
}
