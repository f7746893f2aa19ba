/** Type-checks an apply body against its schema. The messages match kube-apiserver. @module */
import type { FieldMessage, SchemaNode, Value } from "./contract.ts";
import { goSyntax, goText, goType } from "./go_text.ts";
import { itemElement, ItemError, listElements } from "./list_items.ts";
import { fieldElement, formatElement, formatFieldPath } from "./path_element.ts";
import { getChildNode } from "./schema.ts";
import { compareBytes, isObj } from "./value.ts";

const MAX_DEPTH = 1000;
/** Limits the number of reported errors to bound the size of the response. */
const MAX_ERRORS = 100;

/**
 * Returns the type errors of a value, ordered by field name and list index.
 * @param allowDuplicates whether associative lists may repeat a key, which is valid in live objects only
 */
export function typingErrors(node: SchemaNode, value: Value, allowDuplicates = false): FieldMessage[] {
  if (isWellTyped(node, value, 0)) return [];
  const walker = new TypeChecker(allowDuplicates);
  walker.visit(node, value);
  return walker.errors;
}

/** Accepts a valid value without the cost of sorting its fields and tracking their paths, which only errors need. */
function isWellTyped(node: SchemaNode | undefined, value: Value, depth: number): boolean {
  if (!node || depth > MAX_DEPTH) return false;
  if (value === null) return true;
  const { kind } = node;
  if (kind === "scalar") return findScalarError(node, value) === undefined;
  if (typeof value !== "object") return kind === "any";
  if (Array.isArray(value)) {
    if (kind === "any") return value.every((item) => isWellTyped(node, item, depth + 1));
    if (kind !== "list" || !value.every((item) => isWellTyped(node.element, item, depth + 1))) return false;
    return node.listType === "atomic" || hasUniqueKeys(node, value);
  }
  for (const key in value) if (!isWellTyped(getChildNode(node, key), value[key]!, depth + 1)) return false;
  return kind !== "list";
}

function hasUniqueKeys(node: SchemaNode, list: Value[]): boolean {
  try {
    return listElements(node, list).isUnique;
  } catch (error) {
    if (error instanceof ItemError) return false;
    throw error;
  }
}

function findScalarError(node: SchemaNode, value: Value): string | undefined {
  switch (node.typing) {
    case "numeric":
      if (typeof value === "number" || typeof value === "bigint") return undefined;
      return `expected numeric (int or float), got ${goType(value)}`;
    case "string":
      if (typeof value === "string") return undefined;
      return `expected string, got &value.valueUnstructured{Value:${goSyntax(value)}}`;
    case "boolean":
      return typeof value === "boolean" ? undefined : `expected boolean, got ${formatPointer(value)}`;
    case "any":
      return undefined;
    default:
      return typeof value === "object" ? `expected any scalar, got ${formatPointer(value)}` : undefined;
  }
}

class TypeChecker {
  readonly errors: FieldMessage[] = [];
  /** The path of the current value. It is formatted only when an error is reported. */
  private readonly path: string[] = [];
  constructor(private readonly allowDuplicates: boolean) {}

  visit(node: SchemaNode, value: Value): void {
    if (value === null) return;
    if (this.path.length > MAX_DEPTH) return this.fail(`nested deeper than ${MAX_DEPTH} levels`);
    switch (node.kind) {
      case "scalar":
        return this.visitScalar(node, value);
      case "list":
        if (!Array.isArray(value)) return this.fail(`expected list, got ${formatPointer(value)}`);
        return node.listType === "atomic"
          ? this.visitAtomicList(node.element!, value)
          : this.visitKeyedList(node, value);
      case "any":
        if (typeof value !== "object") return;
        if (Array.isArray(value)) return this.visitAtomicList(node, value);
        break;
      default:
        if (!isObj(value)) return this.fail(`expected map, got ${formatPointer(value)}`);
    }
    for (const key of Object.keys(value).sort(compareBytes)) {
      const child = getChildNode(node, key);
      if (child) this.visitChild(fieldElement(key), child, value[key]!);
      else this.fail("field not declared in schema", fieldElement(key));
    }
  }

  private visitChild(element: string, node: SchemaNode, value: Value): void {
    this.path.push(element);
    this.visit(node, value);
    this.path.pop();
  }

  private visitAtomicList(node: SchemaNode, list: Value[]): void {
    for (let i = 0; i < list.length; i++) this.visitChild(`i:${i}`, node, list[i]!);
  }

  private visitKeyedList(node: SchemaNode, list: Value[]): void {
    const seen = new Set<string>();
    for (let i = 0; i < list.length; i++) {
      let element: string;
      try {
        element = itemElement(node, list[i]!);
      } catch (error) {
        if (!(error instanceof ItemError)) throw error;
        this.fail(`element ${i}: ${error.message}`);
        continue;
      }
      if (seen.has(element) && !this.allowDuplicates) this.fail(`duplicate entries for key ${formatElement(element)}`);
      seen.add(element);
      this.visitChild(element, node.element!, list[i]!);
    }
  }

  private visitScalar(node: SchemaNode, value: Value): void {
    const message = findScalarError(node, value);
    if (message !== undefined) this.fail(message);
  }

  private fail(message: string, element?: string): void {
    if (this.errors.length >= MAX_ERRORS) return;
    this.errors.push({ field: formatFieldPath(element === undefined ? this.path : [...this.path, element]), message });
  }
}

/** Formats a value as Go prints a pointer to a struct that wraps it. */
function formatPointer(value: Value): string {
  return `&{${goText(value)}}`;
}
