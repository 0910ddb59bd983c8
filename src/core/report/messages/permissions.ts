import { type Denial, findMissingRule, parseDenial } from "../../model/base/denial.ts";
import type { ErrorStatus } from "../../state/status/status-document.ts";

type RequestError = Pick<ErrorStatus, "message" | "tenant">;
type StackDenial = Denial & { readonly isTenant: boolean };

const SERVICE_ACCOUNT_PREFIX = "system:serviceaccount:";

/** The maximum number of denied actions that a line names. */
const ACTIONS_MAX = 3;

/** Whether a message quotes an RBAC denial. */
export function isMissingPermission(message: string): boolean {
  return parseDenial(message) !== undefined;
}

/** Whether RBAC denied a service account, as opposed to a person who runs a command. */
export function isDeniedToServiceAccount(message: string): boolean {
  return parseDenial(message)?.user.startsWith(SERVICE_ACCOUNT_PREFIX) === true;
}

/** Sets `tenant` on an error that RBAC returned to the stack's own service account. */
export function markServiceAccountDenial(
  error: ErrorStatus,
  account: { readonly namespace: string; readonly name: string } | undefined,
): ErrorStatus {
  if (account === undefined) return error;
  const user = `${SERVICE_ACCOUNT_PREFIX}${account.namespace}:${account.name}`;
  return parseDenial(error.message)?.user === user ? { ...error, tenant: true } : error;
}

/**
 * Formats RBAC denials as one line per user, with the command to run. Other errors are left out.
 *
 * @param ref The unmerged ref that was planned, quoted for a shell.
 */
export function describeMissingPermissions(
  errors: readonly RequestError[],
  ref?: string,
): readonly string[] {
  const denials = findDenials(errors);
  return [...Map.groupBy(denials, ({ user }) => user)].map(([user, userDenials]) => {
    const actions = [...new Set(userDenials.map(({ action }) => action))].toSorted();
    const omittedCount = actions.length - ACTIONS_MAX;
    const actionsText = `${actions.slice(0, ACTIONS_MAX).join(", ")}${omittedCount > 0 ? `, and ${omittedCount} more` : ""}`;
    return `${user} may not ${actionsText} (forbidden). ${adviceFor(user, userDenials, ref === undefined ? [] : [ref])}`;
  });
}

/** The next step for the first RBAC denial among a stack's errors, if there is one. */
export function adviseOnDenials(errors: readonly RequestError[]): string | undefined {
  const [first] = findDenials(errors);
  return first && `run ${remedyFor(first.user, first.isTenant, [])}`;
}

function findDenials(errors: readonly RequestError[]): readonly StackDenial[] {
  return errors.flatMap(({ message, tenant }) => {
    const denial = parseDenial(message);
    return denial === undefined ? [] : [{ ...denial, isTenant: tenant === true }];
  });
}

/**
 * Explains an RBAC denial to an on-call engineer, who may be using a service account. It suggests
 * only the missing rule, because `lockstep install` and `lockstep check` would list all the rules
 * that the agent needs. `undefined` for other errors.
 */
export function describeOnCallDenial(message: string): string | undefined {
  const denial = parseDenial(message);
  const rule = findMissingRule(message, []);
  if (denial === undefined || rule === undefined) return undefined;
  return `${denial.user} may not ${denial.action} (forbidden). Ask an administrator to add the rule ${rule} that is bound to you`;
}

/** @param refs Quoted for a shell. */
export function installCommand(refs: readonly string[]): string {
  return withRefs("lockstep install", refs);
}

function adviceFor(user: string, denials: readonly StackDenial[], refs: readonly string[]): string {
  const [rule, ...otherRules] = new Set(denials.map((each) => each.rule));
  const alternative =
    rule === undefined || otherRules.length > 0
      ? ""
      : `, or add the rule ${rule} that is bound to this user`;
  const isTenant = denials.some((each) => each.isTenant);
  return `Run ${remedyFor(user, isTenant, refs)}${alternative}`;
}

/**
 * `lockstep install` grants rights only to the agent's account. For any other user, including a
 * stack's own service account (`isTenant`), `lockstep check` lists the rules.
 */
function remedyFor(user: string, isTenant: boolean, refs: readonly string[]): string {
  const isServiceAccount = user.startsWith(SERVICE_ACCOUNT_PREFIX);
  if (isServiceAccount && !isTenant) return `${installCommand(refs)} and apply its output`;
  const checkCommand = isServiceAccount ? "lockstep check" : "lockstep check --self";
  return `${withRefs(checkCommand, refs)} and grant what it lists`;
}

function withRefs(command: string, refs: readonly string[]): string {
  return [command, ...refs].join(" --ref ");
}
