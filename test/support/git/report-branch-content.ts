import {
  isJsonObject,
  type JsonObject,
  listAt,
  textAt,
} from "../../../src/core/model/object/json.ts";
import { checkSchema } from "../documents/check-schema.ts";
import type { TestStack } from "../stack/test-stack.ts";
import { git } from "./git-repository.ts";

/** The content of a stack's report branch, read with git. */
export interface ReportBranchContent {
  /** Commit ids, oldest first. Empty if the branch does not exist. */
  readonly commits: readonly string[];
  /** Whole messages, oldest first. */
  readonly messages: readonly string[];
  /** Paths at the tip. */
  readonly files: readonly string[];
  /** The JSON file at the tip, checked against the published schema. */
  readonly report: JsonObject;
  readonly markdown: string;
}

/** Waits for pending reports, then reads the report branch. */
export async function readReportBranch(stack: TestStack): Promise<ReportBranchContent> {
  await stack.reconciler.readers.reports.settle();
  return readBranch(stack.repository, stack.name);
}

/** Reads the report branch at a single commit, because an agent may add another meanwhile. */
export async function readBranch(
  repository: string,
  stackName: string,
): Promise<ReportBranchContent> {
  const ref = `refs/heads/lockstep/test/${stackName}`;
  const tip = (await git(repository, ["for-each-ref", "--format=%(objectname)", ref])).trim();
  if (tip === "") return { commits: [], messages: [], files: [], report: {}, markdown: "" };
  const commits = linesOf(await git(repository, ["rev-list", "--reverse", tip]));
  const messages = await git(repository, ["log", "--reverse", "--format=%B%x00", tip]);
  const files = linesOf(await git(repository, ["ls-tree", "-r", "--name-only", tip]));
  const reportPathPrefix = `${tip}:drift-reports/test/${stackName}`;
  return {
    commits,
    messages: messages
      .split("\0")
      .map((each) => each.trim())
      .filter((each) => each !== ""),
    files,
    report: checkSchema(
      "drift-report",
      await git(repository, ["show", `${reportPathPrefix}.json`]),
    ),
    markdown: await git(repository, ["show", `${reportPathPrefix}.md`]),
  };
}

/**
 * Formats each entry without its namespace, such as `Deployment.apps/web /spec/replicas = 3 by
 * kubectl: reverted`.
 */
export function summarizeEntries(report: JsonObject): readonly string[] {
  return listAt(report, "entries").map((entry) => {
    const [kind = "", ...idParts] = (textAt(entry, "id") ?? "").split("/");
    const live = isJsonObject(entry) ? JSON.stringify(entry["live"]) : "";
    const [path, manager, state] = ["path", "manager", "state"].map((key) => textAt(entry, key));
    return `${kind}/${idParts.at(-1)} ${path} = ${live} by ${manager}: ${state}`;
  });
}

function linesOf(text: string): readonly string[] {
  return text.split("\n").filter((line) => line !== "");
}
