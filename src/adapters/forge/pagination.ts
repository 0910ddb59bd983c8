import { type Json, listAt, textAt } from "../../core/object/json.ts";
import type { BranchFile } from "../../ports/forge-port.ts";
import type { ForgeHttp } from "./http.ts";

interface PagedQuestion {
  /** With a query of its own, to which `page` is added. */
  readonly path: string;
  readonly action: string;
  /** Where the list is, if the response is an object. */
  readonly field?: string;
}

/** Far more than any list of open pull requests or labels. */
const PAGES_MAX = 20;

/** Of pull requests: so many with the longest texts that we write are less than one answer may be (`answerBytesMax`). */
export const PULL_REQUESTS_PER_PAGE = 30;

/** The pages of a list, as long as the forge says that there is more; at most twenty. */
export async function* readPages(
  http: ForgeHttp,
  { path, action, field }: PagedQuestion,
): AsyncGenerator<readonly Json[]> {
  let seen = 0;
  for (let page = 1; page <= PAGES_MAX; page += 1) {
    const question = { method: "GET", path: `${path}&page=${page}`, action } as const;
    const answer = await http.send(question);
    const json = http.expect(answer, question);
    const items = field === undefined ? listAt(json) : listAt(json, field);
    yield items;
    seen += items.length;
    if (items.length === 0 || !hasMore(answer.headers, seen)) return;
  }
}

/** Most lists name the next page; Gitea's labels only count. */
function hasMore(headers: Readonly<Record<string, string>>, seen: number): boolean {
  const isNamed = /;\s*rel="?next"?/i.test(headers["link"] ?? "");
  return isNamed || Number(headers["x-total-count"] ?? "0") > seen;
}

interface FilePages {
  readonly http: ForgeHttp;
  /** Of the repository in the API. */
  readonly root: string;
  /** The field of its answer that holds its page for people. */
  readonly field: "html_url" | "web_url";
  /** What stands between that page and the branch: `src/branch`. */
  readonly between: string;
}

/** Says where people read a file (`ForgePort.findFilePage`); the forge is asked once where its repository is. */
export function findFilePages({
  http,
  root,
  field,
  between,
}: FilePages): (file: BranchFile) => Promise<string | undefined> {
  let page: string | undefined;
  return async ({ branch, path }) => {
    const question = { method: "GET", path: root, action: "read the repository" } as const;
    page ??= textAt(await http.ask(question), field) ?? "";
    if (!/^https?:/i.test(page) || !URL.canParse(page)) return undefined;
    const { origin, pathname } = new URL(page);
    const segments = [between, branch, path].flatMap((each) => each.split("/"));
    const below = segments.map(encodeURIComponent).join("/");
    return escapeBrackets(`${origin}${pathname.replace(/\/+$/, "")}/${below}`);
  };
}

/** In Markdown they would end the link. */
function escapeBrackets(url: string): string {
  return url.replaceAll("(", "%28").replaceAll(")", "%29");
}
