import { expect, test } from "vitest";
import { suspendStack } from "../../../../src/agent/operations/controls.ts";
import { renderStatus } from "../../../../src/cli/status/report.ts";
import { PLAIN } from "../../../../src/cli/terminal/palette.ts";
import type { StackStatus } from "../../../../src/core/state/status/status-document.ts";
import { auditMark, summarizeEntry } from "../../../support/cluster/audit-log.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { label } from "../../../support/kubectl/metadata-commands.ts";
import {
  addressIn,
  idIn,
  manifestFiles,
  withMetadata,
} from "../../../support/manifests/kube-manifests.ts";
import {
  countRollouts,
  create,
  openInSync,
  passUntilRolled,
  SHORT_WINDOW,
  secret,
  secretConsumer,
  setData,
  WATCH_LABEL,
} from "../../../support/plan/restart-fixture.ts";
import { sampleRows } from "../../../support/runner/soak.ts";
import { passUntil, runPasses, writesSince } from "../../../support/stack/stack-helpers.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";

const WEB = secretConsumer("web", "db");
/**
 * A Secret with no labels. Without the watch label, the agent records no digest of it on the
 * workload during the first sync.
 */
const DB = secret("db", { password: "one" }, {});

/** A wait that is longer than `secrets.window` of these stacks. */
const PAST_WINDOW_MS = 400;

async function addWatchLabel({ namespace }: TestStack): Promise<void> {
  await admin().patch(
    { apiVersion: "v1", kind: "Secret", namespace, name: "db" },
    { merge: { metadata: { labels: WATCH_LABEL } } },
    { fieldManager: "person" },
  );
}

/** The message of the workload's `RestartDue` condition, with the namespace shown as `shop`. */
function restartDueMessage(stack: TestStack, { objects }: StackStatus): string {
  const web = objects.find(({ id }) => id === idIn(stack.namespace, WEB));
  const message = web?.conditions.find(({ type }) => type === "RestartDue")?.message ?? "";
  return message.replaceAll(stack.namespace, "shop");
}

/**
 * Adds the watch label to the Secret and then changes its data. Returns the `RestartDue` message in
 * the status (`reported`) and in a preview (`planned`), and the agent's writes.
 */
async function watchAndChangeSecret(stack: TestStack): Promise<{
  readonly reported: string;
  readonly planned: string;
  readonly writes: readonly string[];
}> {
  const mark = await auditMark();
  await addWatchLabel(stack);
  const id = idIn(stack.namespace, DB);
  await passUntil(stack, "the label is seen", () => isWatched(stack, id));
  await runPasses(stack, 1);
  await setData(stack, "db", { password: "two" });
  const status = await passUntil(
    stack,
    "the pending restart is reported",
    (each) => restartDueMessage(stack, each) !== "",
  );
  const windowEndsAt = Date.now() + PAST_WINDOW_MS;
  await passUntil(stack, "secrets.window has elapsed", () => Date.now() > windowEndsAt);
  await runPasses(stack, 2);
  const writes = (await writesSince(stack, mark)).map(summarizeEntry);
  return {
    reported: restartDueMessage(stack, status),
    planned: restartDueMessage(stack, await stack.preview()),
    writes,
  };
}

function isWatched({ reconciler }: TestStack, id: string): boolean {
  return reconciler.cache.watches.all.some((each) =>
    [...each.state().objects.keys()].some((key) => key === id),
  );
}

interface Row {
  readonly what: string;
  /** Makes a synced stack stop writing the workload. */
  readonly stopEnforcing: (stack: TestStack) => Promise<TestStack>;
  readonly reason: string;
}

async function reopen(stack: TestStack, ...config: readonly string[]): Promise<TestStack> {
  const next = await openTestStack({ reuseFrom: stack, config: [SHORT_WINDOW, ...config] });
  await runPasses(next, 2);
  return next;
}

async function setModeAnnotation(stack: TestStack, mode: string): Promise<TestStack> {
  await stack.commit(
    manifestFiles(withMetadata(WEB, { annotations: { "lockstep.dev/mode": mode } })),
  );
  await runPasses(stack, 2);
  return stack;
}

const ROWS: readonly Row[] = [
  {
    what: "the stack is in mode observe",
    stopEnforcing: async (stack) => reopen(stack, "mode: observe"),
    reason: "in mode observe",
  },
  {
    what: "its kind is in mode observe",
    stopEnforcing: async (stack) =>
      reopen(stack, "modes: [{ kind: Deployment.apps, mode: observe }]"),
    reason: "in mode observe",
  },
  {
    what: "the object is in mode observe",
    stopEnforcing: async (stack) => setModeAnnotation(stack, "observe"),
    reason: "in mode observe",
  },
  {
    what: "the object is create-only",
    stopEnforcing: async (stack) => setModeAnnotation(stack, "create-only"),
    reason: "in mode create-only",
  },
  {
    what: "a person's label skips it",
    async stopEnforcing(stack) {
      await label(addressIn(stack.namespace, WEB), "lockstep.dev/skip-reconciliation=true");
      await passUntil(stack, "the workload is skipped", ({ objects }) =>
        objects.some(({ phase }) => phase === "Skipped"),
      );
      return stack;
    },
    reason: "while it is skipped",
  },
  {
    what: "the stack is suspended",
    async stopEnforcing(stack) {
      await suspendStack(stack.reconciler, { reason: "freeze", until: "" });
      await passUntil(stack, "the stack is suspended", ({ suspended }) => suspended !== undefined);
      return stack;
    },
    reason: "while the stack is suspended",
  },
];

// `passUntilRolled` and `countRollouts` count pod templates, including the first one, so 2 means
// one restart.
describeReal("A Secret that changes while its consumer is not enforced", () => {
  test.each(sampleRows(ROWS, ({ what }) => what === "the stack is suspended"))(
    "$what: nothing restarts, and the status gives the reason",
    async ({ stopEnforcing, reason }) => {
      const stack = await stopEnforcing(await openInSync([WEB], [DB]));
      const { planned, reported, writes } = await watchAndChangeSecret(stack);
      const expected = `its pods are not restarted ${reason}: Secret/shop/db changed`;
      expect([reported, planned, writes]).toEqual([expected, expected, []]);
      expect(await countRollouts(stack, WEB)).toBe(1);
    },
  );

  test("an observed workload reports the pending restart, and the first sync under enforce restarts nothing", async () => {
    const stack = await openTestStack({ config: [SHORT_WINDOW, "mode: observe"] });
    await create(stack, DB);
    await create(stack, WEB);
    await stack.commit(manifestFiles(WEB));
    await runPasses(stack, 2);
    const { planned, reported, writes } = await watchAndChangeSecret(stack);
    const expected = "its pods are not restarted in mode observe: Secret/shop/db changed";
    expect([reported, planned, writes]).toEqual([expected, expected, []]);
    const text = renderStatus(
      { stacks: [stack.reconciler.status] },
      { palette: PLAIN, nowMs: Date.now() },
    );
    expect(text.replaceAll(stack.namespace, "shop")).toContain(`: ${expected}`);

    const enforcingStack = await reopen(stack);
    await passUntil(enforcingStack, "the stack is in sync", ({ inSync }) => inSync);
    await runPasses(enforcingStack, 3);
    expect(await countRollouts(stack, WEB)).toBe(1);
    await setData(stack, "db", { password: "three" });
    await passUntilRolled(enforcingStack, [WEB], 2);
  });
});
