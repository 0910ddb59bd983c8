import { textAt } from "../../../src/core/model/object/json.ts";
import { isTerminating } from "../../../src/core/model/object/live-object.ts";
import { readSpec, type SimEdge } from "./desired-spec.ts";
import { isSettled, podsOf, type SimObject } from "./sim-object.ts";

/** The state of an object at one moment. Versions are minor numbers: 2 stands for 9.2.0. */
export interface ObjectState {
  /** The server's change counter at that moment. */
  readonly serial: number;
  /** The object exists and is not terminating. */
  readonly isActive: boolean;
  /** The version in the live spec, or -Infinity if the object is absent. */
  readonly specVersion: number;
  /** The lowest and highest versions of its pods. Without pods, Infinity and -Infinity. */
  readonly lowestPodVersion: number;
  readonly highestPodVersion: number;
  /** The lowest running version according to the status, for kinds whose pods are not visible. */
  readonly reportedVersion: number;
  /** All its pods match the live spec and are ready. */
  readonly isSettled: boolean;
  /** Identifies the pod template. It is not a Git commit. */
  readonly revision: string;
  /** The object no longer exists. A terminating one still does. */
  readonly isGone: boolean;
  /** The dependencies that the live object declares. */
  readonly targets: readonly number[];
  /** The dependencies of its pods from older templates. */
  readonly oldTargets: readonly number[];
}

/** The version and revision of an object in Git. */
export interface DesiredVersion {
  readonly version: number;
  /** Identifies the pod template. `undefined` if a hot-fix may keep a different template live. */
  readonly revision: string | undefined;
}

/** A write by the agent. */
export interface ObservedWrite {
  readonly object: SimObject;
  /** The object's state just before the write. */
  readonly before: ObjectState;
  /** The version that was written. */
  readonly version: number;
  /** The version that the agent last applied to an object. */
  readonly lastBuild: (object: SimObject) => number | undefined;
  /** Whether more than a manual edit may keep a target from going down to this version. */
  readonly isHeldByGit: (target: SimObject, version: number) => boolean;
  /** The object's edges at the commit that was active when the write was planned. */
  readonly edges: readonly SimEdge[];
  /** Live objects with a lockstep edge to it. */
  readonly dependents: readonly SimObject[];
  readonly target: (index: number) => SimObject | undefined;
  readonly desiredVersion: (index: number) => DesiredVersion | undefined;
  /**
   * The server's serial number when the agent last read an object. The agent cannot have seen later
   * changes.
   */
  readonly readAt: (object: SimObject) => number;
  /**
   * The write differs from the agent's last apply, so all gates are checked, not only the version
   * skew rules.
   */
  readonly isChange: boolean;
  /**
   * The write is part of a rollback. Dependents are rolled back first, so a target may still have its
   * newer spec.
   */
  readonly isRollback: boolean;
}

/**
 * Checks every write against the server's true state, independently of the planner. Changes between
 * the agent's read and its write are excused, because Kubernetes cannot read several objects
 * atomically.
 */
export class Observer {
  readonly #history = new Map<SimObject, ObjectState[]>();

  record(object: SimObject, serial: number): void {
    const states = this.#history.get(object) ?? [];
    states.push(currentState(object, serial));
    this.#history.set(object, states);
  }

