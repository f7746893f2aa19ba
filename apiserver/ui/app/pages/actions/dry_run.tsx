/** Sends an action as a dry run, and shows what the API server says that it will do. @module */
import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { Release } from "../../../../../shared/api/mod.ts";
import { NOTE, type PlannedRollout, type Previewed } from "../../../../../shared/api/preview/mod.ts";
import { formatNames, parseWarnings } from "../../../../../shared/base/format/mod.ts";
import { ApiError, toApiError } from "../../api/client.ts";
import type { Loaded } from "../../api/hooks.ts";
import { Await, Loading } from "../../components/mod.ts";
import { DiffView, useDiff } from "../common/diff.tsx";
import { Banner } from "../common/layout.tsx";
import { ReleaseMessage } from "../common/release_version.tsx";

interface DryRun {
  warnings: string[];
  rollouts: PlannedRollout[];
}

/**
 * The interval at which an open dialog repeats its dry run. Polling is needed because the result also depends on
 * objects that the page does not watch, such as Clusters.
 */
const REFRESH_MS = 10_000;
/** The timeout of a dry run. It is longer than the server's own time limit for a preview. */
const LIMIT_MS = 15_000;
const MAX_OPEN_DIFFS = 3;

/** Calls `send` whenever `key` changes, and at intervals. Without a key, it sends nothing. */
export function useDryRun(key: string | undefined, send: (signal: AbortSignal) => Promise<Response>): Loaded<DryRun> {
  const [state, setState] = useState<Loaded<DryRun> & { key?: string }>({});
  useEffect(() => {
    if (key === undefined) return;
    const abort = new AbortController();
    let timer: ReturnType<typeof setTimeout> | undefined;
    async function run(): Promise<void> {
      const limit = AbortSignal.timeout(LIMIT_MS);
      const result = await send(AbortSignal.any([abort.signal, limit])).then(async (response) => {
        const { preview }: Previewed<object> = await response.json();
        const warnings = parseWarnings(response.headers.get("warning") ?? "");
        return { data: { warnings, rollouts: preview?.rollouts ?? [] } };
      }).catch((error) => ({
        error: limit.aborted ? new ApiError(0, "The API server did not respond in time") : toApiError(error),
      }));
      if (abort.signal.aborted) return;
      setState({ key: key!, ...result });
      timer = setTimeout(run, REFRESH_MS);
    }
    run();
    return () => {
      abort.abort();
      clearTimeout(timer);
    };
  }, [key]);
  return state.key === key ? state : {};
}

export function DryRunWarnings(
  { value: { data, error }, release }: { value: Loaded<DryRun>; release: Release | undefined },
): JSX.Element {
  const isRefused = [400, 403, 409, 422].includes(error?.code ?? 0);
  return (
    <section class="stack" aria-label="What will happen" aria-busy={!data && !error}>
      {!data && !error && <Loading />}
      {error && (
        <Banner tone={isRefused ? "bad" : "warn"}>
          {isRefused ? "The server would refuse this" : "The effects cannot be shown"}:{" "}
          <ReleaseMessage release={release} text={error.message} />
        </Banner>
      )}
      {data?.warnings.map((text) => (
        <Banner key={text} tone={text.startsWith(NOTE) ? "progress" : "warn"}>
          <ReleaseMessage release={release} text={toSentence(text.startsWith(NOTE) ? text.slice(NOTE.length) : text)} />
        </Banner>
      ))}
    </section>
  );
}

/** Capitalizes the first word, unless it is the path of a field. */
function toSentence(text: string): string {
  return text.replace(/^[a-z](?=[a-z]* )/, (first) => first.toUpperCase());
}

/**
 * Shows the diff of each rollout that a dry run predicts.
 * @param isSet whether the action is on a ReleaseSet. Each diff then has a heading that names its Releases.
 */
export function DryRunDiffs(
  { value, namespace, isSet }: { value: Loaded<DryRun>; namespace: string; isSet: boolean },
): JSX.Element {
  const [limit, setLimit] = useState(MAX_OPEN_DIFFS);
  const rollouts = value.data?.rollouts.filter(({ from, to }) => from !== to) ?? [];
  return (
    <>
      {rollouts.slice(0, limit).map((rollout) => (
        <div key={rollout.name} class="stack">
          {isSet && <h3>Changes of {formatNames([rollout.name, ...rollout.alike ?? []])}</h3>}
          <RolloutDiff namespace={namespace} rollout={rollout} />
        </div>
      ))}
      {limit < rollouts.length && (
        <button type="button" onClick={() => setLimit(limit * 2)}>
          Show more diffs ({rollouts.length - limit} left)
        </button>
      )}
    </>
  );
}

function RolloutDiff({ namespace, rollout }: { namespace: string; rollout: PlannedRollout }): JSX.Element {
  const { name, from, to, isPinned } = rollout;
  const diff = useDiff({ namespace, name, from, to, pin: isPinned });
  if (diff.error) return <Banner tone="warn">The changes cannot be shown: {diff.error.message}</Banner>;
  return <Await value={diff}>{(data) => <DiffView diff={data} />}</Await>;
}
