import { profileOf } from "../catalogue/profiles/profiles.ts";
import type { StackConfig } from "./agent-config.ts";

/** The default of `helm upgrade --history-max`. */
const HISTORY_DEFAULT = 10;

/** `record` is `undefined` if records are written only for a release that already has some. */
export function helmRecordSettingsOf(stack: StackConfig): {
  readonly record: boolean | undefined;
  readonly maxHistory: number;
} {
  const { record = profileOf(stack).isRelease, maxHistory = HISTORY_DEFAULT } =
    stack.helmRecords ?? {};
  return { record, maxHistory };
}
