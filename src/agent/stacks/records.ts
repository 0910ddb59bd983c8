import type { StackConfig } from "../../core/config/agent-config.ts";
import { AgentError, SourceError, tolerate } from "../../core/model/base/errors.ts";
import { once } from "../../core/model/base/memoize.ts";
import { parseRollouts } from "../../core/state/records/rollout-history.ts";
import { assess } from "../../core/state/verdict/assessment.ts";
import { mayChangeTogether } from "../../core/waits/gate.ts";
import { recordOfStatus, type StackRecord } from "../../core/waits/record.ts";
import { hasOtherInputs, sharesInputs } from "../../core/waits/shared-inputs.ts";
import type { StacksView } from "../../core/waits/view.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { SlowRequests } from "../runtime/slow-requests.ts";
import { readStoredStatus } from "../state/stored-status.ts";
import type { ActiveRevision } from "../target/tracker.ts";
import { publishRecord } from "./published-record.ts";
import type { RegisteredStack, StackRegistry } from "./registry.ts";
import type { StackReader } from "./stack-reader.ts";

/** How long an answer is used after the last read has ended. A held stack checks again at this interval. */
export const ANSWER_TTL_MS = 2_000;

/** How long another stack's tip is cached, unless either stack moves to another commit. */
const TIP_TTL_MS = 60_000;

/** Opens a stack read-only, plans it once, and passes it to `read` before it is closed. */
export type PlanReadOnly = (
  setup: StackSetup,
  read: (outcome: unknown, stack: RegisteredStack) => StackRecord,
) => Promise<StackRecord>;

interface Deps {
  readonly setup: StackSetup;
  readonly registry: StackRegistry;
  readonly reader: Pick<StackReader, "refresh" | "sourceOf">;
  readonly planReadOnly: PlanReadOnly;
}

/** What was read for a question of the rule. */
interface Answer {
  /** Absent for a stack of this process. The rule compares those with each other, so it gets them as they are now. */
  readonly record?: StackRecord;
  readonly tip?: string;
  readonly isTrue?: boolean;
  /** It holds for as long as this stack's revision does. */
  readonly isLasting?: boolean;
}

interface CachedTip {
  readonly tip: string;
  readonly key: string;
  readonly untilMs: number;
}

/**
 * Gives one stack the records of the others: from the registry, from the state that their leader has stored, or else by
 * planning them. The rule cannot read, so what it asks for is noted, and `answer` reads it.
 */
