import { listText } from "../model/base/text.ts";
import type { Warning } from "./manifest.ts";

/** The most locations that a warning names after the first one. */
const LOCATIONS_MAX = 3;

/** One warning for each topic, with the number of repeats and the first few locations. */
export function mergeRepeatedWarnings(warnings: readonly Warning[]): readonly Warning[] {
  const groups = Map.groupBy(warnings, ({ topic, what }) => topic ?? what);
  return [...groups.values()].flatMap(([first, ...repeats]) => {
    if (first === undefined) return [];
    const { where, what, code } = first;
    const warning = { where, what, ...(code && { code }) };
    if (repeats.length === 0) return [warning];
    const otherLocations = [...new Set(repeats.map((each) => each.where))].filter(
      (each) => each !== where,
    );
    const listed = listText(otherLocations, LOCATIONS_MAX);
    const locationsText = listed === "" ? "" : `; also in ${listed}`;
    return [{ ...warning, what: `${what} (${repeats.length + 1} times${locationsText})` }];
  });
}

/** What `mergeRepeatedWarnings` appends. */
const REPEATS = / \((\d{1,5}) times(?:; also in .*)?\)$/;
/** What a message names: `Deployment.apps/shop/web`, `Alert shop/on-call`, `Job migrate is …`, a repeated key. */
const SUBJECT =
  /\b([A-Z][\w.]{0,300})(?:\/| [a-z\d-]{1,63}\/)[\w./-]+|^([A-Z]\w*) [\w.-]+(?= is )|^.*(?= is written twice)/g;

/** Merges the merged warnings of several stacks, if they differ only in the objects that they name. */
export function mergeWarningsOfStacks(warnings: readonly Warning[]): readonly Warning[] {
  const groups = Map.groupBy(warnings, ({ what }) =>
    what.replace(REPEATS, "").replaceAll(SUBJECT, "$1$2"),
  );
  return [...groups].flatMap(([topic, group]) => {
    if (group.length === 1) return group;
    const repeats = group.flatMap(({ where, what }) => {
      const warning = { where, what: what.replace(REPEATS, ""), topic };
      return Array.from({ length: Number(REPEATS.exec(what)?.[1] ?? 1) }, () => warning);
    });
    return mergeRepeatedWarnings(repeats);
  });
}
