import { describe, expect, test } from "vitest";
import { WaveReports } from "../../../../../src/agent/publish/promotion/wave-reports.ts";
import type { WaveCluster } from "../../../../../src/core/config/agent-config.ts";
import { ClusterError, SourceError } from "../../../../../src/core/model/base/errors.ts";
import type { BranchReport, StatusFile } from "../../../../../src/core/report/fleet/status-file.ts";

const NOW_MS = Date.UTC(2030, 0, 1);
const SIGNED = [{ name: "north", keysFile: "north.pub" }];
const BRANCH = "lockstep/north/apps";

function report(changes: Partial<StatusFile> = {}, branch = BRANCH): BranchReport {
  const file = { cluster: "north", stack: "apps", writtenAt: at(0), commits: [], ...changes };
  return { kind: "valid", branch, cluster: file.cluster, stack: file.stack, file };
}

function at(offsetMs: number): string {
  return new Date(NOW_MS + offsetMs).toISOString();
}

function numbered(epochOffset: number, count: number, changes: Partial<StatusFile> = {}) {
  return report({ sequence: { epoch: NOW_MS + epochOffset, count }, ...changes });
}

function openWave(clusters: readonly WaveCluster[]) {
  const world = { nowMs: NOW_MS, found: [], requests: [], isApiDown: false };
  const state = {
    current: { content: {} },
    async write(change) {
      if (world.isApiDown) throw new ClusterError("unreachable", "no answer");
      Object.assign(state.current.content, change());
    },
  };
  const statusReader = {
    async read(request) {
      world.requests.push(request);
      const first: unknown = world.found[0];
      if (first instanceof Error) throw first;
      return world.found;
    },
  };
  // In place of the neighbors, it returns what was asked.
  const promotion = { findNeighbors: async (...request) => request };
  const ports = { clock: { now: () => world.nowMs }, promotion, statusReader };
  const deps = { setup: { ports }, state };
  let wave = new WaveReports(clusters, deps);
  async function read(...found: readonly (BranchReport | Error)[]) {
    Object.assign(world, { found, nowMs: world.nowMs + 5_000 });
    return wave.read(["c2", "c1"]);
  }
  return {
    world,
    read,
    kinds: async (...found: Parameters<typeof read>) =>
      (await read(...found)).map(({ content }) => content.kind).join(),
    restart: (next = clusters): void => {
      wave = new WaveReports(next, deps);
    },
  };
}

test.each([
  ["on another cluster's branch", {}, report({}, "lockstep/south/apps")],
  ["on a branch that is not listed", { branches: ["reports"] }, report()],
  ["on the branch of a pull request", {}, report({}, `${BRANCH}.hotfix`)],
  ["of another cluster on its branch", {}, report({ cluster: "south" })],
])("a report %s does not count for a cluster", async (_, settings, found) => {
  expect(await openWave([{ ...SIGNED[0], ...settings }]).kinds(found)).toBe("missing");
});

test.each([
  ["is listed", { branches: [BRANCH, `${BRANCH}2`] }, []],
  ["has had a report", {}, [report({}, `${BRANCH}2`)]],
])("a branch that %s must have one", async (_, settings, earlier) => {
  const { kinds } = openWave([{ ...SIGNED[0], ...settings }]);
  await kinds(...earlier);
  expect(await kinds(report())).toBe("valid,missing");
});

test("the last reports do not count once Git cannot be read", async () => {
  const { kinds } = openWave(SIGNED);
  await kinds(report());
  expect(await kinds(new SourceError("unreachable", "Git is down"))).toBe("unreadable");
});

test("reports are read with their cluster's keys, at most every five seconds", async () => {
  const { read, world } = openWave(SIGNED);
  await read();
  world.nowMs -= 1;
  await read();
  expect(world.requests.map(({ keysFiles }) => [...keysFiles])).toEqual([[["north", "north.pub"]]]);
});

test("only the tips that are healthy now stand in, and only for unreported commits", async () => {
  const { read } = openWave(SIGNED);
  for (const commit of ["c3", "c4"]) {
    const [{ neighbors }] = await read(
      report({ commits: [{ commit, healthy: {} }, { commit: "c1" }] }),
    );
    expect(neighbors).toEqual([["c2"], [commit]]);
  }
});

describe("signed reports", () => {
  test.each([
    ["of one leader", numbered(0, 1), numbered(0, 2)],
    ["of two leaders", numbered(0, 9), numbered(1, 0)],
    ["around a clock that went back", numbered(0, 1), numbered(0, 2, { writtenAt: at(-1e7) })],
    ["of version 0.3.0", report(), report({ writtenAt: at(1) })],
    ["around an upgrade from 0.3.0", report(), numbered(1, 0)],
    ["around a downgrade to 0.3.0", numbered(0, 9), report({ writtenAt: at(1) })],
  ])("%s count only in their order, also after a restart", async (_, older, newer) => {
    const { kinds, restart } = openWave(SIGNED);
    expect([await kinds(older), await kinds(newer)]).toEqual(["valid", "valid"]);
    expect(await kinds(older)).toBe("unverified");
    await kinds();
    await kinds(new SourceError("unreachable", "Git is down"));
    restart();
    expect([await kinds(older), await kinds(newer)]).toEqual(["unverified", "valid"]);
  });

  test("are compared for each stack", async () => {
    const other = numbered(0, 1, { stack: "infra" });
    expect(await openWave(SIGNED).kinds(numbered(0, 2), other)).toBe("valid,valid");
  });

  test("are forgotten once their cluster is no longer listed", async () => {
    const { kinds, restart } = openWave(SIGNED);
    await kinds(numbered(0, 3));
    restart([{ name: "south", keysFile: "south.pub" }]);
    await kinds();
    restart();
    expect(await kinds(numbered(0, 0))).toBe("valid");
  });

  test("are recorded once the API server is back", async () => {
    const { kinds, restart, world } = openWave(SIGNED);
    world.isApiDown = true;
    await kinds(numbered(0, 2));
    world.isApiDown = false;
    await kinds();
    restart();
    expect(await kinds(numbered(0, 1), numbered(0, 2))).toBe("unverified,valid");
  });
});
