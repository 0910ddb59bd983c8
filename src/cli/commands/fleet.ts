import { once } from "node:events";
import { resolve } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import type { AgentConfig, StackConfig } from "../../core/config/agent-config.ts";
import { withoutUnset } from "../../core/config/values/settings.ts";
import { SourceError } from "../../core/model/base/errors.ts";
import { invariant } from "../../core/model/base/invariant.ts";
import type { Parsed } from "../../core/model/base/problem.ts";
import { durationText, listText, shortCommit } from "../../core/model/base/text.ts";
import type { JsonObject } from "../../core/model/object/json.ts";
import {
  describeFleet,
  type FleetDocument,
  isUndone,
  revertsFile,
  runsCommit,
  type ShownState,
} from "../../core/report/fleet/fleet.ts";
import { type BranchReport, selectReportBranches } from "../../core/report/fleet/status-file.ts";
import {
  type FleetCell,
  listReportTimes,
  renderFleetMarkdown,
  summarizeFleet,
  tabulateFleet,
} from "../../core/report/fleet/tables.ts";
import type { CommandOf } from "../arguments/command.ts";
import { buildAdHocConfig, withFlagNames } from "../context/ad-hoc-stack.ts";
import type { CommandContext } from "../context/command-context.ts";
import { showDocument } from "../output/document.ts";
import { showValidationErrors } from "../output/errors.ts";
import { EXIT_CODES } from "../output/exit-code.ts";
import { warningLine } from "../output/warnings.ts";
import { maxTextWidth, padText } from "../terminal/fit.ts";
import { type Line, paintLines, paintSections, type StyledText } from "../terminal/line.ts";
import type { Tone, View } from "../terminal/palette.ts";

/** How often `--wait` asks Git. */
const POLL_MS = 5_000;
/** The most reports whose age is printed. */
const AGES_MAX = 6;

const TONES: Partial<Record<ShownState, Tone>> = {
  unknown: "bad",
  failing: "bad",
  "in-sync": "good",
};

interface Fleet {
  readonly command: CommandOf<"fleet">;
  readonly context: CommandContext;
  /** The repository, as the `source` of a stack. */
  readonly source: JsonObject;
  readonly workDir: string;
  readonly read: () => Promise<readonly BranchReport[]>;
}

/** Shows what the clusters report to a repository. @throws {SourceError} */
export async function showFleet(
  command: CommandOf<"fleet">,
  context: CommandContext,
): Promise<number> {
  const { repository: url, tokenEnv } = command;
  const [sshKeyFile, knownHostsFile] = [command.sshKeyFile, command.knownHostsFile].map(
    (each) => each && resolve(each),
  );
  const source = withoutUnset({ url, tokenEnv, sshKeyFile, knownHostsFile });
  const workDir = await context.temporaryFolder();
  const config = await configure({ command, context, source, workDir });
  if (!config.ok) return showValidationErrors(command, config.problems, context);
  const reader = context.openStatusReader(...config.value);
  async function read(): Promise<readonly BranchReport[]> {
    const request = { prefix: "lockstep/", select: selectReportBranches };
    return reader.read(request).catch((error: unknown) => {
      if (!(error instanceof SourceError)) throw error;
      throw new SourceError(error.code, withFlagNames(error.message), error);
    });
  }
  const fleet = { command, context, source, workDir, read };
  try {
    if (command.wait !== undefined) return await waitForCommit(fleet, command.wait);
    const document = await readFleet(fleet);
    if (command.port !== undefined) return await serve(fleet, command.port);
    show(fleet, document);
    const { clusters } = document;
    const isInSync = clusters.length > 0 && clusters.every(({ state }) => state === "in-sync");
    return isInSync ? EXIT_CODES.success : EXIT_CODES.notInSync;
  } finally {
    await reader.close();
  }
}

/** A configuration with one stack, which has the repository as its source. */
async function configure(fleet: Omit<Fleet, "read">): Promise<Parsed<[AgentConfig, StackConfig]>> {
  const { command, context, source, workDir } = fleet;
  const config = await buildAdHocConfig({ name: "fleet", source }, command, context, workDir);
  if (!config.ok) return config;
  const [stack] = config.value.stacks;
  invariant(stack !== undefined, "the configuration has a stack");
  return { ok: true, value: [config.value, stack] };
}

async function readFleet({ command, context, read }: Fleet): Promise<FleetDocument> {
  return describeFleet(await read(), { ...command.filter, stack: command.stack }, context.now());
}

async function serve(fleet: Fleet, port: number): Promise<number> {
  const { context } = fleet;
  const server = await context.serveFleet(port, async () => readFleet(fleet));
  context.stdout(`Serving the fleet at http://127.0.0.1:${server.port}/ until you press Ctrl+C.\n`);
  if (!context.signal.aborted) await once(context.signal, "abort");
  await server.close();
  return EXIT_CODES.success;
}

