import { readFileSync } from "node:fs";
import { join, posix } from "node:path";
import { fileURLToPath } from "node:url";

export const ROOT = fileURLToPath(new URL("../..", import.meta.url));

/** The files and folders whose Markdown is on the site. */
export const PUBLISHED: readonly string[] = ["README.md", "CHANGELOG.md", "docs"];

interface SidebarLink {
  readonly text: string;
  readonly link: string;
}

interface SidebarGroup {
  readonly text: string;
  readonly collapsed: true;
  readonly items: SidebarLink[];
}

/** An entry for each section of the manual's index, with the pages that the section links. */
export function readSidebar(): (SidebarLink | SidebarGroup)[] {
  const [, ...sections] = read("docs/README.md").split(/^## /m);
  return sections.map((section) => {
    const text = section.slice(0, section.indexOf("\n"));
    const items = [...section.matchAll(/\]\(([^)#]+)\)/g)]
      .map(([, file = ""]) => posix.join("docs", file))
      .filter(isPage)
      .map((page) => ({ text: /^# (.+)/.exec(read(page))?.[1] ?? page, link: `/${page}` }));
    const [first, second] = items;
    return first && !second ? { text, link: first.link } : { text, collapsed: true, items };
  });
}

/** A folder's front page is `README.md` on a forge, and `index.md` on the site. */
export function toSitePath(path: string): string {
  return path.replace("README.md", "index.md");
}

/** Where a link in `page` leads. A file that is not on the site has no address without `filesUrl`. */
export function resolveLink(
  href: string,
  page: string,
  filesUrl: string | undefined,
): string | undefined {
  if (/^(\w+:|#)/.test(href)) return href;
  const target = posix.join(posix.dirname(page), href);
  if (isPage(target.replace(/#.*/, ""))) return toSitePath(href);
  return filesUrl === undefined ? undefined : `${filesUrl}/${target}`;
}

function isPage(path: string): boolean {
  return path.endsWith(".md") && PUBLISHED.includes(path.replace(/\/.*/, ""));
}

function read(path: string): string {
  return readFileSync(join(ROOT, path), "utf8");
}
