import { textAt } from "../../../src/core/model/object/json.ts";
import type { ExternalResult } from "../../../src/core/rollout/versions/external.ts";
import type { ExternalPort, ExternalQuery } from "../../../src/ports/external-port.ts";

/** In-memory targets outside the cluster. */
export class FakeExternal implements ExternalPort {
  /** The names of the Secrets used in queries so far. */
  readonly queriedSecrets: string[] = [];
  respond: (query: ExternalQuery) => ExternalResult | Promise<ExternalResult> = () => ({
    kind: "unreachable",
    error: "not-connected",
  });

  async query(query: ExternalQuery): Promise<ExternalResult> {
    this.queriedSecrets.push(textAt(query.secret, "metadata", "name") ?? "");
    return await this.respond(query);
  }

  /** Makes every later query return this version. */
  setVersion(version: string): void {
    this.respond = () => ({ kind: "version", version });
  }
}
