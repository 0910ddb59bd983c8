import type { Warning } from "../../manifests/manifest.ts";
import { adviseOnError } from "../../model/base/error-advice.ts";
import { capitalize, joinSentences } from "../../model/base/sentences.ts";
import { countText, shortCommit, withoutTrailing } from "../../model/base/text.ts";
import type { ErrorStatus, LeftOutStatus } from "../../state/status/status-document.ts";
import {
  describeMissingPermissions,
  isDeniedToServiceAccount,
  isMissingPermission,
} from "./permissions.ts";

/**
 * Formats a stack's API and Git errors, one line each. RBAC denials get one line per user.
 * @param ref The unmerged ref that was planned, quoted for a shell.
 */
export function describeApiErrors(errors: readonly ErrorStatus[], ref?: string): readonly string[] {
  const otherErrors = errors.filter(({ message }) => !isMissingPermission(message));
  return [...describeMissingPermissions(errors, ref), ...otherErrors.map(describeApiError)];
}

/** Formats an API or Git error with its code and the next step. */
export function describeApiError(error: ErrorStatus): string {
  const { id, code, message } = error;
  if (isDeniedToServiceAccount(message)) return describeMissingPermissions([error]).join("");
  const what = withoutTrailing(message, ". \t\r\n");
  const textWithId = id === "" || mentions(what, id) ? what : `${id}: ${what}`;
  // A wait for the parent is no error to look up.
  const codeText = code === "held-by-parent" ? "" : ` (${code})`;
  const advice = adviseOnCertificate(error) ?? adviseOnMessage(error) ?? adviseOnError(code);
  // A message that offers further remedies has the usual one first.
  const adviceIndex = advice === "" ? -1 : textWithId.lastIndexOf(`. ${capitalize(advice)}`);
  return adviceIndex < 0
    ? joinSentences([textWithId + codeText, advice])
    : textWithId.slice(0, adviceIndex) + codeText + textWithId.slice(adviceIndex);
}

/** Node's codes for a certificate that fails verification, as messages quote them. */
const CERTIFICATE_CODE = /\((?:[A-Z_]{0,40}CERT|UNABLE_TO_)[A-Z_]{0,40}\)/;

/** A certificate error has the code `unreachable`, although the server has answered. */
function adviseOnCertificate({ code, message }: ErrorStatus): string | undefined {
  if (code !== "unreachable") return undefined;
  // This message names the setting to change.
  if (message.includes("certificate is not trusted")) return "";
  return CERTIFICATE_CODE.test(message)
    ? "check the server's certificate and the configured CA. Lockstep will retry"
    : undefined;
}

/** Whether the stack's own limit denies a request, which no RBAC rule can lift. */
export function isOutsideNamespaces(message: string): boolean {
  return message.includes("the stack's allow.namespaces");
}

/** The advice for errors that the usual advice for their code does not fit. */
function adviseOnMessage({ code, message }: ErrorStatus): string | undefined {
  if (code === "forbidden" && isOutsideNamespaces(message)) {
    return "correct the namespace in Git, or ask an administrator to allow it";
  }
  // The API server has answered, so its address and the network are right.
  if (code === "unreachable" && message.includes("Internal error occurred")) {
    return "Lockstep will retry";
  }
  // YAML reads an unquoted `20` or `true` as a number or a boolean.
  return code === "invalid" && /expected string, got \S+\{Value:[\w.+-]+\}/.test(message)
    ? "put the value in quotes in Git"
    : undefined;
}

/** Why a parent has read no commit. It follows the parent's name. */
export function explainUnreadTip(isHeldByParent: boolean): string {
  return isHeldByParent ? "waits for its own parent" : "cannot read its repository";
}

const SERVICE_NAMES: Readonly<Record<NonNullable<ErrorStatus["service"]>, string>> = {
  cluster: "the cluster",
  repository: "the repository",
  reports: "the report branch",
  forge: "the Git host's API",
  chart: "the chart repository",
};

const FAILURE_TEXTS: ReadonlyMap<string, string> = new Map([
  ["unreachable", "cannot be reached"],
  ["timed-out", "does not answer"],
  ["unauthorized", "rejects the credentials"],
  ["forbidden", "denies access"],
  ["no-such-branch", "has no such branch"],
  ["no-such-tag", "has no matching tag"],
  ["throttled", "limits the rate of requests"],
  ["behind-cluster", "does not continue the history that the cluster runs"],
]);

