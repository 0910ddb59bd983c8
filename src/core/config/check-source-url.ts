import { isRemoteUrl, isSshUrl, parseSshAddress } from "../source/address.ts";
import type { Checked } from "./checked.ts";
import { isLoopback } from "./loopback.ts";

const HOST = /^(?:[A-Za-z0-9][A-Za-z0-9.-]*|\[[0-9A-Fa-f:.]+\])(?::\d{1,5})?$/;

/** Checks where a repository is: an HTTPS or SSH URL, or a folder. A URL is never repeated in a problem: it may hold credentials. */
export function checkSourceUrl(text: string): Checked<string> {
  if (text === "" || /[\p{C}\p{Zl}\p{Zp}]/u.test(text)) {
    return complain("is empty or contains control characters");
  }
  if (isSshUrl(text)) {
    if (parseSshAddress(text) !== undefined) return { ok: true, value: text };
    return {
      ok: false,
      what: "is not a valid SSH URL",
      expected: "git@host:path or ssh://git@host:port/path, without a password",
    };
  }
  const found = /^([A-Za-z][A-Za-z0-9+.-]*):\/\/([^/?#]*)(.*)$/.exec(text);
  if (found !== null) return checkParts(text, found);
  if (isRemoteUrl(text)) return complain("has an unknown scheme");
  return { ok: true, value: text };
}

function checkParts(text: string, found: RegExpExecArray): Checked<string> {
  const [, scheme = "", authority = "", rest = ""] = found;
  if (authority.includes("@")) {
    return {
      ok: false,
      what: "contains credentials",
      expected: "a URL without credentials; use username with tokenFile or tokenEnv instead",
    };
  }
  switch (scheme.toLowerCase()) {
    case "https":
    case "http":
      return checkHttp({ text, authority, rest, isPlain: scheme.toLowerCase() === "http" });
    default:
      return complain("has an unknown scheme");
  }
}

function checkHttp(url: {
  readonly text: string;
  readonly authority: string;
  readonly rest: string;
  readonly isPlain: boolean;
}): Checked<string> {
  if (!HOST.test(url.authority)) return complain("has no valid host");
  if (/[?#]/.test(url.rest)) return complain("has a query or a fragment");
  const host = url.authority.replace(/:\d{1,5}$/, "");
  if (url.isPlain && !isLoopback(host)) return complain("does not use HTTPS");
  return { ok: true, value: url.text };
}

function complain(what: string): Checked<string> {
  return {
    ok: false,
    what,
    expected:
      "https://host/path, git@host:path, or a folder relative to this file (http:// only for localhost)",
  };
}
