import { isSameRepository } from "../../../core/compat/repositories.ts";
import type { StackConfig } from "../../../core/config/agent-config.ts";
import { isListedRepository } from "../../../core/config/children/permissions.ts";
import { rootNameOf } from "../../../core/config/children/tree.ts";
import { repositoryKey } from "../../../core/config/values/git.ts";
import { gitUrlOf } from "../../../core/manifests/render/published-chart.ts";

/** The chart repositories of Gitea and GitLab, which belong to no Git repository. */
const PACKAGES_PATH = /\/api\/(?:v4\/projects\/[^/]+\/)?packages\//;

/** The hosts from which GitHub serves the files of repositories. */
const GITHUB_FILES = /^https:\/\/(?:raw\.githubusercontent\.com|api\.github\.com\/repos)\//;

export const UNLISTED_ADVICE =
  "a public repository, or its URL in children.allow.repositories: a tenant or a preview gets no login for others";

/** What the previews of one top-level stack share. */
export interface PreviewedRepositories {
  readonly runningStacks: () => readonly StackConfig[];
  /** The URLs that renders of merged commits have opened. */
  readonly used: Set<string>;
  /** Whether these renderers get only merged commits and settings. */
  readonly isMerged: boolean;
}

/**
 * Which repositories a render may read with the credentials in the agent's configuration. A tenant gets them
 * for its own and the listed ones. A pull request also gets them for those that merged commits use.
 */
export class LoginLimit {
  readonly #stack: StackConfig;
  readonly #previews: PreviewedRepositories | undefined;

  constructor(stack: StackConfig, previews: PreviewedRepositories | undefined) {
    this.#stack = stack;
    // What other stacks use is not open to a tenant.
    this.#previews = stack.tenant === undefined ? previews : undefined;
  }

  /** Stacks may share downloads only if this is equal. */
  get scope(): string {
    const { tenant, source } = this.#stack;
    return tenant === undefined ? "" : source.url;
  }

  /** Call it for each repository that a render opens. */
  recordUse(url: string): void {
    if (this.#previews?.isMerged === true) this.#previews.used.add(url);
  }

  allowsRepository(url: string): boolean {
    if (!this.#isLimited || isListedRepository(url, this.#listed)) return true;
    return this.#known.some((each) => isSameRepository(each, url));
  }

  /** A Git server also serves the files of its repositories over HTTP. Other servers are not limited. */
  allowsDownload(download: URL): boolean {
    if (!this.#isLimited) return true;
    const url = new URL(download.href.replace(GITHUB_FILES, "https://github.com/"));
    const isGitServer = [...this.#known, ...this.#listed].some(
      (each) => repositoryKey(each)?.startsWith(`${url.hostname}/`) === true,
    );
    if (!isGitServer) return true;
    // A server may decode the slash before it resolves the dots.
    if (/(?:\.|%2e){2}(?:%2f|%5c)/i.test(url.pathname)) return false;
    const segments = url.pathname.split("/");
    return (
      PACKAGES_PATH.test(url.pathname) ||
      segments.some((_, end) =>
        this.allowsRepository(url.origin + segments.slice(0, end).join("/")),
      )
    );
  }

  get #isLimited(): boolean {
    return this.#stack.tenant !== undefined || this.#previews?.isMerged === false;
  }

  get #listed(): readonly string[] {
    return this.#stack.children?.allow.repositories ?? [];
  }

  get #known(): readonly string[] {
    const { runningStacks, used = [] } = this.#previews ?? {};
    // A chart's version is resolved before the merged commit is rendered.
    const charts = (runningStacks?.() ?? [])
      .filter((each) => each.tenant === undefined && rootNameOf(each) === rootNameOf(this.#stack))
      .flatMap(({ helm }) => gitUrlOf(helm.chart?.repository ?? "") ?? []);
    return [this.#stack.source.url, ...used, ...charts];
  }
}
