import { expect, test } from "vitest";
import { checkHooks } from "../../soak/judge/checks/hooks.ts";
import type { KubeObject } from "../../soak/judge/evidence/objects.ts";
import {
  applied,
  configMap,
  done,
  hook,
  OTHER,
  RecordingBuilder,
  withMetadata,
} from "../../support/soak/recording-builder.ts";

const [MIGRATE, VERIFY, SETTINGS] = [hook("migrate"), hook("verify"), configMap("settings")];
const FIRST_COMMIT = [MIGRATE, VERIFY, SETTINGS];

/** The objects of a stack in one commit. `undefined` removes the stack. */
type Objects = readonly KubeObject[] | "invalid" | undefined;

/**
 * Runs the hook `migrate` at the first commit, and again after `commits`. Returns the number of
 * violations, which is 1 if the second run was not allowed.
 */
function violationsOf(commits: readonly Objects[], hasFirstRunCompleted = true): number {
  const first = applied(MIGRATE, "c0");
  const recording = new RecordingBuilder().commit(0, FIRST_COMMIT).write(1, first);
  if (hasFirstRunCompleted) recording.write(2, done(first), OTHER);
  for (const objects of commits) recording.commit(3, objects);
  const second = withMetadata(applied(MIGRATE, `c${commits.length}`), { uid: "second" });
  const verdict = checkHooks(
    recording.delete(4, first).write(5, second).write(6, done(second), OTHER).end(),
  );
  // The check examined two runs, of which one was a repeat.
  expect(Object.values(verdict.cases)).toEqual([2, 1]);
  return verdict.violations.length;
}

test.each<[string, readonly Objects[], number]>([
  ["no commit", [], 1],
  ["a commit that changes no object", [FIRST_COMMIT], 1],
  ["an invalid commit and its revert", ["invalid", FIRST_COMMIT], 1],
  ["a change of another hook", [[MIGRATE, hook("verify", "2.0.0"), SETTINGS]], 1],
  ["a change of the hook", [[hook("migrate", "2.0.0"), VERIFY, SETTINGS]], 0],
  ["a change of an object that is not a hook", [[MIGRATE, VERIFY]], 0],
  ["a change and its revert", [[MIGRATE, VERIFY], FIRST_COMMIT], 0],
  ["a removal of the stack", [undefined, FIRST_COMMIT], 0],
])("whether a hook may run again after %s", (_, commits, count) => {
  expect(violationsOf(commits)).toBe(count);
});

test("any change retries a hook that has not completed, and nothing else does", () => {
  expect(violationsOf([[MIGRATE, hook("verify", "2.0.0"), SETTINGS]], false)).toBe(0);
  expect(violationsOf([FIRST_COMMIT], false)).toBe(1);
});
