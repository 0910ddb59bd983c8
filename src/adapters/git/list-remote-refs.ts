import { type HttpClient, listServerRefs } from "isomorphic-git";
import { SourceError } from "../../core/source-error.ts";
import { type GitRef, HEADS } from "./refs.ts";
import { libraryUrl } from "./transport/transport.ts";

/** A remote repository, for questions about its refs. */
interface Remote {
  readonly url: string;
  readonly http: HttpClient;
}

/** The tip of a branch of a remote repository, or `undefined` when it has no such branch. Two small requests. */
export async function findRemoteTip(remote: Remote, branch: string): Promise<string | undefined> {
  const refs = await listRemoteRefs(remote, `${HEADS}${branch}`);
  return refs.find(({ ref }) => ref === `${HEADS}${branch}`)?.oid;
}

export async function listRemoteRefs(
  remote: Remote,
  prefix: string,
  protocolVersion: 1 | 2 = 2,
): Promise<readonly GitRef[]> {
  const refs = await listServerRefs({
    http: remote.http,
    url: libraryUrl(remote.url),
    prefix,
    peelTags: true,
    protocolVersion,
  });
  const strange = refs.find(({ oid }) => !/^[0-9a-f]{40}$/.test(oid));
  if (strange !== undefined) {
    // A SHA-256 repository has longer ids.
    throw new SourceError(
      "unsupported",
      `${remote.url}: SHA-256 repositories are not supported; use a SHA-1 repository`,
    );
  }
  return refs;
}
