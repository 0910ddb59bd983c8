import { countText } from "../../core/model/base/text.ts";
import { readablePath } from "../../core/model/object/pointer.ts";
import type { SwitchEffect, SwitchEffects } from "../../core/report/diff/switch-effects.ts";
import type { Line } from "../terminal/line.ts";

const TOTALS = [
  { key: "restarts", noun: "workload", outcome: "restart", zero: "no restart" },
  { key: "hooks", noun: "hook", outcome: "run", zero: "no hook" },
  { key: "removedFields", noun: "field", outcome: "go", zero: "no field goes" },
  { key: "changedFields", noun: "field", outcome: "change", zero: "no field changes" },
  { key: "created", noun: "object", outcome: "be created", zero: "nothing is created" },
  { key: "deleted", noun: "object", outcome: "be deleted", zero: "nothing is deleted" },
] as const;

/** How many examples follow a total, unless all are asked for. */
const EXAMPLES_MAX = 2;

/** Each total with its first examples. The totals that are zero share the last line. */
export function listSwitchEffects(
  effects: SwitchEffects,
  stackCount: number,
  showsAll = false,
): readonly Line[] {
  const zeros = TOTALS.flatMap(({ key, zero }) => (effects[key].length === 0 ? zero : []));
  return [
    [{ text: `At the switch of ${countText(stackCount, "stack")}:`, tone: "strong" }],
    ...TOTALS.flatMap(({ key, noun, outcome }): readonly Line[] => {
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
