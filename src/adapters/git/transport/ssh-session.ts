import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { SourceError } from "../../../core/model/base/errors.ts";
import { maskCredentials } from "../../http/credential-mask.ts";
import { PKT_FLUSH, splitPktLines } from "./pkt-line.ts";
import { findErrorPacket, formatServerMessage, serverError } from "./server-message.ts";
import type { RequestLimits } from "./transport.ts";

const STDERR_LENGTH_MAX = 16 * 1024;
/** The exit code for ssh's own errors. Otherwise ssh exits with the code of the remote command. */
const SSH_ERROR_EXIT_CODE = 255;
const EXIT_TIMEOUT_MS = 2_000;

interface SshCommand {
  readonly program: string;
  readonly args: readonly string[];
  readonly cwd: string;
  /** The repository's URL, for messages. */
  readonly url: string;
  readonly idleTimeoutMs: number;
}

/**
 * One ssh process that runs `git-upload-pack` or `git-receive-pack`. The server first lists its refs
 * (the advertisement), and then answers one request.
 */
export class SshSession {
  readonly #command: SshCommand;
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #stdoutChunks: AsyncIterator<Buffer>;
  readonly #exitCode: Promise<number | null>;
  #stderr = "";
  #abortReason: SourceError | undefined;

  constructor(command: SshCommand) {
    this.#command = command;
    const child = spawn(command.program, command.args, { cwd: command.cwd });
    this.#child = child;
    child.on("error", (error) => this.abort("unreachable", `cannot run ssh: ${error.message}`));
    this.#stdoutChunks = child.stdout[Symbol.asyncIterator]();
    this.#exitCode = new Promise((resolve) => {
      child.on("close", resolve);
    });
    // When the server hangs up early, the exit code and stderr are more useful than EPIPE.
    child.stdin.on("error", () => undefined);
    child.stderr.setEncoding("utf8").on("data", (text: string) => {
      this.#stderr = (this.#stderr + text).slice(-STDERR_LENGTH_MAX);
    });
  }

  /** Reads up to the first flush packet. */
  async readAdvertisement(requestLimits: RequestLimits): Promise<readonly Buffer[]> {
    const chunks: Buffer[] = [];
    let rest: Buffer = Buffer.alloc(0);
    for await (const chunk of this.#read(requestLimits)) {
      chunks.push(chunk);
      const bytes = Buffer.concat([rest, chunk]);
      const split = splitPktLines(bytes);
      if (split === undefined) {
        const serverText = formatServerMessage(maskCredentials(bytes.toString("utf8")));
        throw this.abort(
          "unsupported",
          `the server's login shell printed text instead of Git data: ${serverText}`,
        );
      }
      const hasFlush = split.lines.some((line) => line.length === 0);
      if (hasFlush) return this.#throwOnErrorPacket(chunks, true);
      rest = split.rest;
    }
    this.#throwOnErrorPacket(chunks, true);
    throw await this.#errorAfterExit(true);
  }

  /** Sends the only request and reads the response until ssh exits. */
  async request(body: Buffer, requestLimits: RequestLimits): Promise<readonly Buffer[]> {
    this.#child.stdin.end(body);
    const chunks: Buffer[] = [];
    const { onChunk = (chunk: Buffer) => chunks.push(chunk) } = requestLimits;
    try {
      for await (const chunk of this.#read(requestLimits)) await onChunk(chunk);
    } catch (error) {
      this.abort("unreachable", "the transfer was stopped");
      throw error;
    }
    this.#throwOnErrorPacket(chunks, false);
    if ((await this.#exitCode) !== 0) throw await this.#errorAfterExit(false);
    return chunks;
  }

  /**
   * Ends the session with a flush packet. The server logs an error if the connection closes without
   * one.
   */
  async end(): Promise<void> {
    if (this.#child.stdin.writable) this.#child.stdin.end(PKT_FLUSH);
    using timers = new DisposableStack();
    timers.use(this.#abortAfter(EXIT_TIMEOUT_MS));
    await this.#exitCode;
  }

  /** Kills ssh. A pending read throws the returned error. */
  abort(code: SourceError["code"], cause: string): SourceError {
    this.#abortReason ??= new SourceError(code, `${this.#command.url}: ${cause}`);
    this.#child.kill("SIGKILL");
    // A ProxyCommand may outlive ssh and keep the pipes open.
    for (const stream of this.#child.stdio) stream?.destroy();
    return this.#abortReason;
  }

  async *#read({ timeoutMs, responseBytesMax }: RequestLimits): AsyncGenerator<Buffer> {
    using timers = new DisposableStack();
    timers.use(this.#abortAfter(timeoutMs));
    const idleTimer = timers.use(this.#abortAfter(this.#command.idleTimeoutMs));
    let size = 0;
    try {
      for (
        let next = await this.#stdoutChunks.next();
        next.done !== true;
        next = await this.#stdoutChunks.next()
      ) {
        idleTimer.refresh();
        size += next.value.length;
        if (size > responseBytesMax) {
          throw this.abort("too-large", `the response is larger than ${responseBytesMax} bytes`);
        }
        yield next.value;
      }
      await this.#exitCode;
    } catch (error) {
      throw this.#abortReason ?? error;
    }
  }

  #abortAfter(delayMs: number): NodeJS.Timeout {
    return setTimeout(() => this.abort("timed-out", `timed out after ${delayMs / 1000}s`), delayMs);
  }

  /** Returns the chunks unless they hold an error from the server. */
  #throwOnErrorPacket(chunks: readonly Buffer[], wasListingRefs: boolean): readonly Buffer[] {
    const serverText = findErrorPacket(chunks);
    if (serverText !== undefined) {
      throw serverError(this.#command.url, maskCredentials(serverText), wasListingRefs);
    }
    return chunks;
  }

  async #errorAfterExit(wasListingRefs: boolean): Promise<SourceError> {
    const { url } = this.#command;
    const code = await this.#exitCode;
    if (this.#abortReason !== undefined) return this.#abortReason;
    const serverText = maskCredentials(this.#stderr).trim() || "the connection was closed";
    return code === SSH_ERROR_EXIT_CODE
      ? sshError(url, serverText)
      : serverError(url, serverText, wasListingRefs);
  }
}

/**
 * Classifies an ssh failure by its stderr. OpenSSH has one exit code for all failures, and its
 * messages are never localized.
 */
function sshError(url: string, stderr: string): SourceError {
  if (/HOST IDENTIFICATION HAS CHANGED|REVOKED HOST KEY/.test(stderr)) {
    const fingerprint = /SHA256:[\w+/]+/.exec(stderr)?.[0];
    const change = fingerprint === undefined ? "is revoked" : `has changed to ${fingerprint}`;
    return new SourceError(
      "host-key-rejected",
      `${url}: the server's host key ${change}; ask its administrator for the current key before you update source.knownHostsFile`,
    );
  }
  if (stderr.includes("Host key verification failed")) {
    return new SourceError(
      "host-key-rejected",
      `${url}: the server's host key is unknown; get it with ssh-keyscan, check its fingerprint and add it to source.knownHostsFile`,
    );
  }
  // `identity` is the temporary copy of the private key in ssh's working folder.
  if (stderr.includes('Load key "identity"')) {
    return new SourceError(
      "unauthorized",
      `${url}: source.sshKeyFile is not a valid SSH private key`,
    );
  }
  if (/Permission denied \(|Too many authentication failures/.test(stderr)) {
    return new SourceError(
      "unauthorized",
      `${url}: the server rejected the SSH key; check source.sshKeyFile and the user in source.url`,
    );
  }
  const code = stderr.includes("timed out") ? "timed-out" : "unreachable";
  return new SourceError(code, `${url}: ${formatServerMessage(stderr)}`);
}
