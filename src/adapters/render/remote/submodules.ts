import { existsSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { hasTrait } from "../../../core/catalogue/profiles/traits.ts";
import { isListedRepository } from "../../../core/compat/repositories.ts";
import type { StackConfig } from "../../../core/config/agent-config.ts";
import { isRemoteUrl } from "../../../core/config/git/address.ts";
import { parseGitmodules, resolveSubmoduleUrl } from "../../../core/config/git/submodules.ts";
import type { TreeEntry } from "../../../core/manifests/files/source-tree.ts";
import { decodeText } from "../../../core/manifests/files/text-encoding.ts";
import { RenderError } from "../../../core/manifests/render/error.ts";
import { SourceError, tolerate } from "../../../core/model/base/errors.ts";
import { once } from "../../../core/model/base/memoize.ts";
import type { RenderEntry } from "../../../ports/renderer.ts";
import type { SourcePort } from "../../../ports/source-port.ts";
import type { RemoteAccess } from "./access.ts";
import { type Repositories, serverOf, translateError } from "./repositories.ts";

/** The most submodules that one tree may open, with the nested ones. */
const SUBMODULES_MAX = 100;
const CHECKOUT_ADVICE = "git submodule update --init --recursive";

type Blobs = Pick<SourcePort, "readBytes">;

/** The repository that a tree is from. */
interface Parent {
  /** A URL, or the absolute path of a local repository. */
  readonly url: string;
  /** Its folder in the outermost tree, with a final slash. Empty for that tree itself. */
  readonly prefix: string;
  readonly blobs: Blobs;
  readonly budget: { remaining: number };
}

interface Options {
  readonly stack: StackConfig;
  readonly configFolder: string;
  readonly access: RemoteAccess;
  readonly repositories: Pick<Repositories, "openSubmodule" | "adviceFor">;
  readonly isOffline?: boolean | undefined;
}

/** Argo CD reads submodules unless it is told not to. Flux and Lockstep must be told to. */
export function readsSubmodules({ source, applicationSet }: StackConfig): boolean {
  const byDefault = hasTrait(source.conventions, "readsSubmodules") || applicationSet !== undefined;
  return source.artifact === undefined && (source.submodules ?? byDefault);
}

/**
 * Reads submodules at their pinned commits. None is fetched until a render asks for its files, so one
 * that no stack uses need not be allowed or reachable.
 */
export class Submodules {
  readonly #options: Options;

  constructor(options: Options) {
    this.#options = options;
  }

  /** Gives each submodule of a whole tree its `list`. Sends no request. */
  attach(
    entries: readonly TreeEntry[],
    blobs: Blobs,
    url = this.#options.stack.source.url,
  ): readonly RenderEntry[] {
    const location = isRemoteUrl(url) ? url : resolve(this.#options.configFolder, url);
    const budget = { remaining: SUBMODULES_MAX };
    return this.#attach(entries, { url: location, prefix: "", blobs, budget });
  }

  #attach(entries: readonly RenderEntry[], parent: Parent): readonly RenderEntry[] {
    // The same array keeps the index that all renders of a commit share.
    if (!entries.some(({ kind }) => kind === "submodule")) return entries;
    const readDeclarations = once(async () => {
      const file = entries.find(({ path }) => path === `${parent.prefix}.gitmodules`);
      if (file?.kind !== "file") return undefined;
      return parseGitmodules(decodeText(await parent.blobs.readBytes(file.oid)).text);
    });
    return entries.map((link) => {
      if (link.kind !== "submodule") return link;
      const list = once(async () => {
        const declared = (await readDeclarations())?.get(link.path.slice(parent.prefix.length));
        if (declared?.isSkipped === true) throw refusal(link, "has update = none", "another mode");
        const url = declared?.url && resolveSubmoduleUrl(parent.url, declared.url);
        if (!url) throw refusal(link, "has no valid URL", "its path and url in .gitmodules");
        parent.budget.remaining -= 1;
        if (parent.budget.remaining >= 0) return this.#list(link, url, parent);
        throw refusal(link, "is one too many", `at most ${SUBMODULES_MAX} submodules in a stack`);
      });
      return { ...link, list };
    });
  }

  async #list(link: TreeEntry, url: string, parent: Parent): Promise<readonly RenderEntry[]> {
    const prefix = `${link.path}/`;
    if (link.checkedOut !== undefined) {
      // Report now what the agent would refuse once the working tree is pushed.
      if (isRemoteUrl(parent.url) && this.#options.isOffline !== true) {
        this.#check(link, url, parent);
      }
      if (link.checkedOut.length === 0) throw refusal(link, "is not checked out", CHECKOUT_ADVICE);
      return this.#attach(link.checkedOut, { ...parent, url, prefix });
    }
    const found = await this.#open(link, url, parent).catch((error: unknown) => {
      throw describeFailure(error, link, this.#options.repositories.adviceFor(url));
    });
    const blobs: Blobs = {
      readBytes: async (oid) =>
        found.source.readBytes(oid).catch((error: unknown) => {
          // A file that is too large is reported like one of the stack's own repository.
          const isOutage = error instanceof SourceError && error.retry === "after-wait";
          throw isOutage ? describeFailure(error, link) : error;
        }),
    };
    const entries = found.entries.map((entry) => ({
      ...entry,
      path: prefix + entry.path,
      read: async () => blobs.readBytes(entry.oid),
    }));
    return this.#attach(entries, { ...parent, url: found.url, prefix, blobs });
  }

  /** A local clone has its submodules inside it, so it needs neither their servers nor permission. */
  async #open(
    link: TreeEntry,
    url: string,
    parent: Parent,
  ): Promise<{ url: string; source: SourcePort; entries: readonly TreeEntry[] }> {
    const { repositories } = this.#options;
    async function read(location: string, isListed: boolean) {
      const source = await repositories.openSubmodule(location, isListed);
      return { url: location, source, entries: await source.readRepositoryTree(link.oid) };
    }
    const checkout = join(parent.url, link.path.slice(parent.prefix.length));
    const hasCheckout = !isRemoteUrl(parent.url) && existsSync(join(checkout, ".git"));
    const local = hasCheckout
      ? await read(checkout, false).catch(tolerate(SourceError, "lost-commit"))
      : undefined;
    if (local !== undefined) return local;
    this.#check(link, url, parent);
    return read(url, this.#isListed(url));
  }

  /** The rule of remote bases, and the repositories that a child stack could name itself. */
  #check(link: TreeEntry, url: string, parent: Parent): void {
    const { access, stack, isOffline } = this.#options;
    const server = serverOf(url);
    if (server !== undefined) {
      if (access.allows(server) || (this.#isListed(url) && isOffline !== true)) return;
      access.onDenied?.(server.host);
      const expected = `${server.host} in source.allowHosts, or the URL in children.allow.repositories`;
      throw refusal(link, `is at ${url}, which is not allowed`, expected);
    }
    if (isRemoteUrl(url) || isRemoteUrl(parent.url) || resolve(url) !== url) {
      // The URL is not shown, because it may hold a password.
      throw refusal(link, "has an unsupported URL", "an HTTPS or SSH URL without credentials");
    }
    const isSibling = stack.parent === undefined && dirname(url) === dirname(parent.url);
    if (isSibling || this.#isListed(url)) return;
    const expected = `${CHECKOUT_ADVICE}, or the path in children.allow.repositories`;
    throw refusal(link, `is at ${url}, which is not allowed`, expected);
  }

  #isListed(url: string): boolean {
    const { stack, configFolder } = this.#options;
    const patterns = (stack.children?.allow.repositories ?? []).map((each) =>
      isRemoteUrl(each) ? each : resolve(configFolder, each),
    );
    return isListedRepository(url, patterns);
  }
}

function refusal(link: TreeEntry, reason: string, expected: string): RenderError {
  return new RenderError({ where: link.path, what: `the Git submodule ${reason}`, expected });
}

function describeFailure(
  error: unknown,
  link: TreeEntry,
  expected = "its commit in a repository that the stack's credentials can read",
): unknown {
  if (!(error instanceof SourceError)) return error;
  const failure = new SourceError(
    error.code,
    `cannot read the Git submodule: ${error.message}`,
    error,
  );
  return translateError(failure, link.path, expected);
}
