import type { Declaration } from "../../core/children/declarations/declarations.ts";
import type { StackConfig } from "../../core/config/agent-config.ts";
import type { ListedPullRequest } from "../../core/config/environments/pull-request.ts";
import type { SourcePort } from "../../ports/source-port.ts";
import type { RenderOptions } from "../source/render/outputs.ts";

/** Thrown for a pull request that gets no declarations. The others are not affected. */
export class RefusedPullRequest extends Error {
  override readonly name = "RefusedPullRequest";
  /** Whether it is no failure, as with a skip label. */
  readonly isSkipped: boolean;

  constructor(reason = "", isSkipped = false) {
    super(reason);
    this.isSkipped = isSkipped;
  }
}

/** A pull request that passes a set's filters. */
export interface CandidatePullRequest {
  readonly pull: ListedPullRequest;
  /** The provider that selects it, if a set may have several. */
  readonly origin?: string;
  /** @throws {RefusedPullRequest} @throws {AgentError} */
  readonly declare: () => Promise<readonly Declaration[]>;
}

export interface GenerationContext {
  readonly options: RenderOptions;
  /** The open pull requests of a repository. @throws {ForgeError} */
  readonly list: (repository: string) => Promise<readonly ListedPullRequest[]>;
  readonly openSource: (stack: StackConfig) => SourcePort;
}
