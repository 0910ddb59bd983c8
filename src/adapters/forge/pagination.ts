import { type Json, listAt, textAt } from "../../core/model/object/json.ts";
import type { BranchFile } from "../../ports/forge-port.ts";
import type { ForgeClient } from "./client.ts";

interface PagedRequest {
  /** The path with a query string, to which `page` is added. */
  readonly path: string;
  readonly action: string;
  /** The field that holds the list, if the response is an object. */
  readonly field?: string;
}

/** The most pages that are read. Real lists of open pull requests or labels are far shorter. */
const PAGES_MAX = 20;

/**
 * The page size. It keeps a page of pull requests with the longest bodies that Lockstep writes
 * below the client's response size limit.
 */
export const PULL_REQUESTS_PER_PAGE = 30;

/** Yields the pages of a list, up to `PAGES_MAX`. */
export async function* readPages(
  http: ForgeClient,
  { path, action, field }: PagedRequest,
): AsyncGenerator<readonly Json[]> {
  let itemCount = 0;
  for (let page = 1; page <= PAGES_MAX; page += 1) {
    const request = { method: "GET", path: `${path}&page=${page}`, action } as const;
    const response = await http.send(request);
    const json = http.jsonOrThrow(response, request);
    const items = field === undefined ? listAt(json) : listAt(json, field);
    yield items;
    itemCount += items.length;
    if (items.length === 0 || !hasMore(response.headers, itemCount)) return;
  }
}

/**
 * Whether another page follows. Most lists link to it, but Gitea's label list only has a total
 * count.
 */
function hasMore(headers: Readonly<Record<string, string>>, itemCount: number): boolean {
  const hasNextLink = /;\s*rel="?next"?/i.test(headers["link"] ?? "");
  return hasNextLink || Number(headers["x-total-count"] ?? "0") > itemCount;
}

interface FileUrlOptions {
  readonly http: ForgeClient;
  /** The repository's path in the API. */
  readonly root: string;
  /** The response field that holds the repository's web URL. */
  readonly webUrlField: "html_url" | "web_url";
  /** The path between that URL and the branch name: `src/branch`. */
  readonly filePathPrefix: string;
}

/**
 * Returns a function that builds the web URL of a file on a branch. The repository's web URL is
 * requested once.
 */
export function createFileUrlFinder({
  http,
  root,
  webUrlField,
  filePathPrefix,
}: FileUrlOptions): (file: BranchFile) => Promise<string | undefined> {
  let webUrl: string | undefined;
  return async ({ branch, path }) => {
    const request = { method: "GET", path: root, action: "read the repository" } as const;
    webUrl ??= textAt(await http.request(request), webUrlField) ?? "";
    if (!/^https?:/i.test(webUrl) || !URL.canParse(webUrl)) return undefined;
    const { origin, pathname } = new URL(webUrl);
    const segments = [filePathPrefix, branch, path].flatMap((each) => each.split("/"));
    const filePath = segments.map(encodeURIComponent).join("/");
    return escapeParentheses(`${origin}${pathname.replace(/\/+$/, "")}/${filePath}`);
  };
}

/** Escapes parentheses, which would end a Markdown link. */
function escapeParentheses(url: string): string {
  return url.replaceAll("(", "%28").replaceAll(")", "%29");
}
