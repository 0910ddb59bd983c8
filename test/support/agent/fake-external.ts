import { endpointOfCheck } from "../../../src/core/config/analysis.ts";
import { textAt } from "../../../src/core/model/object/json.ts";
import type { CheckResponse } from "../../../src/core/release/checks/response.ts";
import type { ExternalResult } from "../../../src/core/rollout/versions/external.ts";
import type {
  CheckRequest,
  ExternalPort,
  ExternalQuery,
} from "../../../src/ports/external-port.ts";

type CheckScript =
  CheckResponse | ((request: CheckRequest) => CheckResponse | Promise<CheckResponse>);

/** Prometheus's response with one series for each value. Without values, it has no data. */
export function series(...values: readonly (number | string)[]): CheckResponse {
  const result = values.map((value, index) => ({
    metric: { pod: `pod-${index}` },
    value: [0, String(value)],
  }));
  const data = { resultType: "vector", result };
  return { status: 200, body: JSON.stringify({ status: "success", data }) };
}

/**
 * In-memory targets outside the cluster, and servers of checks. `answer` scripts a check by its name or URL:
 *
 * ```ts
 * stack.external.answer("errors", series(0.5)); // or series() for no data
 * stack.external.answer("https://shop.example/health", { status: 503 });
 * stack.external.answer("login", { error: "not-connected" });
 * stack.external.answer("slow", () => new Promise(() => {})); // hangs
 * ```
 *
 * A check without a script is unknown. The fake ignores `external.allow`.
 */
export class FakeExternal implements ExternalPort {
  /** The names of the Secrets used in queries so far. */
  readonly queriedSecrets: string[] = [];
  respond: (query: ExternalQuery) => ExternalResult | Promise<ExternalResult> = () => ({
    kind: "unreachable",
    error: "not-connected",
  });

  /** The checks that were sent so far. */
  readonly checkRequests: CheckRequest[] = [];
  readonly #scripts = new Map<string, CheckScript>();

  /** Sets the response to every later run of a check. */
  answer(nameOrUrl: string, script: CheckScript): void {
    this.#scripts.set(nameOrUrl, script);
  }

  async check(request: CheckRequest): Promise<CheckResponse> {
    this.checkRequests.push(request);
    const { check } = request;
    const script = this.#scripts.get(check.name) ?? this.#scripts.get(endpointOfCheck(check).url);
    return typeof script === "function" ? script(request) : (script ?? { error: "not-resolved" });
  }

  async query(query: ExternalQuery): Promise<ExternalResult> {
    this.queriedSecrets.push(textAt(query.secret, "metadata", "name") ?? "");
    return await this.respond(query);
  }

  /** Makes every later query return this version. */
  setVersion(version: string): void {
    this.respond = () => ({ kind: "version", version });
  }
}
