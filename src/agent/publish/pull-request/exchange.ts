import { declaresChildren } from "../../../core/children/settings/names.ts";
import { rootNameOf, type StackConfig } from "../../../core/config/agent-config.ts";
import type { LoggedProposal } from "../../../core/edits/log/edit-log.ts";
import {
  applyPullRequestOutcomes,
  copyChildProposals,
} from "../../../core/edits/proposals/children.ts";
import { countOffered } from "../../../core/edits/proposals/outcomes.ts";
import type { ProposalList, ProposedEdit } from "../../../core/edits/proposals/proposal.ts";
import { readStatus } from "../../../core/state/records/stored-status.ts";
import type { PullRequestStatus } from "../../../core/state/status/status-document.ts";
import { readEditLog } from "../../edits/log-text.ts";
import type { StackSetup } from "../../runtime/setup.ts";
import type { RegisteredStack } from "../../stacks/registry.ts";
import { findTipState, type LocalStacks } from "../../stacks/tip-state.ts";

/**
 * Passes proposals (drift to offer in the pull request) between a top-level stack and its
 * descendants, through their state ConfigMaps.
 */
export class ProposalExchange {
  readonly #setup: StackSetup;
  readonly #localStacks: LocalStacks;
  #proposalsByText = new Map<string, ProposalList>();
  #lastSeenText = "";

  constructor(setup: StackSetup, localStacks: LocalStacks) {
    this.#setup = setup;
    this.#localStacks = localStacks;
  }

