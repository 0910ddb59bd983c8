import { declaresChildren } from "../../core/config/children/tree.ts";
import type { Footprint } from "../../core/manifests/files/footprint.ts";
import { normalizeFolder } from "../../core/manifests/files/source-tree.ts";
import { changeOf, findRecordedChange } from "../../core/report/documents/named-commit.ts";
import type { RolloutRecord } from "../../core/report/documents/rollout-record.ts";
import { type StackChange, type TrackedChange } from "../../core/report/documents/stack-change.ts";
import type { StackStatus } from "../../core/report/documents/status-document.ts";
import { summarizeCommit } from "../../core/report/history/transitions.ts";
import { addCommits } from "../../core/report/history/waiting-commits.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { digestApprovedContent } from "../source/approved-content.ts";
import { digestDeclarations, mayContainSecret } from "../source/revision-content.ts";
import type { ActiveRevision, SourceTracker } from "../source/tracker.ts";
import type { StackRegistry } from "../stacks/registry.ts";
import { type FoundCommits, searchChanges } from "./change-search.ts";

interface Deps {
  readonly setup: StackSetup;
  readonly source: SourceTracker;
  readonly registry: StackRegistry;
}

/** A stack at one commit. */
interface Subject {
  readonly commit: string;
  /** Absent if the commit is invalid. */
  readonly checkout: ActiveRevision | undefined;
  readonly hasChildren: boolean;
}

/**
 * Tracks the commits that a stack's texts name. Unlike `LastChange`, it looks between the commits that
 * were fetched, and no decision depends on it. The status stores it, so a restart needs no history.
 */
export class NamedChanges {
  readonly #deps: Deps;
  readonly #records: () => readonly RolloutRecord[];
  #active: TrackedChange | undefined;
  #own: TrackedChange | undefined;
  #tip: TrackedChange | undefined;
  #updating = Promise.resolve();

  constructor(deps: Deps, records: () => readonly RolloutRecord[]) {
    this.#deps = deps;
    this.#records = records;
  }

  restore(status: StackStatus | undefined): void {
    this.#active = status?.change;
    this.#own = status?.ownChange;
    this.#tip = status?.tipChange;
  }

  /** Call it after each activation. Calls are serialized. */
  async update(): Promise<void> {
    this.#updating = this.#updating.catch(() => undefined).then(async () => this.#update());
    await this.#updating;
  }