/**
 * Summarizes the errors of the whole stack (those without an object id): `the repository cannot
 * be reached`. Empty if there are none.
 */
export function explainFailedRequests(refusals: readonly ErrorStatus[]): string {
  const failures = refusals
    .filter(({ id }) => id === "")
    .map(({ service, code, message }) => {
      if (code === "not-found" && message.includes("check source.path")) {
        return "the stack's source.path does not exist";
      }
      if (code === "held-by-parent") return "it waits for its parent stack";
      if (code === "not-ours") return "its name is in use";
      if (code === "damaged-state") return "its stored state is damaged";
      if (code === "state-refused") return "its state cannot be written";
      if (service === undefined) return "a request failed";
      const failure = FAILURE_TEXTS.get(code);
      const name = SERVICE_NAMES[service];
      return failure === undefined ? `a request to ${name} failed` : `${name} ${failure}`;
    });
  return [...new Set(failures)].join(" and ");
}

/** Whether the text contains the id itself, and not just a longer id with the same prefix. */
function mentions(text: string, id: string): boolean {
  const parts = text.split(id).slice(1);
  return parts.some((after) => !/^[\w/-]|^\.\w/.test(after));
}

/** Explains the effect of a last-applied commit that cannot be fetched, and what to do. */
export function explainLostCommit(commit: string, cause: "unreachable" | "lost"): string {
  const what = `commit ${shortCommit(commit)}, which objects in the cluster were last applied from,`;
  return cause === "unreachable"
    ? `${what} cannot be read: these objects are held until it can be`
    : `${what} is not in the repository: drift on these objects cannot be distinguished from changes in Git, so held ones keep their edits and the others are reapplied; this is expected after a sync from a folder; if the commit was removed from Git, push it again to have the drift reported`;
}

/** A restricted service account may be forbidden to list dozens of kinds. */
const LISTED_KINDS_MAX = 5;

/**
 * Warns about kinds that the stack may contain, but that the agent is forbidden to list. Empty if
 * there are none.
 */
export function explainListForbidden(kinds: Iterable<string>): readonly Warning[] {
  const sortedKinds = [...kinds].toSorted();
  if (sortedKinds.length === 0) return [];
  const omittedCount = sortedKinds.length - LISTED_KINDS_MAX;
  const listed = [
    ...sortedKinds.slice(0, LISTED_KINDS_MAX),
    ...(omittedCount > 0 ? [countText(omittedCount, "more kind")] : []),
  ];
  const what = `cannot be listed (permission denied): objects of ${sortedKinds.length === 1 ? "this kind" : "these kinds"} are not pruned when removed from Git, and do not hold the pruning of their dependencies; grant the agent list and watch`;
  return [{ where: "cluster", what: `${listed.join(", ")} ${what}` }];
}

type PathKind = "file" | "folder";

/**
 * Explains a file system error for a path that the user gave; `undefined` for other error codes.
 */
export function explainFileError(code: unknown, pathKind: PathKind): string | undefined {
  if (code === "ENOENT" || code === "ENOTDIR") return explainMissing(pathKind);
  if (code === "EISDIR") return "it is a folder";
  return code === "EACCES" ? "permission denied" : undefined;
}

export function explainMissing(pathKind: PathKind): string {
  return `there is no such ${pathKind}`;
}

const LISTED_FILES_MAX = 5;

/**
 * Lists skipped files and their effect on pruning: `2 files skipped: a.cue (not read: …), b.yaml
 * (no Kubernetes objects)`.
 */
export function explainSkippedFiles({ count, files }: LeftOutStatus): string {
  const listed = files.slice(0, LISTED_FILES_MAX);
  const names = listed.map(({ where, fault }) =>
    fault === null ? `${where} (no Kubernetes objects)` : `${where} (not read: ${fault})`,
  );
  const omittedCount = count - listed.length;
  const list = [...names, ...(omittedCount > 0 ? [`and ${omittedCount} more`] : [])].join(", ");
  const advice = files.some(({ fault }) => fault !== null)
    ? "; pruning is held until unread files are fixed or listed in .lockstepignore"
    : "";
  return `${countText(count, "file")} skipped: ${list}${advice}`;
}

/**
 * The warning for an invalid change of the configuration file. It omits the errors, because they
 * may quote the settings of other stacks.
 */
export const CONFIG_REJECTED = {
  where: "configuration",
  what: "the changed file is invalid, so the previous one stays active. The agent's log has the errors",
} as const;
