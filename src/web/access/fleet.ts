import { ClusterError, SourceError, tolerate } from "../../core/model/base/errors.ts";
import { describeFleet } from "../../core/report/fleet/fleet.ts";
import type { BranchReport, StatusFile } from "../../core/report/fleet/status-file.ts";
import type { PageLookup } from "../../core/report/page-document.ts";
import type { Visitor } from "../http/route-table.ts";
import { concealPromotion, concealReason } from "./promotion-reasons.ts";

/**
 * The reports in the repositories of a visitor's stacks. Other clusters' RBAC cannot be asked, so a
 * visitor sees the stacks that have the names of those that they see here, or all with a cluster-wide right.
 */
export async function readFleetAs(
  visitor: Visitor,
  nowMs: number,
): Promise<NonNullable<PageLookup["fleet"]>> {
  const { stacks } = visitor.read();
  const right = { kind: "stack", verb: "get", stack: "" } as const;
  const seesAll = (await visitor.may(right).catch(tolerate(ClusterError))) === true;
  const errors = new Set<string>();
  const results = await Promise.all(
    stacks.map(async ({ readFleet }) =>
      readFleet?.().catch((error: unknown) => {
        if (!(error instanceof SourceError)) throw error;
        errors.add(seesAll ? error.message : error.code);
        return undefined;
      }),
    ),
  );
  // The stacks of one repository share a result.
  const all = [...new Set(results)].flatMap((each) => each ?? []);
  const reports = [
    ...new Map(all.map((each) => [`${each.cluster} ${each.stack} ${each.branch}`, each])).values(),
  ];
  const names = new Set(stacks.map(({ status }) => status.name));
  const shown = seesAll ? reports : restrict(reports, names, visitor);
  const filter = { clusters: [], labels: [], stack: undefined };
  return { document: describeFleet(shown, filter, nowMs), errors: [...errors] };
}

function restrict(
  reports: readonly BranchReport[],
  names: ReadonlySet<string>,
  visitor: Visitor,
): readonly BranchReport[] {
  const own = reports.filter(
    (each) => each.kind === "valid" && each.file.stacks.some(({ name }) => names.has(name)),
  );
  const roots = new Set([...names, ...own.map(({ stack }) => stack)]);
  // A report that cannot be read may have the visitor's stacks, so its cluster must not look healthy.
  const unread = reports.filter(({ kind, stack }) => kind !== "valid" && roots.has(stack));
  return [...own, ...unread].map((each) => {
    const location = { branch: "", stack: names.has(each.stack) ? each.stack : "the cluster" };
    const file = each.kind === "valid" && { file: restrictFile(each.file, names, visitor) };
    return { ...each, ...location, ...file };
  });
}

function restrictFile(file: StatusFile, names: ReadonlySet<string>, visitor: Visitor): StatusFile {
  const { hold: _, promotion, ...rest } = file;
  function isVisible(name: string): boolean {
    return names.has(name);
  }
  const hiddenIds = file.stacks
    .filter(({ name }) => !names.has(name))
    .flatMap(({ versions }) => versions.map(({ id }) => id.replace(/^[^/]*/, "")));
  function conceal(text: string): string {
    const namesHidden = hiddenIds.some((id) => text.includes(id));
    return namesHidden
      ? "it waits for another stack"
      : visitor.conceal(concealReason(text, isVisible));
  }
  const stacks = file.stacks
    .filter(({ name }) => names.has(name))
    .map(({ cause, parent: __, ...stack }) => {
      // A parent's cause counts its children.
      const hasHiddenChild = file.stacks.some(
        (each) => each.parent === stack.name && !names.has(each.name),
      );
      return { ...stack, ...(cause !== undefined && !hasHiddenChild && { cause: conceal(cause) }) };
    });
  const shown = promotion && concealPromotion(promotion, isVisible);
  const reason = shown?.reason && { reason: visitor.conceal(shown.reason) };
  return { ...rest, stacks, ...(shown && { promotion: { ...shown, ...reason } }) };
}
