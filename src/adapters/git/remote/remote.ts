import {
  Errors,
  getRemoteInfo2,
  type HttpClient,
  listServerRefs,
  type ServerRef,
} from "isomorphic-git";
import { SourceError } from "../../../core/model/base/errors.ts";
import { translateFileError } from "../../files/errors.ts";
import { HEADS } from "../store/refs.ts";
import { type GitTransport, isomorphicGitUrl } from "../transport/transport.ts";
import { translateGitError } from "./errors.ts";
import type { GitLimits } from "./limits.ts";

/** A repository on a server. Send its requests within `run`, one operation at a time. */
export class Remote {
  readonly url: string;
  readonly limits: GitLimits;
  /** For listing refs and for pushes. */
  readonly http: HttpClient;
  readonly #transport: GitTransport;

  constructor(url: string, transport: GitTransport, limits: GitLimits) {
    [this.url, this.#transport, this.limits] = [url, transport, limits];
    const { refsBytesMax: responseBytesMax, shortTimeoutMs: timeoutMs } = limits;
    this.http = transport.client({ responseBytesMax, timeoutMs });
  }

  /**
   * Translates the errors of an operation, and ends the SSH session that it leaves open.
   * @param folder The folder that it writes to, for messages.
   */
  async run<Result>(folder: string, operation: () => Promise<Result>): Promise<Result> {
    await using cleanUp = new AsyncDisposableStack();
    cleanUp.defer(async () => this.#transport.release?.());
    try {
      return await operation();
    } catch (error) {
      throw translateGitError(translateFileError(error, folder), this);
    }
  }

  /** The refs whose names start with `prefix`. */
  async listRefs(prefix: string): Promise<readonly ServerRef[]> {
    const server = { http: this.http, url: isomorphicGitUrl(this.url) };
    try {
      return this.#requireSha1(
        await listServerRefs({ ...server, prefix, peelTags: true, symrefs: true }),
      );
    } catch (error) {
      // A SHA-256 repository sends no list in protocol version 2, and neither does an empty one on an
      // older server.
      if (!(error instanceof Errors.ParseError)) throw error;
      return (await this.listAllRefs("fetch")).filter(({ ref }) => ref.startsWith(prefix));
    }
  }

  /** The refs that the server announces for a fetch or a push, in protocol version 0. */
  async listAllRefs(purpose: "fetch" | "push"): Promise<readonly ServerRef[]> {
    const server = { http: this.http, url: isomorphicGitUrl(this.url) };
    const request = { ...server, protocolVersion: 1, forPush: purpose === "push" } as const;
    return this.#requireSha1((await getRemoteInfo2(request)).refs ?? []);
  }

  /** The tip of a branch, or `undefined` if it does not exist. */
  async findTip(branch: string): Promise<string | undefined> {
    const name = HEADS + branch;
    return (await this.listRefs(name)).find(({ ref }) => ref === name)?.oid;
  }

  /**
   * The branch that `HEAD` names, or `undefined` if that branch does not exist. If the server names no
   * branch, the result is `HEAD` itself.
   */
  async findDefaultBranch(): Promise<string | undefined> {
    const head = (await this.listRefs("HEAD")).find(({ ref }) => ref === "HEAD");
    return head && (head.target?.slice(HEADS.length) ?? head.ref);
  }

  /** A client that passes on the response as it arrives. `onChunk` must limit its size. */
  download(onChunk: (chunk: Buffer) => Promise<void>): HttpClient {
    const timeoutMs = this.limits.packTimeoutMs;
    return this.#transport.client({ responseBytesMax: Infinity, timeoutMs, onChunk });
  }

  /** Removes credentials, which servers sometimes echo. */
  mask(text: string): string {
    return this.#transport.mask(text);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#transport.close();
  }

  #requireSha1(refs: readonly ServerRef[]): readonly ServerRef[] {
    if (refs.every(({ oid }) => /^[0-9a-f]{40}$/.test(oid))) return refs;
    const message = `${this.url}: SHA-256 repositories are not supported; use a SHA-1 repository`;
    throw new SourceError("unsupported", message);
  }
}
