import { describe, expect, test } from "vitest";
import { ClusterError, SourceError } from "../../../../src/core/model/base/errors.ts";
import { configMapText, type FakeStack, openFakeStack } from "../../../support/agent/fake-stack.ts";

const REMOTE_DOWN = new SourceError("unreachable", "the remote is down");
const VALID_FILES = { "a.yaml": configMapText("a", "1") };
const NEWER_FILES = { "a.yaml": configMapText("a", "2") };
const INVALID_FILES = { "a.yaml": "kind: [" };

/** Fetches and activates the tip, as at the start of a pass. */
async function activateTip({ reconciler }: FakeStack): Promise<void> {
  await reconciler.source.fetch();
  await reconciler.source.activate();
}

/** Fetches the tip and runs a pass. */
async function pass({ reconciler }: FakeStack): Promise<void> {
  await reconciler.source.fetch();
  await reconciler.pass();
}

/**
 * Formats the active revision, the validation errors and the source error, such as `1a2b3c4, 1
 * problem, error: unreachable`.
 */
function describeSource({ reconciler }: FakeStack): string {
  const sourceError = reconciler.errors.get("source");
  return [
    reconciler.source.desired?.revision.slice(0, 7) ?? "nothing",
    ...(reconciler.source.problems.length === 0
      ? []
      : [`${reconciler.source.problems.length} problem`]),
    ...(sourceError === undefined ? [] : [`error: ${sourceError.code}`]),
  ].join(", ");
}

function short(commit: string): string {
  return commit.slice(0, 7);
}

describe("SourceTracker.fetch", () => {
  test("returns whether the branch moved", async () => {
    const fake = openFakeStack();
    fake.source.commit(VALID_FILES);
    const results = [await fake.reconciler.source.fetch(), await fake.reconciler.source.fetch()];
    fake.source.commit(NEWER_FILES);
    expect([...results, await fake.reconciler.source.fetch()]).toEqual([true, false, true]);
  });

  test("an error is logged once, and cleared after a successful fetch", async () => {
    const fake = openFakeStack();
    fake.source.commit(VALID_FILES);
    fake.source.error = REMOTE_DOWN;
    expect([await fake.reconciler.source.fetch(), await fake.reconciler.source.fetch()]).toEqual([
      false,
      false,
    ]);
    expect([describeSource(fake), fake.warnings]).toEqual([
      "nothing, error: unreachable",
      [REMOTE_DOWN.message],
    ]);
    fake.source.error = undefined;
    await activateTip(fake);
    expect(describeSource(fake)).toBe(short(fake.reconciler.source.tip));
  });
});

describe("SourceTracker.activate", () => {
  test("a valid tip becomes active", async () => {
    const fake = openFakeStack();
    const goodCommit = fake.source.commit(VALID_FILES);
    await activateTip(fake);
    expect(describeSource(fake)).toBe(short(goodCommit));
  });

  test("an invalid tip leaves the last good revision active", async () => {
    const fake = openFakeStack();
    const goodCommit = fake.source.commit(VALID_FILES);
    await activateTip(fake);
    fake.source.commit(INVALID_FILES);
    await activateTip(fake);
    expect(describeSource(fake)).toBe(`${short(goodCommit)}, 1 problem`);
  });

  test("an invalid tip is parsed once", async () => {
    const fake = openFakeStack();
    fake.source.commit(INVALID_FILES);
    await activateTip(fake);
    const before = fake.source.requests.filter((line) => line.startsWith("tree")).length;
    await activateTip(fake);
    const after = fake.source.requests.filter((line) => line.startsWith("tree")).length;
    expect([before, after]).toEqual([1, 1]);
  });

  test("a commit that fixes the errors becomes active", async () => {
    const fake = openFakeStack();
    fake.source.commit(INVALID_FILES);
    await activateTip(fake);
    const newerCommit = fake.source.commit(NEWER_FILES);
    await activateTip(fake);
    expect(describeSource(fake)).toBe(short(newerCommit));
  });

  test("the errors of an invalid tip are cleared when the branch is reset to the good commit", async () => {
    const fake = openFakeStack();
    const goodCommit = fake.source.commit(VALID_FILES);
    await activateTip(fake);
    fake.source.commit(INVALID_FILES);
    await activateTip(fake);
    fake.source.commit(VALID_FILES);
    await activateTip(fake);
    expect(describeSource(fake)).toBe(short(goodCommit));
  });

  test("no revision is active if none was valid", async () => {
    const fake = openFakeStack();
    fake.source.commit(INVALID_FILES);
    await activateTip(fake);
    expect(describeSource(fake)).toBe("nothing, 1 problem");
  });

  test("the active revision stays while the remote is down", async () => {
    const fake = openFakeStack();
    const goodCommit = fake.source.commit(VALID_FILES);
    await activateTip(fake);
    fake.source.commit(NEWER_FILES);
    fake.source.error = REMOTE_DOWN;
    await activateTip(fake);
    expect(describeSource(fake)).toBe(`${short(goodCommit)}, error: unreachable`);
  });

  test("the active revision stays if the remote fails between fetching the tip and reading its files", async () => {
    const fake = openFakeStack();
    const goodCommit = fake.source.commit(VALID_FILES);
    await activateTip(fake);
    fake.source.commit(NEWER_FILES);
    await fake.reconciler.source.fetch();
    fake.source.error = REMOTE_DOWN;
    await fake.reconciler.source.activate();
    expect(describeSource(fake)).toBe(`${short(goodCommit)}, error: unreachable`);
  });
});

