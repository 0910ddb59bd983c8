import { isListedRepository, isSameRepository } from "../../../core/compat/repositories.ts";
import { rootNameOf, type StackConfig } from "../../../core/config/agent-config.ts";
import { repositoryKey } from "../../../core/config/values/git.ts";
import { gitUrlOf } from "../../../core/manifests/render/published-chart.ts";
import type { RetainedLogins } from "../../../ports/renderer.ts";

/** The chart repositories of Gitea and GitLab, which belong to no Git repository. */
const PACKAGES_PATH = /\/api\/(?:v4\/projects\/[^/]+\/)?packages\//;

/** The hosts from which GitHub serves the files of repositories. */
const GITHUB_FILES = /^https:\/\/(?:raw\.githubusercontent\.com|api\.github\.com\/repos)\//;

/** The segments that follow a repository's path in the URL of one of its files. GitLab puts `-` before them. */
const FILE_ROUTES: ReadonlySet<string> = new Set(["raw", "media", "archive", "releases"]);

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
 * for its own, the listed and the retained ones. A pull request also gets them for those that merged commits use.
 */
export class LoginLimit {
  readonly #stack: StackConfig;
  readonly #previews: PreviewedRepositories | undefined;
  readonly #retained: RetainedLogins | undefined;

  constructor(stack: StackConfig, previews?: PreviewedRepositories, retained?: RetainedLogins) {
    this.#stack = stack;
    this.#retained = retained;
    // What other stacks use is not open to a tenant.
    this.#previews = stack.tenant === undefined ? previews : undefined;
  }

  /** Stacks may share downloads only if this is equal. */
  get scope(): string {
    const { name, tenant, source } = this.#stack;
    if (this.#retained !== undefined) return `stack ${name}`;
    return tenant === undefined ? "" : source.url;
  }

  /** Call it for each repository that a render opens. */
  recordUse(url: string): void {
    if (this.#previews?.isMerged === true) this.#previews.used.add(url);
    if (!this.#isGranted(url) && this.#isRetained(url)) this.#retained?.used?.add(url);
  }

  recordDownload(download: URL): void {
    if (this.#allowsFile(download, (each) => this.#isGranted(each))) return;
    const { repositories = [], used } = this.#retained ?? {};
    const repository =
      repositories === "all"
        ? repositoryOf(download)
        : prefixesOf(download).find((each) => this.#isRetained(each));
    if (repository !== undefined) used?.add(repository);
  }

  allowsRepository(url: string): boolean {
    return this.#isGranted(url) || this.#isRetained(url);
  }

  allowsDownload(download: URL): boolean {
    return this.#allowsFile(download, (each) => this.allowsRepository(each));
  }

  #isRetained(url: string): boolean {
    const { repositories = [] } = this.#retained ?? {};
    return repositories === "all" || repositories.some((each) => isSameRepository(each, url));
  }

  #isGranted(url: string): boolean {
    if (!this.#isLimited || isListedRepository(url, this.#listed)) return true;
    return this.#known.some((each) => isSameRepository(each, url));
  }

  /** A Git server also serves the files of its repositories over HTTP. Other servers are not limited. */
  #allowsFile(download: URL, allows: (repository: string) => boolean): boolean {
    if (!this.#isLimited) return true;
    const url = onGitServer(download);
    const isGitServer = [...this.#known, ...this.#listed].some(
      (each) => repositoryKey(each)?.startsWith(`${url.hostname}/`) === true,
    );
    if (!isGitServer) return true;
    // A server may decode the slash before it resolves the dots.
    if (/(?:\.|%2e){2}(?:%2f|%5c)/i.test(url.pathname)) return false;
    return PACKAGES_PATH.test(url.pathname) || prefixesOf(download).some((each) => allows(each));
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

function onGitServer(download: URL): URL {
  return new URL(download.href.replace(GITHUB_FILES, "https://github.com/"));
}

/** The URLs of the repositories that a file may be in, shortest first. The last is the file's own. */
function prefixesOf(download: URL): readonly string[] {
  const { origin, pathname } = onGitServer(download);
  const segments = pathname.split("/");
  return segments.map((_, last) => origin + segments.slice(0, last + 1).join("/"));
}

/** The repository of a file. In doubt it is a longer path, which covers fewer files. */
function repositoryOf(download: URL): string | undefined {
  const { hostname, pathname } = onGitServer(download);
  const prefixes = prefixesOf(download);
  if (hostname === "github.com") return prefixes[2];
  const route = pathname.split("/").findLastIndex((each) => FILE_ROUTES.has(each));
  return route < 2 ? prefixes.at(-1) : prefixes[route - 1]?.replace(/\/-$/, "");
}
