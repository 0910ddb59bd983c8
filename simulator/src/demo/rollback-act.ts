import { readHistory } from "../../../src/agent/operations/history.ts";
import { requestRollback } from "../../../src/agent/operations/rollback.ts";
import { renderHistory } from "../../../src/cli/status/history.ts";
import { PLAIN } from "../../../src/cli/terminal/palette.ts";
import { describeState } from "../../../src/core/report/messages/stack-state.ts";
import { parseRollouts } from "../../../src/core/state/records/rollout-history.ts";
import { chooseRollback } from "../../../src/core/state/rollback/rollback-target.ts";
import type { RolloutRecord } from "../../../src/core/state/status/rollout-record.ts";
import { assess } from "../../../src/core/state/verdict/assessment.ts";
import { type DemoContext, narrateUntil, SHOP_STACK } from "./context.ts";
import { changedLines, raiseVersions } from "./rollout-acts.ts";

const COMMIT_MESSAGE = "Upgrade the shop again";

/**
 * Act 3 of the demo: an upgrade stalls, is rolled back, and is then reverted in Git.
 * @returns Why the act could not finish, or `undefined` if it did.
 */
export async function runFailedRollout(demo: DemoContext): Promise<string | undefined> {
  const { agent, environment, feed, narrator, now, repository } = demo;
  const shop = agent.stackOf(SHOP_STACK);
  await narrator.printParagraphs(["The next upgrade names an image of web that does not exist."]);
  const statusBeforeCommit = feed.current();
  const { changes } = await environment.commitEdit({
    repository,
    message: COMMIT_MESSAGE,
    edit: breakUpgrade,
  });
  narrator.resetClock();
  narrator.printCommand(`git commit -am "${COMMIT_MESSAGE}"`);
  narrator.printLines(changedLines(changes));
  const stalledStatus = await narrateUntil(
    demo,
    statusBeforeCommit,
    () => storedRollouts(demo)[0]?.outcome === "failed",
  );

  await narrator.printParagraphs(["The history shows the last good commit:"]);
  await printHistory(demo, 3);

  await narrator.printParagraphs([
    "A rollback returns to it without waiting for Git. A database would keep its newer version, unless you allow the downgrade. Watch the order: dependents go first, so that none runs against an older dependency.",
  ]);
  const request = {
    stack: SHOP_STACK,
    records: storedRollouts(demo),
    reason: "",
    allowsDowngrade: true,
    nowMs: now(),
  };
  const choice = chooseRollback(request);
  if (choice.kind !== "chosen") return "there is no commit to roll back to";
  narrator.resetClock();
  narrator.printCommand(`lockstep rollback ${SHOP_STACK} --allow-downgrade`);
  await requestRollback(shop, request, choice.rollback);
  const rolledBackStatus = await narrateUntil(
    demo,
    stalledStatus,
    () => assess(shop.status).hold === "rollback",
  );

  await narrator.printParagraphs([
    `The shop is ${describeState(shop.status).text}. It stays there until a commit changes it, such as a revert:`,
  ]);
  const originalTextByPath = new Map(changes.map((each) => [each.path, each.before]));
  const { commit } = await environment.commitEdit({
    repository,
    message: `Revert "${COMMIT_MESSAGE}"`,
    edit: (path, text) => originalTextByPath.get(path) ?? text,
  });
  narrator.resetClock();
  narrator.printCommand("git revert HEAD");
  await narrateUntil(
    demo,
    rolledBackStatus,
    ({ inSync, revision }) => inSync && revision === commit,
  );
  return undefined;
}

/** Prints the first lines of the shop's history. */
export async function printHistory(
  { agent, narrator, now }: DemoContext,
  lineCount: number,
): Promise<void> {
  narrator.printCommand(`lockstep history ${SHOP_STACK} | head -${lineCount}`);
  const history = await readHistory(agent.stackOf(SHOP_STACK), {
    limit: lineCount,
    mayReadGit: false,
  });
  const table = renderHistory({ stacks: [history] }, { nowMs: now(), palette: PLAIN });
  narrator.printQuote(table.split("\n").slice(0, lineCount).join("\n"));
}

/**
 * The rollouts recorded in the shop's state ConfigMap, newest first. The demo waits for these, because
 * `lockstep history` and `lockstep rollback` read them. The agent's in-memory status may show an outcome
 * before it is stored.
 */
export function storedRollouts({ agent }: DemoContext): readonly RolloutRecord[] {
  return parseRollouts(agent.stackOf(SHOP_STACK).state.current?.content.rollouts);
}

/**
 * Raises the versions in the shop's manifests, and gives `web` an image tag that starts with `broken-`,
 * which the embedded cluster fails to pull.
 */
function breakUpgrade(path: string, text: string): string {
  if (!path.startsWith("shop/")) return text;
  return raiseVersions(path, text).replace("/shop-web:", "/shop-web:broken-");
}
