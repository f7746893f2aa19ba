/** The default theme, with Mermaid diagrams. Mermaid is part of the site, and loads only on a page with a diagram. */
import { useData } from "vitepress";
import DefaultTheme from "vitepress/theme";
import { h, onMounted, ref, watch } from "vue";
import "./theme.css";

/** A diagram's text stays readable down to this share of its width. */
const MIN_SCALE = 0.75;
const WIDE = { padding: 8 };
const NARROW = { padding: 4, nodeSpacing: 12, rankSpacing: 24, wrappingWidth: 100, diagramPadding: 2 };
let count = 0;
/** Mermaid's theme is global, and a slow drawing in the previous theme must not finish last, so drawings take turns. */
let drawing = Promise.resolve();

/** Returns the first layout that is readable in the column, or else the narrowest. */
async function render(source, theme, columnWidth) {
  const { default: mermaid } = await import("mermaid");
  const vertical = source.replace("flowchart LR", "flowchart TD");
  const layouts = [];
  for (const [text, flowchart] of [[source, WIDE], [vertical, WIDE], [vertical, NARROW], [source, NARROW]]) {
    mermaid.initialize({ startOnLoad: false, themeVariables: { fontSize: "14px" }, flowchart, theme });
    const { svg } = await mermaid.render(`diagram-${count++}`, text);
    const width = Number(/viewBox="\S+ \S+ (\S+)/.exec(svg)[1]);
    if (width * MIN_SCALE <= columnWidth) return svg;
    layouts.push({ svg, width });
  }
  return layouts.sort((a, b) => a.width - b.width)[0].svg;
}

const Diagram = {
  props: ["source"],
  setup(props) {
    const { isDark } = useData();
    const figure = ref();
    const picture = ref({});
    async function draw() {
      const theme = isDark.value ? "dark" : "neutral";
      const innerHTML = await render(decodeURIComponent(props.source), theme, figure.value.clientWidth);
      picture.value = { innerHTML, "data-theme": theme };
    }
    onMounted(() => watch(isDark, () => drawing = drawing.then(draw).catch(console.error), { immediate: true }));
    return () => h("figure", { ref: figure, class: "diagram", ...picture.value });
  },
};

export default { extends: DefaultTheme, enhanceApp: ({ app }) => app.component("Diagram", Diagram) };
