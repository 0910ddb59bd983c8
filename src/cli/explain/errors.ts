import { UNADOPTED_REASONS, type UnadoptedReason } from "../../core/drift/adopt/adoption.ts";
import { adviseOnError } from "../../core/model/base/error-advice.ts";
import type {
  ClusterErrorCode,
  ForgeErrorCode,
  ListenErrorCode,
  SourceErrorCode,
} from "../../core/model/base/errors.ts";
import { capitalize } from "../../core/model/base/sentences.ts";
import { explainUnadopted } from "../../core/report/messages/adoption.ts";
import type { CodeText } from "./topic.ts";

/** Without `nextStep`, it is the advice that ends the error's own message. */
type ErrorText = readonly [cause: string, nextStep?: string];

type AgentErrorCode = ClusterErrorCode | SourceErrorCode | ForgeErrorCode | ListenErrorCode;

const AGENT_ERRORS: Readonly<Record<AgentErrorCode, ErrorText>> = {
  unreachable: ["A server cannot be reached, is not trusted, or answers with an error of its own."],
  "timed-out": ["A repository, registry or forge did not answer in time."],
  unauthorized: ["The token or key is missing, wrong or expired."],
  forbidden: ["The account lacks a permission, or the stack's `allow` forbids the request."],
  "not-found": [
    "The repository, or something else that was asked for, does not exist or is hidden from these credentials.",
    "Check the address or name, and the token's access.",
  ],
  "too-large": ["An object, file, response or clone is over its limit."],
  conflict: ["Another client wrote the object first."],
  throttled: ["The API server asks for fewer requests, or the agent is busy."],
  "no-lease": [
    "The agent does not hold the stack's Lease, and so does not write.",
    "Check the API server, and run `lockstep check`.",
  ],
  "unknown-kind": ["The cluster does not serve the kind, or not yet."],
  "missing-namespace": ["The object's namespace does not exist."],
  terminating: ["The object or its namespace is being deleted."],
  "webhook-failed": [
    "An admission webhook [did not answer](../troubleshooting.md#a-webhook-is-down).",
  ],
  invalid: ["The API server or an admission policy rejected the manifest."],
  immutable: ["The change touches a field that cannot be changed once it is set."],
  quota: ["A ResourceQuota is used up."],
  "no-cluster": [
    "The kubeconfig, its context or its server is missing or cannot be used.",
    "Check `cluster.kubeconfig` and `cluster.context`, or pass `--kubeconfig` and `--context`.",
  ],
  "cluster-too-old": [
    "Lockstep cannot work safely on this [version of Kubernetes](../install.md#kubernetes-versions).",
  ],
  "no-such-stack": ["The stack was never synced to this cluster."],
  "wrong-cluster": [
    "The stack's state records another `cluster.name` than the configuration has.",
    "Select the right context, or [rename the cluster](../install.md#rename-a-cluster).",
  ],
  "not-ours": [
    "A name that the stack needs, such as for its state or a hook, is in use.",
    "Rename the stack or the hook, or remove the other object if nothing needs it.",
  ],
  "state-refused": [
    "The API server refuses to store the state ConfigMap. Drift is reverted, but no change is applied.",
    "Remove the cause that the error quotes, such as an admission policy, a quota or a foreign key. The stack then goes on by itself.",
  ],
  "damaged-state": [
    "A key of the state ConfigMap cannot be parsed, and ignoring it could do harm.",
    "Repair the named key. The error says what removing it risks.",
  ],
  "no-such-branch": ["The repository has no such branch."],
  "no-such-tag": ["The repository or registry has no such tag, or none in the range."],
  "lost-commit": ["The repository does not have the commit, or no longer has it."],
  "behind-cluster": [
    "The newest commit [may be older](../guides/sources.md#force-pushes-and-mirrors) than what was applied: a mirror lags or was force-pushed, the running tag is gone, or it is another repository.",
    "Wait for the mirror, restore the tag, or correct `source.url`. To go back on purpose, run `lockstep sync --confirm-reset <commit>`.",
  ],
  "host-key-rejected": [
    "The SSH host key is unknown, has changed or is revoked.",
    "Verify the key, and put it in `source.knownHostsFile`.",
  ],
  "unverified-commit": ["No trusted key or identity signed the commit or artifact."],
  "cannot-verify": [
    "The signature could not be checked, so the commit is neither trusted nor rejected.",
    "Repair the keys file, or the verifying program.",
  ],
  "program-missing": [
    "A program that the stack needs is not on the `PATH`.",
    "Install the program that the error names.",
  ],
  unsupported: [
    "The source uses something that Lockstep cannot read, such as SHA-256 object names.",
    "Change what the error names.",
  ],
  "held-by-parent": ["A child waits for a commit that its parent has not read, or cannot pass on."],
  "lost-race": ["Every push was rejected, because another client had pushed first."],
  "push-refused": [
    "A pre-receive hook or a protection rule of the Git server refused the push.",
    "Let the agent push to that branch.",
  ],
  "no-signature": [
    "The key that signs Lockstep's commits cannot be used.",
    "Check `reports.signingKeyFile`.",
  ],
  "no-work-folder": ["The agent's work folder or a temporary folder cannot be written."],
  "rate-limited": [
    "The forge's rate limit is used up.",
    "Wait; Lockstep will retry. If it recurs, give the agent a token of its own.",
  ],
  "bad-answer": [
    "The response of a forge or the status page is not what its API would send.",
    "Check the forge's `api` or the address of `--server`, and any proxy before it.",
  ],
  refused: ["The forge rejected a valid request.", "Fix what the forge's message names."],
  "port-in-use": [
    "Another program listens on the port.",
    "Stop it, or change the key that the error names, such as `agent.page`.",
  ],
  "port-forbidden": ["The process may not bind a port below 1024.", "Choose a higher port."],
  "no-such-address": [
    "The machine has no such address to listen on.",
    "Change the key that the error names, such as `agent.page`.",
  ],
};

