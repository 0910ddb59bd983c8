import { suspendStack } from "../../../src/agent/operations/controls.ts";
import {
  canonicalText,
  isJsonEqual,
  type JsonObject,
  objectAt,
} from "../../../src/core/model/object/json.ts";
import { type FakeStack, openFakeStack } from "../agent/fake-stack.ts";
import { applyObject, editObject, mergePatch } from "../agent/server-side-apply.ts";
import { configMapManifest } from "../manifests/kube-manifests.ts";
import { secret, WATCH_LABEL } from "../plan/restart-fixture.ts";
import { keyFrom } from "../plan/snapshot-builder.ts";
import { DatedCluster } from "./dated-cluster.ts";
import { Judge, restartMarksOf } from "./judge.ts";
import { Workload, type WorkloadKind } from "./workload.ts";

/** The Secret is not in Git, and the ConfigMap is. */
const SOURCES = { db: "Secret/shop/db", settings: "ConfigMap/shop/settings" } as const;
export type SourceName = keyof typeof SOURCES;

/** The limits on reverts and restarts have their own tests. */
const CONFIG = ["secrets: { window: 2s, budget: 100 }", "fights: { budget: 100 }"];

/** A real reconciler, a workload, its two sources, and a judge that checks each pass. */
export class World {
  readonly workload: Workload;
  /** The laws that were broken. */
  readonly faults: string[] = [];
  /** How often Lockstep restarted the workload. */
  restarts = 0;
  /** How far the clock of the next pod's node is ahead. */
  skewMs = 0;
  /** How far the times on the Secret and the ConfigMap are ahead. */
  sourceSkewMs = 0;
  #stack: FakeStack;
  #isRunning = true;
  #passedAtMs = 0;
  readonly #cluster: DatedCluster;
  readonly #judge = new Judge();
  readonly #writtenAtMs = new Map<string, number>();

  readonly #gitLabels: JsonObject;

