import { expect, test } from "vitest";
import { RolloutWatcher } from "../../../../src/cli/commands/wait/watcher.ts";
import { PLAIN } from "../../../../src/cli/terminal/palette.ts";
import { objectStatus, stackStatus } from "../../../support/documents/status-builder.ts";

function stackWith(...phases: readonly string[]) {
  const objects = phases.map((phase) =>
    objectStatus(`Deployment.apps/shop/${phase.toLowerCase()}`, { phase }),
  );
  return stackStatus({ inSync: false, objects });
}

function parentOf(isProgressing: boolean) {
  const counts = { total: 1, inSync: 0, rolledOut: 0, progressing: Number(isProgressing) };
  const children = { ...counts, rejected: [], notInSync: [{ name: "shop", isProgressing }] };
  return stackStatus({ name: "prod", inSync: false, children });
}

const [STALLED, ROLLING] = [stackWith("Stalled"), stackWith("ApplyingChanges")];

function crashed(exits: number, others = stackWith()) {
  const cause = { pod: "web-1", reason: "CrashLoopBackOff", message: "", exits };
  const web = objectStatus("Deployment.apps/shop/web", { phase: "Stalled", cause });
  return { ...others, objects: [web, ...others.objects] };
}

function openWatcher() {
  const lines: string[] = [];
  const context = { now: () => 0, stderr: { palette: PLAIN, write: (text) => lines.push(text) } };
  const run = { command: { commit: "abcdef0" }, context };
  return { lines, watcher: new RolloutWatcher(run, async () => [STALLED]) };
}

test("wait prints each change of state once", async () => {
  const { lines, watcher } = openWatcher();
  await watcher.observe({ status: stackStatus(), hasCommit: false });
  for (const status of [ROLLING, ROLLING, STALLED, STALLED]) {
    await watcher.observe({ status, hasCommit: true });
  }
  expect(lines).toEqual(
    [/waiting for abcdef0/, /rolling out/i, /stalled/i].map((each) => expect.stringMatching(each)),
  );
});

test.each([
  ["a stall", "shop", { status: STALLED }],
  ["a stall of an earlier commit", undefined, { status: STALLED, hasCommit: false }],
  ["a stall beside a running step", undefined, { status: stackWith("Stalled", "ApplyingChanges") }],
  ["two crashes", undefined, { status: crashed(2) }],
  ["three crashes", "shop", { status: crashed(3) }],
  [
    "two crashes beside another stall, which may end with them",
    undefined,
    { status: crashed(2, STALLED) },
  ],
  ["a rollback", "shop", { status: ROLLING, hasCommit: false, isHeld: true }],
  ["a stalled child", "shop", { status: parentOf(false) }],
  ["a child that has yet to try the commit", undefined, { status: parentOf(true) }],
])("after %s, the failed stack is %s", async (_title, name, progress) => {
  expect(await openWatcher().watcher.observe({ hasCommit: true, ...progress })).toBe(name);
});