const NEW_CLUSTER = "Remove the file to start with an empty cluster.";

/** The codes of single features, of commands with `--server`, and of the embedded cluster. */
const OTHER_ERRORS: Readonly<Record<string, ErrorText>> = {
  "internal-error": [
    "A bug in Lockstep [has stopped this stack](../troubleshooting.md#a-stack-has-an-internal-error). The other stacks go on.",
    "Lockstep will retry. Please report it, with the stack trace in the agent's log.",
  ],
  "refused-component": [
    "The object, or one connected to it in the graph, is invalid or cannot be taken over.",
    "Fix the manifest that the error names.",
  ],
  "downgrade-refused": [
    "A rollback would downgrade an object whose downgrade is refused.",
    "Commit a fix for that object instead.",
  ],
  "prune-limit": [
    "A prune needs a [confirmation](../concepts/pruning.md#confirm-a-large-prune).",
    "Read `lockstep plan`, then run `lockstep sync --confirm-prune <commit>`.",
  ],
  suspended: ["The stack is suspended.", "Run `lockstep resume <stack>`."],
  timeout: [
    "A hot-fix is stored, but no agent has confirmed it, so an edit may still be reverted.",
    "Check that the agent runs, then repeat the command.",
  ],
  unreadable: ["`blame` cannot read the object.", "Check your permissions and the API server."],
  "not-logged-in": [
    "The status page has no valid session or token for the command.",
    "Run `lockstep login`, or set `LOCKSTEP_TOKEN`.",
  ],
  untrusted: [
    "The status page's certificate is not trusted.",
    "Name its CA with `--ca-file` or `LOCKSTEP_CA_FILE`.",
  ],
  "bad-request": [
    "The agent rejected the command's request.",
    "Check the arguments, and that the command and the agent have the same version.",
  ],
  "cannot-listen": [
    "`login` cannot open the port that the browser returns to.",
    "Choose another with `--port`.",
  ],
  "login-file": [
    "The file with your logins cannot be read or written.",
    "Repair its permissions, or set `XDG_CONFIG_HOME`.",
  ],
  "session-not-ended": [
    "`logout` could not end the session on the agent.",
    "Log out in the browser, or let the session expire.",
  ],
  stopped: [
    "The command was interrupted while it waited for the status page.",
    "Run `lockstep status` to see whether it took effect.",
  ],
  "in-use": [
    "Another process has locked the embedded cluster's folder.",
    "Stop it, or change `agent.workDir`.",
  ],
  "folder-not-writable": [
    "The embedded cluster cannot write its folder.",
    "Make it writable, or change `agent.workDir`.",
  ],
  "state-damaged": ["The embedded cluster's state file is corrupt.", NEW_CLUSTER],
  "state-older": ["The embedded cluster's state file is from an earlier version.", NEW_CLUSTER],
  "state-newer": ["The embedded cluster's state file is from a later version.", NEW_CLUSTER],
};

/** Every error code, in alphabetical order. */
export function listErrorTexts(): readonly (readonly [code: string, text: CodeText])[] {
  return Object.entries({ ...AGENT_ERRORS, ...OTHER_ERRORS })
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .map(([code, [cause, nextStep]]) => {
      const advice = adviseOnError(code);
      return [code, { cause, nextStep: nextStep ?? toSentence(advice) }];
    });
}

/** The next step for the reasons whose message gives none. */
const UNADOPTED_ADVICE: Readonly<Partial<Record<UnadoptedReason, string>>> = {
  secret: "Change the Secret's manifest by hand, and encrypt it with sops.",
  generated: "To keep a value, set it in the chart's values.",
  ownership: "Nothing needs to change in Git.",
  "control-key": "Nothing needs to change in Git.",
  "not-in-file": "Nothing needs to change in that file.",
  "no-manifest": "Check out the commit that the cluster runs, or edit the manifest by hand.",
  "no-file": "Check `--folder`, or edit the manifest by hand.",
  "git-moved": "Let the agent apply that change, then look at `lockstep drift` again.",
};

/** Every reason why drift is not adopted. A message gives its advice after a colon. */
export function listUnadoptedTexts(): readonly (readonly [code: string, text: CodeText])[] {
  return UNADOPTED_REASONS.map((reason) => {
    const [cause = "", ...advice] = explainUnadopted(reason).split(": ");
    const nextStep = UNADOPTED_ADVICE[reason] ?? toSentence(advice.join(": "));
    return [reason, { cause: toSentence(cause), nextStep }];
  });
}

/** In the reference, even a command ends with a full stop. */
function toSentence(clause: string): string {
  return clause === "" ? "" : `${capitalize(clause)}.`;
}
