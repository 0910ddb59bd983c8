import stringWidth from "string-width";
import { type BlameAnswer, blameObject } from "../../agent/operations/blame.ts";
import type { Problem } from "../../core/base/problem.ts";
import { countText, shortCommit } from "../../core/base/text.ts";
import type {
  Blame,
  FieldBlame,
  OwnerBlame,
  SubresourceBlame,
  UnownedBlame,
} from "../../core/documents/blame.ts";
import { valueText } from "../../core/messages/drift.ts";
import { parseObjectId } from "../../core/object/object-id.ts";
import type { Command } from "../arguments/command.ts";
import type { LoadedConfig } from "../context/config.ts";
import type { Outside } from "../context/outside.ts";
import { withStacks } from "../context/stacks.ts";
import { showProblems, showRefusal } from "../output/errors.ts";
import { EXIT_CODES } from "../output/exit-code.ts";
import { renderJson } from "../output/json.ts";
import { ageText } from "../status/age.ts";
import { padText } from "../terminal/fit.ts";
import type { Line, Tone } from "../terminal/line.ts";
import { paintLines } from "../terminal/paint.ts";
import { printable } from "../terminal/printable.ts";
import type { View } from "../terminal/view.ts";

type Blaming = Extract<Command, { readonly name: "blame" }>;

const ID = "Kind[.group]/[namespace/]name, such as Deployment.apps/shop/web";

/** `blame <id>`: who owns which field of a live object. Writes nothing. @returns the exit code. */
export async function showBlame(
  command: Blaming,
  loaded: LoadedConfig,
  outside: Outside,
): Promise<number> {
  const id = parseObjectId(command.id);
  if (id === undefined) {
    return showProblems(command, [problemOf(command, "invalid object ID", ID)], outside);
  }
  const answers = await withStacks(loaded, outside, async ({ stack }) => blameObject(stack, id));
  return showAnswer(command, chooseAnswer(answers), { loaded, outside });
}

/** The answer that says most: the object itself, then that it should be there, then why nobody can say. */
const ORDER: readonly BlameAnswer["kind"][] = [
  "found",
  "missing",
  "unreadable",
  "unmanaged",
  "unknown",
];

function chooseAnswer(answers: readonly BlameAnswer[]): BlameAnswer | undefined {
  const [best] = answers.toSorted((a, b) => rankOf(a) - rankOf(b));
  return best;
}

/** What Git has comes before what a stack only has left in the cluster. */
function rankOf(answer: BlameAnswer): number {
  const isLeft = answer.kind === "found" && !answer.blame.inGit;
  return ORDER.indexOf(answer.kind) + (isLeft ? 0.5 : 0);
}

function showAnswer(
  command: Blaming,
  answer: BlameAnswer | undefined,
  { loaded, outside }: { readonly loaded: LoadedConfig; readonly outside: Outside },
): number {
  const stacks = loaded.stacks.map(({ name }) => name).join(", ");
  switch (answer?.kind) {
    case "found": {
      const view = { nowMs: outside.now(), palette: outside.palette };
      const { blame } = answer;
      outside.stdout(command.output === "json" ? renderJson(blame) : renderBlame(blame, view));
      return EXIT_CODES.inSync;
    }
    case "missing": {
      const what = `is in Git (stack ${answer.stack}) but not in the cluster`;
      showProblems(
        command,
        [problemOf(command, what, "a live object; run lockstep sync to create it")],
        outside,
      );
      return EXIT_CODES.open;
    }
    case "unmanaged": {
      const what =
        "exists in the cluster but is not managed by any stack, so changes to it are not reverted";
      return showProblems(
        command,
        [problemOf(command, what, `an object managed by ${stacks}`)],
        outside,
      );
    }
    case "unreadable":
      return showRefusal(
        command,
        { id: answer.id, code: "unreadable", message: answer.reason },
        outside,
      );
    case "unknown":
      return showUnknown(command, answer, { stacks, outside });
    case undefined:
      return EXIT_CODES.problem;
  }
}

/** Where nobody knows what Git has, that is what is told. */
function showUnknown(
  command: Blaming,
  { problems, refusal }: Extract<BlameAnswer, { kind: "unknown" }>,
  { stacks, outside }: { readonly stacks: string; readonly outside: Outside },
): number {
  if (refusal !== undefined) return showRefusal(command, refusal, outside);
  if (problems.length > 0) return showProblems(command, problems, outside);
  const what = "not found in the cluster or in Git";
  const expected = `an object managed by ${stacks}, as shown by lockstep graph`;
  return showProblems(command, [problemOf(command, what, expected)], outside);
}

