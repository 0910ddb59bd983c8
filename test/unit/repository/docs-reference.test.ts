import { join, posix } from "node:path";
import type { Command } from "commander";
import { expect, test } from "vitest";
import { createMetrics } from "../../../src/adapters/metrics/metrics.ts";
import { buildProgram } from "../../../src/cli/arguments/program.ts";
import {
  FOREIGN_ANNOTATIONS,
  GIT_ANNOTATIONS,
  LIVE_ANNOTATIONS,
  OWN_ANNOTATIONS,
} from "../../../src/cli/explain/annotations.ts";
import { listErrorTexts, listUnadoptedTexts } from "../../../src/cli/explain/errors.ts";
import { CONDITION_TEXTS, listReasonTexts, PHASE_TEXTS } from "../../../src/cli/explain/states.ts";
import type { CodeText } from "../../../src/cli/explain/topic.ts";
import { EXIT_CODES } from "../../../src/cli/output/exit-code.ts";
import { stackSchema } from "../../../src/core/state/status/status-document.ts";
import { PHASE_NAMES } from "../../../src/core/state/wording/objects.ts";
import { list, table, withGeneratedParts } from "./generated-parts.ts";
import { captures, listFiles, ROOT, read, tableRows } from "./manual.ts";

const ANNOTATIONS_PAGE = "docs/reference/annotations.md";
const CLI_PAGE = "docs/reference/cli.md";
const MARKS_PAGE = "src/agent/state/marks.md";
const METRICS_PAGE = "docs/reference/metrics.md";
const REASON_CODES_PAGE = "docs/reference/reason-codes.md";
const OBJECT_STATUS_FIELDS = stackSchema.shape.objects.element.shape;

test("the command line reference is up to date (npm run docs)", async () => {
  const program = buildProgram("0.0.0", { command: undefined, text: "" });
  const groups = Map.groupBy(program.commands, (command) => command.helpGroup());
  const commands = [...groups]
    .flatMap(([group, members]) => [
      `### ${group.replace(/:$/, "")}`,
      list(members.map(commandLine)),
    ])
    .join("\n\n");
  await expect(withGeneratedParts(CLI_PAGE, { commands })).toMatchFileSnapshot(
    join(ROOT, CLI_PAGE),
  );
});