  addTo(status: StackStatus): StackStatus {
    const { change: _, ownChange: __, tipChange: ___, undone: ____, ...others } = status;
    const { rollback } = status;
    const { follows, span } = this.#deps.source.pins.requestedRollback ?? {};
    const [toChange, fromChange] = (["to", "from"] as const).map((end) => {
      const at = rollback?.[end];
      // A parent that undoes only its children's release stays at its own revision.
      if (span && rollback?.from === rollback?.to) return span[end].commit;
      const commit =
        at &&
        (findBlamedChange(this.#records(), at) ?? findRecordedChange(this.#records(), at))?.commit;
      return commit === at ? undefined : commit;
    });
    const undone = rollback && describeUndone(this.#records(), rollback.from, fromChange);
    return {
      ...others,
      ...(undone && { undone: { ...undone, ...(follows && { follows: { stack: follows } }) } }),
      ...(this.#active && { change: this.#active }),
      ...(this.#own && { ownChange: this.#own }),
      ...(this.#tip && { tipChange: this.#tip }),
      ...(rollback && {
        rollback: { ...rollback, ...(toChange && { toChange }), ...(fromChange && { fromChange }) },
      }),
    };
  }

  /** The field for a new rollout's record. It is absent if it would only repeat the record's commit. */
  async describeRollout(
    rollout: Pick<RolloutRecord, "commit" | "trigger">,
  ): Promise<Pick<RolloutRecord, "change">> {
    await this.update();
    if (this.#active?.through !== rollout.commit) return {};
    const { digest: _, through, ...tracked } = this.#active;
    const { author, commit, subject } = tracked;
    const change: StackChange =
      rollout.trigger === "commit" ? tracked : { commit, subject, author };
    return commit === through && (change.earlier ?? change.incomplete) === undefined
      ? {}
      : { change };
  }

  async #update(): Promise<void> {
    const { setup, source } = this.#deps;
    const { active, problems, target, tip, tipRevision } = source;
    const hasChildren = declaresChildren(setup.config);
    const before = this.#active;
    if (active !== undefined) {
      await this.#followActive({ commit: active.desired.revision, checkout: active, hasChildren });
    }
    const checkout = problems.length > 0 ? undefined : tipRevision;
    if (tip === this.#active?.through) this.#tip = undefined;
    else if (checkout !== undefined || target.tip.state === "invalid") {
      this.#tip = await this.#follow(this.#tip ?? before, { commit: tip, checkout, hasChildren });
    }
  }

  async #followActive(subject: Subject): Promise<void> {
    const wasHeld = this.#tip?.through === subject.commit && this.#tip.digest !== "";
    this.#active = await this.#follow(wasHeld ? this.#tip : this.#active, subject);
    this.#own = subject.hasChildren
      ? await this.#follow(this.#own, { ...subject, hasChildren: false })
      : undefined;
  }

  async #follow(known: TrackedChange | undefined, subject: Subject): Promise<TrackedChange> {
    const { checkout, commit: through } = subject;
    const digest = checkout === undefined ? "" : this.#digest(checkout);
    if (known?.through === through) return known.digest === digest ? known : { ...known, digest };
    const previous = this.#findRecorded(known, through, digest) ?? known;
    const isChanged =
      previous === undefined ||
      (checkout !== undefined && (previous.digest === "" || !digest.startsWith(previous.digest)));
    const { after, commits, isIncomplete } = await this.#search(
      previous?.through,
      subject,
      isChanged,
    );
    const summaries = commits.map((each) => ({
      commit: each.id,
      ...summarizeCommit(each, this.#mask),
    }));
    const change = addCommits(previous, { commits: summaries, isIncomplete }, this.#records());
    const named = change ?? { commit: through, subject: "", author: "" };
    return { ...named, ...(after !== undefined && { after }), through, digest };
  }

  async #search(
    base: string | undefined,
    subject: Subject,
    isChanged: boolean,
  ): Promise<FoundCommits> {
    const { registry, setup, source } = this.#deps;
    const { checkout, commit: head } = subject;
    const hiddenPaths = this.#listHiddenPaths(subject);
    if (base === head || (!isChanged && hiddenPaths.length === 0)) {
      return { commits: [], isIncomplete: false };
    }
    // A removed child is at its parent's commit, which its own repository may not have.
    if (setup.config.parent?.isRemoved === true) {
      return { commits: [{ id: head, message: "", author: "" }], isIncomplete: false };
    }
    return searchChanges(setup, registry.commitWalker, {
      base: base === undefined ? head : this.#findUnchangedThrough(base),
      head,
      isChanged,
      paths: isChanged ? [...this.#listOwnPaths(checkout), ...hiddenPaths] : hiddenPaths,
      comparer: checkout && !declaresChildren(setup.config) ? source.pins.comparer : undefined,
      parentComparer: registry.get(setup.config.parent?.name ?? "")?.source.pins.comparer,
    });
  }

  /**
   * A rollback returns to a recorded rollout, and `resume` to the content of the one that it undid. The
   * newest one stands in for a status without a change.
   */
  #findRecorded(
    known: TrackedChange | undefined,
    commit: string,
    digest: string,
  ): TrackedChange | undefined {
    const records = this.#records();
    const undone = records[0]?.trigger === "rollback" ? records[1] : undefined;
    const record =
      records.find((each) => each.commit === commit) ??
      (undone && digest.startsWith(digestOf(undone)) ? undone : undefined) ??
      (known ? undefined : records[0]);
    return record && { ...changeOf(record), through: record.commit, digest: digestOf(record) };
  }

  /** It begins with the digests that a record has. An approval also covers the stack's settings. */
  #digest(checkout: ActiveRevision): string {
    const { config, ports, workingSet } = this.#deps.setup;
    const { declarations, desired } = checkout;
    return [
      this.#deps.source.loader.digestContent(desired),
      declarations && workingSet.call(digestDeclarations, declarations, ports.digest),
      config.apply.manual === true
        ? workingSet.call(digestApprovedContent, checkout, config, ports.digest)
        : undefined,
    ]
      .map((each = "") => `${each};`)
      .join("");
  }

  /** A child does not get the commits that leave it alone. */
  #findUnchangedThrough(commit: string): string {
    const { name, parent } = this.#deps.setup.config;
    if (parent?.sharesCommit !== true) return commit;
    return this.#deps.registry.children.feedOf(parent.name).findUnchangedThrough(name, commit);
  }

  #listOwnPaths(checkout: ActiveRevision | undefined): Footprint {
    const { setup, source } = this.#deps;
    const folder = normalizeFolder(setup.config.source.path);
    return checkout?.footprint ?? [folder, ...(source.active?.footprint ?? [])];
  }

  /** The paths whose changes the digest does not show. */
  #listHiddenPaths({ checkout, hasChildren }: Subject): Footprint {
    const { name, parent } = this.#deps.setup.config;
    const isOpaque =
      checkout === undefined || checkout.declarations?.toolObjects?.some(mayContainSecret);
    return [
      ...(isOpaque === true ? this.#listOwnPaths(checkout) : []),
      ...(checkout === undefined && parent?.sharesCommit === true ? [parent.file] : []),
      ...(hasChildren ? this.#listPathsBelow(name) : []),
    ];
  }

  /** Until a child has rendered, it may read any file. */
  #listPathsBelow(parent: string): Footprint {
    const { registry } = this.#deps;
    return (registry.children.tree.children.get(parent)?.stacks ?? [])
      .filter((each) => each.parent.sharesCommit)
      .flatMap(({ name }) => [
        ...(registry.get(name)?.source.active?.footprint ?? ["."]),
        ...this.#listPathsBelow(name),
      ]);
  }

  readonly #mask = (text: string): string =>
    this.#deps.source.inputs.secrets.mask(this.#deps.setup.mask.apply(text));
}

function describeUndone(
  records: readonly RolloutRecord[],
  from: string,
  blamed = from,
): StackStatus["undone"] {
  const releases = records.filter(({ trigger }) => trigger !== "rollback");
  const record = releases.find((each) => changeOf(each).commit === blamed);
  if (record === undefined) return undefined;
  // A rollout that was replaced before it failed has no cause of its own.
  const cause = record.cause ?? releases.find(({ commit }) => commit === from)?.cause;
  const { author, commit, subject } = changeOf(record);
  const versions = record.versions.flatMap(({ after, id }) =>
    after ? { id, version: after } : [],
  );
  return { commit, subject, author, versions, ...(cause && { cause }) };
}

function digestOf({ content = "", declarations = "" }: RolloutRecord): string {
  return `${content};${declarations};`;
}

/** The earlier change that has failed the rollout at a commit. */
function findBlamedChange(records: readonly RolloutRecord[], at: string): StackChange | undefined {
  const index = records.findIndex(({ commit }) => commit === at);
  const { cause, outcome, stalls = [] } = records[index] ?? {};
  if (outcome !== "failed") return undefined;
  const first = records
    .slice(index)
    .findLast(
      (each) =>
        stalls.some(({ rollout }) => rollout === each.number) ||
        (each.failedLate && each.cause === cause),
    );
  return first && changeOf(first);
}
