import { expect, test } from "vitest";
import { describeFleet, runsCommit } from "../../../../../src/core/report/fleet/fleet.ts";
import { renderFleetMarkdown, tabulateFleet } from "../../../../../src/core/report/fleet/tables.ts";
import { statusFile } from "../../../../support/git/status-branches.ts";

const [OLD, NEW] = ["a", "b"].map((digit) => digit.repeat(40));
const BROKEN = {
  verdict: "failing",
  unhealthy: true,
  cause: "ImagePullBackOff",
  versions: [{ id: "Deployment.apps/web/web", running: ["1.3.0"], wanted: "1.4.0" }],
};
const MALFORMED = {
  branch: "",
  cluster: "south",
  stack: "apps",
  kind: "malformed",
  message: "is not valid JSON",
};

function fleetOf(files, filter = {}, others = []) {
  const reports = files.map((file) => ({ ...file, branch: "", kind: "valid", file }));
  return describeFleet(
    [...reports, ...others],
    { clusters: [], labels: [], ...filter },
    Date.now(),
  );
}

function textsOf(document) {
  return tabulateFleet(document).map(({ columns, rows }) => [
    columns.join(" | "),
    ...rows.map((row) => row.map(({ text }) => text).join(" | ")),
  ]);
}

test("problems come first, and a bad report affects only its cluster's column", () => {
  const files = [statusFile("east", NEW), statusFile("west", NEW, {}, [BROKEN])];
  expect(textsOf(fleetOf(files, {}, [MALFORMED]))).toEqual([
    [
      "Stack | State | Clusters | Cause",
      "(all) | unknown | south | the report of apps is not valid JSON",
      "web | failing | west | ImagePullBackOff",
    ],
    [
      "Stack | south | west | east",
      "web | unknown | 1.3.0 → 1.4.0 (failing) | 1.4.0",
      "apps | unknown | bbbbbbb | bbbbbbb",
    ],
  ]);
});

test("a stack that waits for approval says so", () => {
  const waiting = { verdict: "on-hold", approval: true };
  const [problems] = textsOf(fleetOf([statusFile("east", NEW, {}, [waiting])]));
  expect(problems[1]).toContain("web | waits for approval | east");
});

test("a finished Job is not waiting for its version", () => {
  const versions = [{ id: "Job.batch/web/migrate", running: [], wanted: "1" }];
  expect(textsOf(fleetOf([statusFile("east", NEW, {}, [{ versions }])])).join()).not.toContain("→");
});

test("a stale report is never in sync", () => {
  const writtenAt = new Date(Date.now() - 3 * 3_600_000).toISOString();
  const [cluster] = fleetOf([statusFile("east", NEW, { writtenAt })]).clusters;
  expect(cluster).toMatchObject({ state: "unknown", problems: [expect.stringContaining("stale")] });
  expect(cluster.stacks.map(({ verdict }) => verdict)).toEqual(["unknown", "unknown"]);
});

test("of many clusters, those that agree share a row", () => {
  const files = Array.from({ length: 9 }, (_, index) =>
    statusFile(`c${index}`, NEW, {}, [index === 4 ? BROKEN : {}]),
  );
  expect(textsOf(fleetOf(files, { stack: "web" }))[1]).toEqual([
    "Stack | Runs | Clusters",
    "web | 1.3.0 → 1.4.0 (failing) | c4",
    "web | 1.4.0 | 8 clusters: c0, c1, …",
  ]);
});

test.each([
  [{ clusters: ["w*"] }, ["west"]],
  [{ clusters: ["east", "missing"] }, ["missing", "east"]],
  [{ labels: [["tier", "prod"]] }, ["south", "west"]],
  [{ stack: "db" }, ["south"]],
])("the filter %j selects %j, and hides no cluster that may match", (filter, names) => {
  const files = [statusFile("east", NEW), statusFile("west", NEW, { labels: { tier: "prod" } })];
  expect(fleetOf(files, filter, [MALFORMED]).clusters.map(({ name }) => name)).toEqual(names);
});

