import { textAt } from "../../../src/core/model/object/json.ts";
import { isTerminating } from "../../../src/core/model/object/live-object.ts";
import { readSpec, type SimEdge } from "./desired-spec.ts";
import { isSettled, podsOf, type SimObject } from "./sim-object.ts";

/** The state of an object at one moment. */
export interface Moment {
  readonly serial: number;
  readonly isThere: boolean;
  /** The version in the live spec, or -Infinity if the object is absent. */
  readonly spec: number;
  /** The lowest and highest versions of its pods. Without pods, Infinity and -Infinity. */
  readonly lowest: number;
  readonly highest: number;
  /** The lowest running version according to the status, for kinds whose pods are not visible. */
  readonly said: number;
  readonly isSettled: boolean;
  readonly revision: string;
  /** The object no longer exists. A terminating one still does. */
  readonly isGone: boolean;
  /** The dependencies that the live object declares. */
  readonly targets: readonly number[];
  /** The dependencies of its pods from older templates. */
  readonly oldTargets: readonly number[];
}

/** The version and revision of an object in Git. */
export interface Wanted {
  readonly version: number;
  readonly revision: string;
}

/** A write by the agent. */
export interface ObservedWrite {
  readonly object: SimObject;
  /** The object's state just before the write. */
  readonly before: Moment;
  /** The version that was written. */
  readonly version: number;
  /** The object's edges at the commit that was active when the write was planned. */
  readonly edges: readonly SimEdge[];
  /** Live objects with a lockstep edge to it. */
  readonly dependents: readonly SimObject[];
  readonly target: (index: number) => SimObject | undefined;
  readonly wanted: (index: number) => Wanted | undefined;
  /**
   * The server's serial number when the agent last read an object. The agent cannot have seen later
   * changes.
   */
  readonly readAt: (object: SimObject) => number;
  /**
   * The write differs from the agent's last apply, so all gates are checked, not only the skew
   * rule.
   */
  readonly isChange: boolean;
}

/**
 * Checks every write against the server's true state, independently of the planner. Changes between
 * the agent's read and its write are excused, because Kubernetes cannot read several objects
 * atomically.
 */
export class Observer {
  readonly #history = new Map<SimObject, Moment[]>();

  note(object: SimObject, serial: number): void {
    const list = this.#history.get(object) ?? [];
    list.push(momentOf(object, serial));
    this.#history.set(object, list);
  }

  /** Drops the history once no pending write can depend on it. */
  forget(): void {
    for (const [object, list] of this.#history) this.#history.set(object, list.slice(-1));
  }

  judge(write: ObservedWrite): readonly string[] {
    const { version } = write;
    const name = nameOf(write.object);
    // Excludes the state that this write produced, which must not excuse the write.
    const before = this.since(write.object, write.readAt(write.object)).filter(
      ({ serial }) => serial <= write.before.serial,
    );
    const ceil = Math.max(write.before.spec, write.before.highest, ...before.map(ceilAt));
    const floor = Math.min(write.before.spec, write.before.lowest, write.before.said);
    return [
      ...(version > ceil ? this.#judgeRise(write, version) : []),
      ...(write.before.isThere && version < floor ? this.#judgeFall(write, version) : []),
      ...(write.isChange ? this.#judgeGates(write) : []),
    ].map((text) => `${name} to ${version}: ${text}`);
  }

  #judgeRise(write: ObservedWrite, version: number): readonly string[] {
    return write.edges.flatMap(({ target: index, gate }) => {
      const target = write.target(index);
      if (gate !== "lockstep" || target === undefined) return [];
      const since = this.since(target, write.readAt(target));
      const spec = Math.max(...since.map((each) => (each.isThere ? each.spec : -1)));
      const pods = Math.max(...since.map((each) => (each.isThere ? each.lowest : -1)));
      const floor = Math.min(spec, pods);
      return floor < version ? [`rises above ${nameOf(target)}, which runs ${floor}`] : [];
    });
  }

  #judgeFall(write: ObservedWrite, version: number): readonly string[] {
    return write.dependents.flatMap((object) => {
      const since = this.since(object, write.readAt(object));
      const spec = Math.min(...since.map((each) => each.spec));
      const pods = Math.min(...since.map((each) => each.highest));
      const ceil = Math.max(spec, pods);
      return ceil > version ? [`falls below ${nameOf(object)}, which runs ${ceil}`] : [];
    });
  }

  #judgeGates(write: ObservedWrite): readonly string[] {
    const { said } = write.before;
    const known = Number.isFinite(said) ? said : Number.NEGATIVE_INFINITY;
    const isLower = write.version < Math.max(ceilAt(write.before), known);
    return write.edges.flatMap((edge) => {
      const target = write.target(edge.target);
      if (target === undefined || (edge.gate === "lockstep" && isLower)) return [];
      const since = this.since(target, write.readAt(target));
      const wanted = write.wanted(edge.target);
      const isGoingDown = since.some((each) => ceilAt(each) > (wanted?.version ?? ceilAt(each)));
      // In a downgrade, dependents go first. The skew rule checks that order.
      const isExcused = edge.gate !== "range" && isGoingDown;
      return isExcused || since.some((each) => isOpen(edge, each, wanted?.revision))
        ? []
        : [`is applied although ${nameOf(target)} is not ${edge.gate}`];
    });
  }

  /** The object's states since `serial`, including the one at that moment. */
  since(object: SimObject, serial: number): readonly Moment[] {
    const list = this.#history.get(object) ?? [];
    const first = list.findLastIndex((each) => each.serial <= serial);
    return list.slice(Math.max(first, 0));
  }
}

function isOpen(edge: SimEdge, moment: Moment, wanted: string | undefined): boolean {
  if (!moment.isThere) return false;
  switch (edge.gate) {
    case "exists":
      return true;
    // The skew rule checks versions. This only checks that the target's own change has rolled out.
    case "lockstep":
    case "rolled-out":
      return moment.isSettled && (wanted === undefined || moment.revision === wanted);
    case "range":
      return (
        Math.min(moment.spec, moment.lowest) >= edge.from &&
        Math.max(moment.spec, moment.highest) <= edge.to
      );
  }
}

/** The highest version in its spec or pods, or -Infinity if the object is absent. */
export function ceilAt(moment: Moment): number {
  return Math.max(moment.spec, moment.highest);
}

function nameOf({ role }: SimObject): string {
  return `o${role.index}`;
}

/** The object's current state. */
export function momentOf(object: SimObject, serial: number): Moment {
  const { live } = object;
  if (live === undefined) return nothingAt(serial);
  const spec = readSpec(live);
  const versions = podsOf(object).map((pod) => pod.version);
  return {
    serial,
    isThere: !isTerminating(live),
    spec: spec.version,
    lowest: Math.min(...versions),
    highest: Math.max(...versions),
    said: Number(textAt(live, "status", "version")?.split(".")[1] ?? Number.POSITIVE_INFINITY),
    isSettled: isSettled(object),
    revision: spec.revision,
    isGone: false,
    targets: spec.targets,
    oldTargets: podsOf(object)
      .filter((pod) => pod.revision !== spec.revision)
      .flatMap((pod) => pod.targets),
  };
}

/** The state of an absent object, which is below every version. */
export function nothingAt(serial: number): Moment {
  const none = Number.NEGATIVE_INFINITY;
  return {
    serial,
    isThere: false,
    spec: none,
    lowest: none,
    highest: none,
    said: none,
    isSettled: false,
    revision: "",
    isGone: true,
    targets: [],
    oldTargets: [],
  };
}
