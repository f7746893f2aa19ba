/** The project's own rules for `deno lint`. @module */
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
  },
};

export default plugin;