test("a report's text stays text in Markdown, and only a web address becomes a link", () => {
  const child = { ...BROKEN, cause: "a | b`\n# @all", commitUrl: "javascript:alert(1)" };
  const document = fleetOf([statusFile("east", NEW, {}, [child])]);
  expect(renderFleetMarkdown(document)).toContain(String.raw`a \u007c b\u0060`);
  expect(renderFleetMarkdown(document)).not.toContain("\n# @all");
  expect(document.clusters[0].stacks[1]).not.toHaveProperty("commitUrl");
});

const UNPROVEN = { commits: [{ commit: NEW, fetchedAt: "2026-01-01T00:00:00Z" }] };

test.each([
  ["a healthy cluster", statusFile("a", NEW, {}, [{ commit: OLD }]), undefined, true],
  ["an earlier commit", statusFile("a", OLD), undefined, false],
  ["an unhealthy child", statusFile("a", NEW, {}, [BROKEN]), undefined, false],
  ["stacks that were not yet healthy together", statusFile("a", NEW, UNPROVEN), undefined, false],
  ["one stack that has the commit", statusFile("a", NEW, UNPROVEN), "web", true],
  [
    "one stack that may not have seen it",
    statusFile("a", NEW, UNPROVEN, [{ commit: OLD }]),
    "web",
    false,
  ],
])("%s runs the commit: %#", async (_, file, stack, expected) => {
  expect(await runsCommit(file, stack, async (each) => each === NEW)).toBe(expected);
});

function waveFiles(west = {}) {
  const waiting = { commit: NEW, state: "waiting", dueAt: "2030-01-01T00:00:00Z" };
  const proposed = { commit: OLD, state: "proposed", url: "https://git.example/pulls/4" };
  return [
    statusFile("canary", NEW, { branch: "main", promotion: { branch: "regions", ...waiting } }),
    statusFile("north", OLD, { branch: "regions" }),
    statusFile("production", OLD, { branch: "production" }),
    statusFile("west", OLD, {
      branch: "regions",
      promotion: { branch: "production", ...proposed },
      ...west,
    }),
  ];
}

test("waves are in order, each with its due time or pull request", () => {
  const [waves, [columns]] = textsOf(fleetOf([statusFile("alone", OLD), ...waveFiles()]));
  expect(waves).toEqual([
    "Wave | Branch | Clusters | Promotion",
    "1 | main | canary | canary: bbbbbbb will be promoted to regions at 2030-01-01 00:00 UTC if it stays healthy",
    "2 | regions | north, west | west: aaaaaaa was proposed for production in https://git.example/pulls/4",
    "3 | production | production | –",
  ]);
  expect(columns).toBe("Stack | canary | north | west | production | alone");
  expect(fleetOf(waveFiles(), { clusters: ["production"] }).waves).toMatchObject([{ number: 3 }]);
});

test.each([
  [
    { promotion: { branch: "production", commit: OLD, state: "held", reason: "why" } },
    "is not promoted to production: why",
  ],
  [{ writtenAt: "2020-01-01T00:00:00Z" }, "the promotion to production is unknown"],
  [
    { promotion: { branch: "production", commit: OLD, state: "parked" } },
    "to production is parked",
  ],
  [{ promotion: { branch: "main" } }, "no commit waits for main"],
])("a wave with %j says so", (west, text) => {
  expect(textsOf(fleetOf(waveFiles(west))).join()).toContain(text);
});

test.each([
  [{ held: true }, "held"],
  [{}, "in progress"],
])("a progressing stack with %j counts as %s, and keeps its verdict in JSON", (flag, text) => {
  const fleet = fleetOf([statusFile("east", NEW, {}, [{ verdict: "progressing", ...flag }])]);
  expect(textsOf(fleet).map((rows) => rows[1])).toEqual([
    `web | ${text} | east | `,
    `web | 1.4.0 (${text})`,
  ]);
  expect(renderFleetMarkdown(fleet)).toContain(`1 cluster: 1 ${text}`);
  expect(fleet.clusters).toMatchObject([
    { state: "progressing", stacks: [{}, { verdict: "progressing" }] },
  ]);
});
