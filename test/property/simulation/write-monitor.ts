import { CONTROL_KEYS } from "../../../src/core/model/base/control-keys.ts";
import { canonicalText, type JsonObject } from "../../../src/core/model/object/json.ts";
import { annotationOf, resourceVersionOf } from "../../../src/core/model/object/live-object.ts";
import type { Commit } from "./commit.ts";
import { checkDelete, isMember } from "./delete-check.ts";
import { readSpec, revisionText, type SimEdge } from "./desired-spec.ts";
import { type Moment, momentOf, nothingAt, Observer, type Wanted } from "./observer.ts";
import type { SimAgent } from "./sim-agent.ts";
import type { SimObject } from "./sim-object.ts";
import type { SimServer } from "./sim-server.ts";

interface Given {
  readonly edges: readonly SimEdge[];
  readonly text: string;
  readonly by: Writer;
  /** The apply before this one. */
  readonly before: Given | undefined;
}

type Writer = Pick<SimAgent, "commit" | "reads">;

/** Intercepts each write by the agent, and has the observer check it. */
export class WriteMonitor {
  readonly faults: string[] = [];
  writes = 0;
  deletes = 0;
  readonly #server: SimServer;
  readonly #observer = new Observer();
  /** The agent's last apply of each object. */
  readonly #given = new Map<SimObject, Given>();
  readonly #writtenAt = new Map<SimObject, number>();

  constructor(server: SimServer) {
    this.#server = server;
    server.onChange = (object) => this.#observer.note(object, server.serial);
    for (const object of server.objects) this.#observer.note(object, 0);
  }

  /** Drops the history once no pending write can depend on it. */
  forget(): void {
    this.#observer.forget();
  }

  /** Sends a write and checks it. */
  watch(
    object: SimObject,
    request: { readonly body: JsonObject; readonly send: () => JsonObject },
    agent: Writer,
  ): JsonObject {
    const { live } = object;
    const now = momentOf(object, this.#server.serial);
    const after = request.send();
    this.writes += 1;
    // A create has no precondition. If a user created the object since the agent's read, the apply
    // changes that object.
    const isGuarded = resourceVersionOf(request.body) !== "";
    const before = isGuarded ? now : nothingAt(now.serial);
    if (after === live && isGuarded) {
      this.faults.push(`o${object.role.index}: a write changed nothing`);
    }
    this.#judge(object, { before, body: request.body }, agent);
    // The agent has seen its own write, even without a read in this pass. It has not seen an object
    // that a user created since its snapshot.
    if (isGuarded || live === undefined) agent.reads.set(object, this.#server.serial);
    return after;
  }

  /** Sends a delete, and checks it against the state just before. */
  watchDelete(
    object: SimObject,
    request: { readonly isGuarded: boolean; readonly send: () => void },
    { commit, reads }: Writer,
  ): void {
    const { objects, serial } = this.#server;
    const { live } = object;
    const faults = checkDelete({
      object,
      commit,
      isGuarded: request.isGuarded,
      others: objects.filter((each) => each !== object),
      since: (other) => this.#observer.since(other, reads.get(other) ?? serial),
    });
    request.send();
    this.deletes += 1;
    if (live !== undefined) this.faults.push(...faults);
  }

  #judge(
    object: SimObject,
    { before, body }: { readonly before: Moment; readonly body: JsonObject },
    agent: Writer,
  ): void {
    const { commit, reads } = agent;
    const edges = commit?.edits[object.role.index]?.edges ?? [];
    const text = `${canonicalText(body["spec"] ?? {})} ${annotationOf(body, CONTROL_KEYS.after) ?? ""}`;
    const given = knownOf(this.#given.get(object), { text, isThere: before.isThere, by: agent });
    const isChange = given?.text !== text;
    const faults = this.#observer.judge({
      object,
      before,
      version: readSpec(body).version,
      edges,
      dependents: this.#dependentsOf(object, commit),
      target: (index) => this.#server.objects[index],
      wanted: (index) => wantedOf(commit, index),
      // The agent has also seen its own writes since the read.
      readAt: (other) =>
        Math.max(reads.get(other) ?? this.#server.serial, this.#writtenAt.get(other) ?? 0),
      isChange,
    });
    this.faults.push(...faults);
    this.#given.set(object, isChange ? { edges, text, by: agent, before: given } : given);
    this.#writtenAt.set(object, this.#server.serial);
  }

  /**
   * The dependents according to Git, or to their last applied edges where Git no longer connects
   * the two.
   */
  #dependentsOf(target: SimObject, commit: Commit | undefined): readonly SimObject[] {
    return this.#server.objects.filter((object) => {
      if (object.live === undefined) return false;
      const git = edgeTo(commit?.edits[object.role.index]?.edges, target);
      const last = isMember(object) ? edgeTo(this.#given.get(object)?.edges, target) : undefined;
      return (git ?? last)?.gate === "lockstep";
    });
  }
}

/**
 * The last apply that is visible to the agent. A killed process may not have recorded its last
 * write, and if the object is gone, no trace of that write remains.
 */
function knownOf(
  last: Given | undefined,
  write: { readonly text: string; readonly isThere: boolean; readonly by: Writer },
): Given | undefined {
  const isUnknown = last?.by !== write.by && !write.isThere && last?.before?.text === write.text;
  return isUnknown ? last?.before : last;
}

function edgeTo(edges: readonly SimEdge[] | undefined, { role }: SimObject): SimEdge | undefined {
  return edges?.find((edge) => edge.target === role.index);
}

function wantedOf(commit: Commit | undefined, index: number): Wanted | undefined {
  const wish = commit?.edits[index];
  return wish === undefined ? undefined : { version: wish.version, revision: revisionText(wish) };
}
