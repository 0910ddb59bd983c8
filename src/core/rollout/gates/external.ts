import { EXTERNAL_ERRORS } from "../versions/external.ts";
import { parseVersion, type Version } from "../versions/version.ts";
import type { ResolvedEdge } from "./resolved-edge.ts";
import { closedGate, type GateResult, gateOfVerdict, OPEN, unknownVersionGate } from "./result.ts";
import { assessPresence } from "./rolled-out.ts";

/** The requirement on a target outside the cluster. */
export interface ExternalRequirement {
  /** The required version or range. `undefined` if the target only has to respond. */
  readonly want: string | undefined;
  /** The reason code if the version does not meet the requirement. */
  readonly reason: "VersionBehind" | "VersionOutOfRange";
  readonly failsRequirement: (version: Version) => boolean;
}

/**
 * Checks the gate to a target outside the cluster, using only the version that it reported. Without
 * a version the gate is closed. The edge's endpoint is the Secret with the target's address.
 */
export function checkExternal(
  resolvedEdge: ResolvedEdge,
  requirement: ExternalRequirement,
): GateResult {
  const { endpoint, external = { kind: "unpolled" } } = resolvedEdge;
  const want = requirement.want ?? "reachable";
  if (endpoint.change !== "none") {
    // The last poll used the Secret's previous content.
    return closedGate(resolvedEdge, "TargetNotApplied", want, "its Secret is being changed");
  }
  if (external.kind !== "version") {
    const presence = assessPresence(endpoint);
    if (presence.kind !== "ok") return gateOfVerdict(resolvedEdge, presence, want);
    const have =
      external.kind === "unreachable" ? EXTERNAL_ERRORS[external.error] : "not queried yet";
    return closedGate(resolvedEdge, "ExternalUnreachable", want, have);
  }
  if (requirement.want === undefined) return OPEN;
  const reported = parseVersion(external.version);
  if (reported === undefined) {
    const detail = `${external.version} is not a valid version`;
    return unknownVersionGate(resolvedEdge, want, { detail });
  }
  return requirement.failsRequirement(reported)
    ? closedGate(resolvedEdge, requirement.reason, want, reported.text)
    : OPEN;
}
