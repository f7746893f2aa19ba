/**
 * A link that shows a name. If the name does not fit, its middle is cut, because long names mostly differ at the end.
 * @module
 */
import type { JSX } from "preact";

const MIN_LENGTH = 25;
const TAIL_LENGTH = 12;

export function NameLink({ name, href, title = name }: { name: string; href: string; title?: string }): JSX.Element {
  if (name.length < MIN_LENGTH) return <a class="name-link truncate" href={href} title={title}>{name}</a>;
  // CSS draws the two visible parts from these attributes. The hidden span holds the whole name, so that a screen
  // reader reads it as one word.
  const parts = { "data-head": name.slice(0, -TAIL_LENGTH), "data-tail": name.slice(-TAIL_LENGTH) };
  return (
    <a class="name-link cut" href={href} title={title} {...parts}>
      <span class="visually-hidden">{name}</span>
    </a>
  );
}
