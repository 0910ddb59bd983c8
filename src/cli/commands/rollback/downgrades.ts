import { listText } from "../../../core/model/base/text.ts";
import { isDatabaseDowngrade } from "../../../core/plan/policy/downgrade.ts";
import type { RollbackDocument } from "../../../core/report/documents/rollback-document.ts";
import type { CommandRun } from "../../invocation/invocation.ts";

/** A plan has its own warnings, so only the history of the other objects is searched. */
export function listUnplannedDowngrades(document: RollbackDocument): RollbackDocument["versions"] {
  const stacks = [document, ...(document.children ?? [])];
  const planned = new Set(stacks.flatMap(({ plan }) => plan?.objects.map(({ id }) => id) ?? []));
  const failed = new Set(document.undone[0]?.stalls?.map(({ id }) => id));
  return stacks
    .flatMap(({ versions }) => versions)
    .filter((each) => {
      const { after, before, hasClaim, id } = each;
      const isOverData = hasClaim === true && before !== null && after !== null && !failed.has(id);
      return !planned.has(id) && (isOverData || isDatabaseDowngrade(each));
    });
}

/** The ids of the objects that a rollback downgrades, and an automatic one would keep for their data. */
export function listDowngraded(document: RollbackDocument): readonly string[] {
  const planned = [document, ...(document.children ?? [])]
    .flatMap(({ plan }) => plan?.lints ?? [])
    .flatMap(({ code, where }) => (code === "Downgrade" ? where : []));
  return [...new Set([...planned, ...listUnplannedDowngrades(document).map(({ id }) => id)])];
}

/** Asks a person at a terminal whether to go on. A script gets only the warnings. */
export async function confirmDowngrades(
  document: RollbackDocument,
  { command, context }: CommandRun<"rollback">,
): Promise<boolean> {
  const ids = listDowngraded(document);
  if (ids.length === 0 || context.ask === undefined || command.output !== "text") return true;
  const answer = await context.ask(`Downgrade ${listText(ids, 5)}, which may damage data? [y/N] `);
  const isConfirmed = /^y(?:es)?$/i.test(answer?.trim() ?? "");
  if (!isConfirmed) context.stdout(`${document.name}: nothing was rolled back\n`);
  return isConfirmed;
}