function problemOf({ id }: Blaming, what: string, expected: string): Problem {
  return { where: id, what, expected };
}

/** Columns of the longest manager that is not cut off the table by its own length. */
const WHO_MAX = 40;

/**
 * Who owns what, one line for each field and owner in the order of the object, as `git blame` does it: manager, operation, how long
 * ago it last wrote to the object, the field, and what is special about it. What is simply from Git has no remark.
 */
export function renderBlame(blame: Blame, { nowMs, palette }: View): string {
  const rows = [
    ...blame.fields.flatMap((field) => rowsOf(field, nowMs)),
    ...(blame.unowned ?? []).map(rowOfUnowned),
    ...blame.subresources.map((each) => rowOfSubresource(each, nowMs)),
  ];
  const who = Math.min(WHO_MAX, widest(rows.map((row) => row.who)));
  const age = widest(rows.map((row) => row.age));
  return paintLines(
    [
      headOf(blame),
      ...(blame.isStripped
        ? [
            [
              "  managedFields is empty (reset or stripped), so the field owners are unknown",
            ] as Line,
          ]
        : []),
      ...rows.map(
        (row): Line => [
          "  ",
          { text: padText(row.who, who), tone: row.tone },
          `  ${padText(row.age, age)}  ${row.what}`,
          ...(row.remark === "" ? [] : [{ text: `  (${row.remark})`, tone: row.tone }]),
        ],
      ),
    ],
    palette,
  );
}

function headOf(blame: Blame): Line {
  const { id, stack, inGit, mode, appliedRevision } = blame;
  const applied =
    appliedRevision === "" ? "never applied" : `applied at ${shortCommit(appliedRevision)}`;
  const git = inGit ? "" : ", no longer in Git";
  const special = mode === "enforce" ? "" : `, mode ${mode}`;
  return [
    { text: id, tone: "strong" },
    ` in stack ${stack}, ${applied}${git}${special}${judgeText(blame)}`,
  ];
}

/** That what was applied is not known is said: then Git's newest counts. */
function judgeText({ appliedRevision, judgedBy = "" }: Blame): string {
  if (appliedRevision === "" || judgedBy === "" || judgedBy === appliedRevision) return "";
  return `, compared with Git at ${shortCommit(judgedBy)}`;
}

interface Row {
  readonly who: string;
  readonly age: string;
  readonly what: string;
  readonly remark: string;
  readonly tone: Tone;
}

function rowsOf(field: FieldBlame, nowMs: number): readonly Row[] {
  const value = field.value === null ? "" : ` = ${valueText(field.value)}`;
  const { desired } = field;
  return field.owners.map((owner, index) => ({
    who: nameOf(owner),
    age: ageText(owner.at, nowMs),
    what: index === 0 ? `${field.where}${value}` : `${field.where} (shared)`,
    remark: remarkOf(
      owner,
      index === 0 && desired !== undefined ? `Git says ${valueText(desired)}` : "",
    ),
    tone: TONES[owner.standing],
  }));
}

const TONES: Readonly<Record<OwnerBlame["standing"], Tone>> = {
  own: "good",
  allowed: "faint",
  left: "faint",
  legacy: "wait",
  released: "faint",
  foreign: "bad",
};

function remarkOf({ why, named }: OwnerBlame, desired: string): string {
  const parts = [
    ...(why === "from Git" ? [] : [why]),
    ...(named ? [] : ["the server merged several managers into this entry"]),
    ...(desired === "" ? [] : [desired]),
  ];
  return parts.join("; ");
}

function rowOfUnowned({ where, value, desired, why }: UnownedBlame): Row {
  return {
    who: "(no owner)",
    age: "",
    what: `${where}${value === null ? "" : ` = ${valueText(value)}`}`,
    remark: `${why}; Git says ${valueText(desired)}`,
    tone: "faint",
  };
}

function rowOfSubresource(each: SubresourceBlame, nowMs: number): Row {
  return {
    who: nameOf(each),
    age: ageText(each.at, nowMs),
    what: countText(each.fields, "field"),
    remark: `set through the ${each.subresource} subresource, which is not managed from Git`,
    tone: "faint",
  };
}

function nameOf({
  manager,
  operation,
  subresource,
}: Pick<OwnerBlame, "manager" | "operation" | "subresource">): string {
  return [manager, operation, subresource].filter((part) => part !== "").join(" ");
}

function widest(texts: readonly string[]): number {
  return Math.max(0, ...texts.map((text) => stringWidth(printable(text))));
}
