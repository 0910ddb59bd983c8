import { objectKey, parseObjectId } from "../../../model/object/object-id.ts";
import type { Blocker } from "../../../rollout/verdict.ts";
import type { WriteEdges } from "../../gates/edges.ts";
import { wouldCauseSkew } from "../../gates/version-change.ts";
import type { Announcement } from "../../model/announcement.ts";
import { PASS } from "../rule.ts";
import { type ApplyCheck, blockWith, type GateSubject, selfBlocker } from "./subject.ts";

/**
 * Holds a change of a version while another stack has announced a write that it must not cross. No
 * read shows such a write before the API server has stored it.
 */
export function checkAnnouncedWrites(subject: GateSubject): ApplyCheck {
  const { item, edges, versionChange, context } = subject;
  const others = versionChange && context.snapshot.announcements;
  if (versionChange === undefined || others === undefined) return PASS;
  const { announcement: own, stacks, concernsAllStacks } = versionChange;
  const conflicts = new Map(
    others.entries
      .filter((other) => wouldCauseSkew(own, other) || wouldCauseSkew(other, own))
      .map((other) => [other.id, other]),
  );
  const blockers = [...conflicts.values()].flatMap((other) => blockerOf(other, own, edges) ?? []);
  const failure = [...others.unreadable].find(
    ([name]) => concernsAllStacks || stacks.includes(name),
  );
  if (failure !== undefined) {
    const have = `the state of stack ${failure[0]} could not be read: ${failure[1]}`;
    blockers.push(selfBlocker(item, { reason: "Unreadable", want: "", have }));
  }
  return blockWith(blockers, others.recheckAtMs);
}

function blockerOf(
  other: Announcement,
  own: Announcement,
  { targets, dependents }: WriteEdges,
): Blocker | undefined {
  const to = parseObjectId(other.id);
  if (to === undefined) return undefined;
  const known = [...targets, ...dependents].find(
    ({ endpoint }) => objectKey(endpoint.id) === other.id,
  );
  const verb = wouldCauseSkew(own, other) ? "lowering" : "raising";
  return {
    to,
    gate: "lockstep",
    origin: known?.edge.origin ?? "announcement",
    reason: "RollingOut",
    want: own.version ?? "",
    have: `its stack is ${verb} it to ${other.version ?? "another version"}`,
  };
}
