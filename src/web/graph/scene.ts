import { capitalize } from "../../core/model/base/sentences.ts";
import { countText, listText } from "../../core/model/base/text.ts";
import { OTHER_TEAM } from "../../core/state/status/other-team.ts";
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
  /** Beside the name. */
  readonly commit?: string;
  /** `2/3 pods`, for a workload. */
  readonly pods?: string;
  /** It has no neighbours of its own to show, like a pod. */
  readonly isEnd?: boolean;
  /** Why it fails or waits: in a few words, and in full. Both are empty if all is well. */
  readonly hint: string;
  readonly reason: string;
}

/** One grey box stands for all hidden stacks, so it tells neither their number nor which are the same. */
export const OTHER_TEAM_LOOK: Look = {
  name: capitalize(OTHER_TEAM),
  kind: "Stack",
  caption: "Stands for one or more",
  href: undefined,
  state: "No access",
  iconName: "dash",
  version: "",
  hint: "",
  reason: "",
  isEnd: true,
};

/** `to` waits for `from`. */
export interface GraphHold {
  readonly from: string;
  readonly to: string;
  /** A few words that follow the name of `from`. */
  readonly label: string;
  readonly reason: string;
}

/** A diagram with its states: what the drawing and the list both show. */
export interface Scene {
  readonly diagram: Diagram;
  readonly boxes: readonly (Single | Fold)[];
  /** For each line, why it holds, if it does. */
  readonly holds: readonly (LineHold | undefined)[];
}

export interface LineHold extends Pick<GraphHold, "label" | "reason"> {
  readonly holder: string;
  /** `3 held`, if the line leads to a fold. */
  readonly count: string;
}

/** The addresses to which a box links, by the key of an item. */
interface Paths {
  readonly unfold: (key: string) => string;
  readonly filter: (key: string) => string;
}

export interface Single extends Look {
  readonly key: string;
  readonly tone: GraphTone;
  /** Turns the filter to its neighbours on or off. */
  readonly filterHref: string | undefined;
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

export function createScene(diagram: Diagram, states: States, paths: Paths): Scene {
  const { boxes, lines, boxOf } = diagram;
  const holds = Map.groupBy(states.holds, ({ from, to }) => `${boxOf.get(from)} ${boxOf.get(to)}`);
  return {
    diagram,
    boxes: boxes.map((box) => describeBox(box, states, paths)),
    holds: lines.map(({ from, to }) => {
      const all = holds.get(`${from} ${to}`) ?? [];
      const [first] = all;
      if (first === undefined) return undefined;
      const isFold = boxes[to]?.members.length !== 1;
      const { kind, name } = states.describe(first.from);
      return {
        holder: name === states.describe(first.to).name ? kind : name,
        label: first.label,
        reason: first.reason,
        count: isFold ? `${new Set(all.map((each) => each.to)).size} held` : "",
      };
    }),
  };
}

function describeBox(
  { members, rowCount, hasInnerLinks }: Box,
  { noun, toneOf, describe }: States,
  paths: Paths,
): Single | Fold {
  function describeSingle(key: string): Single {
    const look = describe(key);
    const filterHref = look.isEnd ? undefined : paths.filter(key);
    return { ...look, key, tone: toneOf(key), filterHref };
  }
  const key = members[0]?.key ?? "";
  if (members.length === 1) return describeSingle(key);
  const tones = members.map((member) => toneOf(member.key));
  const rows = TONES.flatMap((tone) => members.filter((_, index) => tones[index] === tone))
    .slice(0, rowCount)
    .map((member) => describeSingle(member.key));
  const families = listText([...new Set(members.map(({ family }) => family))], 3);
  return {
    key,
    name: countText(members.length, noun),
    caption: hasInnerLinks ? `With chains · ${families}` : families,
    href: paths.unfold(key),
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
  const groups = Map.groupBy(tones, (tone) => tone);
  return TONES.flatMap((tone) => {
    const count = groups.get(tone)?.length;
    return count === undefined ? [] : [[tone, `${count} ${TONE_NAMES[tone]}`] as const];
  });
}
