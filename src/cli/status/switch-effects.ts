import { countText } from "../../core/model/base/text.ts";
import { readablePath } from "../../core/model/object/pointer.ts";
import type { SwitchEffect, SwitchEffects } from "../../core/report/diff/switch-effects.ts";
import type { Line } from "../terminal/line.ts";

const TOTALS: readonly (readonly [key: keyof SwitchEffects, noun: string, outcome: string])[] = [
  ["restarts", "workload", "restart"],
  ["hooks", "hook", "run"],
  ["removedFields", "field", "go"],
  ["changedFields", "field", "change"],
  ["created", "object", "be created"],
  ["deleted", "object", "be deleted"],
];

/** How many examples follow a total, unless all are asked for. */
const EXAMPLES_MAX = 2;

/** Each total with its first examples. The totals that are zero share the last line. */
export function listSwitchEffects(
  effects: SwitchEffects,
  stackCount: number,
  showsAll = false,
): readonly Line[] {
  const zeros = TOTALS.filter(([key]) => effects[key].length === 0).map(
    ([, noun, outcome]) => `no ${noun} will ${outcome}`,
  );
  return [
    [{ text: `At the switch of ${countText(stackCount, "stack")}:`, tone: "strong" }],
    ...TOTALS.flatMap(([key, noun, outcome]): readonly Line[] => {
      const items = effects[key].flatMap(describeEffect);
      if (items.length === 0) return [];
      const shown = showsAll ? items : items.slice(0, EXAMPLES_MAX);
      const total = `${countText(items.length, noun)} will ${outcome}`;
      return [
        ["  ", { text: total, tone: "wait" }, shown.length < items.length ? ", such as:" : ":"],
        ...shown.map((each) => [`    ${each}`]),
      ];
    }),
    ...(zeros.length === 0 ? [] : [[`  ${zeros.join(", ")}`]]),
  ];
}

function describeEffect({ awaitsApproval, id, paths, stack }: SwitchEffect): readonly string[] {
  const suffix = awaitsApproval ? ", once it is approved" : "";
  const fields = paths?.map((each) => ` ${readablePath(each)}`) ?? [""];
  return fields.map((field) => `${stack}: ${id}${field}${suffix}`);
}
