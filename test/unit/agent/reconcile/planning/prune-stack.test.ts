import { describe, expect, test } from "vitest";
import { confirmPrune } from "../../../../../src/agent/operations/controls.ts";
import { ClusterError } from "../../../../../src/core/model/base/errors.ts";
import {
  configMapText,
  type FakeStack,
  openFakeStack,
} from "../../../../support/agent/fake-stack.ts";
import {
  type RunningStack,
  runFakeStack as run,
} from "../../../../support/agent/run-fake-stack.ts";
import { listDeleteRequests } from "../../../../support/manifests/dropped-kinds.ts";
import { keyFrom } from "../../../../support/plan/snapshot-builder.ts";

const A = "ConfigMap/shop/a";
const B = "ConfigMap/shop/b";

/** Three ConfigMaps: `b` depends on `a`, and `c` is independent. */
const ALL_FILES = {
  "a.yaml": configMapText("a", "1"),
  "b.yaml": configMapText("b", "1", "{ lockstep.dev/after: ConfigMap/shop/a@exists }"),
  "c.yaml": configMapText("c", "1"),
};
const { "c.yaml": C_TEXT } = ALL_FILES;

function orphans({ statuses }: RunningStack): readonly string[] {
  return (statuses.at(-1)?.orphans ?? []).map(({ id, action }) => `${action} ${id}`);
}

async function install(
  files: Record<string, string> = ALL_FILES,
): Promise<FakeStack & { running: RunningStack }> {
  const fake = openFakeStack();
  fake.source.commit(files);
  const running = run(fake);
  await fake.clock.advance(10_000);
  return { ...fake, running };
}

describe("an object that was removed from Git", () => {
  test("is deleted after its dependents", async () => {
    const fake = await install();
    fake.source.commit({ "c.yaml": C_TEXT });
    await fake.clock.advance(60_000);
    expect(listDeleteRequests(fake)).toEqual([`delete ${B}`, `delete ${A}`]);
    expect(fake.running.statuses.at(-1)).toMatchObject({ inSync: true, orphans: [] });
  });

  test("is deleted once, and later passes send nothing", async () => {
    const fake = await install();
    fake.source.commit({ "c.yaml": C_TEXT });
    await fake.clock.advance(60_000);
    const before = fake.cluster.requests.length;
    await fake.clock.advance(600_000);
    expect(fake.cluster.requests.length).toBe(before);
  });

  test("is planned again after a conflict, and waits after a rejected delete", async () => {
    const fake = await install();
    const errorCodes: ("conflict" | "forbidden")[] = ["conflict", "forbidden"];
    fake.cluster.onRequest = (line) => {
      const code = line === `delete ${B}` ? errorCodes.shift() : undefined;
      if (code !== undefined) throw new ClusterError(code, `${code}!`);
    };
    fake.source.commit({ "c.yaml": C_TEXT });
    await fake.clock.advance(10_000);
    expect(listDeleteRequests(fake)).toEqual([`delete ${B}`, `delete ${B}`]);
    expect(fake.running.statuses.at(-1)?.orphans).toContainEqual({
      id: B,
      action: "hold",
      reason: "forbidden!",
      why: { code: "DeleteRefused", quote: "forbidden!" },
    });
    await fake.clock.advance(120_000);
    expect(listDeleteRequests(fake)).toEqual([
      `delete ${B}`,
      `delete ${B}`,
      `delete ${B}`,
      `delete ${A}`,
    ]);
  });

  test("is not deleted while a kind cannot be listed", async () => {
    const fake = await install();
    fake.cluster.unlistableKinds.add("ConfigMap");
    fake.cluster.catchUp();
    fake.source.commit({ "c.yaml": C_TEXT });
    await fake.clock.advance(60_000);
    expect(listDeleteRequests(fake)).toEqual([]);
  });
});

describe("the prune limit", () => {
  test("an empty source deletes nothing until the user confirms that commit", async () => {
    const fake = await install();
    fake.source.commit({ "readme.md": "nothing" });
    await fake.clock.advance(60_000);
    expect(listDeleteRequests(fake)).toEqual([]);
    expect(orphans(fake.running)).toEqual([`hold ${A}`, `hold ${B}`, "hold ConfigMap/shop/c"]);
    expect(await confirmPrune(fake.reconciler, "0".repeat(10))).toBe(false);
    expect(await confirmPrune(fake.reconciler, fake.reconciler.source.tip.slice(0, 10))).toBe(true);
    await fake.clock.advance(60_000);
    expect(listDeleteRequests(fake)).toEqual([
      `delete ${B}`,
      "delete ConfigMap/shop/c",
      `delete ${A}`,
    ]);
    expect(fake.cluster.objects.has(keyFrom(A))).toBe(false);
  });

  test("the commit that a closed window pins can be confirmed", async () => {
    const fake = openFakeStack({
      config: [
        "prune: { limit: { objects: 1 } }",
        // The fake clock starts at 00:16:40.
        'windows: [{ kind: deny, schedule: "20 0 * * *", duration: 1h }]',
      ],
    });
    const firstCommit = fake.source.commit(ALL_FILES);
    run(fake);
    await fake.clock.advance(10_000);
    const pinnedCommit = fake.source.commit({ "c.yaml": configMapText("c", "2") });
    await fake.clock.advance(300_000);
    fake.source.commit({ "c.yaml": configMapText("c", "3") });
    await fake.clock.advance(60_000);
    expect(fake.reconciler.status.orphans.map(({ confirm }) => confirm)).toContain(pinnedCommit);
    expect(await confirmPrune(fake.reconciler, firstCommit)).toBe(false);
    expect(await confirmPrune(fake.reconciler, pinnedCommit)).toBe(true);
    await fake.clock.advance(60_000);
    expect(listDeleteRequests(fake)).toEqual([`delete ${B}`, `delete ${A}`]);
  });

  test("a confirmation applies to one commit only", async () => {
    const fake = await install();
    fake.source.commit({ "readme.md": "nothing" });
    await fake.clock.advance(10_000);
    expect(await confirmPrune(fake.reconciler, fake.reconciler.source.tip)).toBe(true);
    fake.source.commit({ "readme.md": "nothing at all" });
    await fake.clock.advance(60_000);
    expect(listDeleteRequests(fake)).toEqual([]);
  });
});

test("a one-shot sync waits for the retry of a write that was rejected just after a prune", async () => {
  const { clock, cluster, source, reconciler } = openFakeStack();
  async function syncTo(name: string) {
    source.commit({ "k.yaml": configMapText("keep", "1"), "a.yaml": configMapText(name, "1") });
    await reconciler.source.fetch();
    for (let count = 0; count < 5; count += 1) await reconciler.pass();
  }
  await syncTo("old");
  cluster.onRequest = (line) => {
    if (line === "apply ConfigMap/shop/new") {
      throw new ClusterError("invalid", "provided port is already allocated");
    }
  };
  // The prune of `old` may have freed the port, so the rejected write is retried early.
  await syncTo("new");
  expect([reconciler.status.orphans, reconciler.hasFinished]).toEqual([[], false]);
  await clock.advance(2_000);
  await reconciler.pass();
  expect(reconciler.hasFinished).toBe(true);
});
