import { uniqueBy } from "../../core/model/base/collections.ts";
import { ClusterError, tolerate } from "../../core/model/base/errors.ts";
import type { CommitTrace } from "../../core/report/commits/trace.ts";
import type { PageStack } from "../../core/report/page-document.ts";
import type { Visitor } from "../http/route-table.ts";

/** The most stacks whose right is reviewed for one page. */
const REVIEWS_MAX = 20;

/** The stacks that get a button on a commit's page. One stack fetches for all that follow the same ref. */
export async function findActionable(visitor: Visitor, trace: CommitTrace): Promise<string[]> {
  const { stacks } = visitor.read();
  async function select(candidates: readonly PageStack[], verb: "fetch" | "rollback") {
    const first = candidates.slice(0, REVIEWS_MAX);
    const rights = await Promise.all(
      first.map(async ({ status }) =>
        visitor.may({ kind: "stack", verb, stack: status.name }).catch(tolerate(ClusterError)),
      ),
    );
    return first.filter((_, index) => rights[index] === true);
  }
  if (trace.kind === "ambiguous") return [];
  if (trace.kind === "unknown") {
    const allowed = await select(stacks, "fetch");
    return uniqueBy(allowed, ({ source }) => JSON.stringify({ ...source, path: "" })).map(nameOf);
  }
  const names = new Set(trace.stacks.flatMap(({ isFailing, name }) => (isFailing ? name : [])));
  const failed = stacks.filter((each) => names.has(nameOf(each)));
  return (await select(failed, "rollback")).map(nameOf);
}

function nameOf({ status }: PageStack): string {
  return status.name;
}
