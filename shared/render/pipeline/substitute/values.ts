import type { ReleaseSpec } from "../../../api/mod.ts";
import type { Unstructured } from "../../../kube/client/mod.ts";
import { createProblem, MAX_PROBLEMS, RenderError } from "../common/error.ts";
import { SubstitutionLimitError } from "./evaluate.ts";
import { Substitution } from "./substitute.ts";

type Settings = Partial<ReleaseSpec["render"]>;

/**
 * Returns `helm` with the variables in its `values` substituted.
 * @throws RenderError listing each unset variable and invalid expression, without variable values
 */
export function substituteValues(
  { helm, substitute }: Settings,
  variables: ReadonlyMap<string, string>,
  unreadable: ReadonlyMap<string, string | undefined>,
): Settings["helm"] {
  if (!helm?.values) return helm;
  const messages: string[] = [];
  const substitution = new Substitution({
    variables,
    unreadable,
    onMissing(name, path) {
      if (substitute?.strict === false) return;
      messages.push(`${path} needs the variable ${name}, which is not set: set it in spec.render.substitute`);
    },
    onError: (path, message) => messages.push(`${path} ${message}`),
  });
  try {
    const { values } = substitution.apply({ metadata: {}, values: helm.values } as unknown as Unstructured) as {
      values: typeof helm.values;
    };
    if (messages.length === 0) return { ...helm, values };
  } catch (error) {
    if (!(error instanceof SubstitutionLimitError)) throw error;
    messages.push(error.message);
  }
  throw new RenderError(messages.slice(0, MAX_PROBLEMS).map((text) => createProblem("spec.render.helm", 0, text)));
}
