import type { EndpointEntry } from "../core/catalogue/schema/integration.ts";
import type { ExternalHost } from "../core/config/agent-config.ts";
import type { JsonObject } from "../core/model/object/json.ts";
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

/** Reads the versions of dependency targets that run outside the cluster. */
export interface ExternalPort {
  /**
   * Queries one target's version once, with a timeout. Network and HTTP errors are returned as
   * results, not thrown.
   */
  query(query: ExternalQuery): Promise<ExternalResult>;
}
