import { dequal } from "dequal";
import type { LRUCache } from "lru-cache";
import type { Rendered } from "../../core/changes/changed-objects.ts";
import { contentIdOf, describeSettings, type RenderedContent } from "../../core/changes/content.ts";
import {
  type Ancestor,
  findCreation,
  findDeclaring,
  mapDeclarations,
  matchOwnFiles,
} from "../../core/changes/declaring.ts";
import { compareTip, withUnexplained } from "../../core/changes/examined-tip.ts";
import {
  type ChangeStep,
  declarationsOf,
  type ExaminedTip,
  extendLog,
  isRendered,
  type Rejected,
  type RenderOutcome,
} from "../../core/changes/extension.ts";
import { type ChangeLog, isRejected, parseChangeLog } from "../../core/changes/log.ts";
import { describeLastChange } from "../../core/changes/status-fields.ts";
import { readChangeLog } from "../../core/changes/stored-log.ts";
import type { Declarations } from "../../core/children/declarations/declarations.ts";
import type { StackConfig } from "../../core/config/agent-config.ts";
import { ClusterError, SourceError, tolerate } from "../../core/model/base/errors.ts";
import { memoize } from "../../core/model/base/memoize.ts";
import { describeValidationError } from "../../core/model/base/problem.ts";
import { formatTime } from "../../core/model/base/time.ts";
import { summarizeCommit, toCauseLine } from "../../core/report/history/transitions.ts";
import type { CommitWithInputs } from "../../core/state/status/rollout-record.ts";
import type { StackStatus } from "../../core/state/status/status-document.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { StateStore } from "../state/store.ts";
import type { CommitWalker } from "./commit-walker.ts";
import { type Search, searchSteps } from "./search.ts";

/** What a stack's log needs to know of the other stacks. */
export interface ChangeFamily {
  readonly walker: CommitWalker;
  /** By stack, the last render before it was stopped. */
  readonly handedOver: LRUCache<string, Rendered>;
  /** The ancestors whose commits it gets, from its parent on. */
  readonly listAncestors: () => readonly Ancestor[];
  /** The stack's settings at one of its ancestors' last commits. */
  readonly findSettingsAt: (commit: string) => StackConfig | undefined;
  readonly listChildPaths: (declarations: Declarations | undefined) => Search["childPaths"];
  /** A child does not get the commits that leave it alone. This skips them. */
  readonly skipUnrelated: (commit: string) => string;
  /** For a child with its own source, the commit of its parent. */
  readonly parentCommit: () => string | undefined;
}

export interface EarlierContent {
  readonly readStored: (at: CommitWithInputs) => Promise<RenderedContent | undefined>;
  /**
   * Without `inputs`, it uses those that `settings` give now.
   * @returns `undefined` if the commit cannot be rendered for now.
   */
  readonly render: (
    at: CommitWithInputs,
    settings: StackConfig,
  ) => Promise<RenderedContent | Rejected | undefined>;
}

interface Deps extends EarlierContent {
  readonly state: Pick<StateStore, "read" | "readStatus" | "rollouts">;
  readonly mask: (text: string) => string;
  readonly family: ChangeFamily;
}

interface ValidTip {
  readonly checkout: RenderedContent;
  readonly inputsId?: string | undefined;
}

const DECLARED_COMMITS_MAX = 50;

const NOTHING: Rendered = { id: "", checkout: { desired: { manifests: [] } } };

/** Keeps a stack's log of changes up to date with its tip. Async methods throw `ClusterError`. */
export class ChangeTracker {
  /** Absent until a commit has been examined. */
  log: ChangeLog | undefined;
  /** For a parent: what it declared at its last commits, with which its children render them. */
  declarationsAt: ReadonlyMap<string, Declarations> | undefined;
  readonly #setup: StackSetup;
  readonly #deps: Deps;
  readonly #serialize = memoize((log: ChangeLog) => JSON.stringify(log));
  readonly #describeLast = memoize(describeLastChange);
  #isRestored = false;
  /** The last valid tip of this process. */
  #rendered: Rendered | undefined;
  #examined: ExaminedTip | undefined;

  constructor(setup: StackSetup, deps: Deps) {
    this.#setup = setup;
    this.#deps = deps;
  }

  get text(): string | undefined {
    return this.log && this.#serialize(this.log);
  }

  get lastChange(): StackStatus["lastChange"] {
    return this.log && this.#describeLast(this.log);
  }

  /** Whether this process has found out what the commit changes. */
  hasExamined(commit: string): boolean {
    return this.#examined?.commit === commit;
  }

