import type { StringMap } from "../files/overlay.ts";

/** `stacks[].commonMetadata`. */
export interface CommonMetadata {
  readonly labels?: StringMap | undefined;
  readonly annotations?: StringMap | undefined;
}
