import { setImmediate } from "node:timers/promises";
import { ClusterError } from "../../../../src/core/model/base/errors.ts";
import { type JsonObject, numberAt, textAt } from "../../../../src/core/model/object/json.ts";
import type { ObjectKey } from "../../../../src/core/model/object/object-id.ts";
import type { CheckResponse } from "../../../../src/core/release/checks/response.ts";
import { parseRollouts } from "../../../../src/core/state/records/rollout-history.ts";
import type { RolloutRecord } from "../../../../src/core/state/status/rollout-record.ts";
import type { StackStatus } from "../../../../src/core/state/status/status-document.ts";
import { FakeExternal, series } from "../../../support/agent/fake-external.ts";
import { FakeLeases } from "../../../support/agent/fake-leases.ts";
import type { FakeSource } from "../../../support/agent/fake-source.ts";
import { PLAIN_RENDERERS } from "../../../support/agent/plain-renderers.ts";
import { editObject, withStatus } from "../../../support/agent/server-side-apply.ts";
import { keyFrom } from "../../../support/plan/snapshot-builder.ts";
import { type AgentProcess, startProcess } from "../family/agent-process.ts";
import { FamilyCluster, stateKeyOf, withTimes } from "../family/cluster.ts";
import { ClusterConnection } from "../family/connection.ts";
import { type Random, seededRandom } from "../random.ts";
import { SimClock } from "../sim-clock.ts";
import { SimDeployment } from "./deployment.ts";
import type { Behavior } from "./pod.ts";
import {
  type Commit,
  type Extras,
  hasChildren,
  isWorkload,
  type Part,
  Repository,
  versionOf,
  type Wiring,
  type Workload,
} from "./repository.ts";

/** The values of `gates.stableFor`, `promote.after` and the check's `every`. */
export const STABLE_FOR_MS = 40_000;
export const PROMOTE_AFTER_MS = 60_000;
export const CHECK_EVERY_MS = 15_000;
export const PROGRESS_DEADLINE_MS = 120_000;

const REQUEST_MS_MAX = 20;
const JOB_MS = 3_000;
const STATE_PREFIX = stateKeyOf("");

export interface ReleaseSettings {
  /** What the check judges. With `none`, there is no `stableFor` either. */
  readonly gate: "db" | "api" | "stack" | "none";
  /** For how long the check still shows errors that have ended. */
  readonly rateWindowMs: number;
  readonly replicas: number;
  readonly parts: readonly Part[];
  readonly wiring?: Wiring;
  readonly extras?: Extras;
}

interface Replica extends AgentProcess {
  readonly connection: ClusterConnection;
  readonly source: FakeSource;
  readonly end: AbortController;
}

/** Git, a cluster with a kubelet and Prometheus, and the agent. Time jumps from timer to timer. */
export class ReleaseWorld {
  readonly clock = new SimClock();
  readonly settings: ReleaseSettings;
  readonly git: Repository;
  readonly deployments: Readonly<Record<Workload, SimDeployment>>;
  /** By `name:version`. Other images are good. */
  readonly behaviors = new Map<string, Behavior>();
  readonly violations: string[] = [];
  readonly trace: string[] = [];
  /** Prometheus's response during an outage. */
  outage: CheckResponse | undefined;
  /** Called before the agent changes the version of a part. */
  onWrite: (part: Part, version: number) => void = () => undefined;
  /** Called before each write of the agent, with the part if that changes its version. */
  onAnyWrite: (part: Part | undefined, after: JsonObject | undefined) => void = () => undefined;
  onPromoted: (commit: Commit) => void = () => undefined;
  /** Whether something keeps the containers of a Deployment from starting. */
  isBroken: (name: string) => boolean = () => false;
  /** The agent may list nothing there. */
  forbiddenNamespace: string | undefined;
  /** Called after each change in the cluster. */
  onChange: () => void = () => undefined;
  readonly #cluster = new FamilyCluster();
  readonly #leases = new FakeLeases(this.clock);
  readonly #replicas = new Map<string, Replica>();
  readonly #undelivered = new Set<ObjectKey>();
  readonly #delays: Random;
  readonly #ends: AbortController[] = [];
  readonly #startMs = this.clock.now();
  #erredAtMs = -Infinity;

