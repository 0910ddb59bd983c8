import type { ClusterErrorCode } from "../cluster-error.ts";
import type { RefusalStatus } from "../report/status-document.ts";
import type { SourceErrorCode } from "../source-error.ts";

/** What a person can do about a refusal; empty where that differs from case to case, so that the message says it. */
const ADVICE: Readonly<Record<ClusterErrorCode | SourceErrorCode, string>> = {
  conflict: "another client wrote at the same time; will retry",
  throttled: "will retry after a delay",
  unreachable: "check the address and the network; will retry",
  "timed-out": "check the address and the network; will retry",
  "unknown-kind": "install the CRD of this kind or add it to the repository",
  "missing-namespace": "add the Namespace to the repository or create it",
  terminating: "will retry when the deletion completes",
  "webhook-failed": "check the webhook's Service; will retry",
  unauthorized: "renew the credentials, or configure different ones",
  "no-cluster": "",
  "not-ours": "",
  forbidden: "grant the account this permission",
  invalid: "correct the manifest",
  immutable: "restore the old value in Git or delete the object",
  "too-large": "reduce its size",
  quota: "raise the quota or reduce usage; will retry",
  "not-found": "",
  "no-such-branch": "check source.branch in the configuration, or --ref",
  "no-such-tag": "push the tag, or correct source.tag or source.semver",
  "host-key-rejected": "",
  "unverified-commit": "push a commit signed by a trusted key",
  "cannot-verify": "",
  "program-missing": "",
  unsupported: "",
  "lost-commit": "push that commit again or sync a newer one",
  "lost-race": "will retry",
  "push-refused": "",
  "no-signature": "",
  "no-work-folder": "set agent.workDir to a writable directory",
};

/** A refusal in one sentence: what, its code, and what to do. */
export function describeRefusal({ id, code, message }: RefusalStatus): string {
  const what = message.replace(/[.\s]+$/, "");
  const whole = id === "" || names(what, id) ? what : `${id}: ${what}`;
  const advice = isKnown(code) ? ADVICE[code] : "";
  return `${whole} (${code})${advice === "" ? "" : `; ${advice}`}`;
}

/** The text names the object already, and not only one whose id begins like it. */
function names(text: string, id: string): boolean {
  const parts = text.split(id).slice(1);
  return parts.some((after) => !/^[\w/-]|^\.\w/.test(after));
}

function isKnown(code: string): code is keyof typeof ADVICE {
  return Object.hasOwn(ADVICE, code);
}
