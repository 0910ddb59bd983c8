import { groupBy } from "../model/base/group-by.ts";
import type { Warning } from "./manifest.ts";

/** The most locations that a warning names after the first one. */
const LOCATIONS_MAX = 3;

/** One warning for each topic, with the number of repeats and the first few locations. */
export function mergeRepeatedWarnings(warnings: readonly Warning[]): readonly Warning[] {
  const groups = groupBy(warnings, ({ topic, what }) => topic ?? what);
  return [...groups.values()].flatMap(([first, ...repeats]) => {
    if (first === undefined) return [];
    const { where, what } = first;
    if (repeats.length === 0) return [{ where, what }];
    const otherLocations = [...new Set(repeats.map((each) => each.where))].filter(
      (each) => each !== where,
    );
    const listedLocations = otherLocations.slice(0, LOCATIONS_MAX).join(", ");
    const overflowText =
      otherLocations.length > LOCATIONS_MAX
        ? ` and ${otherLocations.length - LOCATIONS_MAX} more`
        : "";
    const locationsText =
      listedLocations === "" ? "" : `; also in ${listedLocations}${overflowText}`;
    return [{ where, what: `${what} (${repeats.length + 1} times${locationsText})` }];
  });
}
