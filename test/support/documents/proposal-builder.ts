import type {
  ProposalCandidate,
  ProposalList,
  ProposedDrift,
} from "../../../src/core/drift/proposals/proposal.ts";
import { type ProposalRules, updateProposals } from "../../../src/core/drift/proposals/tracking.ts";
import { canonicalText } from "../../../src/core/model/object/json.ts";
import { objectKey } from "../../../src/core/model/object/object-id.ts";

const DAY_MS = 86_400_000;
export const RULES: ProposalRules = { people: [], proposalMs: 7 * DAY_MS };

/** A change by kubectl-edit of `/data/<name>` in ConfigMap `shop/a`, from `1` to `2`. */
export function proposed(name: string, drift: Partial<ProposedDrift> = {}): ProposedDrift {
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

export function found(
  drift: ProposedDrift,
  action: ProposalCandidate["action"],
  mode?: ProposalCandidate["mode"],
): ProposalCandidate {
  return { drift, action, ...(mode === undefined ? {} : { mode }) };
}

/** The proposals after a pass on day `day` that checked only the ConfigMap `a`. */
export function lookAt(
  book: ProposalList,
  day: number,
  drifts: readonly ProposalCandidate[],
): ProposalList {
  return snapshotWith(RULES, { book, day, drifts });
}

/** The proposals after a pass that checked only the ConfigMap `a`, under these rules. */
export function snapshotWith(
  rules: ProposalRules,
  {
    book,
    day,
    drifts,
  }: {
    readonly book: ProposalList;
    readonly day: number;
    readonly drifts: readonly ProposalCandidate[];
  },
): ProposalList {
  const judged = new Set<string>([objectKey(proposed("x").id)]);
  return updateProposals(book, { found: drifts, judged, nowMs: day * DAY_MS }, rules);
}

/** Formats each proposal as `state path=live [in <pull request>] [declined]`. */
export function brief(book: ProposalList): readonly string[] {
  return book.map(({ drift, state, isDeclined, pullRequest }) => {
    const where = pullRequest === 0 ? "" : ` in ${pullRequest}`;
    return `${state} ${drift.path}=${drift.live === undefined ? "" : canonicalText(drift.live).replaceAll('"', "")}${where}${isDeclined ? " declined" : ""}`;
  });
}
