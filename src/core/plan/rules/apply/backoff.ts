import { explainImmutable, mayRecreate } from "../../apply/recreate.ts";
import type { World } from "../../context/world.ts";
import type { IntendedWrite } from "../../desired/intent.ts";
import type { ObjectCase } from "../../desired/object-case.ts";
import { isOrphanGone, type WriteRefusal } from "../../model/look.ts";
import { holdWith, PASS } from "../rule.ts";
import type { ApplyCheck, WriteSubject } from "./subject.ts";

/** Holds a write that the API server rejected until its retry time. */
export function checkWriteBackoff({ item, write, earlierError, world }: WriteSubject): ApplyCheck {
  const { rules } = world.look;
  const last = findBackOff(item, write, world);
  if (last === undefined || (isWayToRecreation(last) && mayRecreate(item, write, rules))) {
    return PASS;
  }
  return holdWith(
    { refusal: earlierError ?? explainImmutable(item, write, last, rules) },
    "backoff",
  );
}

/** A refused write is not tried again before its time, unless the intent changed. */
export function findBackOff(
  item: ObjectCase,
  write: IntendedWrite,
  world: World,
): WriteRefusal | undefined {
  const { refused } = item.memory;
  const isWaiting =
    refused?.intentHash === write.intent.hash &&
    world.look.nowMs < refused.retryAtMs &&
    !isOrphanGone(refused, world.look);
  return isWaiting ? refused.refusal : undefined;
}

/** That it cannot be changed is why it is made anew; only when the new one was refused, too, does it wait. */
function isWayToRecreation({ code, keepsOld }: WriteRefusal): boolean {
  return code === "immutable" && keepsOld !== true;
}
