/** VitePress configuration. The pages are written for GitHub, so links, anchors and text mean the same as there. */
import { existsSync, readFileSync } from "node:fs";
import { posix } from "node:path";
import process from "node:process";

const { GITHUB_SERVER_URL, GITHUB_REPOSITORY, GITHUB_SHA } = process.env;
const repository = GITHUB_REPOSITORY && `${GITHUB_SERVER_URL}/${GITHUB_REPOSITORY}`;
const read = (page) => readFileSync(`docs/${page}`, "utf8");

/** The manual's index is the only list of pages. */
const sidebar = read("README.md").split(/^## /m).map((section) => ({
  text: /^(?:# )?(.*)/.exec(section)[1],
  collapsed: !section.startsWith("#"),
  items: [...new Set(section.match(/(?<=\]\()[\w./-]+\.md(?=\))/g))]
    .map((page) => ({ text: /^# (.*)/m.exec(read(page))[1].replaceAll("`", ""), link: posix.join("/docs", page) })),
}));

/** A link to a source file leads to the repository, or becomes plain text if that is unknown. */
function rewriteLinks({ tokens, env }) {
  const inline = tokens.flatMap(({ children }) => children ?? []);
  for (const [index, token] of inline.entries()) {
    if (token.type === "code_inline") token.attrSet("v-pre", "");
    const [, file, anchor] = /^([\w./-]+)(#.*|)$/.exec(token.attrGet("href") ?? "") ?? [];
    if (!file) continue;
    const path = posix.join(posix.dirname(env.relativePath), file);
    if (path === "README.md") token.attrSet("href", `/${anchor}`);
    else if (path.endsWith(".md") && existsSync(path)) continue;
    else if (repository) token.attrSet("href", `${repository}/blob/${GITHUB_SHA}/${path}${anchor}`);
    else for (const end of [token, inline.slice(index).find(({ type }) => type === "link_close")]) end.type = "text";
  }
}

export default {
  title: "Convoy",
  description: "A release controller for many Kubernetes clusters",
  vite: { build: { chunkSizeWarningLimit: 4000 } },
  markdown: {
    attrs: { disable: true },
    anchor: { slugify: (title) => title.toLowerCase().replace(/[^\w -]/g, "").replaceAll(" ", "-") },
    config(markdown) {
      markdown.core.ruler.push("convoy", rewriteLinks);
      const { fence } = markdown.renderer.rules;
      markdown.renderer.rules.fence = (tokens, i, ...rest) =>
        tokens[i].info === "mermaid"
          ? `<Diagram source="${encodeURIComponent(tokens[i].content)}" />`
          : fence(tokens, i, ...rest);
      // Vue would evaluate the expressions that the manual describes.
      markdown.renderer.rules.text = (tokens, i) =>
        markdown.utils.escapeHtml(tokens[i].content).replaceAll("{{", "{<!---->{");
    },
  },
  themeConfig: {
    sidebar,
    outline: [2, 3],
    nav: [{ text: "Manual", link: "/docs/README" }, { text: "Questions", link: "/docs/faq" }, {
      text: "Release notes",
      link: "/docs/release-notes",
    }],
    search: {
      provider: "local",
      // The browser gets these functions as text, so they can use nothing from this file.
      options: {
        miniSearch: {
          options: {
            // These phrases count as one word, because their parts are too common to find them.
            tokenize: (text) =>
              text.replace(
                /\b(in(?=-cluster)|read(?=.only)|auto(?=.sync)|multi(?=.tenan)|add(?=-on)|argo(?=.cd))[ -]/gi,
                "$1",
              )
                .replace(/\bapp[ -]of[ -]apps\b/gi, "appofapps")
                .replace(/\broll(?:s|ed|ing)?[ -](back|out)\b/gi, "roll$1")
                .replace(/\b(?:log|sign)(?:s|g?ed|g?ing)?(?: me)?[ -]out\b/gi, "logout")
                // The path of a field counts as one word too.
                .split(/[\s\p{P}]+/u).concat(text.match(/\b(?:spec|status)(?:\.\w+)+/g) ?? []),
            processTerm: (term) => {
              const stopWords = /^(an?|and|are|can|do|does|for|how|i|in|is|it|my|of|on|or|the|there|to|what|why|with)$/;
              const synonyms = [
                [/^apps?$/, "application"],
                [/^auth(enticate[sd]?)?$/, "authentication"],
                [/^certs?$/, "certificate"],
                [/^creds$/, "credential"],
                [/^folders?$/, "directory"],
                [/^installation$/, "install"],
                [/^k8s$/, "kubernetes"],
                [/^(big|huge)$/, "large"],
                [/^migration$/, "migrate"],
                [/^notif(y|ies|ied)$/, "notification"],
                [/^pvcs?$/, "persistentvolumeclaim"],
                [/^prod$/, "production"],
                [/^(de|un)register$/, "remove"],
                [/^repos?$/, "repository"],
                [/^ssl$/, "tls"],
                [/^(gui|webui)$/, "ui"],
              ];
              const word = term.toLowerCase();
              if (stopWords.test(word)) return null;
              return (synonyms.find(([pattern]) => pattern.test(word))?.[1] ?? word)
                .replace(/(?<=\w{3})ie[sd]$/, "y").replace(/(?<=\w{3})(ing|ed|es|e|s)$/, "");
            },
          },
          searchOptions: {
            prefix: (term) => term.length > 3,
            fuzzy: (term) => term.length > 5 && 1,
            boostDocument(id, term, { title, titles }) {
              if (/\/(development|upgrading)\/|\/api\.html|CONTRIBUTING/.test(id) && !term.includes(".")) return 0.3;
              if (/\/(switch|reasons|cli)\b/.test(id)) return 0.6;
              // A page whose title has the word is about it, while a section may only mention it.
              const isTopic = titles.length === 0 && title.toLowerCase().replaceAll(" ", "").includes(term);
              if (isTopic) return id.includes("/migration/README") ? 3.2 : 1.7;
              return id.includes("/migration/") ? 0.6 : 1;
            },
            boost: { title: 3, text: 2, titles: 0.5 },
          },
        },
      },
    },
  },
};
