import type { LogPort } from "../../ports/log-port.ts";

/**
 * The time from the start of a shutdown to a forced exit. Supervisors usually wait at least ten
 * seconds before they send SIGKILL.
 */
const SHUTDOWN_TIMEOUT_MS = 4_000;

type Host = Pick<NodeJS.Process, "exit" | "on">;

/** Asks the running command to stop, and ends the process if it does not. */
export class Shutdown {
  readonly #controller = new AbortController();
  readonly signal = this.#controller.signal;
  readonly #host: Host;
  readonly #log: Pick<LogPort, "warn">;

  constructor(host: Host, log: Pick<LogPort, "warn">) {
    this.#host = host;
    this.#log = log;
  }

  /** The first signal starts a shutdown. A second one exits at once, with `secondExitCode`. */
  listenForSignals(exitCode: number, secondExitCode: number): void {
    for (const signal of ["SIGINT", "SIGTERM"] as const) {
      this.#host.on(signal, () => {
        if (this.signal.aborted) this.#host.exit(secondExitCode);
        this.start(exitCode);
      });
    }
  }

  /** Starts a shutdown when a write finds that the reader, such as `head`, has left. */
  listenForClosedPipe(stream: NodeJS.EventEmitter, exitCode: number): void {
    stream.on("error", (error: NodeJS.ErrnoException) => {
      if (error.code !== "EPIPE") throw error;
      this.start(exitCode);
    });
  }

  /**
   * The forced exit does not wait for pending requests. That is safe, because all state is in the
   * cluster and the repository, and the Lease expires.
   */
  start(exitCode: number): void {
    this.#controller.abort();
    setTimeout(() => {
      this.#log.warn("shutdown timed out; abandoning pending requests");
      this.#host.exit(exitCode);
    }, SHUTDOWN_TIMEOUT_MS).unref();
  }
}
