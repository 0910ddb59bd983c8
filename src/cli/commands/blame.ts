import { type BlameResult, blameObject, hasGitErrors } from "../../agent/operations/blame.ts";
import { countText, shortCommit } from "../../core/model/base/text.ts";
import { parseObjectId } from "../../core/model/object/object-id.ts";
import type {
  Blame,
  FieldBlame,
  OwnerBlame,
  SubresourceBlame,
  UnownedBlame,
} from "../../core/report/documents/blame.ts";
import { valueText } from "../../core/report/messages/drift.ts";
import { isSetByAgent } from "../../core/state/status/drift-entries.ts";
import type { InvocationOf } from "../invocation/invocation.ts";
import { EXIT_CODES } from "../output/exit-code.ts";
import { ageText } from "../status/descriptions.ts";
import { maxTextWidth, padText } from "../terminal/fit.ts";
import { type Line, paintLines } from "../terminal/line.ts";
import type { Tone, View } from "../terminal/palette.ts";

const ID_FORMAT = "Kind[.group]/[namespace/]name, such as Deployment.apps/shop/web";

/**
 * `blame <id>`: shows the field manager of each field of a live object. Writes nothing.
 * @returns the exit code.
 */
export async function showBlame(invocation: InvocationOf<"blame">): Promise<number> {
  const { command, context } = invocation;
  function showIdError(what: string, expected: string): number {
    return invocation.reject([{ where: command.id, what, expected }]);
  }
  const id = parseObjectId(command.id);
  if (id === undefined) return showIdError("invalid object ID", ID_FORMAT);
  const results = await invocation.withEachStack(async ({ stack }) => blameObject(stack, id));
  const [result] = results.toSorted((a, b) => rankOf(a) - rankOf(b));
  const names = invocation.topmost.loaded.stacks.map(({ name }) => name);
  const expectedObject = `an object managed by ${names.join(", ")}`;
  switch (result?.kind) {
    case "found":
      if (result.isGitUnreadable && command.output === "json") {
        context.log.warn("Git cannot be read, so the object may be in Git although inGit is false");
      }
      invocation.show(result.blame, (blame, view) =>
        renderBlame(blame, view, result.isGitUnreadable),
      );
      return EXIT_CODES.success;
    case "missing":
      showIdError(
        `is in Git (stack ${result.stack}) but not in the cluster`,
        "a live object; run lockstep sync to create it",
      );
      return EXIT_CODES.notInSync;
    case "unmanaged":
      return showIdError(
        "exists in the cluster but is not managed by any stack, so changes to it are not reverted",
        expectedObject,
      );
    case "unreadable": {
      const error = { id: result.id, code: "unreadable", message: result.reason };
      return invocation.fail(error);
    }
    case "unknown":
      // If Git cannot be read, report that rather than "not found".
      if (result.error !== undefined) return invocation.fail(result.error);
      if (result.problems.length > 0) return invocation.reject(result.problems);
      return showIdError(
        "not found in the cluster or in Git",
        `${expectedObject}, as shown by lockstep graph`,
      );
    case undefined:
      return EXIT_CODES.invalidInput;
  }
}

/** The kinds of result that a stack can give, from the most to the least informative. */
const RESULT_ORDER: readonly BlameResult["kind"][] = [
  "found",
  "missing",
  "unreadable",
  "unmanaged",
  "unknown",
];

/**
 * The sort rank of a result; the lowest is shown. A stack that has the object in Git ranks before
 * one that has it as an orphan. A stack that cannot read Git may manage the object, so it ranks
 * before one that is known not to manage it.
 */
function rankOf(result: BlameResult): number {
  if (result.kind === "unknown" && hasGitErrors(result)) {
    return RESULT_ORDER.indexOf("unmanaged") - 0.5;
  }
  const isOrphan = result.kind === "found" && !result.blame.inGit;
  return RESULT_ORDER.indexOf(result.kind) + (isOrphan ? 0.5 : 0);
}

/** The manager column is padded to at most this width. */
const MANAGER_WIDTH_MAX = 40;

/**
 * Renders one line for each field and owner, like `git blame`: the manager, the operation, the age
 * of the manager's last write, the field and any remark.
 */
