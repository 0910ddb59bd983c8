/**
 * The verbs for what a sync would do with an object. An unchanged object has none.
 * - `release`: stop managing some of its fields.
 * - `acknowledge`: only remove the annotation that requests a revert.
 * - `leave`: not restart its pods now, although a Secret or ConfigMap changed.
 */
export const VERBS = [
  "take over",
  "create",
  "change",
  "recreate",
  "revert",
  "restart",
  "release",
  "delete",
  "acknowledge",
  "leave",
  "skip",
] as const;

export type Verb = (typeof VERBS)[number];

/** What a plan does with one object. */
export interface PlanEntry {
  /** Absent if it is withheld from a visitor. */
  readonly verb?: Verb | undefined;
  /** The object, and what else fits on its line. */
  readonly text: string;
  readonly notes: readonly string[];
  /** Each line starts with `+`, `-` or a space. */
  readonly diff: readonly string[];
}

export interface PlanStep {
  readonly step: number | keyof typeof UNNUMBERED_STEPS;
  readonly entries: readonly PlanEntry[];
}

export const UNNUMBERED_STEPS = { held: "stays held:", unwritten: "not written:" };

/** A line before, between or after the steps. */
export interface PlanRemark {
  /** The stack whose name and a colon come before the text. */
  readonly stack?: string | undefined;
  readonly text: string;
  readonly depth?: number;
  readonly isWarning?: boolean;
}

export type PlanBlock = PlanStep | PlanRemark;

/** Passes each line through `map`. An entry or remark whose line it replaces loses its verb or stack too. */
export function mapLines(block: PlanBlock, map: (line: string) => string): PlanBlock {
  if (!("step" in block)) {
    const line = block.stack === undefined ? block.text : `${block.stack}: ${block.text}`;
    return map(line) === line ? block : { text: map(line) };
  }
  const entries = block.entries.map(({ verb, text, notes, diff }) => {
    const line = `${verb ?? ""} ${text}`;
    const head = map(line) === line ? { verb, text } : { text: map(line) };
    return { ...head, notes: notes.map(map), diff: diff.map(map) };
  });
  return { ...block, entries };
}
