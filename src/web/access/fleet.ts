import { ClusterError, SourceError, tolerate } from "../../core/model/base/errors.ts";
import { describeFleet } from "../../core/report/fleet/fleet.ts";
import type { BranchReport, StatusFile } from "../../core/report/fleet/status-file.ts";
import type { PageLookup } from "../../core/report/page-document.ts";
import type { Visitor } from "../http/route-table.ts";
import { listOwnWords, withoutGroup } from "./concealment.ts";
import { Omission } from "./omission.ts";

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
  const omission = omitReported(reports, names, visitor);
  // The reports know other clusters' stacks, and the visitor those of this one that do not report.
  function conceal<Data>(data: Data): Data {
    return visitor.concealData(omission.copy(data));
  }
  return [...own, ...unread].map((each) => {
    const location = { branch: "", stack: names.has(each.stack) ? each.stack : "the cluster" };
    const file = each.kind === "valid" && { file: restrictFile(each.file, names, conceal) };
    return { ...each, ...location, ...file };
  });
}

function omitReported(
  reports: readonly BranchReport[],
  names: ReadonlySet<string>,
  visitor: Visitor,
): Omission {
  const stacks = reports.flatMap((each) => (each.kind === "valid" ? each.file.stacks : []));
  const allNames = new Set([
    ...stacks.map(({ name }) => name),
    ...reports.map(({ stack }) => stack),
  ]);
  const own = [
    ...stacks.flatMap(({ name, versions }) => (names.has(name) ? versions : [])),
    ...visitor.read().stacks.flatMap(({ status }) => status.objects),
  ];
  const ownWords = listOwnWords(own);
  const ownIds = new Set(own.map(({ id }) => withoutGroup(id)));
  // A report lists only workloads. Their Services and ConfigMaps often have the same names.
  const hiddenPaths = new Set(
    stacks.flatMap(({ name, versions }) =>
      names.has(name) ? [] : versions.map(({ id }) => pathOf(id)),
    ),
  );
  return new Omission({
    showsStack: (name) => names.has(name),
    showsObject: (id) => ownIds.has(withoutGroup(id)),
    hasStack: (name) => allNames.has(name) && !names.has(name),
    hasObject: (id) => hiddenPaths.has(pathOf(id)),
    isOwnWord: (word) => ownWords.has(word),
  });
}

/** An id without its kind. */
function pathOf(id: string): string {
  return id.slice(id.indexOf("/"));
}

function restrictFile(
  file: StatusFile,
  names: ReadonlySet<string>,
  conceal: Visitor["concealData"],
): StatusFile {
  const { hold: _, heldStack: ___, promotion, ...rest } = file;
  const stacks = file.stacks
    .filter(({ name }) => names.has(name))
    .map(({ cause, parent: __, ...stack }) => {
      // A parent's cause counts its children.
      const hasHiddenChild = file.stacks.some(
        (each) => each.parent === stack.name && !names.has(each.name),
      );
      return { ...stack, ...(cause !== undefined && !hasHiddenChild && { cause: conceal(cause) }) };
    });
  return { ...rest, stacks, ...(promotion && { promotion: conceal(promotion) }) };
}
