import { listText } from "../../model/base/text.ts";

const NAMES_MAX = 10;

/** Names an out-of-sync child, followed by its out-of-sync descendants: `team (db)`. */
export function nameChild({
  name,
  below,
}: {
  name: string;
  below?: readonly string[] | undefined;
}): string {
  return below === undefined ? name : `${name} (${below.join(", ")})`;
}

/** Lists the first few names, and counts the rest. */
export function listNames(names: readonly string[]): string {
  return listText(names, NAMES_MAX);
}
