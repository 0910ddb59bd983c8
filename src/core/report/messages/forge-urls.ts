import { forgeOf, type StackConfig } from "../../config/agent-config.ts";
import {
  type ForgeAddress,
  inferForge,
  isApiOnSourceServer,
} from "../../config/values/forge-address.ts";

/** Declared here because `core` is compiled without the types of Node.js. `URL` does no I/O. */
declare const URL: {
  new (text: string): { readonly origin: string; readonly pathname: string };
  canParse(text: string): boolean;
};

/** The paths of a repository's pages on each forge. */
const PATHS = {
  gitea: { commit: "commit", compare: "compare", pullRequest: "pulls" },
  github: { commit: "commit", compare: "compare", pullRequest: "pull" },
  gitlab: { commit: "-/commit", compare: "-/compare", pullRequest: "-/merge_requests" },
} as const;

/** Without `forge`, the forge is inferred from `source.url`. */
export interface LinkedStack {
  readonly source: { readonly url: string };
  readonly forge?: ForgeAddress | undefined;
}

/**
 * The repository and forge for a stack's links, without the forge's credentials. The top-level
 * stack's forge is also used for a child's repository on the same host.
 */
export function linksOf({ source }: StackConfig, root: StackConfig): LinkedStack {
  const settings = root.previews ?? forgeOf(root);
  if (settings === undefined) return { source };
  const { forge, api, repository } = settings;
  if (source.url === root.source.url) return { source, forge: { forge, api, repository } };
  return isApiOnSourceServer(source.url, settings) ? { source, forge: { forge, api } } : { source };
}

const COMMIT_HASH = /^[0-9a-f]{7,64}$/;

/** The web page of a commit. All page URLs are `undefined` if the forge is unknown. */
export function commitUrl(stack: LinkedStack, commit: string): string | undefined {
  return COMMIT_HASH.test(commit) ? pageUrl(stack, "commit", commit) : undefined;
}

/** A commit's id or its start, or the digest of an artifact. */
export function isCommitReference(text: string): boolean {
  return /^(?:sha256:)?[0-9a-f]{4,64}$/.test(text);
}

/** A commit's page in the console at `base`. There is none for a placeholder, such as `working-tree`. */
export function commitPageUrl(base: string, commit: string): string | undefined {
  return isCommitReference(commit) ? `${base}/commits/${commit}` : undefined;
}

/** The page of the commits that `head` adds to `base`. */
export function compareUrl(stack: LinkedStack, base: string, head: string): string | undefined {
  const isValid = base !== head && COMMIT_HASH.test(base) && COMMIT_HASH.test(head);
  return isValid ? pageUrl(stack, "compare", `${base}...${head}`) : undefined;
}

export function pullRequestUrl(stack: LinkedStack, number: number): string | undefined {
  return pageUrl(stack, "pullRequest", String(number));
}

/**
 * An HTTP URL without the parts that can hold credentials: user, password, query and fragment.
 * `undefined` for any other text.
 */
export function webUrl(text: string): string | undefined {
  if (!/^https?:\/\//i.test(text) || !URL.canParse(text)) return undefined;
  const { origin, pathname } = new URL(text);
  return origin + pathname;
}

function pageUrl(
  { source, forge }: LinkedStack,
  page: "commit" | "compare" | "pullRequest",
  id: string,
): string | undefined {
  const repository = locateRepository(source, forge);
  return repository && `${repository.url}/${PATHS[repository.forge][page]}/${id}`;
}

/** The repository's web page. An unknown forge has none, because its paths would be a guess. */
function locateRepository(
  source: LinkedStack["source"],
  settings: LinkedStack["forge"],
): { readonly forge: keyof typeof PATHS; readonly url: string } | undefined {
  // The user name in an SSH URL may be masked, which would make the URL invalid, so remove it.
  const sourceUrl = webUrl(source.url) ?? source.url.replace(/(?<=:\/\/)[^/]*@/, "");
  const { forge, api, repository } = inferForge(sourceUrl, settings ?? {});
  if (forge === undefined || api === undefined || repository === undefined) return undefined;
  // Derive the web URL from the API URL. The API is on an `api.` subdomain for GitHub's hosted
  // services, and under `/api/v<n>` elsewhere.
  const site = api
    .replace(/^https:\/\/api\.(github\.com|[\w-]+\.ghe\.com)$/, "https://$1")
    .replace(/\/api\/v\d+$/, "");
  const url = webUrl(`${site}/${repository}`);
  return url === undefined ? undefined : { forge, url };
}
