import { withoutTrailing } from "../../model/base/text.ts";
import { type Checked, invalid } from "../../model/values/checked.ts";
import { parseVersionRange } from "../../model/versions/range.ts";
import { isRemoteUrl, isSshUrl, parseSshAddress } from "../git/address.ts";
import { isLoopback } from "./network.ts";

/**
 * Checks a branch name without `refs/heads/`.
 * @see https://git-scm.com/docs/git-check-ref-format
 */
export function checkBranch(text: string): Checked<string> {
  const isWellFormed =
    text.length <= 200 &&
    text !== "@" &&
    !text.startsWith("-") &&
    !text.startsWith("refs/") &&
    !text.includes("..") &&
    !text.includes("@{") &&
    // Printable characters, except those that Git reserves.
    /^[^\p{C}\p{Z}~^:?*[\\]+$/u.test(text) &&
    text.split("/").every(isValidRefSegment);
  if (isWellFormed) return { ok: true, value: text };
  return invalid(
    "is not a valid branch name",
    "a name such as main or team/main, without refs/heads/, of at most 200 characters",
  );
}

function isValidRefSegment(part: string): boolean {
  return part !== "" && !part.startsWith(".") && !part.endsWith(".") && !part.endsWith(".lock");
}

/** Replaces `{cluster}` and `{stack}` in a branch pattern. */
export function expandBranchPattern(
  pattern: string,
  names: { readonly cluster: string; readonly stack: string },
): string {
  // A replacement function keeps `$&` in a name from being interpreted.
  return pattern
    .replaceAll("{cluster}", () => names.cluster)
    .replaceAll("{stack}", () => names.stack);
}

/** The head branch of the pull request that proposes adopting a stack's drift. */
export function adoptBranchOf(names: { readonly cluster: string; readonly stack: string }): string {
  return `${expandBranchPattern("lockstep/{cluster}/{stack}", names)}-adopt`;
}

const COMMIT_FIELD_LENGTH_MAX = 256;

/**
 * Characters that Git trims from both ends of a name.
 *
 * @see https://git-scm.com/docs/git-commit-tree#_commit_information
 */
const TRIMMED_BY_GIT = /^[\s.,:;"'\\]|[\s.,:;"'\\]$/;

/** Validates a committer name, which precedes `<email>` in a commit. */
export function checkPersonName(text: string): Checked<string> {
  const isName =
    /^[^<>\p{C}\p{Zl}\p{Zp}]+$/u.test(text) &&
    text.length <= COMMIT_FIELD_LENGTH_MAX &&
    !TRIMMED_BY_GIT.test(text);
  if (isName) return { ok: true, value: text };
  return invalid(
    "is not a valid committer name",
    `1 to ${COMMIT_FIELD_LENGTH_MAX} characters without < and >, and no leading or trailing space or punctuation`,
  );
}

/** Validates a committer's email address. Forges use it to match a signature to an account. */
export function checkEmail(text: string): Checked<string> {
  const isAddress =
    /^[^<>\s\p{C}@]+@[^<>\s\p{C}@]+$/u.test(text) && text.length <= COMMIT_FIELD_LENGTH_MAX;
  if (isAddress && !TRIMMED_BY_GIT.test(text)) return { ok: true, value: text };
  return invalid("is not a valid email address", "an address such as lockstep@example.org");
}

/**
 * Validates a Git trailer, a `Token: value` line at the end of a commit message.
 *
 * @see https://git-scm.com/docs/git-interpret-trailers
 */
export function checkTrailer(text: string): Checked<string> {
  const isTrailer = /^[A-Za-z0-9][A-Za-z0-9-]*: \S[^\p{C}\p{Zl}\p{Zp}]*$/u.test(text);
  if (/^lockstep-/i.test(text)) {
    return invalid(
      "is a trailer reserved by Lockstep",
      "a different token, so that merging a Lockstep commit never counts as a confirmation",
    );
  }
  if (isTrailer && text.length <= COMMIT_FIELD_LENGTH_MAX && text.trimEnd() === text) {
    return { ok: true, value: text };
  }
  return invalid(
    "is not a valid Git trailer",
    `one line "Token: value" of at most ${COMMIT_FIELD_LENGTH_MAX} characters, such as "Skip-CI: true"`,
  );
}

const HOST = /^(?:[A-Za-z0-9][A-Za-z0-9.-]*|\[[0-9A-Fa-f:.]+\])(?::\d{1,5})?$/;

/**
 * Validates a repository location: an HTTPS or SSH URL, or a folder. Errors never quote it, because
 * it may contain credentials.
 */
export function checkSourceUrl(text: string): Checked<string> {
  if (text === "" || /[\p{C}\p{Zl}\p{Zp}]/u.test(text)) {
    return invalidSourceUrl("is empty or contains control characters");
  }
  if (isSshUrl(text)) {
    if (parseSshAddress(text) !== undefined) return { ok: true, value: text };
    return invalid(
      "is not a valid SSH URL",
      "git@host:path or ssh://git@host:port/path, without a password",
    );
  }
  const match = /^([A-Za-z][A-Za-z0-9+.-]*):\/\/([^/?#]*)(.*)$/.exec(text);
  if (match !== null) return checkHttpUrl(text, match);
  if (isRemoteUrl(text)) return invalidSourceUrl("has an unknown scheme");
  return { ok: true, value: text };
}

function checkHttpUrl(text: string, match: RegExpExecArray): Checked<string> {
  const [, scheme = "", authority = "", pathAndQuery = ""] = match;
  if (authority.includes("@")) {
    return invalid(
      "contains credentials",
      "a URL without credentials; use username with tokenFile or tokenEnv instead",
    );
  }
  const protocol = scheme.toLowerCase();
  if (protocol !== "https" && protocol !== "http") return invalidSourceUrl("has an unknown scheme");
  if (!HOST.test(authority)) return invalidSourceUrl("has no valid host");
  if (/[?#]/.test(pathAndQuery)) return invalidSourceUrl("has a query or a fragment");
  const host = authority.replace(/:\d{1,5}$/, "");
  if (protocol === "http" && !isLoopback(host)) return invalidSourceUrl("does not use HTTPS");
  return { ok: true, value: text };
}

function invalidSourceUrl(what: string): Checked<string> {
  return invalid(
    what,
    "https://host/path, git@host:path, or a folder relative to this file (http:// only for localhost)",
  );
}

/** Longer strings are not treated as repository URLs. */
const URL_LENGTH_MAX = 2048;

/** Host and path of a URL; credentials and the port are left out. */
const URL_FORM =
  /^(?:https?|ssh|git|git\+ssh):\/\/(?:[^/]*@)?(\[[0-9a-f:.]+\]|[^/:@\s]+)(?::\d*)?\/([^?#\s]+)/i;

/** Host and path of the scp-like form: `git@host:team/shop.git`. */
const SCP_FORM = /^(?:[^\s/@:]+@)?([^\s/:@]+):(?!\/\/)([^\s]+)$/;

/** `git@host/team/shop`, which Argo CD reads as an SSH URL. For Git, it is a folder. */
const SLASH_FORM = /^\w+@[\w-]+(?:\.[\w-]+)+\//;

/**
 * The `source.url` and `source.username` for an address in a Flux or Argo CD object. A long user name
 * that is not also in the path may be a token, so it stays in the URL, which validation refuses.
 */
export function splitAddress(address: string): { url: string; username?: string } {
  if (SLASH_FORM.test(address)) return { url: address.replace("/", ":") };
  const [, scheme, username, rest = ""] = /^(https?:\/\/)([\w.-]+)@([^@]+)$/i.exec(address) ?? [];
  const isName = username !== undefined && (username.length < 20 || rest.includes(`/${username}/`));
  return isName ? { url: `${scheme}${rest}`, username } : { url: address };
}

/**
 * Identifies a repository however its URL is written: HTTPS or SSH, with or without user, port and
 * `.git`, in any case. Returns `undefined` if the text is not a URL.
 */
export function repositoryKey(url: string): string | undefined {
  if (url.length > URL_LENGTH_MAX) return undefined;
  const address = splitAddress(url).url;
  const [, host = "", path = ""] = URL_FORM.exec(address) ?? SCP_FORM.exec(address) ?? [];
  const parts = path.split("/").filter((part) => part !== "");
  const name = parts.join("/").replace(/\.git$/i, "");
  return host === "" || name === "" ? undefined : `${host}/${name}`.toLowerCase();
}

/** Like `repositoryKey`, but also for a folder. */
export function repositoryOrFolderKey(url: string): string {
  return repositoryKey(url) ?? withoutTrailing(url, "/").replace(/\.git$/, "");
}

export function checkTag(text: string): Checked<string> {
  if (checkBranch(text).ok) return { ok: true, value: text };
  return invalid("is not a valid tag name", 'a name such as "v1.2.0", without refs/tags/');
}

export function checkSemverRange(text: string): Checked<string> {
  if (parseVersionRange(text) !== undefined) return { ok: true, value: text };
  return invalid("is not a valid version range", 'a range such as "1.x" or ">=1.2.0 <2.0.0"');
}

export function checkCommit(text: string): Checked<string> {
  if (/^[0-9a-f]{40}$/i.test(text)) return { ok: true, value: text.toLowerCase() };
  return invalid("is not a full commit SHA", "40 hexadecimal digits");
}
