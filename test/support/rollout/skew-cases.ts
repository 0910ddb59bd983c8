import type { JsonObject } from "../../../src/core/model/object/json.ts";
import type { EdgeEndpoint } from "../../../src/core/rollout/edge-endpoint.ts";
import type { ResolvedEdge } from "../../../src/core/rollout/gates/resolved-edge.ts";
import { checkSkew } from "../../../src/core/rollout/gates/skew.ts";
import type { Edge } from "../../../src/core/rollout/graph/model/edge.ts";
import {
  absentEndpoint,
  briefGateResult,
  edgeBetween,
  elasticRollout,
  endpointOf,
} from "./builders.ts";

export const ES = "Elasticsearch.elasticsearch.k8s.elastic.co/n/es";
export const KB = "Kibana.kibana.k8s.elastic.co/n/kb";
const GREEN_STATUS = "{observedGeneration: 2, health: green}";
export const RED = "{observedGeneration: 2, health: red}";

/**
 * An edge endpoint for an Elastic object. `git`, `spec` and `status` are its version in Git, in the
 * live spec and in the status (`none` omits it). `otherStatusFields` is YAML.
 */
export function endpoint(
  id: string,
  state: {
    readonly git?: string;
    readonly spec: string;
    readonly status?: string;
    readonly otherStatusFields?: string;
  },
  overrides: Partial<EdgeEndpoint> = {},
): EdgeEndpoint {
  const { git = state.spec, spec, status = spec, otherStatusFields = GREEN_STATUS } = state;
  const rollout = elasticRollout(id, spec, {
    version: status === "none" ? undefined : status,
    otherFields: otherStatusFields,
  });
  const change = git === spec ? "none" : "pending";
  return endpointOf(rollout, { desired: elasticRollout(id, git).object, change, ...overrides });
}

interface WriteOptions {
  readonly kind?: "change" | "revert";
  readonly edgeOverrides?: Partial<Edge>;
  readonly body?: JsonObject;
  readonly isRecreate?: boolean;
}

/** Checks version skew for a write of the dependent, by default to Git's version. */
export function checkDependentWrite(
  self: EdgeEndpoint,
  target: EdgeEndpoint,
  options: WriteOptions = {},
): string {
  const edge = edgeBetween(
    { dependent: self, target, gate: { kind: "lockstep" } },
    options.edgeOverrides,
  );
  return checkWriteSkew(self, { targets: [{ edge, endpoint: target }], dependents: [] }, options);
}

/** Checks version skew for a write of the target, by default to Git's version. */
export function checkTargetWrite(
  self: EdgeEndpoint,
  dependent: EdgeEndpoint,
  options: WriteOptions = {},
): string {
  const edge = edgeBetween(
    { dependent, target: self, gate: { kind: "lockstep" } },
    options.edgeOverrides,
  );
  return checkWriteSkew(
    self,
    { targets: [], dependents: [{ edge, endpoint: dependent }] },
    options,
  );
}

export function checkWriteSkew(
  self: EdgeEndpoint,
  edges: {
    readonly targets: readonly ResolvedEdge[];
    readonly dependents: readonly ResolvedEdge[];
  },
  { kind = "change", body = self.desired ?? {}, isRecreate = false }: WriteOptions,
): string {
  return briefGateResult(checkSkew({ kind, self, body, isRecreate, ...edges }, new Map()));
}

export const UNCREATED_KIBANA = absentEndpoint(KB, {
  desired: elasticRollout(KB, "9.1.0").object,
  change: "pending",
});
export const PENDING_UPGRADE = { git: "9.1.0", spec: "8.19.2" };
