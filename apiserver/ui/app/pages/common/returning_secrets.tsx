/** Warns in the dialog of a rollback about the Secrets that go back to earlier values. @module */
import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import {
  describeReturningSecrets,
  type DiffRequest,
  readRollbackPreviews,
} from "../../../../../shared/api/preview/mod.ts";
import { createReader } from "./diff_reader.ts";
import { Banner } from "../common/layout.tsx";

export function ReturningSecrets(
  { namespace, request }: { namespace: string | undefined; request: DiffRequest },
): JSX.Element | null {
  const [warning, setWarning] = useState<string>();
  useEffect(() => {
    const abort = new AbortController();
    readRollbackPreviews(createReader(namespace, abort.signal), request)
      .then(
        describeReturningSecrets,
        (error) => `cannot check whether Secrets go back to earlier values: ${error.message}`,
      )
      .then((text) => abort.signal.aborted || setWarning(text));
    return () => abort.abort();
  }, [JSON.stringify(request)]);
  return warning ? <Banner tone="warn">Warning: {warning}</Banner> : null;
}
