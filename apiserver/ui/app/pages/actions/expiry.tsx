/** The input for the expiry of a pin. @module */
import type { JSX } from "preact";
import type { Form } from "./action_bar.tsx";

const HOURS = { "Never": "", "In 1 hour": "1", "In 8 hours": "8", "In 1 day": "24", "In 7 days": "168" };

export function ExpirySelect(): JSX.Element {
  return (
    <label>
      Expires
      <select name="hours">
        {Object.entries(HOURS).map(([text, hours]) => <option key={text} value={hours}>{text}</option>)}
      </select>
    </label>
  );
}

export function readExpiry({ hours }: Form): string | undefined {
  return hours && new Date(Date.now() + Number(hours) * 3_600_000).toISOString();
}