  /** For a top-level stack: its proposals, with copies of the current ones of its descendants. */
  withChildProposals(proposals: ProposalList): ProposalList {
    const family = this.#family;
    const proposalsByText = new Map<string, ProposalList>();
    const proposalsByChild = new Map<string, ProposalList>();
    for (const { name, reports } of family.slice(1)) {
      const isShared = reports.pullRequest !== undefined && reports.pullRequest.perChild !== true;
      const text = isShared ? this.#storedTextOf(name) : "";
      if (text === undefined) continue;
      proposalsByText.set(text, proposalsByText.get(text) ?? this.#parse(text));
      proposalsByChild.set(name, proposalsByText.get(text) ?? []);
    }
    this.#proposalsByText = proposalsByText;
    // `nameOwners` has an entry for each stack name that has a state ConfigMap.
    const { tree, nameOwners } = this.#localStacks.children;
    const areAllChildrenKnown = family.every(
      (each) => !declaresChildren(each) || tree.children.get(each.name)?.isComplete === true,
    );
    const { current } = this.#setup.stacks;
    const areStatesListed = nameOwners?.has(this.#setup.config.name) === true;
    // Keep the proposals of a child that may still exist. Until all declarations are known,
    // assume that a child exists unless it is known to have no state ConfigMap.
    return copyChildProposals(
      proposals,
      proposalsByChild,
      (name) =>
        current.get(name) !== undefined ||
        (!areAllChildrenKnown && (!areStatesListed || nameOwners.has(name))),
    );
  }

  /** For a child: its proposals, with what became of them in the pull request. */
  withOutcomes(proposals: ProposalList): ProposalList {
    if (proposals.length === 0) return proposals;
    const { config } = this.#setup;
    const text = this.#storedTextOf(rootNameOf(config)) ?? "";
    const rootCopies = this.#parse(text).filter(({ stack }) => stack === config.name);
    this.#proposalsByText = new Map([[text, rootCopies]]);
    return applyPullRequestOutcomes(proposals, rootCopies);
  }

  /** For a child: the top-level stack's pull request, if it has some of the child's proposals. */
  findSharedPullRequest(): PullRequestStatus | undefined {
    const { config } = this.#setup;
    const { edits = "", status = "" } =
      this.#localStacks.get(rootNameOf(config))?.state.current?.content ?? {};
    const copies = this.#parse(edits).filter(({ stack }) => stack === config.name);
    const open = copies.length === 0 ? undefined : readStatus(status)?.pullRequest;
    if (open === undefined) return undefined;
    const isShown = copies.some((each) => each.pullRequest === open.number);
    return isShown ? { ...open, offered: countOffered(copies, open.number) } : undefined;
  }

  /** For a child: the top-level stack's tip, unless a stack from there down is not at it. */
  get rootTip(): string | undefined {
    const { config } = this.#setup;
    const names = [...(config.parent?.lineage ?? []), config.name];
    const isCurrent = names.every((each) => findTipState(each, this.#localStacks) === "current");
    return isCurrent
      ? this.#localStacks.get(rootNameOf(config))?.source.desired?.revision
      : undefined;
  }

  /** If this stack's stored proposals have changed, requeues the stacks that read them. */
  onPassEnded(): void {
    const { config } = this.#setup;
    const { edits: text, status = "" } =
      this.#localStacks.get(config.name)?.state.current?.content ?? {};
    if (text === undefined || config.reports.pullRequest === undefined) return;
    // Children link to the pull request once the stored status names it, which may be a pass later.
    const seen = text !== "" && status.includes('"pullRequest"') ? `${text} open` : text;
    if (seen === this.#lastSeenText) return;
    this.#lastSeenText = seen;
    if (config.parent === undefined && !declaresChildren(config)) return;
    const readers =
      config.parent === undefined
        ? this.#parse(text).flatMap(({ stack }) => stack ?? [])
        : [rootNameOf(config)];
    for (const name of readers) this.#localStacks.get(name)?.queue.requestPass();
  }

  /**
   * The children that have proposals and are up to date with the tip, so that their files can be
   * edited there. A child is left out if it or a stack between it and this one is pinned or has an
   * error (`broken`), so that it does not block the others. Returns `undefined` while a child is
   * still catching up.
   */
  findEditableChildren(proposals: ProposalList): ReadonlyMap<string, RegisteredStack> | undefined {
    const editable = new Map<string, RegisteredStack>();
    for (const name of new Set(proposals.flatMap(({ stack }) => stack ?? []))) {
      const child = this.#localStacks.get(name);
      const lineage = this.#setup.stacks.current.get(name)?.parent?.lineage.slice(1);
      // A child that is not known yet may be declared by any parent.
      const names = lineage
        ? [...lineage, name]
        : this.#family.flatMap((each) => (declaresChildren(each) ? [each.name] : []));
      const tipStates = new Set(names.map((each) => findTipState(each, this.#localStacks)));
      if (lineage !== undefined && tipStates.has("broken")) continue;
      if (tipStates.has("behind")) return undefined;
      if (child !== undefined) editable.set(name, child);
    }
    return editable;
  }

  /** For a top-level stack: commits the drift reports of the children that these proposals are from. */
  async commitChildReports(proposals: ProposalList): Promise<void> {
    const names = new Set(proposals.flatMap(({ stack }) => stack ?? []));
    await Promise.all(
      [...names].map(async (name) => this.#localStacks.get(name)?.readers.reports.commitQueued()),
    );
  }

  /** For a top-level stack: the stack itself, and then its descendants. */
  get #family(): readonly StackConfig[] {
    const { config, stacks } = this.#setup;
    if (!declaresChildren(config)) return [config];
    return [
      config,
      ...stacks.current.all.filter((each) => each.parent?.lineage[0] === config.name),
    ];
  }

  /** A stack's log of edits as its state ConfigMap stores it. */
  #storedTextOf(name: string): string | undefined {
    return this.#localStacks.get(name)?.state.current?.content.edits;
  }

  #parse(text: string): ProposalList {
    return this.#proposalsByText.get(text) ?? readEditLog(text).proposals.map(toProposal);
  }
}

/** A child keeps what its own report and status need. */
function toProposal(logged: LoggedProposal): ProposedEdit {
  const { entries: _, cutCount: __, isReported: ___, ...proposal } = logged;
  return proposal;
}