  constructor(kind: WorkloadKind, gitLabels: JsonObject) {
    this.#gitLabels = gitLabels;
    const ports = openFakeStack();
    const nowMs = ports.clock.now.bind(ports.clock);
    const cluster = new DatedCluster(() => nowMs() + this.sourceSkewMs);
    cluster.namespaces.add("agents");
    cluster.onSourceWrite = (name, isDated) => this.#recordWrite(name, isDated);
    this.#cluster = cluster;
    this.#stack = openFakeStack({ reuseFrom: { ...ports, cluster }, config: CONFIG });
    this.workload = new Workload(kind, {
      cluster,
      nowMs,
      nextSkewMs: () => this.skewMs,
      startRun: () => (this.#live("db") ? this.#judge.startRun(nowMs()) : undefined),
    });
  }

  get status(): FakeStack["reconciler"]["status"] {
    return this.#stack.reconciler.status;
  }

  get warnings(): readonly string[] {
    return this.status.lints.map(({ what }) => what);
  }

  get isRunning(): boolean {
    return this.#isRunning;
  }

  get storedReads(): string {
    return this.#stack.reconciler.state.current?.content.reads ?? "";
  }

  /** @param gitLabels The labels of the ConfigMap. */
  static async open(
    kind: WorkloadKind = "Deployment",
    gitLabels: JsonObject = WATCH_LABEL,
  ): Promise<World> {
    const world = new World(kind, gitLabels);
    world.createSecret("first");
    world.commit("git");
    await world.settle();
    return world;
  }

  /** Commits the ConfigMap with this value, and with `note` as an annotation. */
  commit(value: string, note = "", labels = this.#gitLabels): void {
    const metadata = { labels, annotations: { note } };
    this.#stack.source.commit({
      "settings.yaml": JSON.stringify(configMapManifest("settings", { value }, metadata)),
      "web.yaml": JSON.stringify(this.workload.manifest),
    });
  }

  /** Creates the Secret, after deleting it if it exists. */
  createSecret(value: string, labels: JsonObject = WATCH_LABEL): void {
    this.deleteSecret();
    const metadata = { name: "db", namespace: "shop", labels };
    const object = { ...secret("db", {}), metadata, data: { value } };
    this.#cluster.put(applyObject(undefined, object, "kubectl-create"), "kubectl-create");
  }

  deleteWorkload(): void {
    for (const pod of this.workload.pods) this.workload.deletePod(pod);
    this.#cluster.remove("Deployment.apps/shop/web");
  }

  deleteSecret(): void {
    this.#cluster.remove(SOURCES.db);
  }

  patch(name: SourceName, patch: JsonObject, manager = "kubectl-patch"): void {
    const live = this.#live(name);
    // The API server stores no update that changes nothing.
    if (live === undefined || isJsonEqual(mergePatch(live, patch), live)) return;
    this.#cluster.put(editObject(live, manager, patch), manager);
  }

  async suspend(isSuspended: boolean): Promise<void> {
    const cli = openFakeStack({ reuseFrom: this.#stack, config: CONFIG });
    await suspendStack(cli.reconciler, isSuspended ? { reason: "test", until: "" } : undefined);
    await cli.reconciler.close();
  }

  /** Kills the agent. What it has not stored is lost. */
  async stopAgent(): Promise<void> {
    if (!this.#isRunning) return;
    this.#isRunning = false;
    this.#judge.recordKill();
    await this.#stack.reconciler.close();
  }

  startAgent(): void {
    if (!this.#isRunning) this.#stack = openFakeStack({ reuseFrom: this.#stack, config: CONFIG });
    this.#isRunning = true;
  }

  async wait(durationMs: number): Promise<void> {
    await this.#stack.clock.advance(durationMs);
  }

  /** Runs a pass if the agent runs, and judges it. */
  async pass(): Promise<void> {
    if (!this.#isRunning) return;
    const { clock, reconciler } = this.#stack;
    const { pods, template } = this.workload;
    // The agent stores its state at most once a second.
    const isStored = clock.now() >= this.#passedAtMs + 1_000;
    // Its rollout has not ended for the agent while a workload recovers from a crash loop.
    const isRolling = this.workload.isRolling || pods.some(({ runs }) => runs.length > 2);
    this.#judge.recordLook(pods, { isStored, isRolling });
    this.#passedAtMs = clock.now();
    await reconciler.source.fetch();
    await reconciler.pass();
    if (pods.length > 0 && restartMarksOf(template) !== restartMarksOf(this.workload.template)) {
      this.restarts += 1;
      const isNeeded = this.#judge.recordRestart(pods, template);
      if (!isNeeded) this.faults.push("a restart that no pod needed");
    }
    const stale = pods.find(({ runs }) => runs.slice(-1).some((run) => this.#judge.isStale(run)));
    if (this.status.inSync && stale) this.faults.push(`in sync, but ${stale.name} is stale`);
  }

  /** Lets the controller finish its rollout. The agent looks after each step, if it runs. */
  async rollOut(): Promise<void> {
    for (let count = 0; count < 20 && this.workload.step(); count += 1) await this.pass();
  }

  /** Runs the agent and the controller until nothing is left to do, even after a crash loop. */
  async settle(): Promise<void> {
    for (let quietRounds = 0, count = 0; quietRounds < 2 && count < 40; count += 1) {
      await this.pass();
      await this.rollOut();
      await this.wait(5_000);
      quietRounds = this.status.inSync ? quietRounds + 1 : 0;
    }
  }

  #live(name: string): JsonObject | undefined {
    return this.#cluster.objects.get(keyFrom(name === "db" ? SOURCES.db : SOURCES.settings));
  }

  #recordWrite(name: string, isDated: boolean): void {
    const atMs = this.#stack.clock.now();
    const data = objectAt(this.#live(name), "data") ?? {};
    const before = this.#judge.contents.get(name) ?? "";
    const content = canonicalText(data);
    const removesKey = before.includes('"extra"') && data["extra"] === undefined;
    const isHidden = atMs - (this.#writtenAtMs.get(name) ?? 0) < 1_000;
    const changesContent = content !== before;
    this.#writtenAtMs.set(name, atMs);
    this.#judge.contents.set(name, content);
    const isUndated = (changesContent && !isDated) || removesKey || isHidden;
    this.#judge.recordWrite({ atMs, isUndated, changesContent });
  }
}
