import type { UnadoptedDrift } from "../../drift/adopt/adoption.ts";
import { SECRET_MASK } from "../../model/base/credential-names.ts";
import { countText, listText } from "../../model/base/text.ts";
import { pointerSegments } from "../../model/object/pointer.ts";
import { diffLines } from "../../report/diff/lines.ts";
import { explainUnadopted } from "../../report/messages/adoption.ts";
import { userWithTool } from "../../report/messages/drift.ts";
import {
  markdownCode,
  markdownDiff,
  sanitizeForCommitMessage,
} from "../../report/messages/markdown.ts";
import { diffOfDrift } from "./candidates.ts";
import { HIDDEN } from "./private-values.ts";
import type { ProposedDrift } from "./proposal.ts";

// How pull requests name and show one edit.

/** The most lines in the diff of one edit. */
const LINES_MAX = 40;

/** Names an edit without its values: `the change of image in Deployment/web`. It is safe in a commit message. */
export function nameEdit(drifts: readonly ProposedDrift[]): string {
  const [first] = drifts;
  if (first === undefined) return "";
  const object = sanitizeForCommitMessage(`${first.id.kind}/${first.id.name}`);
  if (first.class === "created") return `the new ${object}`;
  if (first.path === "") {
    return `the ${first.class === "missing" ? "deletion" : "change"} of ${object}`;
  }
  const fields = listText([...new Set(drifts.map(({ path }) => nameField(path)))], 2);
  if (drifts.every((each) => each.class === "added")) {
    return `the addition of ${fields} to ${object}`;
  }
  if (drifts.every((each) => each.class === "removed")) {
    return `the removal of ${fields} from ${object}`;
  }
  return `the change of ${fields} in ${object}`;
}

/** Parents that add nothing to a field's name. */
const GENERIC_FIELDS = /^(?:spec|template|metadata|data|jobTemplate|resources|annotations|labels)$/;

/** A short name for a field: `image`, `env LOG_LEVEL` or `limits.memory`. */
function nameField(path: string): string {
  const segments = pointerSegments(path);
  const itemIndex = segments.findLastIndex((each) => each.startsWith("["));
  const list = segments[itemIndex - 1] ?? "";
  const isItem = itemIndex === segments.length - 1 || (itemIndex > 0 && list !== "containers");
  if (isItem) {
    const key = /=([^,\]]*)/.exec(segments[itemIndex] ?? "")?.[1]?.replaceAll('"', "") ?? "";
    return [list, key].map(sanitizeForCommitMessage).join(" ");
  }
  const [name = "", ...parents] = segments.slice(itemIndex + 1).toReversed();
  const parent = parents.slice(0, 1).filter((each) => !GENERIC_FIELDS.test(each));
  return sanitizeForCommitMessage([...parent, name].join("."));
}

/** The lines that an edit changes, as a Markdown block. Empty if it has no fields, as a deletion. */
export function renderEditDiff(drifts: readonly ProposedDrift[]): readonly string[] {
  const lines = drifts.flatMap(linesOf);
  const omittedCount = lines.length - LINES_MAX;
  const note = omittedCount > 0 ? [`  … (cut, ${countText(omittedCount, "more line")})`] : [];
  return lines.length === 0 ? [] : [markdownDiff([...lines.slice(0, LINES_MAX), ...note])];
}

function linesOf(drift: ProposedDrift): readonly string[] {
  const { excerpt, live, path } = drift;
  if (path !== "") return excerpt ?? diffOfDrift(withPlaceholders(drift));
  if (drift.class !== "created") return [];
  const manifest = live === undefined ? [] : diffLines([{ path, after: live }], Infinity);
  // The first line is for the path of a field.
  return (excerpt ?? manifest).slice(1);
}

function withPlaceholders(drift: ProposedDrift): ProposedDrift {
  if (drift.withheld === undefined) return drift;
  const text = ["secret", "credential"].includes(drift.withheld) ? SECRET_MASK : HIDDEN;
  return {
    ...drift,
    desired: drift.class === "added" ? undefined : text,
    live: drift.class === "removed" ? undefined : text,
  };
}

/** Who made an edit: `alice (kubectl-edit)`, or only the tool. */
export function describeAuthors(drifts: readonly ProposedDrift[]): string {
  const [users = "", managers = ""] = (["user", "manager"] as const).map((key) =>
    [...new Set(drifts.flatMap((drift) => drift[key] || []))].join(", "),
  );
  // A user is named only for a whole edit, because another one may have made the rest.
  const isUserKnown = drifts.every(
    ({ user, manager, class: kind }) => user !== undefined || (manager === "" && kind === "added"),
  );
  const authors = isUserKnown && users !== "" ? userWithTool(users, managers) : managers;
  return authors === "" ? "an unknown client" : markdownCode(authors);
}

export function describeLocation({
  file,
  line,
}: {
  readonly file?: string;
  readonly line?: number;
}): string {
  return markdownCode(line === undefined ? (file ?? "") : `${file}:${line}`);
}

/** Why an edit is not included, and what to do. */
export function explainLeftOut(cause: UnadoptedDrift<ProposedDrift>): string {
  const notes = [
    ...(cause.detail === undefined ? [] : [markdownCode(cause.detail)]),
    ...(cause.file === undefined ? [] : [`see ${describeLocation(cause)}`]),
  ];
  return explainUnadopted(cause.reason) + (notes.length === 0 ? "" : ` (${notes.join("; ")})`);
}
