import { type EditLog, EMPTY_EDIT_LOG } from "../../../src/core/edits/log/edit-log.ts";
import { toStoredLog } from "../../../src/core/edits/log/storage.ts";
import type {
  ProposalCandidate,
  ProposalList,
  ProposedDrift,
} from "../../../src/core/edits/proposals/proposal.ts";
import { type ProposalRules, updateProposals } from "../../../src/core/edits/proposals/tracking.ts";
import { canonicalText } from "../../../src/core/model/object/json.ts";
import { objectKey } from "../../../src/core/model/object/object-id.ts";

const DAY_MS = 86_400_000;
export const RULES: ProposalRules = { people: [], proposalMs: 7 * DAY_MS };

/** A change by kubectl-edit of `/data/<name>` in ConfigMap `shop/a`, from `1` to `2`. */
export function proposedDrift(name: string, drift: Partial<ProposedDrift> = {}): ProposedDrift {
  return {
    id: { group: "", kind: "ConfigMap", namespace: "shop", name: "a" },
    class: "changed",
    path: `/data/${name}`,
    desired: "1",
    live: "2",
    manager: "kubectl-edit",
    ...drift,
  };
}

export function proposalCandidate(
  drift: ProposedDrift,
  action: ProposalCandidate["action"],
  mode?: ProposalCandidate["mode"],
): ProposalCandidate {
  return { drift: { at: "", ...drift }, action, ...(mode === undefined ? {} : { mode }) };
}

/**
 * The proposals (drifts to adopt by pull request) after a pass on day `day` that checked only the
 * ConfigMap `a`.
 */
export function proposalsAfterPass(
  proposals: ProposalList,
  day: number,
  drifts: readonly ProposalCandidate[],
): ProposalList {
  return proposalsAfterPassWithRules(RULES, { proposals, day, drifts });
}

/** The proposals after a pass that checked only the ConfigMap `a`, under these rules. */
export function proposalsAfterPassWithRules(
  rules: ProposalRules,
  {
    proposals,
    day,
    drifts,
  }: {
    readonly proposals: ProposalList;
    readonly day: number;
    readonly drifts: readonly ProposalCandidate[];
  },
): ProposalList {
  const checkedKeys = new Set<string>([objectKey(proposedDrift("x").id)]);
  return updateProposals(
    proposals,
    { candidates: drifts, checkedKeys, nowMs: day * DAY_MS },
    rules,
  );
}

/** Formats each proposal as `<state> <path>=<live value>… [in <pull request>] [<outcome>]`. */
export function formatProposals(proposals: ProposalList): readonly string[] {
  return proposals.map(({ drifts, state, outcome, pullRequest }) =>
    [
      state,
      ...drifts.map(
        ({ path, live }) =>
          `${path}=${live === undefined ? "" : canonicalText(live).replaceAll('"', "")}`,
      ),
      ...(pullRequest === 0 ? [] : [`in ${pullRequest}`]),
      ...(outcome === "pending" ? [] : [outcome]),
    ].join(" "),
  );
}

/** A log of edits with these parts, as the state ConfigMap stores it. */
export function editLogText(log: Partial<EditLog>): string {
  return JSON.stringify(toStoredLog({ ...EMPTY_EDIT_LOG, ...log })) ?? "";
}
