import { dequal } from "dequal";
import type { LRUCache } from "lru-cache";
import type { Rendered } from "../../core/changes/changed-objects.ts";
import { contentIdOf, describeSettings } from "../../core/changes/content.ts";
import { findCreation, findDeclaring, matchFilesOfChildren } from "../../core/changes/declaring.ts";
import {
  declarationsOf,
  extendLog,
  isRendered,
  type Outcome,
  type Rejected,
  type Step,
} from "../../core/changes/extension.ts";
import { type ChangeLog, isRejected, parseChangeLog } from "../../core/changes/log.ts";
import { describeLastChange } from "../../core/changes/status-fields.ts";
import { readChangeLog } from "../../core/changes/stored-log.ts";
import { normalizeFolder } from "../../core/manifests/files/source-tree.ts";
import { ClusterError, SourceError, tolerate } from "../../core/model/base/errors.ts";
import { memoize, once } from "../../core/model/base/memoize.ts";
import { formatTime } from "../../core/model/base/time.ts";
import type { StackStatus } from "../../core/report/documents/status-document.ts";
import { summarizeCommit } from "../../core/report/history/transitions.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { Checkout } from "../source/checkout.ts";
import type { InputOptions, StackInputs } from "../source/inputs.ts";
import type { ReleaseRenderer } from "../source/release-renderer.ts";
import type { LoadedRevision } from "../source/revision.ts";
import type { RevisionLoader } from "../source/revision-loader.ts";
import type { StateStore } from "../state/store.ts";
import type { CommitWalker } from "./commit-walker.ts";
import { type Search, searchSteps } from "./search.ts";

/** What a stack's log needs to know of the other stacks. */
export interface ChangeFamily {
  readonly walker: CommitWalker;
  /** By stack, the last render before it was stopped. */
  readonly handedOver: LRUCache<string, Rendered>;
  /** The logs of the ancestors whose commits it gets, from its parent on, and the child that each passes them to. */
  readonly listAncestors: () => readonly { child: string; log: ChangeLog | undefined }[];
  readonly listChildPaths: () => Search["childPaths"];
  /** A child does not get the commits that leave it alone. This skips them. */
  readonly skipUnrelated: (commit: string) => string;
  /** For a child with its own source, the commit of its parent. */
  readonly parentCommit: () => string | undefined;
}

interface Deps {
  readonly state: Pick<StateStore, "read" | "readStatus" | "rollouts">;
  readonly inputs: Pick<StackInputs, "current" | "find" | "secrets">;
  readonly loader: Pick<RevisionLoader, "readStored">;
  readonly renderer: Pick<ReleaseRenderer, "checkOutToCompare">;
  readonly family: ChangeFamily;
}

interface Tip {
  readonly commit: string;
  readonly outcome: Outcome;
  readonly valid: ChangeLog["valid"];
}

const NOTHING: Rendered = { id: "", checkout: { desired: { manifests: [] } } };

