import { setTimeout as delay } from "node:timers/promises";
import { type ExpectStatic, test } from "vitest";
import { stringify } from "yaml";
import type { JsonObject } from "../../src/core/model/object/json.ts";
import { isReady } from "./support/cluster.ts";
import {
  allOf,
  helmTest,
  openReleases,
  type Release,
  type Releases,
  versionOf,
  web,
} from "./support/releases.ts";
import { lastExitOf } from "./support/scenario.ts";

const GOOD = "1.4.0";
const BAD = "1.5.0";
const FIX = "1.6.0";

/** A faulty process lives for about 20 seconds. */
const TIMES = { stableFor: "35s", soak: "2s" };
/** Ample time for a wrong promotion or a wrongly opened gate to follow a rollback. */
const AFTERMATH_MS = 15_000;

interface BadRelease {
  /** Also the name of the application. */
  readonly fault: NonNullable<Release["fault"]>;
  /** How the kubelet says that its container ended. */
  readonly exit?: JsonObject;
  /** What the failed rollout's record names. */
  readonly cause: RegExp;
}

/** Only a Helm test meets this fault. That holds no object of its own stack, so its dependent is a stack. */
const CHART = "checkout";

const BAD_RELEASES: readonly BadRelease[] = [
  { fault: "exit", exit: { exitCode: 1 }, cause: /Deployment.*\/exit/ },
  { fault: "leak", exit: { exitCode: 137 }, cause: /Deployment.*\/leak/ },
  { fault: "liveness", exit: { exitCode: 0 }, cause: /Deployment.*\/liveness/ },
  { fault: "errors", cause: /0\.05/ },
  { fault: CHART, cause: /checkout-test/ },
];

/** Stacks that have only `onFailure`, and the versions that they must run. */
const UNGATED = [
  { name: "late", after: "5s", versions: [GOOD, BAD, GOOD] },
  // A fix that cannot start comes before the rollback, which must then pass over the late crash.
  { name: "overtaken", after: "45s", versions: [GOOD, BAD, FIX, GOOD] },
];

// One test, so that the releases share an agent and a Prometheus, and run at the same time.
test("a release that fails after it is ready is rolled back, reaches no dependent and is not promoted", async (context) => {
  const { expect } = context;
  const apps = BAD_RELEASES.map(({ fault }) => fault);
  const releases = await openReleases("bad", apps, context);
  const { repository, source } = releases;
  const firstCommits = new Map<string, string>();
  for (const app of apps) firstCommits.set(app, await commit(releases, app, { version: GOOD }));
  for (const { name } of UNGATED) {
    await repository.commit({ "web.yaml": web(name, { version: GOOD }) }, name);
  }
  const chartSource = { ...source, branch: CHART };
  await releases.install({
    stacks: [
      ...apps.filter((app) => app !== CHART).map((app) => releases.stack(app, TIMES)),
      {
        ...releases.stack(CHART, TIMES),
        source: { ...chartSource, path: "chart" },
        helm: { test: true },
      },
      { name: `${CHART}-client`, source: { ...chartSource, path: "client" }, dependsOn: [CHART] },
      ...UNGATED.map(({ name, after }) => ({
        name,
        source: { ...source, branch: name },
        onFailure: { rollback: true, after },
      })),
    ],
  });
  await releases.startLoad("load");

  await allOf([
    ...BAD_RELEASES.map(async (each) =>
      playGated(releases, each, firstCommits.get(each.fault) ?? "", expect),
    ),
    ...UNGATED.map(async (each) => playUngated(releases, each, expect)),
  ]);
  const agents = await releases.cluster.pods(releases.agentNamespace);
  expect(agents.map((pod) => lastExitOf(pod))).toEqual([undefined]);
});

async function playGated(
  releases: Releases,
  { fault, exit, cause }: BadRelease,
  good: string,
  expect: ExpectStatic,
): Promise<void> {
  const app = fault;
  const client = `${app}-client`;
  await releases.promoted(app, good);
  await releases.serves(client, GOOD);

  const bad = await commit(releases, app, { version: BAD, fault });
  await untilBadPod(releases, app, "is ready", isReady);
  if (exit !== undefined) {
    await untilBadPod(releases, app, `ends with ${JSON.stringify(exit)}`, (pod) =>
      Object.entries(exit).every(([key, value]) => lastExitOf(pod)?.[key] === value),
    );
  }
  expect(await untilVersions(releases, app, 3), app).toEqual([GOOD, BAD, GOOD]);
  await releases.serves(app, GOOD);
  await delay(AFTERMATH_MS);
  expect(await recordOf(releases, app, bad), app).toMatchObject({
    outcome: "failed",
    cause: expect.stringMatching(cause),
  });

  // The fix shows that nothing else had held the dependent or the promotion.
  const fix = await commit(releases, app, { version: FIX });
  expect(await releases.promoted(app, fix), app).toEqual([good, fix]);
  await releases.serves(client, FIX);
  expect(await releases.versionsOf(client), client).toEqual([GOOD, FIX]);
  expect(await releases.versionsOf(app), app).toEqual([GOOD, BAD, GOOD, FIX]);
}

/** The release succeeds before it crashes. */
async function playUngated(
  releases: Releases,
  { name, versions }: (typeof UNGATED)[number],
  expect: ExpectStatic,
): Promise<void> {
  async function release(each: Release): Promise<string> {
    return releases.repository.commit({ "web.yaml": web(name, each) }, name);
  }
  await releases.waitFor(name, "it is in sync", async () => {
    return (await releases.status(name))?.inSync === true;
  });
  const bad = await release({ version: BAD, fault: "exit" });
  await releases.waitFor(name, "its rollout fails late", async () => {
    return (await recordOf(releases, name, bad))?.failedLate === true;
  });
  if (versions.includes(FIX)) await release({ version: FIX, fault: "start" });
  expect(await untilVersions(releases, name, versions.length), name).toEqual(versions);
  await releases.serves(name, GOOD);
}

/** Commits a release, and the same version of its dependent, which has no fault. */
async function commit(releases: Releases, app: string, release: Release): Promise<string> {
  const { version } = release;
  const client = `${app}-client`;
  const files =
    app === CHART
      ? {
          "chart/Chart.yaml": stringify({ apiVersion: "v2", name: app, version }),
          "chart/templates/web.yaml": web(app, release),
          "chart/templates/test.yaml": helmTest(`${app}-test`, `${releases.urls.get(app)}checkout`),
          "client/web.yaml": web(client, { version }),
        }
      : { "web.yaml": web(app, release), "client.yaml": web(client, { version }, app) };
  return releases.repository.commit(files, app);
}

async function untilBadPod(
  releases: Releases,
  app: string,
  description: string,
  matches: (pod: JsonObject) => boolean,
): Promise<void> {
  await releases.waitFor(app, `a pod of ${BAD} ${description}`, async () =>
    (await releases.podsOf(app)).some((pod) => versionOf(pod) === BAD && matches(pod)),
  );
}

async function untilVersions(releases: Releases, app: string, count: number): Promise<string[]> {
  await releases.waitFor(app, `it is rolled back as its revision ${count}`, async () => {
    return (await releases.versionsOf(app)).length >= count;
  });
  return releases.versionsOf(app);
}

async function recordOf(releases: Releases, app: string, sha: string) {
  return (await releases.rollouts(app)).find((each) => each.commit === sha);
}