  constructor(seed: number, settings: ReleaseSettings) {
    this.settings = settings;
    this.#delays = seededRandom(-seed - 2);
    this.git = new Repository({ ...settings, gates: gatesOf(settings) });
    this.deployments = {
      db: new SimDeployment("db", this),
      api: new SimDeployment("api", this),
      web: new SimDeployment("web", this),
      oven: new SimDeployment("oven", this),
    };
    this.startAgents();
  }

  get isAgentDown(): boolean {
    return this.#replicas.size < this.settings.replicas;
  }

  get statuses(): readonly StackStatus[] {
    return [...this.#replicas.values()].flatMap((replica) => replica.statuses());
  }

  /** The stored rollouts of `prod`. */
  get records(): readonly RolloutRecord[] {
    return parseRollouts(textAt(this.read(stateKeyOf("prod")), "data", "rollouts"));
  }

  note(text: string): void {
    this.trace.push(`${((this.clock.now() - this.#startMs) / 1_000).toFixed(2)}s ${text}`);
  }

  report(law: string, text: string): void {
    this.violations.push(`${law}: ${text}`);
    this.note(`VIOLATION ${law}: ${text}`);
    for (const { name, checks, faults, objects, onFailure, promotion, rollback } of this.statuses) {
      const states = objects.map(({ id, phase, conditions, outage }) => [
        id,
        phase,
        conditions,
        outage,
      ]);
      this.note(
        `  ${JSON.stringify({ name, states, checks, faults, onFailure, promotion, rollback })}`,
      );
    }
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

  read(key: ObjectKey): JsonObject | undefined {
    return this.#cluster.objects.get(key);
  }

  store(key: ObjectKey, object: JsonObject | undefined): void {
    this.#cluster.store(key, object);
    this.onChange();
    if (this.#servesErrors) this.#erredAtMs = Infinity;
    else this.#erredAtMs = Math.min(this.#erredAtMs, this.clock.now());
    this.#undelivered.add(key);
    // A lone agent's watch of its own state lags until the next other write, which saves a pass.
    if (this.settings.replicas === 1 && key.startsWith(STATE_PREFIX)) return;
    for (const each of this.#undelivered) {
      for (const { connection } of this.#replicas.values()) connection.deliver(each);
    }
    this.#undelivered.clear();
  }

  behaviorOf(name: string, version: number): Behavior {
    return this.behaviors.get(`${name}:${version}`) ?? {};
  }

  isBad(part: Part, version: number): boolean {
    const { crash, failedStarts, isNeverReady, readyForMs, servesErrors } = this.behaviorOf(
      part,
      version,
    );
    return (
      (crash ?? readyForMs) !== undefined ||
      failedStarts === Infinity ||
      (isNeverReady ?? servesErrors) === true
    );
  }

  /** Ends the rollback of `prod`, as `lockstep resume` does. */
  resume(): void {
    const key = stateKeyOf("prod");
    this.store(key, editObject(this.read(key) ?? {}, "lockstep", { data: { rollback: "" } }));
    for (const { connection } of this.#replicas.values()) connection.deliver(key);
  }

  versionOf(part: Part): number {
    return versionOf(this.read(this.#keyOf(part)));
  }

  /** Ends the oldest replica. A kill drops its requests and timers, and leaves its Leases to expire. */
  async stopAgent(how: "stop" | "kill"): Promise<void> {
    const [id, replica] = [...this.#replicas][0] ?? [];
    if (id === undefined || replica === undefined) return;
    if (how === "stop") {
      replica.end.abort();
      await this.wait(500);
    }
    this.#replicas.delete(id);
    this.git.clones.delete(replica.source);
  }

  startAgents(): void {
    while (this.isAgentDown) this.#start(`p${this.#ends.length}`);
  }

  /** Frees the agents. */
  close(): void {
    this.#replicas.clear();
    for (const end of this.#ends) end.abort();
  }

  #keyOf(part: Part): ObjectKey {
    return isWorkload(part) ? this.deployments[part].key : keyFrom(`ConfigMap/shop/${part}`);
  }

  get #checked(): readonly SimDeployment[] {
    const { db, api } = this.deployments;
    return [db, api].filter(
      ({ name, version }) => version > 0 && [name, "stack"].includes(this.settings.gate),
    );
  }

  get #servesErrors(): boolean {
    return this.#checked.some(({ pods }) =>
      pods.some(({ kubelet }) => kubelet.isReady && kubelet.behavior.servesErrors),
    );
  }

  /** Requests also fail while a workload has no ready pod. */
  #answer(): CheckResponse {
    if (this.outage !== undefined) return this.outage;
    const isDown = this.#checked.some(({ pods }) => !pods.some(({ kubelet }) => kubelet.isReady));
    const hasErred = this.clock.now() < this.#erredAtMs + this.settings.rateWindowMs;
    return series(isDown || hasErred ? 0.5 : 0);
  }

  #write(key: ObjectKey, after: JsonObject | undefined): void {
    const part = [...this.settings.parts, "oven" as const].find(
      (each) => this.#keyOf(each) === key,
    );
    const isChange = part !== undefined && versionOf(after) !== this.versionOf(part);
    const isScaled =
      numberAt(after, "spec", "replicas") !== numberAt(this.read(key), "spec", "replicas");
    this.onAnyWrite(isChange ? part : undefined, after);
    if (isChange) {
      this.note(`  the agent writes ${part} ${versionOf(after)}`);
      this.onWrite(part, versionOf(after));
    }
    this.store(key, after && withTimes(after, this.clock.now()));
    if (part && isWorkload(part) && (isChange || isScaled)) this.deployments[part].onSpecChanged();
    if (after?.["kind"] === "Job") this.clock.after(JOB_MS, () => this.#complete(key));
  }

  #complete(key: ObjectKey): void {
    const job = this.read(key);
    const conditions = [{ type: "Complete", status: "True" }];
    if (job !== undefined) this.store(key, withStatus(job, { succeeded: 1, conditions }));
  }

  #start(id: string): void {
    const after = (delayMs: number, callback: () => void): (() => void) =>
      this.clock.after(delayMs, () => {
        if (this.#replicas.has(id)) callback();
      });
    const delays = this.#delays;
    async function travel(): Promise<void> {
      await new Promise<void>((resolve) => void after(delays.int(REQUEST_MS_MAX), resolve));
    }
    const connection = new ClusterConnection(this.#cluster, (key, body) => this.#write(key, body));
    connection.onRequest = travel;
    const list = connection.list.bind(connection);
    connection.list = async (selection) => {
      if (selection.namespace === this.forbiddenNamespace) {
        throw new ClusterError("forbidden", "cannot list");
      }
      return list(selection);
    };
    const source = this.git.clone();
    const external = new FakeExternal();
    external.answer("errors", async () => travel().then(() => this.#answer()));
    const end = new AbortController();
    this.#ends.push(end);
    const agent = startProcess({
      stack: {
        ...(hasChildren(this.settings.parts)
          ? { children: { from: ["lockstep"], allow: { analysis: true } } }
          : { namespace: "shop", gates: gatesOf(this.settings) }),
        onFailure: { rollback: true, after: "90s" },
        promote: { branch: "production", after: `${PROMOTE_AFTER_MS / 1_000}s` },
      },
      ports: {
        external,
        promotion: this.git.promotionPort(travel, (each) => this.onPromoted(each)),
      },
      cluster: connection,
      lease: this.#leases.portOf(id),
      renderers: PLAIN_RENDERERS,
      source,
      clock: { now: () => this.clock.now(), random: () => 0.5, after },
      signal: end.signal,
      onCrash: (error) => this.report("Crash", String(error instanceof Error && error.stack)),
    });
    this.#replicas.set(id, { ...agent, connection, source, end });
  }
}

function gatesOf({ gate }: ReleaseSettings): JsonObject {
  const progressDeadline = `${PROGRESS_DEADLINE_MS / 1_000}s`;
  if (gate === "none") return { progressDeadline };
  const check = {
    name: "errors",
    every: `${CHECK_EVERY_MS / 1_000}s`,
    ...(gate !== "stack" && { object: `Deployment.apps/${gate}` }),
    prometheus: { url: "http://prometheus:9090", query: "errors", max: 0.01 },
  };
  return { progressDeadline, stableFor: `${STABLE_FOR_MS / 1_000}s`, analysis: [check] };
}
