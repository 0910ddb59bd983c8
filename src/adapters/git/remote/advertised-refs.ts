import { type HttpClient, listServerRefs } from "isomorphic-git";
import { SourceError } from "../../../core/model/base/errors.ts";
import { type GitRef, HEADS } from "../store/refs.ts";
import { PKT_FLUSH, renderPktLine } from "../transport/pkt-line.ts";
import { bodyFrom, bytesOf, type GitTransport, isomorphicGitUrl } from "../transport/transport.ts";
import type { GitLimits } from "./limits.ts";

export interface Remote {
  readonly url: string;
  readonly http: HttpClient;
  /** Removes credentials, which servers sometimes echo. */
  readonly mask: (text: string) => string;
}

/** A remote for listing refs and for pushes. */
export function openRemote(url: string, transport: GitTransport, limits: GitLimits): Remote {
  const requestLimits = { responseBytesMax: limits.refsBytesMax, timeoutMs: limits.shortTimeoutMs };
  return { url, http: transport.client(requestLimits), mask: (text) => transport.mask(text) };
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

/** Each line of Git's protocol (a pkt-line) starts with its length in this many hex digits. */
const LENGTH_DIGITS = PKT_FLUSH.length;

/**
 * Wraps a client so that HEAD points to `branch` if the server advertises no target for it.
 * Otherwise isomorphic-git fails on a repository whose default branch does not exist.
 */
export function withHeadSymref(client: HttpClient, branch: string): HttpClient {
  return {
    async request(request) {
      const response = await client.request(request);
      if (request.method !== "GET" || response.body === undefined) return response;
      return { ...response, body: bodyFrom([addSymref(await bytesOf(response.body), branch)]) };
    },
  };
}

/**
 * Adds the capability `symref=HEAD:…` to a ref advertisement that lacks it. The advertisement
 * starts with a line that names the service, and a flush packet. The next line holds the first ref
 * and the capabilities.
 *
 * @see https://git-scm.com/docs/protocol-common#_pkt_line_format
 * @see https://git-scm.com/docs/protocol-capabilities
 */
function addSymref(advertisement: Buffer, branch: string): Buffer {
  const start = pktLineLengthAt(advertisement, 0) + LENGTH_DIGITS;
  const end = start + pktLineLengthAt(advertisement, start);
  const line = advertisement.toString("latin1", start + LENGTH_DIGITS, end);
  if (!line.includes("\0") || line.includes(" symref=HEAD:")) return advertisement;
  const target = Buffer.from(`refs/heads/${branch}`, "utf8").toString("latin1");
  const extended = `${line.trimEnd()} symref=HEAD:${target}\n`;
  const packet = renderPktLine(Buffer.from(extended, "latin1"));
  return Buffer.concat([advertisement.subarray(0, start), packet, advertisement.subarray(end)]);
}

function pktLineLengthAt(buffer: Buffer, offset: number): number {
  const length = Number.parseInt(buffer.toString("latin1", offset, offset + LENGTH_DIGITS), 16);
  return Number.isNaN(length) ? 0 : length;
}
