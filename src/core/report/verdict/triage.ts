import { groupBy } from "../../model/base/group-by.ts";
import { memoize, once } from "../../model/base/memoize.ts";
import type { Mode } from "../../model/base/mode.ts";
import { compareUtf16 } from "../../model/base/text.ts";
import { OTHER_TEAM } from "../documents/other-team.ts";
import type { StackStatus } from "../documents/status-document.ts";
import { assess } from "./assessment.ts";
import { type Concern, listConcerns, NEEDS, type Need } from "./concerns.ts";
import { STACK_GROUPS } from "./effects.ts";

/** A status, and what else is known of the stack. */
export interface ListedStack {
  readonly status: StackStatus;
  readonly mode?: Mode;
  /** Empty while its first pass runs. */
  readonly lastPassAt?: string;
}

export interface Triaged<Stack extends ListedStack = ListedStack> {
  readonly stack: Stack;
  readonly need: Need;
  /** For a victim: the name of the stack at the start of the chain. */
  readonly cause?: string | undefined;
}

const examine = memoize(({ lastPassAt, mode, status }: ListedStack) => {
  const { group, tone } = assess(status, mode);
  const isLoading = lastPassAt === "" && tone !== "bad";
  const concerns: readonly Concern[] = isLoading
    ? [{ need: "automatic" }]
    : listConcerns(status, mode);
  return { concerns, group, urgency: STACK_GROUPS.indexOf(group) };
});

/**
 * Says for each stack who must act, and which other stack is the cause. The most urgent come first, and
 * among equals those with the most victims. It knows only the stacks that it is given, so a team's list
 * depends on nothing that the team may not see.
 */
export function triage<Stack extends ListedStack>(
  stacks: readonly Stack[],
): readonly Triaged<Stack>[] {
  // Top-level stacks come first, because their errors affect their children.
  const sorted = stacks.toSorted(
    (a, b) =>
      examine(a).urgency - examine(b).urgency ||
      Number("parent" in a.status) - Number("parent" in b.status) ||
      compareUtf16(a.status.name, b.status.name),
  );
  const found = traceCauses(sorted);
  const victims = groupBy(found, ({ cause }) => cause);
  function countVictims({ stack }: Triaged): number {
    return victims.get(stack.status.name)?.length ?? 0;
  }
  return found
    .map((each): Triaged<Stack> => {
      // A child that follows the suspension is left alone on purpose too.
      const holdsOthersUp = victims
        .get(each.stack.status.name)
        ?.some(({ stack }) => examine(stack).group !== "paused");
      return each.need === "left-alone" && holdsOthersUp ? { ...each, need: "needs-person" } : each;
    })
    .toSorted((a, b) => byNeed(a, b) || countVictims(b) - countVictims(a));
}

function byNeed(a: Pick<Triaged, "need">, b: Pick<Triaged, "need">): number {
  return NEEDS.indexOf(a.need) - NEEDS.indexOf(b.need);
}

function traceCauses<Stack extends ListedStack>(stacks: readonly Stack[]): Triaged<Stack>[] {
  const troubled = once(() => indexTroubled(stacks));
  /** `undefined` while a stack is being traced, which ends a cycle. */
  const roots = new Map<Stack, Triaged<Stack> | undefined>();
  function rootOf(stack: Stack): Triaged<Stack> | undefined {
    if (roots.has(stack)) return roots.get(stack);
    roots.set(stack, undefined);
    const candidates = examine(stack).concerns.map(({ need, on }): Triaged<Stack> => {
      const other = on === undefined ? undefined : troubled().get(on);
      return (other && rootOf(other)) ?? { stack, need: on === OTHER_TEAM ? "affected" : need };
    });
    // What a person must do here is never folded away. Anything else ends only once the cause has.
    const own = candidates.find((each) => each.stack === stack && each.need === "needs-person");
    const ranked = candidates.toSorted(byNeed);
    const root = own ?? ranked.find((each) => each.stack !== stack) ?? ranked[0];
    roots.set(stack, root);
    return root;
  }
  return stacks.map((stack) => {
    const root = rootOf(stack) ?? { stack, need: "in-sync" };
    if (root.stack === stack) return root;
    // A parent passes a chain on, but it stands for all its children, and so below no one cause.
    const isParent = examine(stack).group === "waiting";
    return { stack, need: "affected", cause: isParent ? undefined : root.stack.status.name };
  });
}

/** The stacks that are not in sync, by each id that another stack may wait for. */
function indexTroubled<Stack extends ListedStack>(stacks: readonly Stack[]): Map<string, Stack> {
  return new Map(
    stacks
      .filter((stack) => examine(stack).concerns.length > 0)
      .flatMap((stack) =>
        [{ id: `Stack/${stack.status.name}` }, ...stack.status.objects].map(
          ({ id }) => [id, stack] as const,
        ),
      ),
  );
}

/** Puts each victim below its cause, if that is among the entries too. */
export function foldVictims<Entry extends Triaged>(
  entries: readonly Entry[],
): readonly (Entry & { readonly victims: readonly Entry[] })[] {
  const names = new Set<string | undefined>(entries.map(({ stack }) => stack.status.name));
  const victims = groupBy(entries, ({ cause }) => cause);
  return entries
    .filter(({ cause }) => !names.has(cause))
    .map((each) => ({ ...each, victims: victims.get(each.stack.status.name) ?? [] }));
}
