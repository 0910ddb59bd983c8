import { ClusterError } from "../../../core/model/base/errors.ts";
import { isConnectFailure } from "./transport.ts";

/** How long a 403 counts as temporary, from the first response after a failure to connect. */
const STARTUP_MS = 5_000;

/**
 * Reports a 403 just after an API server restart as `unreachable`. A restarted server may deny
 * requests until it has loaded its RBAC roles. Callers would take that 403 as permanent, and would
 * stop sharing watches or fall back to watching single namespaces.
 */
export class RestartGuard {
  #isDown = false;
  #startupEndMs = 0;

  /** @throws {ClusterError} `unreachable` for an early 403, or the request's own error. */
  async rejectEarlyForbidden<Result>(
    request: Promise<Result>,
    statusOf: (result: Result) => number,
  ): Promise<Result> {
    const result = await request.catch((error: unknown) => {
      this.#isDown ||= isConnectFailure(error);
      throw error;
    });
    if (this.#isDown) this.#startupEndMs = Date.now() + STARTUP_MS;
    this.#isDown = false;
    if (statusOf(result) === 403 && Date.now() < this.#startupEndMs) {
      throw new ClusterError(
        "unreachable",
        "the API server has just restarted, and may not have loaded its roles yet",
      );
    }
    return result;
  }
}