/** A failure of Git ends the wait only if it is the first read, or lasts until the timeout. */
async function waitForCommit(
  fleet: Fleet,
  { commit, timeoutMs }: NonNullable<Fleet["command"]["wait"]>,
): Promise<number> {
  const { context } = fleet;
  const endsAtMs = context.now() + timeoutMs;
  const includes = openAncestry(fleet, commit);
  let document = await checkCommit(fleet, commit, includes);
  while (!isDone(document) && context.now() < endsAtMs && !context.signal.aborted) {
    const delayMs = Math.min(POLL_MS, endsAtMs - context.now());
    await delay(delayMs, undefined, { signal: context.signal }).catch(() => undefined);
    try {
      document = await checkCommit(fleet, commit, includes);
    } catch (error) {
      if (!(error instanceof SourceError) || context.now() >= endsAtMs) throw error;
      context.stderr.write(paintLines([warningLine(error.message)], context.stderr.palette));
    }
  }
  const missing = document.clusters.filter((each) => !each.runsCommit).map(({ name }) => name);
  const result = isDone(document)
    ? "runs on every selected cluster"
    : `does not run on ${missing.join(", ") || "any cluster"} after ${durationText(timeoutMs)}`;
  show(fleet, document, [`${shortCommit(commit)} ${result}`]);
  return isDone(document) ? EXIT_CODES.success : EXIT_CODES.notInSync;
}

function isDone({ clusters }: FleetDocument): boolean {
  return clusters.length > 0 && clusters.every((each) => each.runsCommit);
}

async function checkCommit(
  { command, context, read }: Fleet,
  commit: string,
  includes: (commit: string) => Promise<boolean>,
): Promise<FleetDocument> {
  const { filter, stack } = command;
  const reports = await read();
  const document = describeFleet(reports, { ...filter, stack }, context.now());
  const { clusters } = document;
  const running = new Set(clusters.flatMap(({ name, problems }) => (problems[0] ? [] : name)));
  const keeps = isUndone(reports, commit) ? async (each: string) => each === commit : includes;
  for (const each of reports) {
    if (!running.has(each.cluster) || each.kind !== "valid") continue;
    if (!(await runsCommit(each.file, stack, keeps))) running.delete(each.cluster);
  }
  return {
    ...document,
    clusters: clusters.map((each) => ({ ...each, runsCommit: running.has(each.name) })),
  };
}

/** Returns a function that tells whether a reported commit is `wanted`, or descends from it and keeps its change. */
function openAncestry(fleet: Fleet, wanted: string): (commit: string) => Promise<boolean> {
  const results = new Map([[wanted, true]]);
  async function ask(commit: string): Promise<boolean> {
    const config = await configure({ ...fleet, source: { ...fleet.source, commit } });
    // The report has no commit id in this place.
    if (!config.ok) return false;
    const repository = fleet.context.openSource(...config.value, { adHoc: "committed" });
    try {
      await repository.findTip();
      if ((await repository.relate(wanted, commit)) !== "ancestor") return false;
      const [parent] = (await repository.readCommit(wanted)).parents ?? [];
      return !revertsFile({
        before: parent === undefined ? [] : await repository.readRepositoryTree(parent),
        after: await repository.readRepositoryTree(wanted),
        later: await repository.readRepositoryTree(commit),
      });
    } catch (error) {
      // A child may follow another repository.
      if (error instanceof SourceError && error.code === "not-found") return false;
      throw error;
    } finally {
      await repository.close();
    }
  }
  return async (commit) => {
    results.set(commit, results.get(commit) ?? (await ask(commit)));
    return results.get(commit) === true;
  };
}

function show({ command, context }: Fleet, document: FleetDocument, ...notes: Line[]): void {
  showDocument(command, document, context, (_, view) =>
    command.isMarkdown
      ? renderFleetMarkdown(document)
      : renderText(document, view) + paintLines(notes, view.palette),
  );
}

function renderText(document: FleetDocument, { nowMs, palette }: View): string {
  const tables = tabulateFleet(document).map(({ columns, rows }): readonly Line[] => {
    const widths = columns.map((title, index) =>
      maxTextWidth([title, ...rows.map((row) => row[index]?.text ?? "")]),
    );
    function align({ text, state }: FleetCell, index: number): StyledText {
      const padded = index === columns.length - 1 ? text : padText(text, (widths[index] ?? 0) + 2);
      return state === undefined ? padded : { text: padded, tone: TONES[state] ?? "wait" };
    }
    const header = columns.map((title, index) => padText(title, (widths[index] ?? 0) + 2)).join("");
    return [[{ text: header.trimEnd(), tone: "strong" }], ...rows.map((row) => row.map(align))];
  });
  const ages = listReportTimes(document).map(
    ({ at, name }) => `${name} ${durationText(nowMs - Date.parse(at))} ago`,
  );
  const reported = ages.length === 0 ? [] : [[`reported: ${listText(ages, AGES_MAX)}`]];
  return paintSections([...tables, [...reported, [summarizeFleet(document)]]], palette);
}
