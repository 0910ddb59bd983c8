import { releaseObject } from "../../../agent/apply/release.ts";
import { withExclusiveAccess } from "../../../agent/operations/release/exclusive-access.ts";
import {
  type ReleaseResult,
  readSuccessorsOfMembers,
  releaseOptionsOf,
  releaseStack,
  type SuccessorsByStack,
} from "../../../agent/operations/release/stack.ts";
import { deleteLeasesWhenFree } from "../../../agent/operations/release/state.ts";
import { groupLeaseNamesOf } from "../../../core/config/lease-name.ts";
import { countText } from "../../../core/model/base/text.ts";
import { type ObjectKey, objectKey } from "../../../core/model/object/object-id.ts";
import type {
  ReleaseDocument,
  ReleasedObject,
} from "../../../core/report/documents/release-document.ts";
import type { StackStatus } from "../../../core/state/status/status-document.ts";
import type { InvocationOf } from "../../invocation/invocation.ts";
import { EXIT_CODES } from "../../output/exit-code.ts";
import { type Line, paintLines } from "../../terminal/line.ts";
import type { Palette } from "../../terminal/palette.ts";
import { readSuccessors } from "./successors.ts";
import { findReleaseTarget, type ReleaseTarget } from "./targets.ts";

/**
 * `release`: stops managing an object or a whole stack, without deleting it. The target must first
 * be set to mode `off` or removed in Git or the configuration, or the agent would manage it again.
 *
 * @throws {ClusterError} for an API error, or if a running agent does not stop managing it in time.
 */
export async function releaseObjects(invocation: InvocationOf<"release">): Promise<number> {
  const { command, loaded, context } = invocation;
  // Any stack will do: it is opened only for its cluster connection and settings.
  const [anyStack] = loaded.stacks;
  if (anyStack === undefined) return EXIT_CODES.invalidInput;
  const opened = await context.openStack(loaded.config, anyStack, {});
  try {
    await invocation.checkCluster();
    const targetResult = await findReleaseTarget(command.target, { loaded, opened, context });
    if (!targetResult.ok) return invocation.reject(targetResult.problems);
    const target = targetResult.value;
    const successors = await readSuccessors(target, invocation);
    const { objects, mayHaveMoreMembers } = await releaseWithChildren(
      target,
      successors,
      invocation,
    );
    const stack = target.kind === "nothing" ? "" : target.stack.name;
    const document = { stack, dryRun: command.isDryRun, objects };
    invocation.show(document, (_, { palette }) => renderRelease(document, palette));
    if (mayHaveMoreMembers) return EXIT_CODES.requestFailed;
    // The outcome `refused` means that an API request for the object failed.
    const hasFailed = objects.some(({ outcome }) => outcome === "refused");
    return hasFailed ? EXIT_CODES.notInSync : EXIT_CODES.success;
  } finally {
    await opened.stack.close();
  }
}

/**
 * Releases the descendants first and the parent last. If a child fails, the parent keeps its state
 * ConfigMap, so that a retry finds the remaining children.
 */
async function releaseWithChildren(
  target: ReleaseTarget,
  successors: SuccessorsByStack,
  invocation: InvocationOf<"release">,
): Promise<ReleaseResult> {
  if (target.kind !== "stack") return release(target, successors, invocation);
  const objects: ReleasedObject[] = [];
  for (const stack of [...target.children, target.stack]) {
    const result = await release({ ...target, stack }, successors, invocation);
    objects.push(...result.objects);
    const hasFailed = result.objects.some(({ outcome }) => outcome === "refused");
    if (hasFailed) return { ...result, objects };
  }
  if (!invocation.command.isDryRun) {
    const { name, stateId } = target.stack;
    const groupLeases = target.children.length === 0 ? [] : groupLeaseNamesOf(name);
    await deleteLeasesWhenFree(
      target.stack,
      [stateId.name, ...groupLeases],
      invocation.context.signal,
    );
  }
  return { objects, mayHaveMoreMembers: false };
}

async function release(
  target: ReleaseTarget,
  successors: SuccessorsByStack,
  { command, context }: InvocationOf<"release">,
): Promise<ReleaseResult> {
  if (target.kind === "nothing") {
    const { id, outcome, message } = target;
    return { objects: [{ id, outcome, message }], mayHaveMoreMembers: false };
  }
  const { stack, revision } = target;
  const { isDryRun, timeoutMs } = command;
  const ref = target.kind === "object" ? target.ref : undefined;
  async function run(assertLeader?: () => void): Promise<ReleaseResult> {
    if (ref === undefined) {
      return releaseStack(stack, {
        isDryRun,
        successors,
        beforeEachWrite: async () => assertLeader?.(),
      });
    }
    const successor = (await readSuccessorsOfMembers(stack, successors))(ref.id);
    const object = await releaseObject(ref, {
      ...stack.ports,
      ...releaseOptionsOf(stack),
      isDryRun,
      // An object of a running stack usually leaves Git next. With its marks, a tool would prune it.
      successor: revision === undefined ? successor : "none",
    });
    return { objects: [object], mayHaveMoreMembers: false };
  }
  if (isDryRun) return run();
  const options = {
    log: context.log,
    signal: context.signal,
    timeoutMs,
    isIgnoredByAgent: (status: StackStatus) =>
      isIgnoredByAgent(status, ref && objectKey(ref.id), revision),
  };
  return withExclusiveAccess(stack, options, run);
}

/**
 * Whether the agent's status omits the object `key` or lists it with mode `off`. Without a key, all
 * listed objects must be `off`. If `requiredRevision` is set, the agent must be at that revision.
 */
function isIgnoredByAgent(
  { objects, revision }: StackStatus,
  key: ObjectKey | undefined,
  requiredRevision: string | undefined,
): boolean {
  if (requiredRevision !== undefined && revision !== requiredRevision) return false;
  const affected = objects.filter(({ id }) => key === undefined || id === key);
  return affected.every(({ mode }) => mode === "off");
}

/** One line for each object, and then the count. */
export function renderRelease(document: ReleaseDocument, palette: Palette): string {
  const { dryRun, objects, stack } = document;
  const releasedCount = objects.filter(({ outcome }) => outcome === "released").length;
  if (objects.length === 0) {
    return paintLines([[`${stack}: no managed objects in the cluster`]], palette);
  }
  const verb = dryRun ? "would be released" : "released";
  const effectNote = dryRun ? "nothing was written" : "field values are unchanged";
  const stackPrefix = stack === "" ? "" : `${stack}: `;
  const summary =
    releasedCount === 0
      ? `nothing ${verb}`
      : `${countText(releasedCount, "object")} ${verb}; ${effectNote}`;
  const lines: readonly Line[] = [
    ...objects.map((each) => objectLine(each, verb)),
    [`${stackPrefix}${summary}`],
  ];
  return paintLines(lines, palette);
}

function objectLine({ id, outcome, message }: ReleasedObject, verb: string): Line {
  if (outcome === "released") return [{ text: verb, tone: "good" }, ` ${id}`];
  if (outcome === "refused") return [{ text: "failed", tone: "bad" }, ` ${id}: ${message}`];
  return [{ text: "nothing to do", tone: "faint" }, ` ${id}: ${message}`];
}
