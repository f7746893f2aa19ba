/** Warns that a history lacks the rollouts between a backup and its restore. @module */
import type { JSX } from "preact";
import type { Release, ReleaseSet } from "../../../../../shared/api/mod.ts";
import { describeHistoryGap } from "../../../../../shared/api/state/mod.ts";
import { Banner } from "./layout.tsx";
import { Message } from "./message.tsx";

export function HistoryGap({ object }: { object: Release | ReleaseSet }): JSX.Element | null {
  const gap = describeHistoryGap(object);
  return gap
    ? (
      <Banner tone="warn">
        Warning: <Message text={gap} />.
      </Banner>
    )
    : null;
}
