import { requestHotfix, waitForHotfix } from "../../agent/operations/hotfix.ts";
import type { Reconciler } from "../../agent/reconcile/reconciler.ts";
import type { StackConfig } from "../../core/config/agent-config.ts";
import { CONTROL_KEYS } from "../../core/model/base/control-keys.ts";
import { ClusterError } from "../../core/model/base/errors.ts";
import type { Parsed } from "../../core/model/base/problem.ts";
import { formatTime, timeText } from "../../core/model/base/time.ts";
import { labelOf } from "../../core/model/object/live-object.ts";
import { apiVersionOf, objectKey, parseObjectId } from "../../core/model/object/object-id.ts";
import type { HotfixStatus } from "../../core/state/status/incident-status.ts";
import type { CommandOf } from "../arguments/command.ts";
import { invalid } from "../arguments/problems.ts";
import type { CommandRun, InvocationOf } from "../invocation/invocation.ts";
import { showDocument } from "../output/document.ts";
import { showApiError, showValidationErrors } from "../output/errors.ts";
import { EXIT_CODES } from "../output/exit-code.ts";
import { printable } from "../terminal/line.ts";

/**
 * The most namespaces to search when an id has none. If there are more, only the kubeconfig's
 * namespace is searched.
 */
const NAMESPACES_MAX = 10;

/**
 * `hotfix <id>`: starts, extends or ends the hot-fix of one object. It does not access Git.
 * @returns the exit code.
 * @throws {ClusterError}
 */
export async function runHotfix(invocation: InvocationOf<"hotfix">): Promise<number> {
  const { command, context } = invocation;
  await invocation.checkCluster();
  const ownerResult = await findOwningStack(invocation);
  if (!ownerResult.ok) return invocation.reject(ownerResult.problems);
  const { id, stack: owner } = ownerResult.value;
  const [exitCode] = await invocation
    .select([owner])
    .withEachStack(async ({ stack }) =>
      showHotfix(await changeHotfix(stack, context.signal, { ...command, id }), invocation),
    );
  return exitCode ?? EXIT_CODES.internalError;
}

export interface HotfixOutcome {
  readonly name: string;
  readonly id: string;
  readonly result: "none" | "ended" | "started" | "extended" | "unconfirmed";
  readonly hotfix: Pick<HotfixStatus, "id" | "reason" | "since" | "until" | "state"> | null;
  readonly note?: string | undefined;
}

/** Stores the change, and waits for the leader to confirm a new end. @throws {ClusterError} */
export async function changeHotfix(
  stack: Reconciler,
  signal: AbortSignal,
  {
    id,
    durationMs,
    reason,
    timeoutMs,
  }: Pick<CommandOf<"hotfix">, "id" | "durationMs" | "reason" | "timeoutMs">,
): Promise<Parsed<HotfixOutcome>> {
  const { allowSkip, name } = stack.setup.config;
  // `--end`, which has no duration, is always allowed.
  if (!allowSkip && durationMs !== undefined) {
    const what = `the stack ${name} allows no hot-fixes (allowSkip: false)`;
    return invalid(id, what, "a commit with the fix, or lockstep rollback");
  }
  // A request without `end` ends the hot-fix now.
  const end = durationMs === undefined ? undefined : { afterMs: durationMs };
  const change = await requestHotfix(stack, { id, end, reason });
  if (change.kind === "refused") {
    return invalid(id, change.refusal, "a shorter --for, or a commit with the fix");
  }
  const outcome = { name, id, result: change.kind, hotfix: null };
  if (change.kind === "none" || change.kind === "ended") return { ok: true, value: outcome };
  const { record } = change;
  const seen = await waitForHotfix(stack, record, { signal, timeoutMs });
  if (seen === undefined) return { ok: true, value: { ...outcome, result: "unconfirmed" } };
  if (seen !== "no-agent") {
    return { ok: true, value: { ...outcome, hotfix: seen, note: seen.note } };
  }
  const [since, until] = [formatTime(record.sinceMs), formatTime(record.untilMs)];
  const hotfix = { id, reason: record.reason, since, until, state: "active" } as const;
  const note = "no agent is running; it applies once one starts";
  return { ok: true, value: { ...outcome, hotfix, note } };
}

