import { objectKey } from "../../../object/object-id.ts";
import type { Blocker } from "../../../rollout/verdict.ts";
import type { World } from "../../context/world.ts";
import type { ObjectCase } from "../../desired/object-case.ts";
import { PASS } from "../rule.ts";
import { type ApplyCheck, blockWith, type GateSubject, isPlainRestart } from "./subject.ts";

/** Holds a restart while a Secret or ConfigMap that causes it cannot be read. A change from Git does not wait for that. */
export function checkUnreadableSources(subject: GateSubject): ApplyCheck {
  return isPlainRestart(subject)
    ? blockWith(findUnreadSources(subject.item, subject.world), "event")
    : PASS;
}

function findUnreadSources({ restart }: ObjectCase, { look }: World): readonly Blocker[] {
  return restart.live.flatMap((id): Blocker[] => {
    const read = look.sources?.read.get(objectKey(id));
    if (read?.isFresh !== true || read.sighting.kind !== "unreadable") return [];
    const { reason } = read.sighting;
    return [
      {
        to: id,
        gate: "exists",
        origin: `structure:${id.kind}`,
        reason: "Unreadable",
        want: "readable content for the restart",
        have: reason,
      },
    ];
  });
}
