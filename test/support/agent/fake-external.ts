import { textAt } from "../../../src/core/model/object/json.ts";
import type { ExternalResult } from "../../../src/core/rollout/versions/external.ts";
import type { ExternalPort, ExternalQuery } from "../../../src/ports/external-port.ts";

/** In-memory targets outside the cluster. */
export class FakeExternal implements ExternalPort {
  /** The names of the Secrets used in queries so far. */
  readonly asked: string[] = [];
  answer: (query: ExternalQuery) => ExternalResult | Promise<ExternalResult> = () => ({
    kind: "unreachable",
    error: "not-connected",
  });

  async query(query: ExternalQuery): Promise<ExternalResult> {
    this.asked.push(textAt(query.secret, "metadata", "name") ?? "");
    return await this.answer(query);
  }

  /** Makes every later query return this version. */
  says(version: string): void {
    this.answer = () => ({ kind: "version", version });
  }
}
