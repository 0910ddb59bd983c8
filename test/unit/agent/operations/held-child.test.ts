import { expect, test } from "vitest";
import { syncStack } from "../../../../src/agent/operations/sync.ts";
import { type WaitProgress, waitForCommit } from "../../../../src/agent/operations/wait.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import { configMapText, openFakeStack } from "../../../support/agent/fake-stack.ts";
import { requestRollback } from "../../../support/agent/pins.ts";

/** Denies rollouts from 00:18 to 01:18. The fake clock starts at 00:16:40. */
const FREEZE = { kind: "deny", schedule: "18 0 * * *", duration: "1h" };
const { signal } = new AbortController();

/** Runs `prod` with the children `db` and `web`, after a second rollout of `web`. */
async function runProd(hold: "window" | "prod" | "web") {
  const files = {
    "apps/db/a.yaml": configMapText("a", "1"),
    "apps/web/a.yaml": configMapText("a", "1"),
  };
  const agent = await runParent(files, hold === "window" ? { windows: [FREEZE] } : {});
  await agent.push({ "apps/web/a.yaml": configMapText("a", "2") });
  if (hold !== "window") requestRollback(agent.cluster, hold, agent.clock.now());
  await agent.clock.advance(70_000);
  const tip = await agent.push(
    hold === "window" ? { "apps/web/a.yaml": configMapText("a", "3") } : { "README.md": "" },
  );
  /** Opens a child as a command does, outside the agent. */
  function open(name: string) {
    const running = agent.stackOf(name);
    if (running === undefined) throw new Error("not running");
    const { config, stacks } = running.setup;
    const managed = { config, stacks, sourceOf: () => agent.repository("prod") };
    return openFakeStack({ reuseFrom: agent.world.ports, managed, term: undefined }).reconciler;
  }
  return { ...agent, tip, open };
}

test.each([
  ["an inherited window", "window", "web", { inSync: false, window: { inheritedFrom: "prod" } }],
  ["a window that holds its sibling", "window", "db", { inSync: true }],
  ["its parent's rollback", "prod", "web", { inSync: false, rollback: { inheritedFrom: "prod" } }],
  ["its own rollback", "web", "web", { inSync: false, rollback: {} }],
] as const)(
  "`lockstep sync` of a child ends at once during %s",
  async (_, hold, name, expected) => {
    const { clock, lease, open } = await runProd(hold);
    const sync = syncStack(open(name), {
      signal,
      lease: {
        ...lease,
        hold: async () => ({
          kind: "not-held",
          holder: "agent",
          expiresAtMs: clock.now() + 13_000,
        }),
      },
      lead: async () => expect.unreachable("the agent holds the Lease"),
      isOnePass: false,
      timeoutMs: 5_000,
      hasConfirmedPrune: false,
      schedule: { repeat: () => () => undefined },
      onStatus: () => undefined,
    });
    const [status] = await Promise.all([sync, clock.advance(10_000)]);
    expect([status, status.timedOut]).toMatchObject([expected, undefined]);
  },
);

test("`lockstep wait` for a child ends at once if an inherited window opens too late", async () => {
  const { clock, open, tip } = await runProd("window");
  const updates: WaitProgress[] = [];
  const options = { commit: tip, timeoutMs: 60_000, signal };
  void waitForCommit(open("web").setup, { ...options, onProgress: (each) => updates.push(each) });
  await clock.advance(2_000);
  expect(updates.at(-1)).toMatchObject({ isRolledOut: false, isHeld: true });
});
