import { ForgeError } from "../../core/model/base/errors.ts";
import { isJsonList, type Json, listAt } from "../../core/model/object/json.ts";
import {
  type ForgeClient,
  type ForgeRequest,
  type ForgeResponse,
  ResponseTooLargeError,
} from "./client.ts";

interface PagedRequest {
  /** The path with a query string that has the page size. `page` is added to it. */
  readonly path: string;
  readonly action: string;
  /** The field that holds the list, if the response is an object. */
  readonly field?: string;
  /** Whether to throw if a part of the list may be missing. */
  readonly needsAll?: boolean;
}

/** The most pages of the preferred size that are read from a list. The rest is ignored. */
const PAGES_MAX = 20;

/** The page size in a query string: `per_page` at GitHub and GitLab, and `limit` at Gitea. */
const PAGE_SIZE = /(?<=[?&](?:per_page|limit)=)\d+/;

/** Yields the pages of a list. A page that is too large is read as several smaller ones. */
export async function* readPages(
  http: ForgeClient,
  list: PagedRequest,
): AsyncGenerator<readonly Json[]> {
  const { path, action, needsAll } = list;
  let preferredSize = Number(path.match(PAGE_SIZE)?.[0]);
  let size = preferredSize;
  let offset = 0;
  while (offset < preferredSize * PAGES_MAX) {
    const page = offset / size + 1;
    const pagePath = `${path.replace(PAGE_SIZE, String(size))}&page=${page}`;
    const request = { method: "GET", path: pagePath, isConditional: true } as const;
    const response =
      size === 1 ? await http.send(request) : await sendUnlessTooLarge(http, request);
    if (response === undefined) {
      size = nextSmallerDivisor(size);
      continue;
    }
    const { items, isLast } = readPage(http, list, response, { offset, size });
    yield items;
    if (isLast) return;
    // Gitea lowers the page size to its `MAX_RESPONSE_ITEMS` setting, so continue with that size.
    // Only Gitea sends `x-total-count`.
    if (items.length < size && "x-total-count" in response.headers) {
      preferredSize = size = items.length;
    }
    offset = page * size;
    size = preferredSize;
    // Pages are addressed by number, so the page size must divide the offset.
    while (offset % size !== 0) size = nextSmallerDivisor(size);
  }
  if (needsAll === true) throw incomplete(http, action, `there are more than ${PAGES_MAX} pages`);
}

function readPage(
  http: ForgeClient,
  { action, field, needsAll = false }: PagedRequest,
  response: ForgeResponse,
  { offset, size }: Readonly<Record<"offset" | "size", number>>,
): { readonly items: readonly Json[]; readonly isLast: boolean } {
  const json = http.jsonOrThrow(response, action);
  const items = field === undefined ? listAt(json) : listAt(json, field);
  const isContinued = hasMore(response, { offset, size, count: items.length });
  if (needsAll && (!isJsonList(json) || (items.length === 0 && isContinued))) {
    throw incomplete(http, action, `page ${offset / size + 1} is missing`);
  }
  // A proxy may drop the headers that announce the next page.
  const mayBeContinued = isContinued || (needsAll && items.length === size);
  return { items, isLast: items.length === 0 || !mayBeContinued };
}

export function incomplete({ access }: ForgeClient, action: string, cause: string): ForgeError {
  const message = `${access.api}: ${access.repository}: cannot ${action}: ${cause}`;
  return new ForgeError("bad-answer", message);
}

/** Requests a page. Returns `undefined` if it is too large, or was recently. */
async function sendUnlessTooLarge(
  http: ForgeClient,
  request: ForgeRequest,
): Promise<ForgeResponse | undefined> {
  if (http.oversizedPages.has(request.path)) return undefined;
  try {
    return await http.send(request);
  } catch (error) {
    if (!(error instanceof ResponseTooLargeError)) throw error;
    http.oversizedPages.set(request.path, true);
    return undefined;
  }
}

/** The next smaller page size. It divides `size`, so that the pages of both sizes line up. */
function nextSmallerDivisor(size: number): number {
  let divisor = size - 1;
  while (size % divisor !== 0) divisor -= 1;
  return divisor;
}

/**
 * Whether another page may follow. Most lists have a `Link` header, but Gitea's label list only has
 * a total count. A full page from the cache always counts as having more: its ETag stays the same
 * when later pages are added, so its cached headers may be outdated.
 */
function hasMore(
  { headers, isNotModified }: ForgeResponse,
  { offset, size, count }: Readonly<Record<"offset" | "size" | "count", number>>,
): boolean {
  return (
    /;\s*rel="?next"?/i.test(headers["link"] ?? "") ||
    Number(headers["x-total-count"] ?? "0") > offset + count ||
    (isNotModified && count === size)
  );
}