export class StackRecords {
  /** True for a one-off sync or a preview. The records are then computed, because the stacks may never report. */
  isSinglePass = false;
  readonly #deps: Deps;
  /** The tips of awaited stacks, cached because those stacks are checked every few seconds. */
  readonly #tips = new WeakMap<StackConfig, CachedTip>();
  readonly #questions = new Map<string, () => Promise<Answer>>();
  /** `undefined` while it is being read. */
  #answers = new Map<string, Answer | undefined>();
  #expired: ReadonlyMap<string, Answer | undefined> = new Map();
  #answeredAtMs = 0;
  #revision: { readonly active: ActiveRevision; firstReadAtMs?: number } | undefined;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** Answers expire together, or two slow ones might never be known at once. @returns whether the revision is new. */
  beginPass(active: ActiveRevision, isSinglePass: boolean): boolean {
    const isNew = active !== this.#revision?.active;
    const isOld = this.#deps.setup.ports.clock.now() >= this.#answeredAtMs + ANSWER_TTL_MS;
    this.isSinglePass = isSinglePass;
    this.#questions.clear();
    if (isNew) {
      this.#revision = { active };
      this.#answers = new Map();
    }
    if (isNew || (isOld && this.#answers.values().every((each) => each !== undefined))) {
      this.#expired = this.#answers;
      this.#answers = new Map(this.#answers.entries().filter(([, each]) => each?.isLasting));
    }
    return isNew;
  }

  /** Once a plan is complete, nothing that it has asked for needs a read. */
  forgetQuestions(): void {
    this.#questions.clear();
  }

  /** Runs a rule. `unread` means that it has asked something new, and must run again after `answer`. */
  decide<Result>(rule: (view: StacksView) => Result): Result | "unread" {
    const asked: string[] = [];
    const result = rule(this.view(asked));
    return asked.length > 0 ? "unread" : result;
  }

  /** Reads what the rules have asked for. A slow read continues in the background, and its record is `unknown` meanwhile. */
  async answer(requests: SlowRequests): Promise<void> {
    const [answers, questions] = [this.#answers, [...this.#questions]];
    if (questions.length === 0) return;
    this.#questions.clear();
    for (const [key] of questions) answers.set(key, undefined);
    const send = async (): Promise<void> => {
      await Promise.all(questions.map(async ([key, read]) => answers.set(key, await read())));
      this.#answeredAtMs = this.#deps.setup.ports.clock.now();
    };
    await requests.run({ keys: [], send });
  }

  /** @param asked Gets the new questions. */
  view(asked: string[] = []): StacksView {
    const { registry, setup } = this.#deps;
    const { config, rules, stacks } = setup;
    const ask = (key: string, read: () => Promise<Answer>): Answer | undefined => {
      if (this.#answers.has(key)) return this.#answers.get(key);
      this.#questions.set(key, read);
      asked.push(key);
      return undefined;
    };
    const recordOf = (stack: StackConfig): StackRecord => {
      const record = this.#recordOf(stack);
      const isLagging = stack.name !== config.name && hasOtherInputs(record, view);
      if (isLagging) registry.get(stack.name)?.source.inputs.readAgain();
      return record;
    };
    const view: StacksView = {
      own: this.#recordOf(config),
      stacks: stacks.current,
      progressDeadlineMs: rules.progressDeadlineMs,
      listInputVersions: once(() =>
        stacks.current.lineageOf(config).flatMap((it) => [...this.#recordOf(it).inputVersions]),
      ),
      recordOf,
      readRollout: (stack) => {
        const published = recordOf(stack);
        const key = `rollout ${stack.name} ${published.status.tip}`;
        const answer = ask(key, async () => this.#readRollout(stack));
        const { record = published, tip = "" } = answer ?? this.#expired.get(key) ?? {};
        return {
          ...record,
          tip: { ...record.tip, commit: tip },
          ...(!answer && { origin: "unknown" }),
        };
      },
      readObjects: (stack) => {
        const published = recordOf(stack);
        if (published.origin === "unknown") return published;
        const reportsHere = published.origin === "here" && published.hasAgent && !this.isSinglePass;
        const answer = reportsHere
          ? ask(`fetch ${stack.name}`, async () => this.#requestFetch(stack))
          : ask(`objects ${stack.name}`, async () => this.#readObjects(stack));
        if (answer) return answer.record ?? published;
        return reportsHere ? { ...published, origin: "unknown" } : recordOfStatus(stack, "unknown");
      },
      findOwners: (key) =>
        [...registry.objects.find(key, config.name)].flatMap((it) => stacks.current.get(it) ?? []),
      isAncestor: (commit, other) =>
        ask(`ancestor ${commit} ${other}`, async () => {
          const relation = await setup.ports.source
            .relate(commit, other)
            .catch(tolerate(SourceError));
          return { isTrue: relation === "ancestor", isLasting: relation !== undefined };
        })?.isTrue,
      isUnchangedSince: (commit) =>
        ask(`unchanged ${commit}`, async () => {
          const { unchanged } = registry.get(config.name)?.source ?? {};
          const found = await unchanged?.findCommit(commit).catch(tolerate(AgentError));
          return { isTrue: found !== undefined, isLasting: true };
        })?.isTrue,
    };
    return view;
  }

  /** Without a leader, the stored status may be stale, so the stack is planned instead. @throws {AgentError} */
  async read(stack: StackConfig): Promise<StackRecord> {
    const published = this.#recordOf(stack);
    if (published.origin !== "elsewhere") return published;
    const { isInherited, status, ...stored } = await readStoredStatus(this.#deps.setup, stack.name);
    if (status.watch?.state === "watched") {
      const record = isInherited
        ? await this.compute(stack)
        : recordOfStatus(stack, "elsewhere", status);
      return { ...record, rollouts: parseRollouts(stored.rollouts) };
    }
    const record = await this.compute(stack);
    const needsWrites = record.status.objects.some(({ writes }) => writes !== undefined);
    // Nothing advances the rollouts of such a stack.
    return {
      ...record,
      hasAgent: !(needsWrites || assess(record.status).isQuiescent),
      rollouts: [],
    };
  }

  /** Compares the stack's tip with the cluster, and writes nothing. @throws {AgentError} */
  async compute(stack: StackConfig): Promise<StackRecord> {
    const { planReadOnly, registry, setup } = this.#deps;
    async function plan(): Promise<StackRecord> {
      return planReadOnly(setup.readOnlySetupOf(stack), (_, opened) => ({
        ...publishRecord(opened, {}),
      }));
    }
    const record = await registry.sharePlan(stack.name, plan).catch(registry.blame(stack.name));
    if (record === undefined) return { ...recordOfStatus(stack, "elsewhere"), isFailing: true };
    const { isPinned, status, tip } = record;
    const isPlanned = status.rollout !== undefined && (isPinned || status.revision === status.tip);
    const hasReported = isPlanned || tip.state === "invalid";
    return { ...record, config: stack, origin: "elsewhere", hasReported, isFailing: !hasReported };
  }

  async #readRollout(stack: StackConfig): Promise<Answer> {
    const { registry, setup } = this.#deps;
    const revision = this.#revision;
    const sinceMs = revision ? (revision.firstReadAtMs ??= setup.ports.clock.now()) : 0;
    try {
      // Like its commit, a base or chart of the stack may have moved since it last looked.
      if (!this.isSinglePass) await registry.get(stack.name)?.source.chart.checkSince(sinceMs);
      // The stack that checks a ResourceSet's `dependsOn` has no content, and would pass only once.
      const onlyChecks = stack.resourceSet !== undefined && stack.gates.healthChecks !== undefined;
      const isComputed = this.isSinglePass || onlyChecks;
      const record = await (isComputed ? this.compute(stack) : this.#readWithInputs(stack));
      const key = `${revision?.active.desired.revision} ${record.status.tip}`;
      const tip = onlyChecks ? record.status.tip : await this.#findTip(stack, key);
      return record.origin === "elsewhere" ? { record, tip } : { tip };
    } catch (error) {
      return toUnreadable(stack, error);
    }
  }

  /** A status from another process does not show which variables it is of, so a plan confirms it. */
  async #readWithInputs(stack: StackConfig): Promise<StackRecord> {
    const record = await this.read(stack);
    const { inSync, watch } = record.status;
    const mayBeOld = watch?.state === "watched" && inSync && sharesInputs([stack], this.view());
    return mayBeOld ? this.compute(stack) : record;
  }

  /** A stored status may lack objects, and has no manifests. */
  async #readObjects(stack: StackConfig): Promise<Answer> {
    try {
      const record = await this.compute(stack);
      const isAwaited = !this.isSinglePass && !record.status.inSync;
      return { record: { ...record, hasAgent: !isAwaited || (await this.read(stack)).hasAgent } };
    } catch (error) {
      return toUnreadable(stack, error);
    }
  }

  async #requestFetch(stack: StackConfig): Promise<Answer> {
    if (mayChangeTogether(stack, this.view())) {
      await this.#deps.reader
        .refresh(({ name }) => name === stack.name)
        .catch(tolerate(AgentError));
    }
    return { isLasting: true };
  }

  /**
   * Asks Git only for the id of a stack's tip, because one commit may change both stacks before the other's
   * leader has fetched it.
   * @param key The tip is read again when this changes.
   */
  async #findTip(stack: StackConfig, key: string): Promise<string> {
    const nowMs = this.#deps.setup.ports.clock.now();
    const cached = this.#tips.get(stack);
    if (cached?.key === key && nowMs < cached.untilMs) return cached.tip;
    const tip = await this.#deps.registry.children.findTip(
      stack,
      this.#deps.reader.sourceOf(stack),
    );
    this.#tips.set(stack, { tip, key, untilMs: nowMs + TIP_TTL_MS });
    const localSource = this.#deps.registry.get(stack.name)?.source;
    if (localSource?.tip !== tip) localSource?.fetchTrigger.fire();
    return tip;
  }

  /** The stored status of a stack in transition is ignored, because it was computed with the previous settings. */
  #recordOf(stack: StackConfig): StackRecord {
    const origin = this.#deps.registry.isInTransition(stack.name) ? "unknown" : "elsewhere";
    return this.#deps.registry.recordOf(stack.name) ?? recordOfStatus(stack, origin);
  }
}

function toUnreadable(stack: StackConfig, error: unknown): Answer {
  if (!(error instanceof AgentError)) throw error;
  return {
    record: { ...recordOfStatus(stack, "elsewhere"), readError: error.code, isFailing: true },
  };
}
