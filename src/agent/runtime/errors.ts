import type { Warning } from "../../core/manifests/manifest.ts";
import { withMissingRule } from "../../core/model/base/denial.ts";
import { ClusterError } from "../../core/model/base/errors.ts";
import {
  describeMissingPermissions,
  markServiceAccountDenial,
} from "../../core/report/messages/permissions.ts";
import type { ErrorStatus } from "../../core/state/status/status-document.ts";
import type { LogPort } from "../../ports/log-port.ts";
import type { StackSetup } from "./setup.ts";

/** For each part of the agent that can fail, the `service` that the status names in its error. */
const SERVICE_BY_ORIGIN = {
  source: "repository",
  pin: "repository",
  cluster: "cluster",
  state: "cluster",
  reports: "reports",
  history: "reports",
  statusFile: "reports",
  forge: "forge",
  branchPullRequest: "forge",
  chart: "chart",
} as const;

type ErrorOrigin = keyof typeof SERVICE_BY_ORIGIN;

/** A stack's current errors, at most one for each origin. Errors of single objects are part of the plan. */
export class StackErrors {
  readonly #setup: StackSetup;
  readonly #errors = new Map<ErrorOrigin, ErrorStatus>();
  #isStopped = false;

  constructor(setup: StackSetup) {
    this.#setup = setup;
  }

  /** Stores the error, and logs it unless its message is unchanged. @returns whether it is new. */
  set(
    origin: ErrorOrigin,
    { code, message: rawMessage }: Pick<ErrorStatus, "code" | "message">,
  ): boolean {
    // For an RBAC denial, name the rule that is missing.
    const message = withMissingRule(rawMessage);
    const isNew = this.#errors.get(origin)?.message !== message;
    const { name: stack, serviceAccount } = this.#setup.config;
    const error = markServiceAccountDenial(
      { id: "", code, message, service: SERVICE_BY_ORIGIN[origin] },
      serviceAccount,
    );
    const [text = message] = describeMissingPermissions([error]);
    if (isNew && !this.#isStopped) this.#setup.ports.log.warn(text, { stack, code });
    this.#errors.set(origin, error);
    return isNew;
  }

  /** Ends the logging. Closing the stack's connections fails the requests that it has abandoned. */
  stop(): void {
    this.#isStopped = true;
  }

  /** @returns whether there was an error. */
  clear(origin: ErrorOrigin): boolean {
    return this.#errors.delete(origin);
  }

  get(origin: ErrorOrigin): ErrorStatus | undefined {
    return this.#errors.get(origin);
  }

  has(origin: ErrorOrigin): boolean {
    return this.#errors.has(origin);
  }

  /** The errors that keep the stack from being in sync. */
  list(): readonly ErrorStatus[] {
    return [...this.#errors.values()].filter((each) => !isForgeRateLimit(each));
  }

  listWarnings(): readonly Warning[] {
    const limits = [...this.#errors.values()].filter(isForgeRateLimit);
    return limits.map(({ message }) => ({ where: "forge", what: message }));
  }
}

/** It ends by itself and delays no rollout. All clusters that share an account meet it at once. */
function isForgeRateLimit({ code, service }: ErrorStatus): boolean {
  return service === "forge" && code === "rate-limited";
}

/** Logs an API error instead of throwing it. */
export async function warnOnApiError<Result>(
  log: LogPort,
  stack: string,
  request: () => Promise<Result>,
): Promise<Result | undefined> {
  try {
    return await request();
  } catch (error) {
    if (!(error instanceof ClusterError)) throw error;
    log.warn(error.message, { stack, code: error.code });
    return undefined;
  }
}

/** The maximum number of attempts at one write while other clients keep updating the object. */
export const CONFLICTS_MAX = 5;

/** Repeats a read-modify-write after a conflict. @throws {ClusterError} */
export async function retryConflicts<Result>(attempt: () => Promise<Result>): Promise<Result> {
  for (let attemptCount = 1; ; attemptCount += 1) {
    try {
      return await attempt();
    } catch (error) {
      const isConflict = error instanceof ClusterError && error.code === "conflict";
      if (!isConflict || attemptCount === CONFLICTS_MAX) throw error;
    }
  }
}
