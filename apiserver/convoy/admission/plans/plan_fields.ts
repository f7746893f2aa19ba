/** Validates the fields of a Plan that CEL rules cannot. No error quotes a file's content. @module */
import { Buffer } from "node:buffer";
import { MAX_PLAN_FILES_LENGTH } from "../../../../shared/api/mod.ts";
import { asArray, getString } from "../../../../shared/base/json_fields/mod.ts";
import { isObject, type JsonValue } from "../../../../shared/base/json/mod.ts";
import { type FieldError, invalidOmitted } from "../../../generic/mod.ts";

export function checkPlanRef(ref: JsonValue, field: string): FieldError[] {
  if (typeof ref !== "string" || !/[\p{Cc}\\]/u.test(ref)) return [];
  return [invalidOmitted(field, "must not contain control characters or backslashes")];
}

export function checkPlanFiles(value: JsonValue, field: string): FieldError[] {
  const files = asArray(value).map((file) => isObject(file) ? file : {});
  const length = files.reduce(
    (sum, file) => sum + Buffer.byteLength(getString(file, "path")) + getString(file, "content").length,
    0,
  );
  if (length > MAX_PLAN_FILES_LENGTH) {
    const message = "Too long: may not be more than 1 MiB in total. Push the change, and name it in spec.ref";
    return [{ field, type: "FieldValueTooLong", message }];
  }
  const written = new Set(files.filter(({ content }) => content !== undefined).map(({ path }) => path));
  const seen = new Set<string>();
  const errors: FieldError[] = [];
  for (const [i, { path, content, symlink }] of files.entries()) {
    if (typeof path !== "string") continue;
    const report = (name: string, cause: string): void =>
      void errors.push(invalidOmitted(`${field}[${i}].${name}`, cause));
    if (/(^|\/)(\.{0,2}|\.git)(\/|$)|\0/i.test(path)) {
      report(
        "path",
        'must be a path from the root of the repository such as apps/web.yaml, without "..", "." or ".git"',
      );
    } else if (seen.has(path)) report("path", "must be unique");
    else if (content !== undefined && path.matchAll(/\//g).some(({ index }) => written.has(path.slice(0, index)))) {
      report("path", "must not be below another file of the list: a path cannot be both a file and a directory");
    }
    seen.add(path);
    if (symlink === true && !content) {
      report("content", "must be the target of the symbolic link, in base64, when symlink is true");
    }
    if (typeof content === "string" && Buffer.from(content, "base64").toString("base64") !== content) {
      report("content", "must be base64 with padding and without line breaks");
    }
  }
  return errors;
}