/** A restarted stack whose state ConfigMap records the valid commit `goodCommit`. */
async function openRestarted(): Promise<{ readonly fake: FakeStack; readonly goodCommit: string }> {
  const before = openFakeStack();
  const goodCommit = before.source.commit(VALID_FILES);
  await activateTip(before);
  await before.reconciler.state.write(() => ({ revision: goodCommit }));
  return { fake: openFakeStack({ reuseFrom: before }), goodCommit };
}

describe("SourceTracker.activate after a restart", () => {
  test("an invalid tip activates the recorded revision", async () => {
    const { fake, goodCommit } = await openRestarted();
    fake.source.commit(INVALID_FILES);
    await activateTip(fake);
    expect(describeSource(fake)).toBe(`${short(goodCommit)}, 1 problem`);
  });

  test("a failed fetch activates the recorded revision if its commit is still readable", async () => {
    const { fake, goodCommit } = await openRestarted();
    fake.source.onRequest = (line) => {
      // "tip" is the request for the newest commit of the branch.
      if (line === "tip") throw REMOTE_DOWN;
    };
    await activateTip(fake);
    expect(describeSource(fake)).toBe(`${short(goodCommit)}, error: unreachable`);
  });

  test("nothing is active if the recorded commit is lost too, and the error reports that", async () => {
    const { fake } = await openRestarted();
    await fake.reconciler.state.write(() => ({ revision: "f".repeat(40) }));
    fake.source.commit(INVALID_FILES);
    await activateTip(fake);
    expect(describeSource(fake)).toBe("nothing, 1 problem, error: lost-commit");
  });

  test("a valid tip becomes active", async () => {
    const { fake } = await openRestarted();
    const newerCommit = fake.source.commit(NEWER_FILES);
    await activateTip(fake);
    expect(describeSource(fake)).toBe(short(newerCommit));
  });
});

describe("a tip that does not descend from the active revision", () => {
  test.each([
    { relation: "ancestor", warnings: [] },
    { relation: "unknown", warnings: [] },
    { relation: "descendant", warnings: ["the branch was reset to an earlier commit"] },
    { relation: "diverged", warnings: ["the branch's history was rewritten"] },
  ] as const)(
    "relation of the previous commit to the tip: $relation; warnings: $warnings",
    async ({ relation, warnings }) => {
      const fake = openFakeStack();
      const goodCommit = fake.source.commit(VALID_FILES);
      await pass(fake);
      const newerCommit = fake.source.commit(NEWER_FILES);
      fake.source.relation = relation;
      await pass(fake);
      await pass(fake);
      const [next, previous] = [short(newerCommit), short(goodCommit)];
      expect(describeSource(fake)).toBe(next);
      expect(fake.warnings).toEqual(
        warnings.map(
          (text) =>
            `commit ${next} is not a descendant of the previous commit ${previous}: ${text}`,
        ),
      );
    },
  );

  test("causes a warning after a restart with a different repository", async () => {
    const { fake, goodCommit } = await openRestarted();
    fake.source.removeCommit(goodCommit);
    fake.source.commit(NEWER_FILES);
    await pass(fake);
    expect(fake.warnings).toEqual([
      expect.stringMatching(
        /is not a descendant of .*: the previous commit is not in the repository; the history/,
      ),
    ]);
  });

  test("is applied even if the remote cannot compare the commits", async () => {
    const { fake } = await openRestarted();
    const newerCommit = fake.source.commit(NEWER_FILES);
    fake.source.relate = async () => Promise.reject(REMOTE_DOWN);
    await pass(fake);
    expect([describeSource(fake), fake.warnings]).toEqual([short(newerCommit), []]);
  });

  test("causes a warning only on the leader, not in a preview or without a term", async () => {
    const { fake } = await openRestarted();
    fake.source.commit(NEWER_FILES);
    fake.source.relation = "diverged";
    await fake.reconciler.source.fetch();
    await fake.reconciler.pass({ isPreview: true });
    const reader = openFakeStack({ reuseFrom: fake, term: undefined });
    await pass(reader);
    expect([fake.warnings, reader.warnings]).toEqual([[], []]);
    await pass(fake);
    expect(fake.warnings).toEqual([expect.stringContaining("history was rewritten")]);
  });

  test("causes one warning, even while the new commit cannot be recorded", async () => {
    const fake = openFakeStack();
    fake.source.commit(VALID_FILES);
    await pass(fake);
    fake.source.commit(NEWER_FILES);
    fake.source.relation = "diverged";
    fake.cluster.onRequest = (line) => {
      if (line.startsWith("apply")) throw new ClusterError("unreachable", "no answer");
    };
    await pass(fake);
    await pass(fake);
    expect(fake.warnings.filter((text) => text.includes("is not a descendant of")).length).toBe(1);
  });
});

test("a valid tip becomes active even if the state ConfigMap is unreadable", async () => {
  const { fake } = await openRestarted();
  const newerCommit = fake.source.commit(NEWER_FILES);
  fake.cluster.onRequest = () => {
    throw new ClusterError("unreachable", "no answer");
  };
  await activateTip(fake);
  expect([describeSource(fake), fake.warnings]).toEqual([short(newerCommit), []]);
});
