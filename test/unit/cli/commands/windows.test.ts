import { expect, test } from "vitest";
import { parseArguments } from "../../../../src/cli/arguments/parser.ts";
import { parseConfigFile } from "../../../../src/cli/context/config.ts";
import { ConfigWatcher } from "../../../../src/cli/context/config-watcher.ts";
import { renderStatusOrOverview } from "../../../../src/cli/status/overview.ts";
import { PLAIN } from "../../../../src/cli/terminal/palette.ts";
import { parseWindowSchedule } from "../../../../src/core/config/values/schedule.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { openSyncedStack, runFakeCommand } from "../../../support/cli/fake-command.ts";
import { stackStatus } from "../../../support/documents/status-builder.ts";

/** Denies rollouts from 00:00 to 01:00, which includes the start of the fake clock at 00:16:40. */
const FREEZE = {
  config: ['windows: [{ kind: deny, schedule: "0 0 * * *", duration: 1h, allowOverride: true }]'],
};
const CLOSED_WINDOW_TEXT =
  "no rollout may begin until the deployment window opens at 1970-01-01 01:00 UTC";
const closedWindow = { opensAt: "1970-01-01T01:00:00.000Z" };

test.each(["status", "plan"])("%s names a closed window", async (command) => {
  const fake = await openSyncedStack({ "a.yaml": configMapText("a", "1") });
  expect((await runFakeCommand(fake, command)).stdout).not.toContain("window");
  expect((await runFakeCommand(fake, command, FREEZE)).stdout).toMatch(
    new RegExp(CLOSED_WINDOW_TEXT, "i"),
  );
  const { stdout } = await runFakeCommand(fake, `${command} -o json`, FREEZE);
  expect(JSON.parse(stdout).stacks[0].closedWindow).toEqual(closedWindow);
});

test("plan does not mention a closed window that the commit overrides", async () => {
  const fake = await openSyncedStack({ "a.yaml": configMapText("a", "1") });
  fake.source.commit(
    { "a.yaml": configMapText("a", "2") },
    "Fix\n\nLockstep-Override-Window: shop",
  );
  expect((await runFakeCommand(fake, "plan", FREEZE)).stdout).not.toContain("window");
});

test("in a closed window, resume says that the stack stays at the earlier commit", async () => {
  const fake = await openSyncedStack({ "a.yaml": configMapText("a", "1") });
  const rollback = { to: "aaa", from: "bbb", since: "", reason: "" };
  await fake.reconciler.state.write(() => ({ rollback }));
  const { stdout } = await runFakeCommand(fake, "resume shop", FREEZE);
  expect(stdout).toContain(
    `has ended, but without an override the stack stays at aaa: ${CLOSED_WINDOW_TEXT}`,
  );
});

test("the overview of many stacks names a closed window and a rejected configuration", async () => {
  const agent = await runParent({ "apps/web/a.yaml": configMapText("a", "1") });
  async function render(isRejected: boolean): Promise<string> {
    agent.manager.setConfigRejected(isRejected);
    await agent.clock.advance(10_000);
    // `prod` is the parent and `web` its child. Only the parent warns of the rejected configuration.
    expect(agent.statusOf("web")?.lints).toEqual([]);
    const others = Array.from({ length: 9 }, (_, index) => stackStatus({ name: `s${index}` }));
    const stacks = [stackStatus({ ...agent.statusOf("prod"), closedWindow }), ...others];
    return renderStatusOrOverview({ stacks }, { nowMs: 0, palette: PLAIN });
  }
  const text = await render(true);
  expect(text).toContain(`prod: ${CLOSED_WINDOW_TEXT}`);
  expect(text).toContain("the previous one stays active");
  expect(await render(false)).not.toContain("the previous one stays active");
});

test("the configuration watcher reports that a file is rejected, and then that it is valid again", async () => {
  const valid = `cluster: { name: demo, connect: kubeconfig }
stacks: [{ name: shop, source: { url: "https://git.example/team/shop" } }]`;
  const log = { debug() {}, info() {}, warn() {}, error() {} };
  const [options, file] = [{ config: "lockstep.yaml" }, { ok: true, value: valid }];
  const initial = parseConfigFile({ text: file }, options, { log }).value;
  const watcher = new ConfigWatcher(options, initial, {
    log,
    readConfig: async () => ({ ...file }),
  });
  const rejections: boolean[] = [];
  watcher.onChange = () => void rejections.push(watcher.isRejected);
  for (const text of [valid, "stacks: 1", valid]) {
    file.value = text;
    await watcher.reload();
  }
  expect(rejections).toEqual([true, false]);
});

test.each(["0d", "1w"])("suspend --until %s is refused, with days as an example", (until) => {
  expect(parseArguments(["suspend", "shop", "--until", until], "0.0.0")).toMatchObject({
    problems: [{ where: "--until", expected: expect.stringContaining("7d (days)") }],
  });
});

test("the error for a range of days that wraps around says what to write", () => {
  expect(JSON.stringify(parseWindowSchedule("0 22 * * fri-mon"))).toContain("write 5-7,0-1");
  expect(parseWindowSchedule("0 22 * * 5-7,0-1").ok).toBe(true);
});

test("the error for a wrapping range with a step does not suggest ranges that drop the step", () => {
  const error = JSON.stringify(parseWindowSchedule("0 22-2/2 * * *"));
  expect(error).toContain("cannot wrap around");
  expect(error).not.toContain("22-23,0-2");
});
