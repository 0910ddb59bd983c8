import {
  type ChangedObject,
  isRejected,
  type LoggedChange,
  mayChange,
  UNRECORDED_ID,
} from "./log.ts";

/**
 * What later changes have left of one object's change. `amended`: the object has changed again, but still has an
 * image that this change brought. `unknown`: a later change does not list all its objects.
 */
export type ObjectFate = "kept" | "amended" | "unknown" | "replaced" | "reverted";

export interface RemainingObject extends Pick<ChangedObject, "id" | "images"> {
  readonly fate: ObjectFate;
}

export interface ChangeRemains {
  readonly state: "live" | "partly-replaced" | "replaced" | "reverted";
  readonly objects: readonly RemainingObject[];
  /** The newest change that has replaced or reverted any of it. */
  readonly successor?: LoggedChange | undefined;
}

/** Whether the change gave the stack other objects or settings, or repaired it. */
export function isOwnChange(change: LoggedChange): boolean {
  return change.only !== "children" && !isRejected(change);
}

export function haveSameResult(a: LoggedChange | undefined, b: LoggedChange | undefined): boolean {
  return a !== undefined && !["", UNRECORDED_ID].includes(a.content) && a.content === b?.content;
}

/**
 * @param later The own changes after it that the stack runs, newest first.
 * @param previous The own change before it.
 */
export function findRemains(
  change: LoggedChange,
  later: readonly LoggedChange[],
  previous: LoggedChange | undefined,
): ChangeRemains {
  const objects = (change.objects ?? []).map((each) => ({
    id: each.id,
    ...(each.images && { images: each.images }),
    fate: findFate(each, later),
  }));
  const lost = objects.filter(({ fate }) => fate !== "kept");
  const successor = later.find((each) => lost.some(({ id }) => mayChange(each, id)));
  const fates = new Set(objects.map(({ fate }) => fate));
  if (change.objects === undefined || change.more !== undefined || fates.has("unknown")) {
    // Only the id of the whole content can tell.
    const [newest] = later.filter((each) => each.objects?.length !== 0);
    if (newest === undefined || haveSameResult(newest, change)) return { state: "live", objects };
    const state = haveSameResult(newest, previous) ? "reverted" : "partly-replaced";
    return { state, objects, successor: successor ?? newest };
  }
  if (lost.length === 0) return { state: "live", objects };
  if (fates.has("kept") || fates.has("amended")) {
    return { state: "partly-replaced", objects, successor };
  }
  return { state: fates.has("replaced") ? "replaced" : "reverted", objects, successor };
}

function findFate(object: ChangedObject, later: readonly LoggedChange[]): ObjectFate {
  const newest = later.find((each) => mayChange(each, object.id));
  if (newest === undefined) return "kept";
  const last = newest.objects?.find(({ id }) => id === object.id);
  if (last === undefined) return "unknown";
  if (last.after === object.after) return "kept";
  if (last.after === object.before) return "reverted";
  const since = later.flatMap(({ objects = [] }) => objects.filter(({ id }) => id === object.id));
  const newer = since.flatMap(({ images = [] }) => images);
  const hasOwnImage = object.images?.some(
    (image) => (newer.find((each) => nameOf(each) === nameOf(image)) ?? image) === image,
  );
  return last.after !== undefined && hasOwnImage === true ? "amended" : "replaced";
}

function nameOf(image: string): string {
  return image.replace(/[:@].*/, "");
}
