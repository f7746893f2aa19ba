/** Shows an object as YAML. @module */
import type { JSX } from "preact";
import { useMemo, useState } from "preact/hooks";
import type { JsonObject } from "../../../../../shared/base/json/mod.ts";
import { toYaml } from "../../../../../shared/base/yaml/mod.ts";

const LINES_PER_PAGE = 2_000;
const KEY = /^([ -]*)([\w./-]+:)( .*|)$/s;

export function Manifest({ label, manifest }: { label: string; manifest: JsonObject }): JSX.Element {
  const [limit, setLimit] = useState(LINES_PER_PAGE);
  const lines = useMemo(() => toYaml(manifest).split("\n").slice(0, -1), [manifest]);
  return (
    <>
      <pre class="manifest" role="group" aria-label={label}>
        {lines.slice(0, limit).map((line, index) => {
          const [, indent, key, rest = line] = KEY.exec(line) ?? [];
          return <span key={index}>{indent}{key && <span class="key">{key}</span>}{`${rest}\n`}</span>;
        })}
      </pre>
      {limit < lines.length && (
        <button type="button" onClick={() => setLimit(limit * 4)}>Show more lines ({lines.length - limit} left)</button>
      )}
    </>
  );
}
