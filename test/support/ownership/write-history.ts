import { StatusError } from "../../../simulator/src/base/status-error.ts";
import type { TrackedResource } from "../../../simulator/src/ownership/tracked-resource.ts";
import { trackApply, trackUpdate } from "../../../simulator/src/ownership/tracking.ts";
import { type JsonObject, listAt, objectAt } from "../../../src/core/model/object/json.ts";

/** One write of a history. Its time in seconds is its position, counted from 1. */
export interface Write {
  /** Field manager. */
  readonly manager: string;
  /** The object to apply. Its `apiVersion`, `kind` and `metadata` have defaults. */
  readonly apply?: JsonObject;
  readonly force?: boolean;
  /** The top-level fields that an update replaces. As the first write, it creates the object. */
  readonly update?: JsonObject;
  readonly subresource?: string;
}

/**
 * Runs the writes through the simulator's field tracking. Returns the resulting object, and the
 * error of the last write if it was rejected.
 */
export function runWrites(
  resource: TrackedResource,
  writes: readonly Write[],
): { readonly object: JsonObject; readonly error: StatusError | undefined } {
  let live: JsonObject | undefined;
  let statusError: StatusError | undefined;
  for (const [index, write] of writes.entries()) {
    statusError = undefined;
    try {
      live = trackWrite(write, { live, resource, now: (index + 1) * 1000 });
    } catch (error) {
      if (!(error instanceof StatusError)) throw error;
      statusError = error;
    }
  }
  return { object: live ?? {}, error: statusError };
}

interface WriteContext {
  readonly live: JsonObject | undefined;
  readonly resource: TrackedResource;
  readonly now: number;
}

function trackWrite(write: Write, { live, resource, now }: WriteContext): JsonObject {
  const { manager, subresource = "", force = false } = write;
  const group = resource.group === "" ? "" : `${resource.group}/`;
  const emptyManifest = {
    apiVersion: `${group}${resource.version}`,
    kind: resource.kind,
    metadata: { name: "w" },
  };
  const common = { manager, subresource, resource, now, live };
  if (write.apply !== undefined) {
    const config = { ...emptyManifest, ...write.apply };
    return trackApply({ ...common, force, config });
  }
  const before = live ?? emptyManifest;
  const metadata = { ...objectAt(before, "metadata"), ...objectAt(write.update, "metadata") };
  return trackUpdate({ ...common, next: { ...before, ...write.update, metadata } });
}

/** The causes of an API error, each as JSON. */
export function causesOf(statusError: StatusError | undefined): readonly string[] {
  return listAt(statusError?.details, "causes").map((cause) => JSON.stringify(cause));
}
