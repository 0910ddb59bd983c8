import type { EndpointEntry } from "../core/catalogue/schema/integration.ts";
import type { AnalysisCheck, ExternalHost } from "../core/config/agent-config.ts";
import type { JsonObject } from "../core/model/object/json.ts";
import type { CheckResponse } from "../core/release/checks/response.ts";
import type { ExternalResult } from "../core/rollout/versions/external.ts";

export interface ExternalQuery {
  /** The target's kind: `Kibana.kibana.k8s.elastic.co`. */
  readonly kind: string;
  /** The Secret with the URL, credentials and CA. Its content never appears in the result. */
  readonly secret: JsonObject;
  /** The hosts that may be contacted. */
  readonly allow: readonly ExternalHost[];
  /**
   * The configured version endpoints (how to ask a kind for its version), in addition to the
   * catalogue's.
   */
  readonly endpoints?: readonly EndpointEntry[] | undefined;
  readonly signal?: AbortSignal | undefined;
}

export interface CheckRequest extends Pick<ExternalQuery, "allow" | "signal"> {
  readonly check: AnalysisCheck;
  /** The Secret that the check names. */
  readonly secret?: JsonObject | undefined;
}

/** Asks the hosts of `external.allow`: dependency targets outside the cluster, and the servers of checks. */
export interface ExternalPort {
  /**
   * Queries one target's version once, with a timeout. Network and HTTP errors are returned as
   * results, not thrown.
   */
  query(query: ExternalQuery): Promise<ExternalResult>;
  /** Sends one check's request, in the same way. */
  check(request: CheckRequest): Promise<CheckResponse>;
}
