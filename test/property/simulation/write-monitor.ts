import { CONTROL_KEYS } from "../../../src/core/model/base/control-keys.ts";
import { canonicalText, type JsonObject } from "../../../src/core/model/object/json.ts";
import {
  annotationOf,
  idOf,
  resourceVersionOf,
} from "../../../src/core/model/object/live-object.ts";
import { objectKey } from "../../../src/core/model/object/object-id.ts";
import type { Commit } from "./commit.ts";
import { checkDelete, isMember } from "./delete-check.ts";
import { objectIdOf, readSpec, revisionText, type SimEdge } from "./desired-spec.ts";
import type { IncidentChecker } from "./incidents/incident-checker.ts";
import {
  absentState,
  currentState,
  type DesiredVersion,
  type ObjectState,
  Observer,
} from "./observer.ts";
import { ReturnLaw } from "./return-law.ts";
import type { SimAgent } from "./sim-agent.ts";
import type { SimClock } from "./sim-clock.ts";
import { podsOf, type SimObject } from "./sim-object.ts";
import type { SimServer } from "./sim-server.ts";

interface AppliedRecord {
  readonly edges: readonly SimEdge[];
  /** The applied spec and `after` annotation, serialized for comparison. */
  readonly text: string;
  readonly writer: SimAgent;
  readonly previousApply: AppliedRecord | undefined;
}

/** Intercepts each write by the agent, and has `Observer` check it against the true state. */
export class WriteMonitor {
  readonly violations: string[] = [];
  writes = 0;
  deletes = 0;
  /** Set in a scenario with incidents. */
  incidentChecker: IncidentChecker | undefined;
  readonly returns: ReturnLaw;
  readonly #server: SimServer;
  readonly #observer = new Observer();
  /** The agent's last apply of each object. */
  readonly #lastApplies = new Map<SimObject, AppliedRecord>();
  /** For each object, the server's change counter (`serial`) after the agent's last write. */
  readonly #lastWriteSerials = new Map<SimObject, number>();

  constructor(server: SimServer, clock: SimClock) {
    this.#server = server;
    this.returns = new ReturnLaw(server.objects, clock);
    server.onChange = (object) => {
      this.#observer.record(object, server.serial);
      this.returns.noteChange(object);
    };
    for (const object of server.objects) this.#observer.record(object, 0);
  }

  /** Forgets all but the latest state of each object. Call it only when no write is in flight. */
  trimHistory(): void {
    this.#observer.trimHistory();
  }

