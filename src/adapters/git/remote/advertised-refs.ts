import { type HttpClient, listServerRefs } from "isomorphic-git";
import { SourceError } from "../../../core/model/base/errors.ts";
import { type GitRef, HEADS } from "../store/refs.ts";
import { type GitTransport, isomorphicGitUrl } from "../transport/transport.ts";
import type { GitLimits } from "./limits.ts";

export interface Remote {
  readonly url: string;
  /** For listing refs and for pushes. */
  readonly http: HttpClient;
  /** A client that passes on the response as it arrives. `onChunk` must limit its size. */
  readonly download: (onChunk: (chunk: Buffer) => Promise<void>) => HttpClient;
  /** Removes credentials, which servers sometimes echo. */
  readonly mask: (text: string) => string;
}

export function openRemote(url: string, transport: GitTransport, limits: GitLimits): Remote {
  const requestLimits = { responseBytesMax: limits.refsBytesMax, timeoutMs: limits.shortTimeoutMs };
  return {
    url,
    http: transport.client(requestLimits),
    download: (onChunk) =>
      transport.client({ responseBytesMax: Infinity, timeoutMs: limits.packTimeoutMs, onChunk }),
    mask: (text) => transport.mask(text),
  };
}

/** The tip of a remote branch, or `undefined` if it does not exist. Costs two small requests. */
export async function findRemoteTip(remote: Remote, branch: string): Promise<string | undefined> {
  const refs = await listRemoteRefs(remote, `${HEADS}${branch}`);
  return refs.find(({ ref }) => ref === `${HEADS}${branch}`)?.oid;
}

/**
 * The branch that the remote's `HEAD` names, or `undefined` if that branch does not exist. If the server
 * names no branch, the result is `HEAD` itself.
 */
export async function findRemoteDefaultBranch({ url, http }: Remote): Promise<string | undefined> {
  const request = { http, url: isomorphicGitUrl(url), prefix: "HEAD", symrefs: true };
  const head = (await listServerRefs(request)).find(({ ref }) => ref === "HEAD");
  return head && (head.target?.slice(HEADS.length) ?? head.ref);
}

export async function listRemoteRefs(
  remote: Remote,
  prefix: string,
  protocolVersion: 1 | 2 = 2,
): Promise<readonly GitRef[]> {
  const refs = await listServerRefs({
    http: remote.http,
    url: isomorphicGitUrl(remote.url),
    prefix,
    peelTags: true,
    protocolVersion,
  });
  if (refs.some(({ oid }) => !/^[0-9a-f]{40}$/.test(oid))) {
    // A SHA-256 repository has longer ids.
    throw new SourceError(
      "unsupported",
      `${remote.url}: SHA-256 repositories are not supported; use a SHA-1 repository`,
    );
  }
  return refs;
}
