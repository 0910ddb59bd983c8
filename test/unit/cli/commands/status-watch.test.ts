import { expect, test } from "vitest";
import { parseArguments } from "../../../../src/cli/arguments/parser.ts";
import { watchStatuses } from "../../../../src/cli/commands/status-watch.ts";
import { runCommand } from "../../../../src/cli/dispatch.ts";
import { showApiError } from "../../../../src/cli/output/errors.ts";
import { PLAIN } from "../../../../src/cli/terminal/palette.ts";
import { ClusterError } from "../../../../src/core/model/base/errors.ts";
import { child, WITHOUT_DB } from "../../../support/agent/child-removal.ts";
import { runParent } from "../../../support/agent/child-stacks.ts";
import { openFakeStack } from "../../../support/agent/fake-stack.ts";
import { runOnFamily } from "../../../support/cli/family-command.ts";
import { objectStatus, stackStatus } from "../../../support/documents/status-builder.ts";

const LOST = new ClusterError("unreachable", "the cluster is away");
const HANGS = new Promise(() => undefined);

function workload(name: string, declared: string, running = declared) {
  return objectStatus(`Deployment.apps/shop/${name}`, {
    version: { declared, running: [running] },
  });
}

function stack(name: string, version: string) {
  return stackStatus({ name, objects: [workload("api", version)] });
}

/** Gives each read the next answer, which is a list of statuses or an error, and then interrupts the watch. */
async function watch(answers: readonly unknown[], { flags = [], window } = {}) {
  const { clock } = openFakeStack();
  const interrupt = new AbortController();
  const [writes, logs, readsAtMs] = [[], [], []];
  const context = {
    stdout: (text: string) => writes.push(text),
    stderr: { isTerminal: false },
    log: { info: (text: string) => logs.push(text), warn: (text: string) => logs.push(text) },
    palette: PLAIN,
    signal: interrupt.signal,
    window,
  };
  const command = parseArguments(["status", "-w", ...flags], "0").value;
  const startMs = clock.now();
  const ended = watchStatuses({ command, context }, clock, async () => {
    const answer = await answers[readsAtMs.push(clock.now() - startMs) - 1];
    if (answer instanceof Error) throw answer;
    if (answer === undefined) interrupt.abort();
    if (typeof answer === "string") return { ok: false, problems: [{ what: answer }] };
    return answer === undefined ? HANGS : { ok: true, value: { stacks: answer, offNames: [] } };
  }).catch((error: unknown) => error);
  for (let count = 0; count < 60; count += 1) await clock.advance(1_000);
  return { result: await ended, stdout: writes.join(""), writes, logs, readsAtMs };
}

const CHANGES = [
  [stack("db", "16"), stack("shop", "1.4")],
  [stack("db", "16"), stack("shop", "1.4")],
  [stack("db", "16"), stack("shop", "1.5")],
  [stack("shop", "1.5")],
];

test("in a pipe, it prints the list and then a line for each change, until it is interrupted", async () => {
  const { result, stdout } = await watch(CHANGES);
  expect(stdout).toBe(`STACK  STATE               COMMIT   VERSIONS
db     in sync             1a2b3c4  16
shop   in sync             1a2b3c4  1.4
shop   in sync             1a2b3c4  1.5
db     removed             -        -
`);
  expect(result).toBe(0);
});

test("a line has at most three versions, with the changing ones first", async () => {
  const objects = [
    ...["web", "admin", "docs"].map((name) => workload(name, "2.1")),
    ...["7", "8", "9"].map((version) => workload(`cache${version}`, version)),
    workload("api", "1.5", "1.4"),
  ];
  const { stdout } = await watch([[stackStatus({ objects })]]);
  expect(stdout).toContain("  1.4 → 1.5 (api), 2.1 (web +2), 7 (cache7) and 2 more\n");
});

test("with JSON output, each change is a document on one line", async () => {
  const { stdout } = await watch(CHANGES, { flags: ["-o", "json"] });
  const lines = stdout.trimEnd().split("\n");
  expect(lines.map((line) => JSON.parse(line))).toEqual([
    { stacks: [stack("db", "16")] },
    { stacks: [stack("shop", "1.4")] },
    { stacks: [stack("shop", "1.5")] },
    { stacks: [], removed: ["db"] },
  ]);
});

test("with JSON output, the error that ends it is one line too", () => {
  let stdout = "";
  showApiError(
    parseArguments(["status", "-w", "-o", "json"], "0").value,
    { id: "", code: "forbidden", message: "no" },
    { stdout: (text) => (stdout += text), stderr: { palette: PLAIN, write: () => undefined } },
  );
  expect(stdout).toMatch(/^\{.*\}\n$/);
});

test.each([
  { rows: 4, isRedrawn: true },
  { rows: 3, isRedrawn: false },
])("in a window of $rows rows, two stacks are redrawn: $isRedrawn", async ({ rows, isRedrawn }) => {
  const { writes } = await watch(CHANGES, { window: { columns: () => 80, rows: () => rows } });
  expect(writes[1].startsWith("\u001B[3A\rSTACK")).toBe(isRedrawn);
});

test.each([
  { failures: [LOST, LOST], text: "the cluster is away" },
  { failures: [HANGS], text: "the status could not be read within 30s" },
  { failures: ["unknown stack shop"], text: "unknown stack shop" },
])("it reports once that $text, and goes on", async ({ failures, text }) => {
  const { logs, stdout } = await watch([[stack("shop", "1")], ...failures, [stack("shop", "2")]]);
  expect(logs).toEqual([
    `${text}. The list may be stale; retrying every 2s`,
    "the list is current again",
  ]);
  expect(stdout).toMatch(/ 2\n$/);
});

test.each([
  { when: "the first read fails", answers: [LOST] },
  { when: "the user's rights end", answers: [CHANGES[0], new ClusterError("forbidden", "no")] },
])("it ends with the error if $when", async ({ answers }) => {
  expect((await watch(answers)).result).toBe(answers.at(-1));
});

test.each([
  { count: 50, intervalMs: 2_000 },
  { count: 51, intervalMs: 5_000 },
])("it reads $count stacks every $intervalMs ms", async ({ count, intervalMs }) => {
  const stacks = Array.from({ length: count }, (_, index) => stack(`s${index}`, "1"));
  expect((await watch([stacks])).readsAtMs).toEqual([0, intervalMs]);
});

test("with a kubeconfig, --list has the children, and --watch sees them come and go", async () => {
  const agent = await runParent({ ...child("db"), ...child("web") });
  const { stdout: list } = await runOnFamily(agent, "status --list");
  expect(list.match(/^\S+/gm)).toEqual(["STACK", "prod", "db", "web"]);

  const interrupt = new AbortController();
  const started = Promise.withResolvers();
  let stdout = "";
  function print(text: string): void {
    stdout += text;
    started.resolve();
  }
  const watching = runOnFamily(agent, "status --watch", {
    run: async (command, context) =>
      runCommand(command, { ...context, stdout: print, signal: interrupt.signal }),
  });
  await started.promise;
  await agent.push({ ...WITHOUT_DB, ...child("mail") });
  await agent.clock.advance(10_000);
  interrupt.abort();
  await watching;
  expect(stdout).toMatch(/^mail /m);
  expect(stdout).toMatch(/^db +removed/m);
});
