import { RenderError } from "../../../core/manifests/render/error.ts";
import { SourceError } from "../../../core/model/base/errors.ts";
import { parseJson, textAt } from "../../../core/model/object/json.ts";
import type { ClockPort } from "../../../ports/clock-port.ts";
import type { CredentialHelperPort } from "../../../ports/credentials-port.ts";
import type { RecordingOptions } from "../../files/secrets.ts";
import { type EnvironmentVariables, findProgram, runProgram } from "../process/program.ts";

const REUSE_MS = 300_000;
/** How long a failure is repeated, so that many stacks do not each run a broken helper. */
const FAILURE_CACHE_MS = 5_000;
const TIMEOUT_MS = 20_000;
const INSTALL_URL = "https://github.com/docker/docker-credential-helpers";

/**
 * A helper marks a refresh token with the user name `<token>`. ACR takes it as the password of this
 * user. Source: auth/azure/provider.go in github.com/fluxcd/pkg.
 */
const REFRESH_TOKEN_USER = "00000000-0000-0000-0000-000000000000";

interface HelperOptions extends RecordingOptions {
  readonly clock: Pick<ClockPort, "now">;
  readonly timeoutMs?: number;
}

interface HelperRun {
  readonly authorization: Promise<string>;
  /** The value of `authorization`, once it is known. */
  result?: string;
  renewAtMs: number;
}

/** Runs Docker credential helpers. All stacks share the results, so a host needs one run at a time. */
export class CredentialHelpers implements CredentialHelperPort {
  readonly #variables: EnvironmentVariables;
  readonly #options: HelperOptions;
  readonly #runs = new Map<string, HelperRun>();

  /** @param variables A helper gets all, because each cloud has its own for the pod's identity. */
  constructor(variables: EnvironmentVariables, options: HelperOptions) {
    this.#variables = variables;
    this.#options = options;
  }

  async readAuthorization(helper: string, host: string, rejected?: string): Promise<string> {
    const { clock } = this.#options;
    const key = `${helper} ${host}`;
    const last = this.#runs.get(key);
    const isRejected = rejected !== undefined && last?.result === rejected;
    if (last && clock.now() < last.renewAtMs && !isRejected) return last.authorization;
    const run: HelperRun = { authorization: this.#run(helper, host), renewAtMs: Infinity };
    this.#runs.set(key, run);
    try {
      run.result = await run.authorization;
      return run.result;
    } finally {
      run.renewAtMs = clock.now() + (run.result === undefined ? FAILURE_CACHE_MS : REUSE_MS);
    }
  }

  async #run(helper: string, host: string): Promise<string> {
    const env = this.#variables;
    const { timeoutMs = TIMEOUT_MS, recordCredentials } = this.#options;
    const name = `docker-credential-${helper}`;
    const where = `source.credentials for ${host}`;
    const advice = `to see why, run: echo ${host} | ${name} get`;
    try {
      const path = await findProgram({ names: [name], installUrl: INSTALL_URL }, env, where);
      const result = await runProgram(
        { path, args: ["get"], input: host, cwd: "/", env, timeoutMs, where, purpose: "login" },
        { variables: env },
      );
      const login = result.ok ? parseJson(String(result.output)) : undefined;
      const [user = "", secret = ""] = [textAt(login, "Username"), textAt(login, "Secret")];
      if (secret === "") {
        // The helper's own words are not shown, because they may quote a token that we cannot know.
        const what = `${name} ${result.ok ? "returned no credentials" : "failed"}`;
        throw new SourceError("unauthorized", `${where}: ${what}; ${advice}`);
      }
      const value = Buffer.from(`${user === "<token>" ? REFRESH_TOKEN_USER : user}:${secret}`);
      recordCredentials?.([secret, value.toString("base64")]);
      return `Basic ${value.toString("base64")}`;
    } catch (error) {
      if (error instanceof SourceError && error.code === "timed-out") {
        const cause = "it may be unable to reach the cloud's identity service";
        throw new SourceError(error.code, `${error.message}; ${cause}; ${advice}`);
      }
      throw error instanceof RenderError ? new SourceError("unauthorized", error.message) : error;
    }
  }
}
