import { groupBy } from "../model/base/group-by.ts";
import type { Warning } from "./manifest.ts";

/** The most locations that a warning names after the first one. */
const OTHERS_MAX = 3;

/** One warning for each topic, with the number of repeats and the first few locations. */
export function countRepeats(warnings: readonly Warning[]): readonly Warning[] {
  const groups = groupBy(warnings, ({ topic, what }) => topic ?? what);
  return [...groups.values()].flatMap(([first, ...repeats]) => {
    if (first === undefined) return [];
    const { where, what } = first;
    if (repeats.length === 0) return [{ where, what }];
    const others = [...new Set(repeats.map((each) => each.where))].filter((each) => each !== where);
    const named = others.slice(0, OTHERS_MAX).join(", ");
    const rest = others.length > OTHERS_MAX ? ` and ${others.length - OTHERS_MAX} more` : "";
    const also = named === "" ? "" : `; also in ${named}${rest}`;
    return [{ where, what: `${what} (${repeats.length + 1} times${also})` }];
  });
}