  /** Sends a write and checks it. */
  monitorWrite(
    object: SimObject,
    request: { readonly body: JsonObject; readonly send: () => JsonObject },
    agent: SimAgent,
  ): JsonObject {
    const { live } = object;
    const stateBeforeWrite = currentState(object, this.#server.serial);
    const after = request.send();
    this.writes += 1;
    // A create has no precondition. If a user created the object since the agent's read, the apply
    // changes that object, but is checked as a create because the agent could not know.
    const hasPrecondition = resourceVersionOf(request.body) !== "";
    const before = hasPrecondition ? stateBeforeWrite : absentState(stateBeforeWrite.serial);
    if (after === live && hasPrecondition) {
      this.violations.push(`o${object.identity.index}: a write changed nothing`);
    }
    this.#checkWrite(object, { before, body: request.body }, agent);
    if (live !== undefined && hasPrecondition) {
      this.incidentChecker?.checkHotfixKept(keyOf(object), object, live, agent);
    }
    // The agent has seen its own write, even without a read in this pass. It has not seen an object
    // that a user created since its snapshot.
    if (hasPrecondition || live === undefined) agent.reads.set(object, this.#server.serial);
    return after;
  }

  /** Sends a delete, and checks it against the state just before. */
  monitorDelete(
    object: SimObject,
    request: { readonly hasPreconditions: boolean; readonly send: () => void },
    agent: SimAgent,
  ): void {
    const { commit, reads } = agent;
    const { objects, serial } = this.#server;
    const { live } = object;
    const violations = checkDelete({
      object,
      commit,
      hasPreconditions: request.hasPreconditions,
      others: objects.filter((each) => each !== object),
      statesSinceRead: (other) => this.#observer.statesSince(other, reads.get(other) ?? serial),
    });
    request.send();
    this.deletes += 1;
    if (live === undefined) return;
    this.returns.noteDelete(object);
    this.violations.push(...violations);
    this.incidentChecker?.checkDelete(keyOf(object), object, live, agent);
  }

  #checkWrite(
    object: SimObject,
    { before, body }: { readonly before: ObjectState; readonly body: JsonObject },
    agent: SimAgent,
  ): void {
    const { commit, reads } = agent;
    const edges = commit?.specs[object.identity.index]?.edges ?? [];
    const text = this.#serializeApply(object, body, agent);
    const lastApply = lastVisibleApply(this.#lastApplies.get(object), {
      text,
      wasPresent: before.isActive,
      writer: agent,
    });
    const isChange = lastApply?.text !== text;
    const { version } = readSpec(object.live ?? body);
    // The agent has also seen its own writes since the read.
    const readAt = (other: SimObject): number =>
      Math.max(reads.get(other) ?? this.#server.serial, this.#lastWriteSerials.get(other) ?? 0);
    const statesOf = (other: SimObject) => this.#observer.statesSince(other, readAt(other));
    if (before.isActive) {
      this.violations.push(...this.returns.check(object, version, commit, statesOf));
    }
    const violations = this.#observer.checkWrite({
      object,
      before,
      version,
      lastBuild: (other) => this.returns.lastBuild(other),
      isHeldByGit: (target, build) => this.#isHeldByGit(target, build, commit),
      edges,
      dependents: this.#dependentsOf(object, commit),
      target: (index) => this.#server.objects[index],
      desiredVersion: (index) => this.#desiredVersionOf(commit, index),
      readAt,
      isChange,
      isRollback: this.incidentChecker?.isRollback(keyOf(object), agent) === true,
    });
    if (isChange) this.incidentChecker?.checkChange(keyOf(object), agent);
    if (isChange && before.isSettled) {
      this.incidentChecker?.checkRollbackOrder(keyOf(object), object, agent);
    }
    this.violations.push(...violations);
    this.#lastApplies.set(
      object,
      isChange ? { edges, text, writer: agent, previousApply: lastApply } : lastApply,
    );
    this.#lastWriteSerials.set(object, this.#server.serial);
    this.returns.noteWrite(object, version);
  }

  /** Whether more than a manual edit may keep the target from going down to its version in Git. */
  #isHeldByGit(target: SimObject, version: number, commit: Commit | undefined): boolean {
    const { returns } = this;
    if (this.incidentChecker !== undefined || version < (returns.lastBuild(target) ?? Infinity)) {
      return true;
    }
    return this.#dependentsOf(target, commit).some(
      (each) =>
        !isMember(each) ||
        commit?.specs[each.identity.index] === undefined ||
        returns.isFailing(each) ||
        returns.appliedBuilds(each).some((build) => build > version && runsBuild(each, build)) ||
        (returns.lastBuild(each) ?? Infinity) > version,
    );
  }

  #serializeApply(object: SimObject, body: JsonObject, agent: SimAgent): string {
    // The agent's write omits the fields that a hot-fix keeps, so use the whole manifest instead.
    // Otherwise the start or end of a hot-fix would look like a change in Git.
    const fullBody =
      this.incidentChecker?.hotfixes.has(object) === true ? manifestAt(body, agent) : body;
    return `${canonicalText(fullBody["spec"] ?? {})} ${annotationOf(fullBody, CONTROL_KEYS.after) ?? ""}`;
  }

  #desiredVersionOf(commit: Commit | undefined, index: number): DesiredVersion | undefined {
    const [desiredSpec, object] = [commit?.specs[index], this.#server.objects[index]];
    if (desiredSpec === undefined || object === undefined) return undefined;
    const hasHotfix = this.incidentChecker?.hotfixes.has(object) === true;
    return {
      version: desiredSpec.version,
      revision: hasHotfix ? undefined : revisionText(desiredSpec),
    };
  }

  /**
   * Finds the live objects that depend on the target through a `lockstep` gate. The dependency is
   * read from Git or, if Git has none between the two objects, from the dependent's last apply.
   */
  #dependentsOf(target: SimObject, commit: Commit | undefined): readonly SimObject[] {
    return this.#server.objects.filter((object) => {
      if (object.live === undefined) return false;
      const edgeInGit = edgeTo(commit?.specs[object.identity.index]?.edges, target);
      const edgeInLastApply = isMember(object)
        ? edgeTo(this.#lastApplies.get(object)?.edges, target)
        : undefined;
      return (edgeInGit ?? edgeInLastApply)?.gate === "lockstep";
    });
  }
}

/**
 * The last apply that is visible to the agent. A killed process may not have recorded its last
 * write, and if the object is gone, no trace of that write remains.
 */
function lastVisibleApply(
  last: AppliedRecord | undefined,
  write: { readonly text: string; readonly wasPresent: boolean; readonly writer: SimAgent },
): AppliedRecord | undefined {
  const isUnrecorded =
    last?.writer !== write.writer && !write.wasPresent && last?.previousApply?.text === write.text;
  return isUnrecorded ? last?.previousApply : last;
}

function runsBuild(object: SimObject, build: number): boolean {
  return podsOf(object).some(({ version }) => version === build);
}

function edgeTo(
  edges: readonly SimEdge[] | undefined,
  { identity }: SimObject,
): SimEdge | undefined {
  return edges?.find((edge) => edge.target === identity.index);
}

function keyOf({ identity }: SimObject): string {
  return objectKey(objectIdOf(identity));
}

/** The object's manifest at the commit that the request's `lockstep.dev/revision` annotation names. */
function manifestAt(body: JsonObject, { source }: SimAgent): JsonObject {
  const revision = annotationOf(body, CONTROL_KEYS.revision);
  const { manifests = [] } = source.commits.find((each) => each.revision === revision) ?? {};
  return manifests.find(({ id }) => id.name === idOf(body).name)?.body ?? body;
}