  /** Drops the history once no pending write can depend on it. */
  trimHistory(): void {
    for (const [object, states] of this.#history) this.#history.set(object, states.slice(-1));
  }

  checkWrite(write: ObservedWrite): readonly string[] {
    const { version } = write;
    const name = nameOf(write.object);
    // Excludes the state that this write produced, which must not excuse the write.
    const statesBeforeWrite = this.statesSince(write.object, write.readAt(write.object)).filter(
      ({ serial }) => serial <= write.before.serial,
    );
    const highestRunning = Math.max(
      write.before.specVersion,
      write.before.highestPodVersion,
      ...statesBeforeWrite.map(highestVersion),
    );
    const lowestRunning = Math.min(
      write.before.specVersion,
      write.before.lowestPodVersion,
      write.before.reportedVersion,
    );
    // A change is measured against the last apply too, so that no manual edit excuses it.
    const applied = (write.isChange ? write.lastBuild(write.object) : undefined) ?? version;
    const hasVersions = write.object.identity.tagging === undefined;
    const raises = version > highestRunning || version > applied;
    const lowers = version < lowestRunning || version < applied;
    return [
      ...(hasVersions && raises ? this.#checkUpgrade(write, version) : []),
      ...(hasVersions && write.before.isActive && lowers
        ? this.#checkDowngrade(write, version)
        : []),
      ...(write.isChange ? this.#checkGates(write) : []),
    ].map((text) => `${name} to ${version}: ${text}`);
  }

  #checkUpgrade(write: ObservedWrite, version: number): readonly string[] {
    return write.edges.flatMap(({ target: index, gate }) => {
      const target = write.target(index);
      if (gate !== "lockstep" || target === undefined) return [];
      const statesSinceRead = this.statesSince(target, write.readAt(target));
      // The agent may have seen any of these states, so the highest versions count.
      const specVersion = Math.max(
        ...statesSinceRead.map((each) => (each.isActive ? each.specVersion : -1)),
      );
      const podVersion = Math.max(
        ...statesSinceRead.map((each) => (each.isActive ? each.lowestPodVersion : -1)),
      );
      const lowestRunning = Math.min(specVersion, podVersion);
      return lowestRunning < version
        ? [`rises above ${nameOf(target)}, which runs ${lowestRunning}`]
        : [];
    });
  }

  #checkDowngrade(write: ObservedWrite, version: number): readonly string[] {
    return write.dependents.flatMap((object) => {
      const statesSinceRead = this.statesSince(object, write.readAt(object));
      // The agent may have seen any of these states, so the lowest versions count.
      const specVersion = Math.min(...statesSinceRead.map((each) => each.specVersion));
      const podVersion = Math.min(...statesSinceRead.map((each) => each.highestPodVersion));
      const highestRunning = Math.max(specVersion, podVersion);
      return highestRunning > version
        ? [`falls below ${nameOf(object)}, which runs ${highestRunning}`]
        : [];
    });
  }

  #checkGates(write: ObservedWrite): readonly string[] {
    const { reportedVersion } = write.before;
    const reportedVersionOrNone = Number.isFinite(reportedVersion)
      ? reportedVersion
      : Number.NEGATIVE_INFINITY;
    const goesBack = write.version < (write.lastBuild(write.object) ?? Infinity);
    const isDowngrade =
      write.object.identity.tagging === undefined &&
      write.version < Math.max(highestVersion(write.before), reportedVersionOrNone) &&
      goesBack;
    function mayPassLockstep(targetStates: readonly ObjectState[]): boolean {
      return isDowngrade || (goesBack && endsSkew(write, targetStates));
    }
    return write.edges.flatMap((edge) => {
      const target = write.target(edge.target);
      if (target === undefined) return [];
      const statesSinceRead = this.statesSince(target, write.readAt(target));
      if (edge.gate === "lockstep" && mayPassLockstep(statesSinceRead)) return [];
      const desired = write.desiredVersion(edge.target);
      const isTargetDowngrading =
        desired !== undefined &&
        (desired.version < (write.lastBuild(target) ?? 0) ||
          ((goesBack || write.isHeldByGit(target, desired.version)) &&
            statesSinceRead.some((each) => highestVersion(each) > desired.version)));
      const isTargetRollbackPending =
        write.isRollback &&
        edge.gate !== "exists" &&
        statesSinceRead.some(
          (each) =>
            (each.isActive && !each.isSettled) ||
            (each.isActive && each.revision !== desired?.revision),
        );
      // In a downgrade or a rollback, dependents are written first, so they do not wait for the target.
      const isExcused = edge.gate !== "range" && (isTargetDowngrading || isTargetRollbackPending);
      return isExcused || statesSinceRead.some((each) => isGateOpen(edge, each, desired?.revision))
        ? []
        : [`is applied although ${nameOf(target)} is not ${edge.gate}`];
    });
  }

  /** The object's states since `serial`, including the one at that moment. */
  statesSince(object: SimObject, serial: number): readonly ObjectState[] {
    const states = this.#history.get(object) ?? [];
    const first = states.findLastIndex((each) => each.serial <= serial);
    return states.slice(Math.max(first, 0));
  }
}

function isGateOpen(
  edge: SimEdge,
  state: ObjectState,
  desiredRevision: string | undefined,
): boolean {
  if (!state.isActive) return false;
  switch (edge.gate) {
    case "exists":
      return true;
    // `#checkUpgrade` checks the versions. This only checks that the target's own change has rolled out.
    case "lockstep":
    case "rolled-out":
      return (
        state.isSettled && (desiredRevision === undefined || state.revision === desiredRevision)
      );
    case "range":
      return (
        Math.min(state.specVersion, state.lowestPodVersion) >= edge.from &&
        Math.max(state.specVersion, state.highestPodVersion) <= edge.to
      );
  }
}

/** The highest version in its spec or pods, or -Infinity if the object is absent. */
export function highestVersion(state: ObjectState): number {
  return Math.max(state.specVersion, state.highestPodVersion);
}

function nameOf({ identity }: SimObject): string {
  return `o${identity.index}`;
}

/** The object's current state. */
export function currentState(object: SimObject, serial: number): ObjectState {
  const { live } = object;
  if (live === undefined) return absentState(serial);
  const spec = readSpec(live);
  const versions = podsOf(object).map((pod) => pod.version);
  return {
    serial,
    isActive: !isTerminating(live),
    specVersion: spec.version,
    lowestPodVersion: Math.min(...versions),
    highestPodVersion: Math.max(...versions),
    reportedVersion: Number(
      textAt(live, "status", "version")?.split(".")[1] ?? Number.POSITIVE_INFINITY,
    ),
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
export function absentState(serial: number): ObjectState {
  const belowAllVersions = Number.NEGATIVE_INFINITY;
  return {
    serial,
    isActive: false,
    specVersion: belowAllVersions,
    lowestPodVersion: belowAllVersions,
    highestPodVersion: belowAllVersions,
    reportedVersion: belowAllVersions,
    isSettled: false,
    revision: "",
    isGone: true,
    targets: [],
    oldTargets: [],
  };
}

/** The dependent is ahead of its target, and comes down to a build that the target has. A wait would prolong the skew. */
function endsSkew(write: ObservedWrite, targetStates: readonly ObjectState[]): boolean {
  return targetStates.every(
    (each) =>
      each.specVersion >= write.version && highestVersion(each) < highestVersion(write.before),
  );
}
