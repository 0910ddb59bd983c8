import { setImmediate } from "node:timers/promises";
import { ClusterError } from "../../../../src/core/model/base/errors.ts";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";
import { idOf } from "../../../../src/core/model/object/live-object.ts";
import type { ObjectKey } from "../../../../src/core/model/object/object-id.ts";
import type { PageStack } from "../../../../src/core/report/page-document.ts";
import type { StackStatus } from "../../../../src/core/state/status/status-document.ts";
import { FakeLeases } from "../../../support/agent/fake-leases.ts";
import { FakeSource } from "../../../support/agent/fake-source.ts";
import { PLAIN_RENDERERS } from "../../../support/agent/plain-renderers.ts";
import { type AgentProcess, startProcess } from "../family/agent-process.ts";
import { FamilyCluster, stateKeyOf, withTimes } from "../family/cluster.ts";
import { ClusterConnection } from "../family/connection.ts";
import { type Random, seededRandom } from "../random.ts";
import { SimClock } from "../sim-clock.ts";
import { NAMESPACE } from "./application.ts";
import { Controllers } from "./controllers.ts";

const REQUEST_MS_MAX = 20;
const START_MS_MAX = 4_000;
const STOP_MS = 500;

interface Agent extends AgentProcess {
  readonly connection: ClusterConnection;
  readonly source: FakeSource;
  readonly end: AbortController;
}

/** Git, a cluster with its controllers, and an agent. It starts with `push` and `replaceAgent`. */
export class AgentWorld {
  readonly clock = new SimClock();
  readonly controllers = new Controllers(this);
  readonly violations: string[] = [];
  readonly trace: string[] = [];
  /** The images whose containers exit as soon as they start. */
  readonly brokenImages = new Set<string>();
  /** While set, the API server refuses each write of the state ConfigMap. */
  isStateRefused = false;
  /** When the running agent started. */
  agentSinceMs = 0;
  /** Called before each write of the agent. `after` is `undefined` for a delete. */
  onAgentWrite: (before?: JsonObject, after?: JsonObject) => void = () => undefined;
  readonly #cluster = new FamilyCluster();
  readonly #leases = new FakeLeases(this.clock);
  readonly #commits: Parameters<FakeSource["commit"]>[] = [];
  readonly #stack: JsonObject;
  readonly #delays: Random;
  readonly #startMs = this.clock.now();
  readonly #agents: Agent[] = [];

  /** @param stack The settings of the stack `prod`. */
  constructor(seed: number, stack: JsonObject) {
    this.#delays = seededRandom(-seed - 2);
    this.#stack = stack;
  }

  get objects(): ReadonlyMap<ObjectKey, JsonObject> {
    return this.#cluster.objects;
  }

  get statuses(): readonly StackStatus[] {
    return this.#agents.at(-1)?.statuses() ?? [];
  }

  get pages(): readonly PageStack[] {
    return this.#agents.at(-1)?.pages() ?? [];
  }

  get status(): StackStatus | undefined {
    return this.statuses[0];
  }

  note(text: string): void {
    this.trace.push(`${((this.clock.now() - this.#startMs) / 1_000).toFixed(2)}s ${text}`);
  }

  /** For the trace of a failure. */
  noteStatuses(): void {
    for (const { name, objects, problems, revision, rollback } of this.statuses) {
      const open = objects.filter(({ phase }) => phase !== "Ready");
      this.note(JSON.stringify({ name, revision, rollback, problems, open }));
    }
  }

  report(law: string, text: string): void {
    if (this.violations.includes(`${law}: ${text}`)) return;
    this.violations.push(`${law}: ${text}`);
    this.note(`VIOLATION ${law}: ${text}`);
  }

  drawStartMs(): number {
    return this.#delays.int(START_MS_MAX);
  }

  /** @returns the commit, once an agent runs. */
  push(files: Readonly<Record<string, string>>, trailer?: string): string | undefined {
    const message = `change ${this.#commits.length}${trailer ? `\n\n${trailer}` : ""}`;
    this.#commits.push([files, message]);
    return this.#agents.at(-1)?.source.commit(files, message);
  }

  store(key: ObjectKey, object: JsonObject | undefined): void {
    this.#cluster.store(key, object);
    this.#agents.at(-1)?.connection.deliver(key);
  }

  /** Lets time pass, until `isDone` if that comes first. @returns whether it did. */
  async wait(forMs: number, isDone = () => false): Promise<boolean> {
    const endMs = this.clock.now() + forMs;
    do {
      await setImmediate();
      if (isDone()) return true;
    } while (this.clock.fireNextTimer(endMs));
    return false;
  }

  /** Kills the agent, which drops its requests and timers, and starts another with an empty work directory. */
  replaceAgent(): void {
    const index = this.#agents.length;
    this.agentSinceMs = this.clock.now();
    const after = (delayMs: number, callback: () => void): (() => void) =>
      this.clock.after(delayMs, () => {
        if (index === this.#agents.length - 1) callback();
      });
    const connection = new ClusterConnection(this.#cluster, (key, body) => this.#write(key, body));
    connection.onRequest = async (line) => {
      await new Promise<void>((resolve) => void after(this.#delays.int(REQUEST_MS_MAX), resolve));
      if (this.isStateRefused && line === `apply ${stateKeyOf("prod")}`) {
        throw new ClusterError("forbidden", "a policy demands the label team");
      }
    };
    const source = new FakeSource();
    const ids = () => this.#commits.map((each) => new FakeSource().commit(...each));
    source.hasParents = true;
    source.relate = async (commit, other) => {
      if (commit === other) return "same";
      return ids().indexOf(commit) < ids().indexOf(other) ? "ancestor" : "descendant";
    };
    for (const each of this.#commits) source.commit(...each);
    const end = new AbortController();
    const agent = startProcess({
      stack: this.#stack,
      cluster: connection,
      lease: this.#leases.portOf(`p${index}`),
      renderers: PLAIN_RENDERERS,
      source,
      clock: { now: () => this.clock.now(), random: () => 0.5, after },
      signal: end.signal,
      onCrash: (error) => this.report("Crash", String(error instanceof Error && error.stack)),
    });
    this.#agents.push({ ...agent, connection, source, end });
  }

  /** Stops the agent as SIGTERM does, and starts another. */
  async restartAgent(): Promise<void> {
    this.#agents.at(-1)?.end.abort();
    await this.wait(STOP_MS);
    this.replaceAgent();
  }

  /** Frees the agents. */
  close(): void {
    for (const { end } of this.#agents.splice(0)) end.abort();
  }

  #write(key: ObjectKey, after: JsonObject | undefined): void {
    const before = this.objects.get(key);
    const { name, namespace } = idOf(after ?? before ?? {});
    if (namespace === NAMESPACE) {
      this.note(`  the agent ${after ? "writes" : "deletes"} ${key}`);
      this.onAgentWrite(before, after);
      this.controllers.notice(key, name);
    }
    // The API server cuts its times to whole seconds.
    const nowMs = this.clock.now() - (this.clock.now() % 1_000);
    this.store(key, after && withTimes(after, nowMs));
  }
}