/** Keeps a stack's log of changes up to date with its tip. Async methods throw `ClusterError`. */
export class ChangeTracker {
  /** Absent until a commit has been examined. */
  log: ChangeLog | undefined;
  readonly #setup: StackSetup;
  readonly #deps: Deps;
  readonly #serialize = memoize((log: ChangeLog) => JSON.stringify(log));
  readonly #describeLast = memoize(describeLastChange);
  #isRestored = false;
  /** The last valid tip of this process, and the errors of a later one. */
  #rendered: Rendered | undefined;
  #rejected: Rejected | undefined;
  #examined: { readonly commit: string; readonly result: unknown } | undefined;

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
    const { state } = this.#deps;
    const { changes } = (await state.read()).content;
    const log = readChangeLog(changes, state.rollouts, await state.readStatus());
    this.log ??= log;
    this.#isRestored = true;
    const { handedOver } = this.#deps.family;
    const rendered = handedOver.get(this.#setup.config.name);
    handedOver.delete(this.#setup.config.name);
    if (rendered?.id === log?.valid?.content) this.#rendered = rendered;
  }

  /** A stack that restarts with new settings then need not read its last render from the cluster. */
  handOver(): void {
    this.#deps.family.handedOver.set(this.#setup.config.name, this.#rendered);
  }

  /** The text to store in place of `stored`, which stays if only `through` would change. */
  textIfChanged(stored: string | undefined): string | undefined {
    return dequal(parseChangeLog(stored)?.changes, this.log?.changes) ? stored : this.text;
  }

  /**
   * Call it after each attempt to render the tip. Calls must not overlap.
   * @param result Absent until the tip has been rendered, or has failed to.
   */
  async update(commit: string, result: LoadedRevision | Rejected | undefined): Promise<void> {
    if (result === undefined) return;
    const key = "checkout" in result ? result.checkout : JSON.stringify(result.problems);
    if (this.#examined?.commit === commit && this.#examined.result === key) return;
    // The pass reports an API error, and the next one examines the commit.
    await this.restore().catch(tolerate(ClusterError));
    if (!this.#isRestored) return;
    const { config, ports } = this.#setup;
    const rendered = "checkout" in result ? this.#identify(result.checkout) : undefined;
    const valid = rendered && {
      commit,
      inputs: "inputsId" in result ? result.inputsId : undefined,
      content: rendered.id,
      ...describeSettings(config, ports.digest),
    };
    const rejected = "checkout" in result ? undefined : result;
    this.log = await this.#extend({ commit, outcome: rendered ?? rejected ?? NOTHING, valid });
    this.#rendered = rendered ?? this.#rendered;
    this.#rejected = rejected;
    this.#examined = { commit, result: key };
  }

  async #extend(tip: Tip): Promise<ChangeLog> {
    const { config, ports } = this.#setup;
    const { family } = this.#deps;
    const [parent] = family.listAncestors();
    const creation = this.log ? undefined : findCreation(parent?.log, config.name);
    const log = this.log ?? { through: creation?.commit ?? "", changes: [] };
    const steps =
      log.through === "" ? [await this.#describeFirst(tip)] : await this.#search(log, tip);
    const isCompared = (tip.valid ?? declarationsOf(tip.outcome)) !== undefined || steps.length > 1;
    const needsBefore = isCompared && steps.some(({ outcome }) => outcome !== undefined);
    return extendLog(log, {
      through: tip.commit,
      valid: tip.valid,
      before: creation ? NOTHING : needsBefore ? await this.#readValid(log) : undefined,
      rejected: this.#rejected,
      steps,
      arrival: family.parentCommit() ?? tip.commit,
      seenAt: formatTime(ports.clock.now()),
      stack: config.name,
      digest: ports.digest,
      mask: this.#mask,
    });
  }

  /** What came before a stack's first commit is not examined. */
  async #describeFirst({ commit, outcome }: Tip): Promise<Step> {
    const { config, ports } = this.#setup;
    // A removed child is at its parent's commit, which its own repository may not have.
    const read = config.parent?.isRemoved ? undefined : ports.source.readCommit(commit);
    const found = (await read?.catch(tolerate(SourceError))) ?? { message: "", author: "" };
    return { cause: { commit, ...summarizeCommit(found, this.#mask) }, outcome };
  }

  async #search(log: ChangeLog, tip: Tip): Promise<readonly Step[]> {
    const { config, ports } = this.#setup;
    const { family } = this.#deps;
    const { commit, outcome, valid } = tip;
    const wasRejected = log.changes[0] !== undefined && isRejected(log.changes[0]);
    const { settings, inputs, content } = log.valid ?? {};
    const isRedeclared =
      log.changes.length === 0 ||
      config.parent?.invalid !== undefined ||
      (settings !== undefined && settings !== describeSettings(config, ports.digest).settings);
    const hasNewInputs = isRedeclared || (valid !== undefined && valid.inputs !== inputs);
    const base = family.skipUnrelated((valid && wasRejected && log.valid?.commit) || log.through);
    const search: Search = {
      base: config.parent?.isRemoved === true ? commit : base,
      head: commit,
      outcome,
      touchesOwn: this.#watchOwnFiles(outcome),
      childPaths: family.listChildPaths(),
      isDecidedByRender: valid !== undefined && !hasNewInputs,
      findDeclaring: (range) =>
        hasNewInputs || wasRejected ? findDeclaring(range, log, family.listAncestors()) : [],
      render: async (earlier) => this.#render(earlier, this.#deps.inputs.current),
      mask: this.#mask,
    };
    // After a start, a stack that is as it was reads no history.
    const isSame = valid !== undefined && valid.content === (content ?? valid.content);
    const isKnown = content !== undefined || commit === log.through;
    const isIdle = isSame && isKnown && !wasRejected && this.#examined === undefined;
    // The id leaves out the secrets in declarations, and the files of children.
    if (isIdle && declarationsOf(outcome) === undefined) return [];
    const steps = await searchSteps(this.#setup, family.walker, search);
    if (steps.some((each) => each.outcome !== undefined)) return steps;
    const needsEntry = valid ? wasRejected || !isSame : isRedeclared && !wasRejected;
    if (!needsEntry) return steps;
    // A parent may read the files of a child.
    const last = hasNewInputs ? undefined : steps.findLast(({ children }) => children?.length);
    const input = { cause: { commit, subject: "", author: "", isInput: true }, outcome } as const;
    return last ? steps.with(steps.indexOf(last), { ...last, outcome }) : [...steps, input];
  }

  #watchOwnFiles(outcome: Outcome): Search["touchesOwn"] {
    const { parent, source } = this.#setup.config;
    const before = this.#rendered?.checkout;
    const folder = parent?.isChartOnly ? [] : [normalizeFolder(source.path)];
    const now = isRendered(outcome) ? (outcome.checkout.footprint ?? ["."]) : folder;
    const paths = [...now, ...(before?.footprint ?? [])];
    const isOfChild = once(() =>
      matchFilesOfChildren(before?.declarations, declarationsOf(outcome), source.path),
    );
    return (files) => files.touchesExcept(paths, isOfChild());
  }

  async #readValid({ valid }: ChangeLog): Promise<Rendered | undefined> {
    if (this.#rendered !== undefined || valid === undefined) return this.#rendered;
    const { inputs, loader } = this.#deps;
    const stored = await loader.readStored(valid).catch(tolerate(ClusterError));
    if (stored !== undefined) return { id: valid.content ?? "", checkout: stored.checkout };
    // A render with other settings would hide what they have changed.
    const { config, ports } = this.#setup;
    const { settings } = describeSettings(config, ports.digest);
    const options = settings === (valid.settings ?? settings) && (await inputs.find(valid.inputs));
    const outcome = options ? await this.#render(valid.commit, options) : undefined;
    return outcome && isRendered(outcome) ? outcome : undefined;
  }

  async #render(commit: string, inputs: InputOptions): Promise<Outcome | undefined> {
    const result = await this.#deps.renderer
      .checkOutToCompare(commit, inputs)
      .catch(tolerate(SourceError));
    if (result?.ok === true) return this.#identify(result.value);
    return result?.retryAtMs === undefined ? result : undefined;
  }

  #identify(checkout: Checkout): Rendered {
    const { config, ports, workingSet } = this.#setup;
    return { id: workingSet.call(contentIdOf, checkout, config, ports.digest), checkout };
  }

  readonly #mask = (text: string): string =>
    this.#deps.inputs.secrets.mask(this.#setup.mask.apply(text));
}
