import { groupBy } from "../../core/model/base/group-by.ts";
import { countText, listText } from "../../core/model/base/text.ts";
import type { IconName } from "../html/icon.ts";
import type { Box, Diagram } from "./folding.ts";

/** The colours of states, the most urgent first. */
export const TONES = ["bad", "moving", "held", "good", "quiet"] as const;
export type GraphTone = (typeof TONES)[number];

/** The present state of a graph's items. */
export interface States {
  /** `object` or `stack`. */
  readonly noun: string;
  /** Is called for every item, so it must be cheap. */
  readonly toneOf: (key: string) => GraphTone;
  /** Is called only for the items that are named. */
  readonly describe: (key: string) => Look;
  readonly holds: readonly GraphHold[];
}

export interface Look {
  readonly name: string;
  readonly kind: string;
  /** Below the name, such as the kind and namespace. */
  readonly caption: string;
  readonly href: string | undefined;
  /** A word or two. */
  readonly state: string;
  readonly iconName: IconName;
  readonly version: string;
  /** Such as the ready pods. */
  readonly count: string;
  /** Why it fails or waits: in a few words, and in full. Both are empty if all is well. */
  readonly hint: string;
  readonly reason: string;
}

/** `to` waits for `from`. */
export interface GraphHold {
  readonly from: string;
  readonly to: string;
  readonly reason: string;
}

/** A diagram with its states: what the drawing and the list both show. */
export interface Scene {
  readonly diagram: Diagram;
  readonly boxes: readonly (Single | Fold)[];
  /** For each line, why it holds; empty if it does not. */
  readonly reasons: readonly string[];
}

export interface Single extends Look {
  readonly key: string;
  readonly tone: GraphTone;
}

export interface Fold {
  /** That of its first member. */
  readonly key: string;
  readonly name: string;
  readonly caption: string;
  /** The page that unfolds it. */
  readonly href: string;
  readonly tone: GraphTone;
  /** Of each member. */
  readonly tones: readonly GraphTone[];
  /** The most urgent members. */
  readonly rows: readonly Single[];
}

export function createScene(
  diagram: Diagram,
  states: States,
  focusPath: (key: string) => string,
): Scene {
  const { boxes, lines, boxOf } = diagram;
  const holds = groupBy(states.holds, ({ from, to }) => `${boxOf.get(from)} ${boxOf.get(to)}`);
  return {
    diagram,
    boxes: boxes.map((box) => describeBox(box, states, focusPath)),
    reasons: lines.map(({ from, to }) => summarizeHolds(holds.get(`${from} ${to}`) ?? [])),
  };
}

function summarizeHolds(holds: readonly GraphHold[]): string {
  const count = new Set(holds.map(({ to }) => to)).size;
  const reason = holds[0]?.reason ?? "";
  return count > 1 ? `${count} held; first: ${reason}` : reason;
}

function describeBox(
  { members, rowCount }: Box,
  { noun, toneOf, describe }: States,
  focusPath: (key: string) => string,
): Single | Fold {
  function describeSingle(key: string): Single {
    return { ...describe(key), key, tone: toneOf(key) };
  }
  const key = members[0]?.key ?? "";
  if (members.length === 1) return describeSingle(key);
  const tones = members.map((member) => toneOf(member.key));
  const rows = TONES.flatMap((tone) => members.filter((_, index) => tones[index] === tone))
    .slice(0, rowCount)
    .map((member) => describeSingle(member.key));
  return {
    key,
    name: countText(members.length, noun),
    caption: listText([...new Set(members.map(({ family }) => family))], 3),
    href: focusPath(key),
    tone: rows[0]?.tone ?? "quiet",
    tones,
    rows,
  };
}

const TONE_NAMES: Readonly<Record<GraphTone, string>> = {
  bad: "failing",
  moving: "in progress",
  held: "held",
  good: "ready",
  quiet: "other",
};

/** `1 failing`, `80 ready`: the most urgent first. */
export function countTones(tones: readonly GraphTone[]): readonly (readonly [GraphTone, string])[] {
  const groups = groupBy(tones, (tone) => tone);
  return TONES.flatMap((tone) => {
    const count = groups.get(tone)?.length;
    return count === undefined ? [] : [[tone, `${count} ${TONE_NAMES[tone]}`] as const];
  });
}
