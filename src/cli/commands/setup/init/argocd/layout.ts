import { TOOLS } from "../../../../../core/compat/tools/tools.ts";
import { isRemoteUrl } from "../../../../../core/config/git/address.ts";
import { repositoryKey } from "../../../../../core/config/values/git.ts";
import type { LiveApplication } from "../../../../../core/init/argocd/installation.ts";
import {
  findMostCommon,
  listRepositories,
  readsFolder,
} from "../../../../../core/init/argocd/locations.ts";
import { findLiveRoot, type LiveRoot } from "../../../../../core/init/root.ts";
import { normalizeFolder } from "../../../../../core/manifests/files/source-tree.ts";
import { objectAt } from "../../../../../core/model/object/json.ts";
import type { SourceArgument } from "../../../../../ports/source-locator.ts";
import type { InitCommand } from "../drafting/questions.ts";

/** The folder that the stack reads itself. */
export interface OwnFolder {
  /** The Application that applies it, or a text that says why there is none. */
  readonly root: LiveRoot | string;
  /** The Applications that the stack stands for. */
  readonly replaced: readonly LiveApplication[];
}

/**
 * Decides whether the stack reads a folder. It does if the options describe one that is no root's, or that of a
 * root that does nothing else. Any other root becomes a child, which has all rules of an Application.
 *
 * @param roots The first guess of the roots.
 */
export function findOwnFolder(
  command: InitCommand & { readonly source: SourceArgument },
  applications: readonly LiveApplication[],
  { roots, isSpoke }: { readonly roots: readonly LiveApplication[]; readonly isSpoke: boolean },
): OwnFolder | undefined {
  const { location: url, path } = command.source;
  const isDescribed = (command.valuesFiles ?? command.namespace) !== undefined;
  if (path === undefined && !isDescribed && expectsRoots(command, roots)) return undefined;
  const folder = normalizeFolder(path ?? "");
  const readers = applications.filter((each) => readsFolder(each, folder));
  const own = readers.filter((each) => namesRepository(each, url));
  const bodies = readers.map(({ body }) => body);
  const root = isRemoteUrl(url)
    ? findLiveRoot(TOOLS.argocd, bodies, { url, path: folder })
    : "the repository is local";
  const isPlain = typeof root !== "string" && !isSpoke && !objectAt(root.settings, "helm", "chart");
  if (own.length > 0 && !isDescribed && !(isPlain && own.length === 1)) return undefined;
  // With another address, the same folder is more likely a mirror than a second root.
  return { root, replaced: own.length > 0 ? own : readers };
}

/** A hub or an export without a root must not turn the whole repository into one. */
function expectsRoots(
  { hubContext, filenames, source }: InitCommand & { readonly source: SourceArgument },
  roots: readonly LiveApplication[],
): boolean {
  return (
    hubContext !== undefined ||
    filenames.length > 0 ||
    roots.some(
      (each) => namesRepository(each, source.location) || listRepositories(each).length === 0,
    )
  );
}

/** Only a render tells which addresses mean a local repository. */
function namesRepository(application: LiveApplication, url: string): boolean {
  return listRepositories(application).some(
    (each) => !isRemoteUrl(url) || repositoryKey(each.url) === repositoryKey(url),
  );
}

/** The revision that most roots follow in the repository. */
export function findRevision(roots: readonly LiveApplication[], url: string): string | undefined {
  const revisions = roots
    .flatMap(listRepositories)
    .filter(
      (each) => repositoryKey(each.url) === repositoryKey(url) && !each.revision.includes("{{"),
    );
  return findMostCommon(revisions.map(({ revision }) => revision));
}
