/** The project's own rules for `deno lint`. @module */
import { relative } from "node:path";

const ROOT = `${import.meta.dirname}/..`;
/** Tests, the commands that run servers, and the module that selects the default clock. */
const MAY_USE_GLOBAL_TIME = /_test\.ts$|^cli\/(demo\/|run\/|commands\/(demo|run|up)\.ts|load_commands\.ts)/;
const GLOBAL_TIME =
  /^(Date\.now|performance\.now|AbortSignal\.timeout|Temporal\.Now|setTimeout|setInterval|systemClock)$/;

const plugin: Deno.lint.Plugin = {
  name: "convoy",
  rules: {
    "one-variable-per-statement": {
      create: (context) => ({
        VariableDeclaration(node) {
          // The head of a `for` loop has room for only one statement.
          const isLoopHead = node.parent.type === "ForStatement" && node.parent.init === node;
          if (node.declarations.length < 2 || isLoopHead) return;
          context.report({ node, message: "Declare each variable in its own statement" });
        },
      }),
    },
    "no-global-time": {
      create(context) {
        const path = relative(ROOT, context.filename);
        if (!path.startsWith("cli/") || MAY_USE_GLOBAL_TIME.test(path)) return {};
        const report = (node: Deno.lint.Node) =>
          context.report({ node, message: "Use the command's Clock, such as io.clock or api.clock" });
        const checkName = (node: Deno.lint.Identifier | Deno.lint.MemberExpression) => {
          if (node.parent.type !== "ImportSpecifier" && GLOBAL_TIME.test(context.sourceCode.getText(node))) {
            report(node);
          }
        };
        return {
          Identifier: checkName,
          MemberExpression: checkName,
          NewExpression(node) {
            if (context.sourceCode.getText(node.callee) === "Date" && node.arguments.length === 0) report(node);
          },
          ImportDeclaration(node) {
            if (node.source.value.startsWith("node:timers")) report(node);
          },
        };
      },
    },
  },
};

export default plugin;
