import { readdir, readFile } from "node:fs/promises";

export interface PageAsset {
  readonly contentType: string;
  readonly body: string;
}

/**
 * The folders of the static files. These URLs resolve the same from `src` and from `dist`. Scripts
 * are always the compiled ones.
 */
const STYLE_ROOT = new URL("../../src/web/page/", import.meta.url);
const SCRIPT_ROOT = new URL("../../dist/", import.meta.url);

/**
 * The page's script and its imports, relative to `dist`. A test checks that the list is complete.
 */
export const PAGE_SCRIPTS = [
  "web/page/page.js",
  "web/page/follow-events.js",
  "web/page/stream-turn.js",
  "web/page/filter-objects.js",
  "web/page/graph-zoom.js",
  "web/page/age-updates.js",
  "web/page/patch-element.js",
  "core/model/base/text.js",
] as const;

/** All style sheets as one. The others build on `page.css`, so it comes first. */
async function readStyles(): Promise<string> {
  const sheets = (await readdir(STYLE_ROOT)).filter((name) => name.endsWith(".css"));
  const names = [...new Set(["page.css", ...sheets.toSorted()])];
  const texts = names.map(async (name) => readFile(new URL(name, STYLE_ROOT), "utf8"));
  return (await Promise.all(texts)).join("\n");
}

/** Reads the static files, keyed by URL path. No other file is ever served. */
export async function readPageAssets(): Promise<ReadonlyMap<string, PageAsset>> {
  const assets = new Map<string, PageAsset>();
  async function add(path: string, root: URL, contentType: string): Promise<void> {
    const body = await readFile(new URL(path, root), "utf8");
    assets.set(`/assets/${path}`, { contentType, body });
  }
  assets.set("/assets/page.css", {
    contentType: "text/css; charset=utf-8",
    body: await readStyles(),
  });
  await add("icon.svg", STYLE_ROOT, "image/svg+xml");
  for (const path of PAGE_SCRIPTS) await add(path, SCRIPT_ROOT, "text/javascript; charset=utf-8");
  return assets;
}
