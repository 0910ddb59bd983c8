import { listText } from "../../../core/model/base/text.ts";
import { isDatabaseDowngrade } from "../../../core/plan/policy/downgrade.ts";
import type { RollbackDocument } from "../../../core/report/documents/rollback-document.ts";
import { findMigration } from "../../../core/state/status/rollout-record.ts";
import type { CommandRun } from "../../invocation/invocation.ts";
import { showValidationErrors } from "../../output/errors.ts";
import { EXIT_CODES } from "../../output/exit-code.ts";
import { askToGoOn, canAsk } from "../../output/question.ts";
import { printable } from "../../terminal/line.ts";

const NAMES_MAX = 5;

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

/** Without a plan, the history shows only that the declarations of children differ. */
export function mayRestoreChildren({ target, undone }: RollbackDocument): boolean {
  return target?.declarations !== undefined && target.declarations !== undone[0]?.declarations;
}

/** What a person must agree to before a new rollback, as in `Roll back, although it brings back …`. */
export function describeRisks(document: RollbackDocument): string | undefined {
  const { restoredChildren, rollback, target, undone } = document;
  if (target === undefined) return undefined;
  const [secrets, migrations, restored] = [
    rollback.secrets ?? [],
    [...new Set(undone.flatMap((each) => findMigration(each) ?? []))],
    restoredChildren ?? [],
  ].map((names) => listText(names, NAMES_MAX));
  const risks = [
    secrets && `brings back earlier values of ${secrets}, which may be revoked`,
    migrations && `does not undo the work of ${migrations}`,
    restored && `installs ${restored} afresh, which runs hooks and Jobs`,
    restoredChildren === undefined &&
      mayRestoreChildren(document) &&
      "may install a removed child afresh, which runs hooks and Jobs",
  ].filter(Boolean);
  return risks.length === 0 ? undefined : `Roll back, although it ${risks.join(", and ")}`;
}

/**
 * Asks a person at a terminal whether to go on. A script needs `--yes`, but only for a risk that is certain.
 * @returns the exit code, if the rollback must not go on.
 */
export async function confirmRisks(
  document: RollbackDocument,
  run: CommandRun<"rollback">,
): Promise<number | undefined> {
  const { command, context } = run;
  const certain = { ...document, restoredChildren: document.restoredChildren ?? [] };
  const risks = describeRisks(canAsk(run) ? document : certain);
  if (risks === undefined || command.isConfirmed) return undefined;
  if (!canAsk(run)) {
    const what = `nothing was rolled back, because there is no terminal to ask in: "${risks}?"`;
    return showValidationErrors(command, [{ where: "rollback", what, expected: "--yes" }], context);
  }
  if (await askToGoOn(`${printable(risks)}?`, run)) return undefined;
  context.stdout(`${document.name}: nothing was rolled back\n`);
  return EXIT_CODES.notInSync;
}
