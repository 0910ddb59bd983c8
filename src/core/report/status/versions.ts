import { parseObjectId } from "../../model/object/object-id.ts";
import type { ObjectStatus } from "../../state/status/status-document.ts";
import type { ListedStack } from "../../state/verdict/triage.ts";
import { isBatch } from "./pod-count.ts";

/** A version or a change of version, such as `1.4.0 → 1.5.0`. */
export interface StackVersion {
  readonly text: string;
  /** The workloads that have it. Empty if all have. */
  readonly names: readonly string[];
}

/**
 * The versions that a stack runs. Failing ones come first, then changing ones, and then those of
 * the last tier, which is usually the application rather than its database.
 */
export function listVersions({ status }: ListedStack): readonly StackVersion[] {
  if (status.notEnforcing !== undefined) return [];
  const workloads = status.objects
    .filter((each) => (each.version.declared ?? each.version.running[0]) && !isBatch(each))
    .toSorted((a, b) => urgencyOf(b) - urgencyOf(a) || b.tier - a.tier);
  const byVersion = Map.groupBy(workloads, describeChange);
  const nameOf = createShortNamer(workloads);
  return [...byVersion].map(([text, objects]) => ({
    text,
    names: byVersion.size === 1 ? [] : objects.map(nameOf),
  }));
}

/** Names an object by the least that tells it from the others: `web`, `Kibana main` or `shop/web`. */
function createShortNamer(objects: readonly ObjectStatus[]): (object: ObjectStatus) => string {
  const byName = Map.groupBy(objects, ({ id }) => parseObjectId(id)?.name ?? id);
  return ({ id }) => {
    const { kind = "", name = id, namespace = "" } = parseObjectId(id) ?? {};
    const namesakes = byName.get(name) ?? [];
    if (namesakes.length === 1) return name;
    const isKindShared = namesakes.some(
      (each) => each.id !== id && parseObjectId(each.id)?.kind === kind,
    );
    return isKindShared ? `${namespace}/${name}` : `${kind} ${name}`;
  };
}

function urgencyOf(object: ObjectStatus): number {
  return object.phase === "Stalled" || object.cause !== undefined ? 2 : Number(isChanging(object));
}

function isChanging({ version: { declared, running } }: ObjectStatus): boolean {
  return declared !== null && (running.length === 0 || running.some((each) => each !== declared));
}

export function describeChange(object: ObjectStatus): string {
  const { declared, running } = object.version;
  const others = running.filter((each) => each !== declared).map(shorten);
  if (declared === null) return others.join(", ");
  // Some kinds report no running version, even when they are ready.
  const isFirst = running.length === 0 && object.appliedRevision === "";
  if (others.length === 0 && !isFirst) return shorten(declared);
  return `${others.join(", ") || "none"} → ${shorten(declared)}`;
}

/** Cuts a digest or a commit id down to its first twelve digits. */
function shorten(version: string): string {
  return version.replace(/([\da-f]{12})[\da-f]{20,}/, "$1…");
}
