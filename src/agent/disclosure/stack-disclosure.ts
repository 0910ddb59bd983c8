import type { StackConfig } from "../../core/config/agent-config.ts";
import type { UnadoptedReason } from "../../core/drift/adopt/adoption.ts";
import { DisclosureRule } from "../../core/drift/disclosure/rule.ts";
import type { KeptDrift } from "../../core/drift/disclosure/withheld-edits.ts";
import { type FoundValues, toProposedDrift } from "../../core/edits/proposals/candidates.ts";
import type { PrivateValues } from "../../core/edits/proposals/private-values.ts";
import type { ProposedDrift } from "../../core/edits/proposals/proposal.ts";
import { scalarStringsOf } from "../../core/manifests/inputs/secret-values.ts";
import type { Manifest } from "../../core/manifests/manifest.ts";
import { SECRET_MASK } from "../../core/model/base/credential-names.ts";
import type { Memos } from "../../core/model/base/memoize.ts";
import { objectKey } from "../../core/model/object/object-id.ts";
import type { Plan } from "../../core/plan/model/plan.ts";
import type { ClusterCache } from "../cache/cluster-cache.ts";
import type { StackSetup } from "../runtime/setup.ts";
import type { InputOptions } from "../source/inputs.ts";
import type { StateStore } from "../state/store.ts";
import type { SourceTracker } from "../target/tracker.ts";
import { EditKeeper } from "./edit-keeper.ts";

interface Deps {
  readonly setup: StackSetup;
  readonly source: Pick<SourceTracker, "desired" | "inputs" | "privateValues">;
  readonly cache: Pick<ClusterCache, "rollouts">;
  readonly state: Pick<StateStore, "current" | "writeOrThrow">;
}

const NO_MANIFESTS: readonly Manifest[] = [];

/** Which of a stack's live values its outputs show, and the edits that are kept because they do not. */
export class StackDisclosure {
  readonly keeper: EditKeeper;
  readonly #deps: Deps;
  #showsAll: boolean;

  constructor(deps: Deps) {
    this.#deps = deps;
    this.#showsAll = deps.setup.config.reports.values === true;
    this.keeper = new EditKeeper({
      setup: deps.setup,
      state: deps.state,
      isWithheld: (drift) =>
        this.memos.call(isWithheld, drift, this.findPrivateReason(drift), this.rule),
    });
  }

  get memos(): Memos {
    return this.#deps.setup.workingSet;
  }

  /** The rule for the active revision. */
  get rule(): DisclosureRule {
    const { source } = this.#deps;
    const manifests = source.desired?.manifests ?? NO_MANIFESTS;
    return this.memos.call(
      createRule,
      this.#deps,
      manifests,
      source.inputs.activeOptions,
      this.#showsAll,
    );
  }

  /** For a command that a person runs with their own rights, and that stores and publishes nothing. */
  showAll(): void {
    this.#showsAll = true;
  }

  /** A drift as a pull request may have it. */
  propose({ drift, unadoptable }: FoundValues): ProposedDrift {
    const reason = this.findPrivateReason(drift);
    const proposed = this.memos.call(proposeDrift, drift, unadoptable, reason, this.rule);
    const edit = proposed.withheld && this.keeper.idOf(drift);
    return edit === undefined ? proposed : { ...proposed, edit };
  }

  /** Why a recognized secret or a setting keeps a drift's values out of Git. */
  findPrivateReason(drift: KeptDrift): UnadoptedReason | undefined {
    const { setup, source } = this.#deps;
    const { privateValues, inputs } = source;
    const reason = this.memos.call(findReason, drift, privateValues, inputs.secrets.version);
    return reason ?? (setup.config.reports.values === false ? "values-off" : undefined);
  }

  /** Keeps the withheld values of a plan and of the kept edits out of the stack's messages. */
  withholdQuotes({ active }: Plan): void {
    const drifts = [
      ...active.flatMap((each) => each.drifts.map(({ drift }) => drift)),
      ...this.keeper.edits.flatMap((each) => each.drifts),
    ];
    this.#deps.source.inputs.secrets.quotes?.replace(
      new Set(drifts.flatMap((drift) => [...this.rule.showDrift(drift).withheld])),
    );
  }
}

/** @param _secretsVersion A new secret repeats the search. */
function findReason(
  drift: KeptDrift,
  privateValues: PrivateValues,
  _secretsVersion: number,
): UnadoptedReason | undefined {
  // A proposal is masked when it is stored, and the mask must not be committed after a restart.
  if (JSON.stringify([drift.path, drift.live]).includes(SECRET_MASK)) return "credential";
  return privateValues.findPrivateReason(drift);
}

function isWithheld(
  drift: KeptDrift,
  reason: UnadoptedReason | undefined,
  rule: DisclosureRule,
): boolean {
  return toProposedDrift({ drift }, reason, rule).withheld !== undefined;
}

/** Takes the values apart, because the drift outlasts the object around it. */
function proposeDrift(
  drift: FoundValues["drift"],
  unadoptable: FoundValues["unadoptable"],
  reason: UnadoptedReason | undefined,
  rule: DisclosureRule,
): ProposedDrift {
  return toProposedDrift({ drift, ...(unadoptable && { unadoptable }) }, reason, rule);
}

function createRule(
  { cache, setup, source }: Deps,
  manifests: readonly Manifest[],
  inputs: InputOptions,
  showsAll: boolean,
): DisclosureRule {
  return new DisclosureRule({
    showsAll,
    safeNames: setup.config.reports.safeNames ?? [],
    manifests,
    listLiveInputs: () => [...listLiveInputs(setup.config, inputs), ...source.inputs.secretStrings],
    typedFieldsOf: (id) => cache.rollouts?.get(objectKey(id))?.facts.typedFields,
  });
}

/** The variables and Helm values that neither the stack's settings nor an ancestor's manifests have. */
function listLiveInputs(
  { helm, parent, substitute }: StackConfig,
  { helm: merged, variables }: InputOptions,
): readonly string[] {
  const inGit = (parent?.dataObjects ?? []).map(({ data }) => data);
  const declared = scalarStringsOf([helm.values, substitute?.vars ?? {}, inGit]).join("\n");
  const values = (variables?.ok === true && variables.value?.values) || {};
  return scalarStringsOf([merged.values, values]).filter((text) => !declared.includes(text));
}
