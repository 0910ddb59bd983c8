import { expect, test } from "vitest";
import { checkClaims } from "../../soak/judge/checks/claims.ts";
import { checkConvergence } from "../../soak/judge/checks/convergence.ts";
import type { ClaimSample } from "../../soak/recording.ts";
import {
  applied,
  configMap,
  deployment,
  done,
  hook,
  messagesOf,
  OTHER,
  pod,
  RecordingBuilder,
  withMetadata,
} from "../../support/soak/recording-builder.ts";

// A claim is a replica's statement that a stack is in sync at a commit. `shop` is a child stack of
// `fleet`. A recording's methods take times in seconds, and its commits are `c0`, `c1` and so on.
// `OTHER` marks a request as not sent by the agent, and `life` counts a replica's starts.

const [BLUE, RED] = [configMap("x", { colour: "blue" }), configMap("x", { colour: "red" })];
const [DB, MIGRATE] = [deployment("db", "2.0.0"), hook("migrate")];

function synced(): RecordingBuilder {
  const recording = new RecordingBuilder().commit(0, [BLUE, DB, MIGRATE]);
  recording.entries.push({ type: "start", atMs: 0, replica: "a", life: 1 });
  return recording
    .write(1, BLUE)
    .write(1, done(DB))
    .write(1, done(MIGRATE))
    .write(1, pod("db", "2.0.0"), OTHER);
}

function sample(at: number, inSync: ClaimSample["inSync"]): ClaimSample {
  return { replica: "a", life: 1, startMs: at * 1000, endMs: at * 1000, inSync };
}

/**
 * Checks a claim at the given time, after an earlier claim that is true. Returns why it is false,
 * or the empty string if it is true.
 */
async function judge(
  recording: RecordingBuilder,
  at: number,
  stack = "shop",
  commit = "c0",
): Promise<string> {
  const samples = [sample(2, { shop: "c0" }), sample(at, { [stack]: commit })];
  return messagesOf(await checkClaims(recording.end(), samples))
    .join()
    .replace(/, but .*/, "");
}

test.each<[string, (recording: RecordingBuilder) => RecordingBuilder]>([
  ["", (recording) => recording],
  ["", (recording) => recording.delete(10, MIGRATE)],
  ["shop/configmaps/x: differs from Git", (recording) => recording.write(10, RED, OTHER)],
  ["shop/configmaps/x: is missing", (recording) => recording.delete(10, BLUE, OTHER)],
  [
    "shop/configmaps/y: is not in Git",
    (recording) => recording.write(10, applied(configMap("y"), "c0")),
  ],
  [
    "shop/deployments/db: differs from Git",
    (recording) => recording.write(10, done(deployment("db", "1.0.0"))),
  ],
  ["shop/deployments/db: is not rolled out", (recording) => recording.write(10, DB)],
  [
    "shop/jobs/migrate: has not completed",
    (recording) => recording.write(9, MIGRATE).delete(10, MIGRATE),
  ],
  [
    "shop/pods/db-1.0.0: is an old pod",
    (recording) => recording.write(10, pod("db", "1.0.0"), OTHER),
  ],
])("a claim 20 seconds after a change gives the violation %j", async (expected, addChange) => {
  expect(await judge(addChange(synced()), 30)).toBe(expected);
  expect(await judge(addChange(synced()), 30, "fleet")).toBe(expected);
});

test("an orphan labelled with a child's former name contradicts the parent's claim, but not the child's", async () => {
  const orphan = withMetadata(configMap("y"), { labels: { "lockstep.dev/stack": "former" } });
  const samples = [sample(30, { shop: "c0", fleet: "c0" })];
  expect(messagesOf(await checkClaims(synced().write(10, orphan).end(), samples))).toEqual([
    "shop/configmaps/y: is not in Git, but fleet is shown as in sync at c0",
  ]);
});

test("a replica has 15 seconds to notice drift, not counting the time in which it is paused", async () => {
  const recording = synced()
    .write(10, RED, OTHER)
    .fault("api-restart", 11, 20)
    .fault("pause", 11, 20, "b");
  expect(await judge(recording, 24.9)).toBe("");
  expect(await judge(recording, 25.1)).not.toBe("");
  expect(await judge(recording.fault("pause", 11, 21, "a"), 34.9)).toBe("");
  expect(await judge(recording, 35.1)).not.toBe("");
});

test("a claim for a commit that was never applied is false at once", async () => {
  expect(await judge(synced().commit(10, [RED]), 11, "shop", "c1")).toContain("differs from Git");
  expect(await judge(synced().commit(10, "invalid"), 11, "shop", "c1")).toContain("is invalid");
});

test("a claim for an earlier commit is false once a change should have been fetched", async () => {
  expect(await judge(synced().commit(10, [RED]), 29.9)).toBe("");
  expect(await judge(synced().commit(10, [RED]), 30.1)).toBe("shop: has a newer commit");
  expect(await judge(synced().commit(10, [RED]), 30.1, "fleet")).toBe("fleet: has a newer commit");
  expect(await judge(synced().commit(10, [RED]).fault("git-outage", 11, 20), 31)).toBe("");
  expect(await judge(synced().commit(10, [RED]).fault("full-disk", 11, 20, "a"), 31)).toBe("");
  expect(await judge(synced().commit(10, [RED]).fault("full-disk", 11, 20, "b"), 31)).not.toBe("");
  expect(await judge(synced().commit(10, [BLUE, DB, MIGRATE]), 99)).toBe("");
  // `false` makes the parent's files invalid, which keeps only a removal from its children.
  expect(await judge(synced().commit(10, [RED], false), 99)).toBe("shop: has a newer commit");
  expect(await judge(synced().commit(10, undefined, false), 99)).toBe("");
});

test.each([
  [false, []],
  [true, ["shop/configmaps/x: differs from Git, but shop is stored as in sync at c1"]],
])("a stored status with inSync %s before the commit is applied", async (inSync, expected) => {
  const status = JSON.stringify({ stacks: [{ inSync, revision: "c1" }] });
  const state = configMap("lockstep-shop", { revision: "c1", "status.json": status });
  const recording = synced().commit(10, [RED]).write(11, state, { namespace: "agents" });
  expect(messagesOf(await checkClaims(recording.end(), []))).toEqual(expected);
});

test("a run converges if the cluster matches, and each replica says so after the last fault", async () => {
  const claim = sample(50, { shop: "c0", fleet: "c0" });
  async function violationsOf(
    recording: RecordingBuilder,
    lastSample = claim,
  ): Promise<readonly string[]> {
    return messagesOf(await checkConvergence(recording.end(60), [lastSample]));
  }
  expect(await violationsOf(synced().fault("kill", 30, 49))).toEqual([]);
  expect(await violationsOf(synced().fault("kill", 30, 51))).toHaveLength(2);
  expect(await violationsOf(synced().write(59, RED))).toEqual([
    "shop/configmaps/x: differs from Git",
  ]);
  expect(await violationsOf(synced(), sample(50, { shop: "c0" }))).toEqual([
    "fleet: is not shown as in sync",
  ]);
});
