import stringWidth from "string-width";
import type { ObjectStatus, Phase, StackStatus } from "../../core/documents/status-document.ts";
import { isSettled } from "../../core/documents/status-predicates.ts";
import {
  describeVersion,
  groupByTier,
  nameObjects,
  PHASE_NAMES,
} from "../../core/messages/objects.ts";
import { padText } from "../terminal/fit.ts";
import type { Line, Tone } from "../terminal/line.ts";
import { printable } from "../terminal/printable.ts";
import { describeBlocker, describeNotes } from "./descriptions.ts";

/** Objects at rest that are listed one by one; with more of them in the stack, each tier only counts them. */
const SETTLED_MAX = 20;
/** Columns up to which names are padText. */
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
  const columns = stack.objects
    .filter(isListed)
    .reduce((most, { id }) => Math.max(most, stringWidth(printable(name(id)))), 0);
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

interface ObjectView {
  readonly name: (id: string) => string;
  readonly nowMs: number;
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
    ...object.blockers.map((each): Line => [`      ${describeBlocker(each, view)}`]),
    ...describeNotes(object, view.nowMs).map((text): Line => [`      ${text}`]),
  ];
}
