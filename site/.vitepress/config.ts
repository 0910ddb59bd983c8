import { readdirSync } from "node:fs";
import { slug } from "github-slugger";
import type { DefaultTheme, MarkdownRenderer, Plugin, UserConfig } from "vitepress";
import { PUBLISHED, ROOT, readSidebar, resolveLink, toSitePath } from "./pages.ts";
import { SEARCH } from "./search.ts";

/** Where the repository's other files are, such as `https://git.example/team/lockstep/blob/main`. */
const FILES_URL = process.env["LOCKSTEP_SITE_FILES_URL"];

const UNBROKEN_CODE_MAX = 28;

/** Each page imports Vue, which Vite would look for beside the page. Node finds it in this folder. */
const SITE_VUE: Plugin = {
  name: "site-vue",
  enforce: "pre",
  resolveId: (id, _importer, { ssr }) =>
    ssr && /^vue(\/|$)/.test(id) ? { id, external: true } : undefined,
};

/** Makes Markdown that was written for a forge mean the same on the site. */
function renderAsForge(markdown: MarkdownRenderer): void {
  markdown.core.ruler.push("forge", ({ tokens, env }) => {
    for (const token of tokens.flatMap(({ children }) => children ?? [])) {
      if (token.type !== "link_open") continue;
      const href = resolveLink(token.attrGet("href") ?? "", String(env.relativePath), FILES_URL);
      token.attrs = href === undefined ? [] : [["href", href]];
    }
  });
  markdown.renderer.rules["code_inline"] = (tokens, index) => {
    const code: string = markdown.utils.escapeHtml(tokens[index]?.content ?? "");
    // A long key may wrap after a dot, or it would squeeze the rest of its table.
    const wrappable = code.length > UNBROKEN_CODE_MAX ? code.replaceAll(".", ".<wbr>") : code;
    // Without `v-pre`, Vue would evaluate the `{{ }}` of a Helm template.
    return `<code v-pre>${wrappable}</code>`;
  };
}

export default {
  title: "Lockstep",
  description: "A GitOps sync agent for Kubernetes",
  srcDir: ROOT,
  srcExclude: readdirSync(ROOT).filter((name) => !PUBLISHED.includes(name)),
  outDir: "dist",
  cacheDir: "node_modules/.cache",
  rewrites: toSitePath,
  ignoreDeadLinks: "localhostLinks",
  // Without this, every page would carry its own copy of the sidebar's data.
  metaChunk: true,
  markdown: {
    anchor: { slugify: slug },
    attrs: { disable: true },
    config: renderAsForge,
  },
  themeConfig: {
    nav: [
      { text: "Manual", link: "/docs/" },
      { text: "Changelog", link: "/CHANGELOG" },
    ],
    sidebar: readSidebar(),
    outline: [2, 3],
    search: { provider: "local", options: SEARCH },
  },
  // The search index is one large chunk, which loads only when someone searches.
  vite: { plugins: [SITE_VUE], build: { chunkSizeWarningLimit: 2_000 } },
} satisfies UserConfig<DefaultTheme.Config>;
