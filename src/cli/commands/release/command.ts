import { letGo } from "../../../agent/operations/release/object.ts";
import { type LeftStack, letGoOfStack, ownersOf } from "../../../agent/operations/release/stack.ts";
import { withTurn } from "../../../agent/operations/release/turn.ts";
import { countText } from "../../../core/base/text.ts";
import type { ReleaseDocument, ReleasedObject } from "../../../core/documents/release-document.ts";
import type { StackStatus } from "../../../core/documents/status-document.ts";
import { type ObjectKey, objectKey } from "../../../core/object/object-id.ts";
import type { CommandOf } from "../../arguments/command.ts";
import type { LoadedConfig } from "../../context/config.ts";
import type { Outside } from "../../context/outside.ts";
import { printContext } from "../../context/target.ts";
import { showDocument } from "../../output/document.ts";
import { showProblems } from "../../output/errors.ts";
import { EXIT_CODES } from "../../output/exit-code.ts";
import { type Line, paintLines } from "../../terminal/line.ts";
import type { Palette } from "../../terminal/palette.ts";
import { findReleased, type Released } from "./targets.ts";

type Releasing = CommandOf<"release">;

/**
 * Releases an object or a whole stack. It refuses if the agent would manage the object again, so
 * Git or the configuration must first turn it off or remove it.
 *
 * @throws {ClusterError} for an API error, or if a running agent does not stop managing it in time.
 */
export async function releaseObjects(
  command: Releasing,
  loaded: LoadedConfig,
  outside: Outside,
): Promise<number> {
  const [first] = loaded.stacks;
  if (first === undefined) return EXIT_CODES.problem;
  const opened = await outside.openStack(loaded.config, first, {});
  try {
    await printContext(loaded.config, outside);
    const found = await findReleased(command.target, { loaded, opened, outside });
    if (!found.ok) return showProblems(command, found.problems, outside);
    const { objects, isUnknown } = await release(found.value, command, outside);
    const stack = found.value.kind === "nothing" ? "" : found.value.stack.name;
    const document = { stack, dryRun: command.isDryRun, objects };
    showDocument(command, document, outside, (_, { palette }) => renderRelease(document, palette));
    if (isUnknown) return EXIT_CODES.refused;
    const hasFailed = objects.some(({ outcome }) => outcome === "refused");
    return hasFailed ? EXIT_CODES.open : EXIT_CODES.inSync;
  } finally {
    await opened.stack.close();
  }
}

async function release(
  released: Released,
  { isDryRun, timeoutMs }: Releasing,
  { log, signal }: Outside,
): Promise<LeftStack> {
  if (released.kind === "nothing") {
    const { id, outcome, message } = released;
    return { objects: [{ id, outcome, message }], isUnknown: false };
  }
  const { stack, revision } = released;
  const ref = released.kind === "object" ? released.ref : undefined;
  async function run(keep?: () => void): Promise<LeftStack> {
    if (ref === undefined) {
      return letGoOfStack(stack, { isDryRun, beforeEach: async () => keep?.() });
    }
    const object = await letGo(ref, { ...stack.ports, ...ownersOf(stack), isDryRun });
    return { objects: [object], isUnknown: false };
  }
  if (isDryRun) return run();
  const options = {
    log,
    signal,
    timeoutMs,
    isLeftBy: (status: StackStatus) => isLeftBy(status, ref && objectKey(ref.id), revision),
  };
  return withTurn(stack, options, run);
}

/**
 * Whether the agent ignores the object, or the whole stack if there is no key. With `wanted`, the
 * agent must be at that revision.
 */
function isLeftBy(
  { objects, revision }: StackStatus,
  key: ObjectKey | undefined,
  wanted: string | undefined,
): boolean {
  if (wanted !== undefined && revision !== wanted) return false;
  const concerned = objects.filter(({ id }) => key === undefined || id === key);
  return concerned.every(({ mode }) => mode === "off");
}

/** Prints one line for each object, and then the count. */
export function renderRelease(document: ReleaseDocument, palette: Palette): string {
  const { dryRun, objects, stack } = document;
  const released = objects.filter(({ outcome }) => outcome === "released").length;
  if (objects.length === 0) {
    return paintLines([[`${stack}: no managed objects in the cluster`]], palette);
  }
  const verb = dryRun ? "would be released" : "released";
  const rest = dryRun ? "nothing was written" : "field values are unchanged";
  const of = stack === "" ? "" : `${stack}: `;
  const count =
    released === 0 ? `nothing ${verb}` : `${countText(released, "object")} ${verb}; ${rest}`;
  const lines: readonly Line[] = [
    ...objects.map((each) => describe(each, verb)),
    [`${of}${count}`],
  ];
  return paintLines(lines, palette);
}

function describe({ id, outcome, message }: ReleasedObject, verb: string): Line {
  if (outcome === "released") return [{ text: verb, tone: "good" }, ` ${id}`];
  if (outcome === "refused") return [{ text: "failed", tone: "bad" }, ` ${id}: ${message}`];
  return [{ text: "nothing to do", tone: "faint" }, ` ${id}: ${message}`];
}
