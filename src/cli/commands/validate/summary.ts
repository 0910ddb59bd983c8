import { mergeRepeatedWarnings } from "../../../core/manifests/repeated-warnings.ts";
import { describeValidationError, type Problem } from "../../../core/model/base/problem.ts";
import { countText, truncate } from "../../../core/model/base/text.ts";
import type { Line } from "../../terminal/line.ts";
import type { Applications, ExplainedObject } from "./applications.ts";

/** The most objects that a line names. `--output json` has them all. */
const NAMES_MAX = 5;
const REASON_LENGTH_MAX = 300;
/** The start of an error such as `Application argocd/web is …` or `Job.batch/shop/db is …`. The rest is its cause. */
const SUBJECT = /^([A-Z][\w.]*)(?: [a-z\d-]+)?\/\S+ /;

/** The lines before the errors: one for each reason that is not an error. */
export function remarkLines({ leftOut, notChecked, waiting }: Applications): readonly Line[] {
  return [
    ...linesByReason("left out", leftOut, ", because "),
    ...linesByReason("not checked", notChecked, ", because "),
    ...linesByReason("waiting", waiting, ", for "),
  ];
}

function linesByReason(
  label: string,
  entries: readonly ExplainedObject[],
  link: string,
): readonly Line[] {
  return [...Map.groupBy(entries, ({ reason }) => reason)].map(([reason, group]) => [
    `${label}: ${listNames(group)}${link}${reason}`,
  ]);
}

function listNames(group: readonly ExplainedObject[]): string {
  const names = group.slice(0, NAMES_MAX).map(({ object }) => object);
  const more = group.length > NAMES_MAX ? ` and ${group.length - NAMES_MAX} more` : "";
  return names.join(", ") + more;
}

/** One error for each cause, with its count and its first few locations. */
export function mergeProblems(problems: readonly Problem[]): readonly Problem[] {
  const errors = problems.map((each) => {
    const what = describeValidationError({ ...each, where: "" });
    return { where: each.where, what, topic: causeOf(what) };
  });
  return mergeRepeatedWarnings(errors).map((each) => ({ ...each, expected: "" }));
}

function causeOf(what: string): string {
  return what.replace(SUBJECT, "$1 ");
}

export function errorLines(problems: readonly Problem[]): readonly Line[] {
  return mergeProblems(problems).map((each) => [
    { text: `error: ${describeValidationError(each)}`, tone: "bad" },
  ]);
}

export function verdictLines(applications: Applications): readonly Line[] {
  const byCause = Map.groupBy(applications.errors, ({ reason }) => causeOf(reason));
  const lines = [...byCause.values()].map((group): Line => {
    const [{ object, reason } = { object: "", reason: "" }] = group;
    const isAboutEach = group.length > 1 && reason.startsWith(`${object} `);
    const cause = isAboutEach ? `each${reason.slice(object.length)}` : reason;
    return [
      { text: "cannot run", tone: "bad" },
      `: ${listNames(group)}: ${truncate(cause, REASON_LENGTH_MAX)}`,
    ];
  });
  return [...lines, [summarize(applications)]];
}

function summarize(applications: Applications): string {
  const { total, canRun, cannotRun, waiting, notChecked, emptySets, unread } = applications;
  const stacks = unread.length === 1 ? `stack ${unread[0]}` : `${unread.length} stacks`;
  if (total === 0 && unread.length > 0) return `no application can run: ${stacks} cannot be read`;
  if (total + emptySets.length === 0) return "no applications found; check the path and the tool";
  const figures = [
    [cannotRun, `${cannotRun.length} cannot run`],
    [waiting, `${waiting.length} waiting`],
    [notChecked, `${notChecked.length} not checked`],
    [emptySets, `${countText(emptySets.length, "set")} yielded nothing`],
    [unread, `${stacks} could not be rendered, and may declare more applications`],
  ] as const;
  return [
    `${canRun} of ${countText(total, "application")} can run`,
    ...figures.flatMap(([list, text]) => (list.length > 0 ? text : [])),
  ].join("; ");
}