test("the metrics reference is up to date (npm run docs)", async () => {
  const scraped = await scrapeAllMetrics();
  const rows = [...scraped.matchAll(/^# HELP (lockstep_\w+) (.+)\n# TYPE \1 (\w+)\n(.*)/gm)].map(
    ([, name, help = "", type = "", sample = ""]) => {
      expect(sample, `record ${name} in scrapeAllMetrics`).not.toBe("");
      const labels = captures(sample, /(\w+)="/g).filter((label) => label !== "le");
      return [`\`${name}{${labels.join(",")}}\``, type, help];
    },
  );
  const series = table(["Name and labels", "Type", "Description"], rows);
  await expect(withGeneratedParts(METRICS_PAGE, { series })).toMatchFileSnapshot(
    join(ROOT, METRICS_PAGE),
  );
});

test("the reason codes are up to date (npm run docs)", async () => {
  const page = withGeneratedParts(REASON_CODES_PAGE, {
    reasons: codeList(listReasonTexts()),
    errors: codeList(listErrorTexts()),
    conditions: codeList(Object.entries(CONDITION_TEXTS)),
    phases: codeList(
      OBJECT_STATUS_FIELDS.phase.options.map((phase) => [
        phase,
        { ...PHASE_TEXTS[phase], label: PHASE_NAMES[phase] },
      ]),
    ),
    unadopted: listUnadoptedTexts()
      .map(([code]) => `\`${code}\``)
      .join(", "),
  });
  await expect(page).toMatchFileSnapshot(join(ROOT, REASON_CODES_PAGE));
});

test("the annotations are up to date (npm run docs)", async () => {
  const page = withGeneratedParts(ANNOTATIONS_PAGE, {
    git: settingTable(GIT_ANNOTATIONS),
    live: settingTable(LIVE_ANNOTATIONS),
    foreign: list(
      FOREIGN_ANNOTATIONS.map(
        ({ keys, meaning }) => `\`${keys.replaceAll(" ", "`, `")}\`: ${meaning}`,
      ),
    ),
  });
  await expect(page).toMatchFileSnapshot(join(ROOT, ANNOTATIONS_PAGE));
});

test("the marks that Lockstep writes are up to date (npm run docs)", async () => {
  const rows = OWN_ANNOTATIONS.map((each) => [
    keyCell(each),
    withLinksFrom(MARKS_PAGE, each.meaning),
  ]);
  const page = withGeneratedParts(MARKS_PAGE, { marks: table(["Key", "Content"], rows) });
  await expect(page).toMatchFileSnapshot(join(ROOT, MARKS_PAGE));
});

test("the table of exit codes matches the code", () => {
  const section = read(CLI_PAGE)
    .split(/^## /m)
    .find((text) => text.startsWith("Exit codes\n"));
  const listed = tableRows(section ?? "").map(([cell]) => Number(cell));
  expect(listed).toEqual(Object.values(EXIT_CODES));
});

test("every output schema is linked", () => {
  const linked = captures(read("docs/reference/json-output.md"), /(src\/\S+\.schema\.json)/g);
  const schemas = listFiles("src").filter((path) => path.endsWith(".schema.json"));
  expect(new Set(linked)).toEqual(new Set(schemas));
});

function keyCell({ key, type, on }: (typeof OWN_ANNOTATIONS)[number]): string {
  const place = [type ?? [], on === undefined ? [] : `on ${on}`].flat().join(" ");
  return place === "" ? `\`${key}\`` : `\`${key}\`, ${place}`;
}

function settingTable(settings: typeof GIT_ANNOTATIONS): string {
  const rows = settings.map((each) => [keyCell(each), each.values, each.meaning]);
  return table(["Key", "Value", "Effect"], rows);
}

/** The links in the texts of `explain` are relative to docs/reference. */
function withLinksFrom(page: string, text: string): string {
  return text.replaceAll(/(?<=\]\()[^)]+/g, (target) =>
    posix.relative(posix.dirname(page), posix.join("docs/reference", target)),
  );
}

/** Codes with the same texts share a line. */
function codeList(texts: readonly (readonly [string, CodeText])[]): string {
  const groups = Map.groupBy(texts, ([code, { label, cause }]) =>
    label === undefined || label === code ? `: ${cause}` : ` ("${label}"): ${cause}`,
  );
  return list(
    [...groups].map(([text, codes]) => `${codes.map(([code]) => `\`${code}\``).join(", ")}${text}`),
  );
}

function commandLine(command: Command): string {
  return `\`${command.name()}\`: ${command.description()}.`;
}

/** Records a sample of every metric and scrapes them, because labels appear only in samples. */
async function scrapeAllMetrics(): Promise<string> {
  const metrics = createMetrics();
  const stack = "shop";
  metrics.passEnded({ stack, outcome: "in-sync", durationMs: 1 });
  metrics.internalErrorCaught(stack);
  metrics.written({ stack, verb: "apply", count: 1 });
  metrics.driftFound({ stack, class: "changed", action: "reverted" });
  metrics.phases(stack, new Map([["Ready", 1]]));
  metrics.contested(stack, [{ object: "web", path: "/spec", manager: "kubectl", count: 1 }]);
  metrics.webhookHandled("rung"); // The webhook triggered a fetch.
  metrics.notified({ stack, outcome: "sent" });
  metrics.observeStacks(() => [
    {
      name: stack,
      isInSync: true,
      isSuspended: false,
      isOnHold: false,
      isRolledBack: false,
      hotfixCount: 0,
      holdsLease: true,
      isCommitRejected: false,
      isFetchFailing: false,
      fetchedAtMs: 1,
      passEndedAtMs: 1,
    },
  ]);
  return metrics.text();
}
