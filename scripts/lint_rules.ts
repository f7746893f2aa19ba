/** The project's own rules for `deno lint`. @module */
import { relative } from "node:path";

const ROOT = `${import.meta.dirname}/..`;
/** Tests, the commands that run servers, and the module that selects the default clock. */
const MAY_USE_GLOBAL_TIME =
  /_test\.ts$|^cli\/(demo\/|run\/|commands\/(start\/demo|operate\/(run|up))\.ts|load_commands\.ts|common\/clock\.ts)/;
const GLOBAL_TIME =
  /^(Date\.now|performance\.now|AbortSignal\.timeout|Temporal\.Now|setTimeout|setInterval|systemClock)$/;

/** The modules that may match the text of a message, by the author of that text. */
const MESSAGE_READERS: Record<string, string[]> = {
  // The second module reads the status and the Events of Pods.
  Kubernetes: ["shared/kube/client/kube_messages.ts", "shared/cluster/health/pod_causes.ts"],
  // The second module reads the status output of gpg and ssh-keygen.
  Git: ["controllers/sources/git/failure.ts", "controllers/sources/git/signature/verify.ts"],
  "Helm and Kustomize": ["shared/render/pipeline/engine/failure.ts"],
  Flux: ["cli/switch/flux/messages.ts"],
  Jsonnet: ["shared/render/pipeline/jsonnet/jsonnet.ts"],
  Operators: ["shared/cluster/health/generic.ts"],
  Databases: ["apiserver/storage/etcd/errors.ts", "apiserver/storage/sqlite/open.ts"],
  CEL: ["shared/api/checks/pass.ts"],
  Prometheus: ["controllers/releaseset/checks/prometheus_api.ts"],
  "The runtime": [
    "shared/base/net/tunnel.ts",
    "shared/base/runtime/open_files.ts",
    "cli/cluster/hub.ts",
    "shared/api/state/problems/outages.ts",
  ],
  // These modules reproduce the messages of kube-apiserver, whose wording is fixed.
  "The API server": ["apiserver/generic/", "shared/kube/ssa/errors.ts"],
  // This module may match message text, because it only rewords and shortens messages for display.
  "Convoy, in the web UI": ["apiserver/ui/app/pages/common/phrases.ts"],
  // Each of these modules also formats the text that it parses.
  Convoy: [
    "shared/api/state/stored_text.ts",
    "apiserver/storage/value_codec.ts",
    "shared/api/preview/set_previews.ts",
    "shared/convert/flux/variables.ts",
  ],
  // This module may match message text, because it only rewords or omits advice. No plan result depends on it.
  "A server's plan": ["cli/local_plan/advice.ts"],
};
const PRODUCT_SOURCE = /^(apiserver|cli|controllers|observer|shared)\/(?!.*_test\.tsx?$)/;
/** An expression that holds a message. Callbacks and string literals are removed before this is applied. */
const MESSAGE = /(message|stderr|warning)(?![a-z])|^[\w.?!]*\b(error|cause|detail|problem)!?$|^String\(error\)/i;
const SEARCHES = /^(includes|startsWith|endsWith|indexOf|lastIndexOf|match|matchAll|search|replace|replaceAll|split)$/;

/** Whether an expression is fixed text: a constant, or a literal that has a word or the end of a sentence. */
function isWording(source: string): boolean {
  if (/^[A-Z][A-Z_]+$/.test(source)) return true;
  return /^["'`/]/.test(source) && /[a-z]{3}|[.;] /i.test(source.replace(/\$\{.*?\}/g, ""));
}

const plugin: Deno.lint.Plugin = {
  name: "convoy",
  rules: {
    "await-properties": {
      create: (context) => ({
        'ExpressionStatement > CallExpression[callee.object.name="fc"][callee.property.name="assert"]'(node) {
          context.report({
            node,
            message: "Await fc.assert(). Otherwise the test ends before the property is checked",
          });
        },
      }),
    },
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
    "no-message-matching": {
      create(context) {
        const path = relative(ROOT, context.filename);
        const isReader = Object.values(MESSAGE_READERS).flat().some((reader) => path.startsWith(reader));
        if (!PRODUCT_SOURCE.test(path) || isReader) return {};
        const getText = (node: Deno.lint.Node) => context.sourceCode.getText(node);
        const isMessage = (node: Deno.lint.Node) => MESSAGE.test(getText(node).replace(/=>.*|"[^"]*"/gs, ""));
        const report = (node: Deno.lint.Node) =>
          context.report({
            node,
            message: "Do not match the text of a message",
            hint: "Pass a typed cause, or use a classifier from MESSAGE_READERS in scripts/lint_rules.ts",
          });
        const checkCall = (node: Deno.lint.CallExpression) => {
          const { callee, arguments: [argument] } = node;
          const member = callee.type === "ChainExpression" ? callee.expression : callee;
          if (member.type !== "MemberExpression" || !argument) return;
          const method = getText(member.property);
          if (method === "test" || method === "exec") {
            const isPunctuation = member.object.type === "Literal" && !isWording(getText(member.object));
            if (isMessage(argument) && !isPunctuation) report(node);
          } else if (SEARCHES.test(method) && isMessage(member.object) && isWording(getText(argument))) report(node);
        };
        return {
          CallExpression: checkCall,
          BinaryExpression(node) {
            if (node.operator !== "===" && node.operator !== "!==") return;
            const sides = [getText(node.left), getText(node.right)];
            if (sides.some((side) => /^\S*message$/.test(side)) && sides.some(isWording)) report(node);
          },
        };
      },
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
