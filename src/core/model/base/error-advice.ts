import type { ClusterErrorCode, SourceErrorCode } from "./errors.ts";

/**
 * Advice for each error code. Where the advice depends on the case, the entry is empty and the
 * error's own message must give it.
 */
const ADVICE: Readonly<Record<ClusterErrorCode | SourceErrorCode, string>> = {
  conflict: "Lockstep will retry",
  throttled: "Lockstep will retry after a delay",
  unreachable: "check the address and the network. Lockstep will retry",
  "timed-out": "check the address and the network. Lockstep will retry",
  "unknown-kind": "install the CRD of this kind or add it to the repository",
  "missing-namespace":
    "add the Namespace to Git or create it. For the stack's own namespace, set createNamespace",
  terminating: "Lockstep will retry when the deletion completes",
  "webhook-failed": "check the webhook's Service. Lockstep will retry",
  unauthorized: "configure valid credentials, or renew expired ones",
  "no-lease": "Lockstep will retry",
  "no-cluster": "",
  "cluster-too-old": "upgrade the cluster, or select another one",
  "no-such-stack":
    "select the right cluster with --context or cluster.context, or sync the stack first",
  "wrong-cluster": "",
  "not-ours": "",
  "damaged-state": "",
  "state-refused": "",
  forbidden: "grant the account this permission",
  invalid: "correct the manifest in Git",
  immutable: "to keep the object as it is, put its live value in Git",
  "too-large": "reduce its size",
  quota: "raise the quota or reduce usage. Lockstep will retry",
  "not-found": "",
  "no-such-branch": "check source.branch in the configuration, or --ref",
  "no-such-tag": "push the tag, or correct source.tag or source.semver",
  "host-key-rejected": "",
  "unverified-commit": "push a commit or an artifact signed by a trusted key",
  "cannot-verify": "",
  "program-missing": "",
  unsupported: "",
  "lost-commit": "push that commit again or sync a newer one",
  "behind-cluster": "",
  "held-by-parent":
    "it continues when its parent does. If this lasts, see the parent's status or ask its team",
  "lost-race": "Lockstep will retry",
  "push-refused": "",
  "no-signature": "",
  "no-work-folder": "set agent.workDir to a writable directory",
};

/** The clause that ends the message of an error with this code. It may be empty. */
export function adviseOnError(code: string): string {
  return hasAdvice(code) ? ADVICE[code] : "";
}

function hasAdvice(code: string): code is keyof typeof ADVICE {
  return Object.hasOwn(ADVICE, code);
}
