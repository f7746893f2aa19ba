import { isHash } from "../../shared/api/mod.ts";
import { UsageError } from "../common/output.ts";
import { Checkout } from "../plan/checkout.ts";

/** Returns the hash that a name such as HEAD has in the current checkout. @throws UsageError */
export async function resolveLocalCommit(text: string): Promise<string> {
  if (isHash(text)) return text;
  try {
    return await new Checkout(".", new AbortController().signal).read(
      "rev-parse",
      "--verify",
      "--end-of-options",
      `${text}^{commit}`,
    );
  } catch {
    throw new UsageError(
      `Cannot find the commit "${text}": --revision takes a hash of at least 7 digits, or in a Git checkout a name such as HEAD`,
    );
  }
}