  async restore(): Promise<void> {
    if (this.#isRestored) return;
    const { family, state } = this.#deps;
    const { name } = this.#setup.config;
    const { changes } = (await state.read()).content;
    const log = readChangeLog(changes, state.rollouts, await state.readStatus());
    this.log ??= log;
    this.#isRestored = true;
    const rendered = family.handedOver.get(name);
    family.handedOver.delete(name);
    if (rendered?.id === log?.valid?.content) this.#rendered ??= rendered;
  }

  /** A stack that restarts with new settings then need not read its last render from the cluster. */
  handOver(): void {
    this.#deps.family.handedOver.set(this.#setup.config.name, this.#rendered);
  }

  /** The text to store in place of `stored`, which stays if the log has only moved on to a later commit. */
  textIfChanged(stored: string | undefined): string | undefined {
    return dequal(parseChangeLog(stored)?.changes, this.log?.changes) ? stored : this.text;
  }

  /**
   * Call it after each attempt to render the tip. Calls must not overlap.
   * @param result Absent until the tip has been rendered, or has failed to.
   */
  async update(commit: string, result: ValidTip | Rejected | undefined): Promise<void> {
    if (result === undefined || this.#isExamined(commit, result)) return;
    // The pass reports an API error, and the next one examines the commit.
    await this.restore().catch(tolerate(ClusterError));
    if (!this.#isRestored) return;
    const tip = this.#describeTip(commit, result);
    this.log = await this.#extend(tip);
    this.#examined = tip;
    if (isRendered(tip.outcome)) this.#rendered = tip.outcome;
  }

  #isExamined(commit: string, result: ValidTip | Rejected): boolean {
    if (this.#examined?.commit !== commit) return false;
    const { outcome } = this.#examined;
    if (isRendered(outcome)) return "checkout" in result && result.checkout === outcome.checkout;
    return "problems" in result && dequal(result.problems, outcome.problems);
  }

  #describeTip(commit: string, result: ValidTip | Rejected): ExaminedTip {
    const { config, ports } = this.#setup;
    const settings = describeSettings(config, ports.digest);
    const tip = { commit, ...settings, hasInvalidDeclaration: !!config.parent?.invalid };
    return "problems" in result
      ? { ...tip, outcome: result }
      : { ...tip, outcome: this.#identify(result.checkout), inputs: result.inputsId };
  }

  async #extend(tip: ExaminedTip): Promise<ChangeLog> {
    const { config, ports } = this.#setup;
    const { family, mask } = this.#deps;
    const creation = this.log ? undefined : findCreation(family.listAncestors());
    const log = this.log ?? { through: creation?.commit ?? "", changes: [] };
    const steps = log.through ? await this.#search(log, tip) : [await this.#describeFirst(tip)];
    const isCompared = steps.some(
      ({ outcome }) => outcome && (isRendered(outcome) || outcome.declarations),
    );
    const before = isCompared ? await this.#readValid(log, tip) : undefined;
    if (declarationsOf(tip.outcome)?.children.length) {
      const added = mapDeclarations(steps, (before ?? this.#rendered)?.checkout.declarations);
      const all = [...(this.declarationsAt ?? []), ...added];
      this.declarationsAt = new Map(all.slice(-DECLARED_COMMITS_MAX));
    }
    return extendLog(log, {
      tip,
      steps,
      before: creation ? NOTHING : before,
      previous: this.#examined?.outcome,
      arrival: family.parentCommit() ?? tip.commit,
      seenAt: formatTime(ports.clock.now()),
      stack: config.name,
      digest: ports.digest,
      versionPaths: this.#setup.rules.versionPaths,
      mask,
      explain: (problem) => toCauseLine(describeValidationError(problem), mask),
    });
  }

  /** What came before a stack's first commit is not examined. */
  async #describeFirst({ commit, outcome }: ExaminedTip): Promise<ChangeStep> {
    const { config, ports } = this.#setup;
    // A removed child is at its parent's commit, which its own repository may not have.
    const read = config.parent?.isRemoved ? undefined : ports.source.readCommit(commit);
    const found = (await read?.catch(tolerate(SourceError))) ?? { message: "", author: "" };
    return { cause: { commit, ...summarizeCommit(found, this.#deps.mask) }, outcome };
  }

  async #search(log: ChangeLog, tip: ExaminedTip): Promise<readonly ChangeStep[]> {
    const { config } = this.#setup;
    const { family, mask } = this.#deps;
    const { commit, outcome } = tip;
    const { base, isAsBefore, isFromGit } = compareTip(log, tip);
    // After a start, a stack that is as before reads no history. A parent's id does not tell that.
    if (isAsBefore && !this.#examined && !declarationsOf(outcome)) return [];
    const recorded = log.changes.filter((each) => !isRendered(outcome) || !isRejected(each));
    const steps = await searchSteps(this.#setup, family.walker, {
      base: config.parent?.isRemoved === true ? commit : family.skipUnrelated(base),
      head: commit,
      outcome,
      touchesOwn: matchOwnFiles(this.#rendered, outcome, config),
      childPaths: family.listChildPaths(declarationsOf(outcome)),
      isDecidedByRender: isFromGit && isRendered(outcome),
      findDeclaring: (range) =>
        isFromGit ? [] : findDeclaring(range, recorded, family.listAncestors()),
      render: async (earlier, isRedeclared) => {
        const settings = isRedeclared ? family.findSettingsAt(earlier) : config;
        return settings && this.#render({ commit: earlier }, settings);
      },
      mask,
    });
    return withUnexplained(steps, log, tip);
  }

  async #readValid({ valid }: ChangeLog, tip: ExaminedTip): Promise<Rendered | undefined> {
    if (this.#rendered !== undefined || valid === undefined) return this.#rendered;
    const checkout = await this.#deps.readStored(valid).catch(tolerate(ClusterError));
    if (checkout !== undefined) return { id: valid.content ?? "", checkout };
    // A render with other settings would hide what they have changed.
    if (tip.settings !== (valid.settings ?? tip.settings)) return undefined;
    const outcome = await this.#render(valid);
    return outcome && isRendered(outcome) ? outcome : undefined;
  }

  async #render(
    at: CommitWithInputs,
    settings = this.#setup.config,
  ): Promise<RenderOutcome | undefined> {
    const result = await this.#deps.render(at, settings);
    return result === undefined || "problems" in result ? result : this.#identify(result, settings);
  }

  #identify(checkout: RenderedContent, config = this.#setup.config): Rendered {
    const { digestManifests, ports, workingSet } = this.#setup;
    return {
      id: workingSet.call(contentIdOf, checkout, config, ports.digest, digestManifests),
      checkout,
    };
  }
}