export function renderBlame(
  blame: Blame,
  { nowMs, palette }: View,
  isGitUnreadable = false,
): string {
  const rows = [
    ...blame.fields.flatMap((field) => rowsOf(field, nowMs)),
    ...(blame.unowned ?? []).map(rowOfUnowned),
    ...blame.subresources.map((each) => rowOfSubresource(each, nowMs)),
  ];
  const managerWidth = Math.min(MANAGER_WIDTH_MAX, maxTextWidth(rows.map((row) => row.manager)));
  const ageWidth = maxTextWidth(rows.map((row) => row.age));
  const strippedNotice =
    "  managedFields is empty (reset or stripped), so the field owners are unknown";
  const table = rows.map(
    (row): Line => [
      "  ",
      { text: padText(row.manager, managerWidth), tone: row.tone },
      `  ${padText(row.age, ageWidth)}  ${row.field}`,
      // Remarks compare the field with Git.
      ...(row.remark === "" || isGitUnreadable
        ? []
        : [{ text: `  (${row.remark})`, tone: row.tone }]),
    ],
  );
  return paintLines(
    [headerLine(blame, isGitUnreadable), ...(blame.isStripped ? [[strippedNotice]] : []), ...table],
    palette,
  );
}

function headerLine(blame: Blame, isGitUnreadable: boolean): Line {
  const { id, stack, inGit, mode, appliedRevision } = blame;
  const applied =
    appliedRevision === "" ? "never applied" : `applied at ${shortCommit(appliedRevision)}`;
  const notInGitText = isGitUnreadable ? ", Git cannot be read" : ", no longer in Git";
  const gitSuffix = inGit ? "" : notInGitText;
  const modeSuffix = mode === "enforce" ? "" : `, mode ${mode}`;
  return [
    { text: id, tone: "strong" },
    ` in stack ${stack}, ${applied}${gitSuffix}${modeSuffix}${comparedWithText(blame)}`,
  ];
}

/**
 * Names the commit that the fields were compared with (`judgedBy`), if it is not the applied one.
 */
function comparedWithText({ appliedRevision, judgedBy = "" }: Blame): string {
  if (appliedRevision === "" || judgedBy === "" || judgedBy === appliedRevision) return "";
  return `, compared with Git at ${shortCommit(judgedBy)}`;
}

interface Row {
  readonly manager: string;
  readonly age: string;
  readonly field: string;
  readonly remark: string;
  readonly tone: Tone;
}

function rowsOf(field: FieldBlame, nowMs: number): readonly Row[] {
  const value = field.value === null ? "" : ` = ${valueText(field.value)}`;
  const { desired } = field;
  return field.owners.map((owner, index) => ({
    manager: managerLabelOf(owner),
    age: ageText(owner.at, nowMs),
    field: index === 0 ? `${field.where}${value}` : `${field.where} (shared)`,
    remark: remarkOf(
      owner,
      field,
      index === 0 && desired !== undefined ? `Git says ${valueText(desired)}` : "",
    ),
    tone: TONES[owner.standing],
  }));
}

/** The colour for each kind of owner. `core/report/documents/blame.ts` defines the kinds. */
const TONES: Readonly<Record<OwnerBlame["standing"], Tone>> = {
  own: "good",
  allowed: "faint",
  left: "faint",
  legacy: "wait",
  released: "faint",
  foreign: "bad",
};

function remarkOf(
  { why, named: isSingleManager, standing }: OwnerBlame,
  field: FieldBlame,
  gitValueNote: string,
): string {
  const isAppliedFromGit = standing === "own" && field.setByGit && !isSetByAgent(field.path);
  const parts = [
    ...(isAppliedFromGit ? [] : [why]),
    ...(isSingleManager ? [] : ["the server merged several managers into this entry"]),
    ...(gitValueNote === "" ? [] : [gitValueNote]),
  ];
  return parts.join("; ");
}

function rowOfUnowned({ where, value, desired, why }: UnownedBlame): Row {
  return {
    manager: "(no owner)",
    age: "",
    field: `${where}${value === null ? "" : ` = ${valueText(value)}`}`,
    remark: `${why}; Git says ${valueText(desired)}`,
    tone: "faint",
  };
}

function rowOfSubresource(each: SubresourceBlame, nowMs: number): Row {
  return {
    manager: managerLabelOf(each),
    age: ageText(each.at, nowMs),
    field: countText(each.fields, "field"),
    remark: `set through the ${each.subresource} subresource, which is not managed from Git`,
    tone: "faint",
  };
}

function managerLabelOf({
  manager,
  operation,
  subresource,
}: Pick<OwnerBlame, "manager" | "operation" | "subresource">): string {
  return [manager, operation, subresource].filter((part) => part !== "").join(" ");
}