/** @returns the exit code. */
export function showHotfix(
  outcome: Parsed<HotfixOutcome>,
  { command, context }: CommandRun<"hotfix">,
): number {
  if (!outcome.ok) return showValidationErrors(command, outcome.problems, context);
  const { name, id, result, hotfix, note } = outcome.value;
  if (result === "unconfirmed") {
    const message = `the hot-fix is stored, but the agent has not confirmed it and may still revert an edit; check lockstep status ${name} and the agent's version, then run this again`;
    return showApiError(command, { id, code: "timeout", message }, context);
  }
  const ending =
    result === "none"
      ? `${id} has no hot-fix`
      : `ended the hot-fix of ${id}; the agent reverts its edits`;
  const text = hotfix
    ? `${result} a hot-fix; edits of ${id} stay live until ${timeText(hotfix.until)}`
    : ending;
  const lines = [`${name}: ${text}`, ...(note === undefined ? [] : [`  ${note}`])];
  showDocument(command, { name, id, result, hotfix }, context, () =>
    lines
      .map(
        (line) => `${printable(line)}
`,
      )
      .join(""),
  );
  return EXIT_CODES.success;
}

/**
 * Finds the stack that manages an object, from the object's stack label. If the id has no
 * namespace, it searches the kubeconfig's namespace and the stacks' default namespaces.
 * @throws {ClusterError}
 */
export async function findOwningStack(
  invocation: InvocationOf<"hotfix" | "restart">,
): Promise<Parsed<{ readonly id: string; readonly stack: StackConfig }>> {
  const { command, loaded, context } = invocation;
  const { config, stacks } = loaded;
  const inspector = await context.inspect(config);
  const parsedId = parseObjectId(command.id);
  const kind =
    parsedId && (await inspector.cluster.findKind({ group: parsedId.group, kind: parsedId.kind }));
  if (parsedId === undefined || kind === undefined) {
    const expected = "an ID such as deploy/web or ConfigMap/shop/settings";
    return invalid(command.id, "invalid object ID", expected);
  }
  const { namespace: kubeconfigNamespace } = await inspector.findServerAndContext();
  const knownNamespaces = [
    ...new Set([kubeconfigNamespace, ...stacks.map(({ namespace }) => namespace)]),
  ];
  const candidateNamespaces = (
    knownNamespaces.length > NAMESPACES_MAX ? [kubeconfigNamespace] : knownNamespaces
  ).flatMap((each) => each ?? []);
  const isNamespaceOmitted = kind.isNamespaced && parsedId.namespace === "";
  const apiVersion = apiVersionOf({ group: parsedId.group, version: kind.version });
  const observations = await inspector.cluster.readMany(
    (isNamespaceOmitted ? candidateNamespaces : [parsedId.namespace]).map((namespace) => ({
      id: { ...parsedId, namespace },
      apiVersion,
    })),
  );
  const isAnyReadable = [...observations.values()].some((each) => each.kind !== "unreadable");
  const matches = [...observations].flatMap(([id, observation]) => {
    if (observation.kind === "unreadable") {
      const { reason, isForbidden = false } = observation;
      // The user may have access to only some of the namespaces.
      if (isAnyReadable && isForbidden) return [];
      throw new ClusterError(isForbidden ? "forbidden" : "unreachable", `${id}: ${reason}`);
    }
    const live = observation.kind === "present" ? observation.object : undefined;
    const stack = live && stacks.find(({ name }) => name === labelOf(live, CONTROL_KEYS.stack));
    return live === undefined ? [] : [{ id, stack }];
  });
  return requireOneManagedMatch(objectKey(parsedId), matches);
}

export function requireOneManagedMatch(
  where: string,
  matches: readonly { readonly id: string; readonly stack: StackConfig | undefined }[],
): Parsed<{ readonly id: string; readonly stack: StackConfig }> {
  const owned = matches.flatMap(({ id, stack }) => (stack === undefined ? [] : [{ id, stack }]));
  const [first, second] = owned;
  if (second !== undefined) {
    const ids = owned.map(({ id }) => id).join(", ");
    return invalid(where, "exists in several namespaces", `--namespace, or one of ${ids}`);
  }
  if (first !== undefined) return { ok: true, value: first };
  const [unowned] = matches;
  return unowned === undefined
    ? invalid(where, "not found in the cluster", "a live object, and --namespace if it needs one")
    : invalid(
        unowned.id,
        "is not managed by any selected stack",
        "an object that Lockstep has applied",
      );
}
