import type { JsonObject } from "../../../src/core/model/object/json.ts";
import type { FightStatus, StackStatus } from "../../../src/core/state/status/status-document.ts";
import { auditMark, auditSince, summarizeEntry } from "../cluster/audit-log.ts";
import type { ObjectAddress } from "../cluster/kube-client.ts";
import { admin } from "../cluster/real-cluster.ts";
import type { Files } from "../git/git-repository.ts";
import { manifestFiles } from "../manifests/kube-manifests.ts";
import { passUntil } from "../stack/stack-helpers.ts";
import { openTestStack, type TestStack, type TestStackOptions } from "../stack/test-stack.ts";
import { untilWatchDelivers } from "../stack/until-watch-delivers.ts";
import { type MovableClock, movableClock } from "../time/movable-clock.ts";

export const MINUTE_MS = 60_000;

/** A stack in sync. The test moves its clock and runs its passes. */
export interface FightFixture {
  readonly stack: TestStack;
  readonly clock: MovableClock;
}

export async function openFightFixture(
  manifests: readonly JsonObject[],
  options: TestStackOptions = {},
): Promise<FightFixture> {
  const clock = movableClock();
  const stack = await openTestStack({ clock, ...options });
  // Each manifest gets its own folder, because objects of two kinds may share a file name.
  const files = manifests.flatMap((manifest, index) =>
    Object.entries(manifestFiles(manifest)).map(([file, text]): [string, Files[string]] => [
      `${index}/${file}`,
      text,
    ]),
  );
  await stack.commit(Object.fromEntries(files));
  // The passes run without a Lease, which would expire when the clock moves.
  await passUntil(stack, "it is in sync", ({ inSync }) => inSync);
  return { stack, clock };
}

/** The result of one pass. */
export interface PassWithWrites {
  readonly status: StackStatus;
  /** The write requests, such as `patch configmaps/colours 200`, without dry runs and Events. */
  readonly writes: readonly string[];
}

/** Changes a field as another manager, then runs one pass that sees the change. */
export async function changeAndReconcile(
  fixture: FightFixture,
  target: ObjectAddress,
  change: {
    readonly fieldManager: string;
    readonly patch: JsonObject;
    readonly subresource?: string;
  },
): Promise<PassWithWrites> {
  const { fieldManager, patch, subresource } = change;
  const options = subresource === undefined ? { fieldManager } : { fieldManager, subresource };
  await admin().patch(target, { merge: patch }, options);
  return reconcile(fixture, target);
}

/** Runs one pass after the watch has caught up with the target. */
export async function reconcile(
  { stack }: FightFixture,
  target: ObjectAddress,
): Promise<PassWithWrites> {
  await untilWatchDelivers(stack, target);
  const mark = await auditMark();
  const status = await stack.pass();
  return { status, writes: await objectWrites(stack, mark) };
}

/** The agent's writes, excluding its own namespace and Events. */
export async function objectWrites(stack: TestStack, mark: number): Promise<readonly string[]> {
  const entries = await auditSince(mark, { user: stack.user.name, isWrite: true });
  return entries
    .filter(
      ({ namespace, resource }) => namespace !== stack.agentNamespace && resource !== "events",
    )
    .map(summarizeEntry);
}

/** The message of the object's `Contested` condition, if any. */
export function contestedMessage({ objects }: StackStatus, id: string): string | undefined {
  return objects.find((each) => each.id === id)?.conditions.find(({ type }) => type === "Contested")
    ?.message;
}

/** Formats each fight as `path by managers: count[, contested][, stopped]`. */
export function formatFights(fights: readonly FightStatus[]): readonly string[] {
  return fights.map(({ path, managers, count, contested, stopped }) =>
    [
      `${path} by ${managers.join(", ")}: ${count}`,
      ...(contested ? ["contested"] : []),
      ...(stopped === true ? ["stopped"] : []),
    ].join(", "),
  );
}
