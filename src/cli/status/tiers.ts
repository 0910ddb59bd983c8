import type { ObjectStatus, Phase, StackStatus } from "../../core/documents/status-document.ts";
import { isSettled } from "../../core/documents/status-predicates.ts";
import {
  describeVersion,
  groupByTier,
  nameObjects,
  PHASE_NAMES,
} from "../../core/messages/objects.ts";
import { padText, widest } from "../terminal/fit.ts";
import type { Line, Tone } from "../terminal/line.ts";
import { listDetails, type Wording } from "./descriptions.ts";

/** Objects at rest that are listed one by one; with more of them in the stack, each tier only counts them. */
const SETTLED_MAX = 20;
/** Columns up to which names are padded. */
const NAME_COLUMNS_MAX = 60;
const PHASE_COLUMNS = Math.max(...Object.values(PHASE_NAMES).map((name) => name.length));

const TONES: Readonly<Record<Phase, Tone>> = {
  Pending: "wait",
  DelayingChanges: "wait",
  ApplyingChanges: "wait",
  Ready: "good",
  Stalled: "bad",
  Done: "good",
  Skipped: "faint",
  Pruning: "wait",
};

/** The objects of a stack by tier, each with its phase, versions, blockers, conditions and cause. */
export function listTiers(stack: StackStatus, nowMs: number): readonly Line[] {
  const isCounted = stack.objects.filter(isQuiet).length > SETTLED_MAX;
  const name = nameObjects(stack);
  function isListed(object: ObjectStatus): boolean {
    return !isCounted || !isQuiet(object);
  }
  const columns = widest(stack.objects.filter(isListed).map(({ id }) => name(id)));
  const view = { name, nowMs, columns: Math.min(columns, NAME_COLUMNS_MAX) };
  return groupByTier(stack.objects).flatMap(([tier, members]) => {
    const listed = members.filter(isListed);
    const rest = members.length - listed.length;
    const count = rest === 0 ? [] : [{ text: `: ${rest} ready`, tone: "good" } as const];
    return [[`  tier ${tier}`, ...count], ...listed.flatMap((object) => listObject(object, view))];
  });
}

/** At rest and with nothing to say. */
function isQuiet(object: ObjectStatus): boolean {
  return isSettled(object) && object.conditions.length === 0 && object.cause === undefined;
}

interface ObjectView extends Wording {
  readonly columns: number;
}

function listObject(object: ObjectStatus, view: ObjectView): readonly Line[] {
  const { id, phase, version } = object;
  return [
    [
      `    ${padText(view.name(id), view.columns)}  `,
      { text: PHASE_NAMES[phase], tone: TONES[phase] },
      `${" ".repeat(PHASE_COLUMNS - PHASE_NAMES[phase].length)}  `,
      describeVersion(version),
    ],
    ...listDetails(object, view),
  ];
}
