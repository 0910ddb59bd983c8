import { inferForge } from "../../core/config/values/forge-address.ts";
import { shortCommit } from "../../core/model/base/text.ts";
import type { PageStack } from "../../core/report/page-document.ts";
import { type Content, element, joinWith, type PageNode } from "../html/node.ts";

/** The paths of a repository's pages on each forge. */
const PATHS = {
  gitea: { commit: "commit", pullRequest: "pulls" },
  github: { commit: "commit", pullRequest: "pull" },
  gitlab: { commit: "-/commit", pullRequest: "-/merge_requests" },
} as const;

type LinkedStack = Pick<PageStack, "source" | "forge">;

/** A short commit id with the full id as its tooltip. It is a link if the forge is known. */
export function commitLink(stack: LinkedStack, commit: string): PageNode {
  const code = element("code", { title: commit === "" ? undefined : commit }, shortCommit(commit));
  const href = /^[0-9a-f]{7,64}$/.test(commit) ? pageUrl(stack, "commit", commit) : undefined;
  return href === undefined ? code : element("a", { href }, code);
}

/** A sentence in which `pull request <number>` is a link, if the forge is known. */
export function linkPullRequest(sentence: string, stack: LinkedStack, number: number): Content {
  const href = pageUrl(stack, "pullRequest", String(number));
  const words = `pull request ${number}`;
  if (href === undefined) return sentence;
  return joinWith(element("a", { href }, words), sentence.split(words));
}

/** A link to a pull request at the address that the forge reported. */
export function pullRequestLink({
  number,
  url,
}: {
  readonly number: number;
  readonly url: string;
}): Content {
  const href = webUrl(url);
  const words = `pull request ${number}`;
  return href === undefined ? words : element("a", { href }, words);
}

/** A sentence in which `url`, which a forge reported, is a link. */
export function linkUrl(sentence: string, url: string | undefined): Content {
  const href = webUrl(url ?? "");
  if (url === undefined || href === undefined) return sentence;
  return joinWith(element("a", { href }, href), sentence.split(url));
}

/**
 * An HTTP URL without the parts that can hold credentials: user, password, query and fragment.
 * `undefined` for any other text.
 */
function webUrl(text: string): string | undefined {
  if (!/^https?:\/\//i.test(text) || !URL.canParse(text)) return undefined;
  const { origin, pathname } = new URL(text);
  return origin + pathname;
}

function pageUrl(
  { source, forge }: LinkedStack,
  page: "commit" | "pullRequest",
  id: string,
): string | undefined {
  const repository = locateRepository(source, forge);
  return repository && `${repository.url}/${PATHS[repository.forge][page]}/${id}`;
}

/** The repository's web page. An unknown forge has none, because its paths would be a guess. */
function locateRepository(
  source: PageStack["source"],
  settings: PageStack["forge"],
): { readonly forge: keyof typeof PATHS; readonly url: string } | undefined {
  // The user of an SSH URL is masked, and would not parse.
  const sourceUrl = webUrl(source.url) ?? source.url.replace(/(?<=:\/\/)[^/]*@/, "");
  const { forge, api, repository } = inferForge(sourceUrl, settings ?? {});
  if (forge === undefined || api === undefined || repository === undefined) return undefined;
  // GitHub's hosted services have a host for the API. Every other forge has a path for it.
  const site = api
    .replace(/^https:\/\/api\.(github\.com|[\w-]+\.ghe\.com)$/, "https://$1")
    .replace(/\/api\/v\d+$/, "");
  const url = webUrl(`${site}/${repository}`);
  return url === undefined ? undefined : { forge, url };
}
