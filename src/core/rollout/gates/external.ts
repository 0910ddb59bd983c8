import { EXTERNAL_FAULTS } from "../versions/external.ts";
import { parseVersion, type Version } from "../versions/version.ts";
import type { EdgeEnd } from "./edge-end.ts";
import { type GateFinding, gateOfVerdict, OPEN, shutGate, unknownVersionGate } from "./finding.ts";
import { assessPresence } from "./rolled-out.ts";

/** The requirement on a target outside the cluster. */
export interface ExternalQuestion {
  /** The required version or range. `undefined` if the target only has to respond. */
  readonly want: string | undefined;
  /** The reason code if the version does not meet the requirement. */
  readonly reason: "VersionBehind" | "VersionOutOfRange";
  readonly isUnfit: (version: Version) => boolean;
}

/**
 * Checks the gate to a target outside the cluster, using only the version that it reported. Without
 * a version the gate is closed, and the state of its Secret may explain why.
 */
export function checkExternal(end: EdgeEnd, question: ExternalQuestion): GateFinding {
  const { edge, party, external = { kind: "unpolled" } } = end;
  const want = question.want ?? "reachable";
  if (party.change !== "none") {
    // The last poll used the Secret's previous content.
    const have = "its Secret is being changed";
    return shutGate(edge, party, { reason: "TargetNotApplied", want, have });
  }
  if (external.kind !== "version") {
    const presence = assessPresence(party);
    if (presence.kind !== "ok") return gateOfVerdict(edge, party, presence, want);
    const have =
      external.kind === "unreachable" ? EXTERNAL_FAULTS[external.fault] : "not queried yet";
    return shutGate(edge, party, { reason: "ExternalUnreachable", want, have });
  }
  if (question.want === undefined) return OPEN;
  const answered = parseVersion(external.version);
  if (answered === undefined) {
    return unknownVersionGate(edge, party, want, `${external.version} is not a valid version`);
  }
  return question.isUnfit(answered)
    ? shutGate(edge, party, { reason: question.reason, want, have: answered.text })
    : OPEN;
}
