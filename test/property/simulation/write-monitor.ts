import { CONTROL_KEYS } from "../../../src/core/model/base/control-keys.ts";
import { canonicalText, type JsonObject } from "../../../src/core/model/object/json.ts";
import { annotationOf, resourceVersionOf } from "../../../src/core/model/object/live-object.ts";
import type { Commit } from "./commit.ts";
import { checkDelete, isMember } from "./delete-check.ts";
import { readSpec, revisionText, type SimEdge } from "./desired-spec.ts";
import {
  absentState,
  currentState,
  type DesiredVersion,
  type ObjectState,
  Observer,
} from "./observer.ts";
import type { SimAgent } from "./sim-agent.ts";
import type { SimObject } from "./sim-object.ts";
import type { SimServer } from "./sim-server.ts";

interface AppliedRecord {
  readonly edges: readonly SimEdge[];
  /** The applied spec and `after` annotation, serialized for comparison. */
  readonly text: string;
  readonly writer: Writer;
  /** The apply before this one. */
  readonly before: AppliedRecord | undefined;
}

type Writer = Pick<SimAgent, "commit" | "reads">;

/** Intercepts each write by the agent, and has the observer check it. */
export class WriteMonitor {
  readonly violations: string[] = [];
  writes = 0;
  deletes = 0;
  readonly #server: SimServer;
  readonly #observer = new Observer();
  /** The agent's last apply of each object. */
  readonly #lastApplies = new Map<SimObject, AppliedRecord>();
  readonly #lastWriteSerials = new Map<SimObject, number>();

  constructor(server: SimServer) {
    this.#server = server;
    server.onChange = (object) => this.#observer.record(object, server.serial);
    for (const object of server.objects) this.#observer.record(object, 0);
  }

  /** Drops the history once no pending write can depend on it. */
  trimHistory(): void {
    this.#observer.trimHistory();
  }

  /** Sends a write and checks it. */
  monitorWrite(
    object: SimObject,
    request: { readonly body: JsonObject; readonly send: () => JsonObject },
    agent: Writer,
  ): JsonObject {
    const { live } = object;
    const stateBeforeWrite = currentState(object, this.#server.serial);
    const after = request.send();
    this.writes += 1;
    // A create has no precondition. If a user created the object since the agent's read, the apply
    // changes that object.
    const hasPrecondition = resourceVersionOf(request.body) !== "";
    const before = hasPrecondition ? stateBeforeWrite : absentState(stateBeforeWrite.serial);
    if (after === live && hasPrecondition) {
      this.violations.push(`o${object.identity.index}: a write changed nothing`);
    }
    this.#checkWrite(object, { before, body: request.body }, agent);
    // The agent has seen its own write, even without a read in this pass. It has not seen an object
    // that a user created since its snapshot.
    if (hasPrecondition || live === undefined) agent.reads.set(object, this.#server.serial);
    return after;
  }

  /** Sends a delete, and checks it against the state just before. */
  monitorDelete(
    object: SimObject,
    request: { readonly hasPreconditions: boolean; readonly send: () => void },
    { commit, reads }: Writer,
  ): void {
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
    if (live !== undefined) this.violations.push(...violations);
  }

  #checkWrite(
    object: SimObject,
    { before, body }: { readonly before: ObjectState; readonly body: JsonObject },
    agent: Writer,
  ): void {
    const { commit, reads } = agent;
    const edges = commit?.specs[object.identity.index]?.edges ?? [];
    const text = `${canonicalText(body["spec"] ?? {})} ${annotationOf(body, CONTROL_KEYS.after) ?? ""}`;
    const lastApply = lastVisibleApply(this.#lastApplies.get(object), {
      text,
      wasPresent: before.isActive,
      writer: agent,
    });
    const isChange = lastApply?.text !== text;
    const violations = this.#observer.checkWrite({
      object,
      before,
      version: readSpec(body).version,
      edges,
      dependents: this.#dependentsOf(object, commit),
      target: (index) => this.#server.objects[index],
      desiredVersion: (index) => desiredVersionOf(commit, index),
      // The agent has also seen its own writes since the read.
      readAt: (other) =>
        Math.max(reads.get(other) ?? this.#server.serial, this.#lastWriteSerials.get(other) ?? 0),
      isChange,
    });
    this.violations.push(...violations);
    this.#lastApplies.set(
      object,
      isChange ? { edges, text, writer: agent, before: lastApply } : lastApply,
    );
    this.#lastWriteSerials.set(object, this.#server.serial);
  }

  /**
   * Finds the live objects with a lockstep edge to the target, either in Git or, if Git has no edge
   * between the two, in their last apply.
   */
  #dependentsOf(target: SimObject, commit: Commit | undefined): readonly SimObject[] {
    return this.#server.objects.filter((object) => {
      if (object.live === undefined) return false;
      const edgeInGit = edgeTo(commit?.specs[object.identity.index]?.edges, target);
      const last = isMember(object)
        ? edgeTo(this.#lastApplies.get(object)?.edges, target)
        : undefined;
      return (edgeInGit ?? last)?.gate === "lockstep";
    });
  }
}

/**
 * The last apply that is visible to the agent. A killed process may not have recorded its last
 * write, and if the object is gone, no trace of that write remains.
 */
function lastVisibleApply(
  last: AppliedRecord | undefined,
  write: { readonly text: string; readonly wasPresent: boolean; readonly writer: Writer },
): AppliedRecord | undefined {
  const isUnrecorded =
    last?.writer !== write.writer && !write.wasPresent && last?.before?.text === write.text;
  return isUnrecorded ? last?.before : last;
}

function edgeTo(
  edges: readonly SimEdge[] | undefined,
  { identity }: SimObject,
): SimEdge | undefined {
  return edges?.find((edge) => edge.target === identity.index);
}

function desiredVersionOf(commit: Commit | undefined, index: number): DesiredVersion | undefined {
  const desiredSpec = commit?.specs[index];
  return desiredSpec === undefined
    ? undefined
    : { version: desiredSpec.version, revision: revisionText(desiredSpec) };
}
