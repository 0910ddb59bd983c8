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
import { showDocument } from "../../output/document.ts";
import { showProblems } from "../../output/errors.ts";
import { EXIT_CODES } from "../../output/exit-code.ts";
import { type Line, paintLines } from "../../terminal/line.ts";
import type { Palette } from "../../terminal/palette.ts";
import { findReleased, type Released } from "./targets.ts";

type Releasing = CommandOf<"release">;

/**
 * Lets an object or a whole stack go. What the agent would take again at its next look is not let go: Git, or the configuration,
 * has to say first that it leaves it alone.
 *
 * @throws {ClusterError} when the cluster refuses the whole, or a running agent does not let it go in time.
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
    const found = await findReleased(command.target, { loaded, opened, outside });
    if (!found.ok) return showProblems(command, found.problems, outside);
    const left = await release(found.value, command, outside);
    showDocument(command, left.document, outside, (each, { palette }) =>
      renderRelease(each, palette),
    );
    return exitCodeOf(left);
  } finally {
    await opened.stack.close();
  }
}

interface Left {
  readonly document: ReleaseDocument;
  readonly isUnknown: boolean;
}

function exitCodeOf({ document, isUnknown }: Left): number {
  if (isUnknown) return EXIT_CODES.refused;
  const isRefused = document.objects.some(({ outcome }) => outcome === "refused");
  return isRefused ? EXIT_CODES.open : EXIT_CODES.inSync;
}

async function release(
  released: Released,
  command: Releasing,
  { log, signal }: Outside,
): Promise<Left> {
  const { isDryRun, timeoutMs } = command;
  if (released.kind === "nothing") {
    const { id, outcome, message } = released;
    const objects = [{ id, outcome, message }];
    return { document: { stack: "", dryRun: isDryRun, objects }, isUnknown: false };
  }
  const { stack } = released;
  function shown({ objects, isUnknown }: LeftStack): Left {
    return { document: { stack: stack.name, dryRun: isDryRun, objects }, isUnknown };
  }
  if (isDryRun) return shown(await releaseOf(released, { isDryRun }));
  const key = released.kind === "object" ? objectKey(released.ref.id) : undefined;
  const options = {
    log,
    signal,
    timeoutMs,
    isLeftBy: (status: StackStatus) => isLeftBy(status, key, released.revision),
  };
  return shown(
    await withTurn(stack, options, async (keep) => releaseOf(released, { isDryRun, keep })),
  );
}

async function releaseOf(
  released: Exclude<Released, { readonly kind: "nothing" }>,
  options: { readonly isDryRun: boolean; readonly keep?: () => void },
): Promise<LeftStack> {
  const { isDryRun, keep } = options;
  const { stack } = released;
  if (released.kind === "stack") {
    return letGoOfStack(stack, { isDryRun, beforeEach: async () => keep?.() });
  }
  const object = await letGo(released.ref, { ...stack.ports, ...ownersOf(stack), isDryRun });
  return { objects: [object], isUnknown: false };
}

/** Whether the agent leaves the object alone, or all of the stack, at that revision or, where Git was not asked, at any. */
function isLeftBy(
  { objects, revision }: StackStatus,
  key: ObjectKey | undefined,
  wanted: string | undefined,
): boolean {
  if (wanted !== undefined && revision !== wanted) return false;
  const concerned = objects.filter(({ id }) => key === undefined || id === key);
  return concerned.every(({ mode }) => mode === "off");
}

/** What was let go, or would be, for people: one line for each object, then the count. */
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
