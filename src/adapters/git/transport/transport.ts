import type { HttpClient } from "isomorphic-git";
import { isSshUrl } from "../../../core/config/git/address.ts";

export interface RequestLimits {
  readonly responseBytesMax: number;
  /** The time limit for the whole request, including redirects. */
  readonly timeoutMs: number;
  /** Receives the response as it arrives, which leaves the body empty. It must report `ERR` packets itself. */
  readonly onChunk?: (chunk: Buffer) => Promise<void>;
}

/**
 * The connection to one repository, over HTTP or SSH. Both look like an HTTP client, because
 * isomorphic-git only makes HTTP requests. Methods throw `SourceError`.
 */
export interface GitTransport {
  client(requestLimits: RequestLimits): HttpClient;
  /** Removes the credentials in use from a text. */
  mask(text: string): string;
  /** Called after each operation, to end a connection that it left open. */
  release?(): Promise<void>;
  close(): Promise<void>;
}

/**
 * isomorphic-git rejects SSH URLs, so this replaces them with a placeholder that the SSH transport
 * ignores.
 */
export function isomorphicGitUrl(url: string): string {
  return isSshUrl(url) ? "https://ssh.invalid/repository" : url;
}

export async function* bodyFrom(chunks: readonly Uint8Array[]): AsyncIterableIterator<Uint8Array> {
  yield* chunks;
}

export async function bytesOf(body: AsyncIterable<Uint8Array> | undefined): Promise<Buffer> {
  const chunks: Uint8Array[] = [];
  // isomorphic-git passes an array where its type declares an iterator; `for await` takes both.
  for await (const chunk of body ?? bodyFrom([])) chunks.push(chunk);
  return Buffer.concat(chunks);
}
