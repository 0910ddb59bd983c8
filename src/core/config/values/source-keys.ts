import semver from "semver";
import { type Checked, invalid } from "./checked.ts";
import { checkBranch } from "./git.ts";

export function checkTag(text: string): Checked<string> {
  if (checkBranch(text).ok) return { ok: true, value: text };
  return invalid("is not a valid tag name", 'a name such as "v1.2.0", without refs/tags/');
}

export function checkSemverRange(text: string): Checked<string> {
  if (text.trim() !== "" && semver.validRange(text) !== null) return { ok: true, value: text };
  return invalid("is not a valid version range", 'a range such as "1.x" or ">=1.2.0 <2.0.0"');
}

export function checkCommit(text: string): Checked<string> {
  if (/^[0-9a-f]{40}$/i.test(text)) return { ok: true, value: text.toLowerCase() };
  return invalid("is not a full commit SHA", "40 hexadecimal digits");
}
