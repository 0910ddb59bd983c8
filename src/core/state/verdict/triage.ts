import { once } from "../../model/base/memoize.ts";
import type { Mode } from "../../model/base/mode.ts";
import { compareUtf16 } from "../../model/base/text.ts";
import { OTHER_TEAM } from "../status/other-team.ts";
import type { StackStatus } from "../status/status-document.ts";
import { assess, type StackVerdict } from "./assessment.ts";
import { AUTOMATIC, type Concern, listConcerns, NEEDS, type Need } from "./concerns.ts";
import { STACK_GROUPS, type StackGroup } from "./effects.ts";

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

interface Case<Stack> {
  readonly stack: Stack;
  readonly name: string;
  readonly group: StackGroup;
  readonly concerns: readonly Concern[];
}

/** Before its first pass, a stack is loading unless it has already failed. */
export function isLoading(
  { lastPassAt }: ListedStack,
  { tone }: Pick<StackVerdict, "tone">,
): boolean {
  return lastPassAt === "" && tone !== "bad";
}

function examine<Stack extends ListedStack>(stack: Stack): Case<Stack> {
  const { mode, status } = stack;
  const verdict = assess(status, mode);
  const concerns = isLoading(stack, verdict) ? [AUTOMATIC] : listConcerns(status, verdict);
  return { stack, name: status.name, group: verdict.group, concerns };
}

/**
 * Says for each stack who must act, and which other stack is the cause. The most urgent come first, and
 * among equals those with the most victims. It knows only the stacks that it is given, so a team's list
 * depends on nothing that the team may not see.
 */
export function triage<Stack extends ListedStack>(
  stacks: readonly Stack[],
): readonly Triaged<Stack>[] {
  // Top-level stacks come first, because their errors affect their children.
  const cases = stacks
    .map(examine)
    .toSorted(
      (a, b) =>
        STACK_GROUPS.indexOf(a.group) - STACK_GROUPS.indexOf(b.group) ||
        Number("parent" in a.stack.status) - Number("parent" in b.stack.status) ||
        compareUtf16(a.name, b.name),
    );
  const rootOf = traceCauses(cases);
  // A parent passes a chain on, but it stands for all its children, and so below no one cause.
  const victims = Map.groupBy(
    cases.filter((each) => each.group !== "waiting" && rootOf(each).at !== each),
    (each) => rootOf(each).at,
  );
  return cases
    .toSorted((a, b) => (victims.get(b)?.length ?? 0) - (victims.get(a)?.length ?? 0))
    .map((each): Triaged<Stack> => {
      const { group, stack } = each;
      const { at, need } = rootOf(each);
      const cause = group === "waiting" ? undefined : at.name;
      if (at !== each) return { stack, need: "affected", cause };
      // A child that follows a suspension is left alone on purpose too.
      const holdsOthersUp = victims.get(each)?.some((victim) => victim.group !== "paused");
      return { stack, need: need === "left-alone" && holdsOthersUp ? "needs-person" : need };
    })
    .toSorted(byNeed);
}

/** One stack's entry of `triage`. @param others They may include the stack, or an older status of it. */
export function triageOne(stack: ListedStack, others: readonly ListedStack[] = []): Triaged {
  const isSelfContained = examine(stack).concerns.length === 0;
  const rest = isSelfContained
    ? []
    : others.filter(({ status }) => status.name !== stack.status.name);
  return (
    triage([stack, ...rest]).find((each) => each.stack === stack) ?? { stack, need: "in-sync" }
  );
}

/** The stacks that may be the cause of this one's state, as far as its status names them. */
export function listAwaitedStacks(status: StackStatus): readonly string[] {
  return examine({ status }).concerns.flatMap(
    ({ on = "" }) => /^Stack\/([a-z\d.-]+)$/.exec(on)?.[1] ?? [],
  );
}

function byNeed(a: Pick<Triaged, "need">, b: Pick<Triaged, "need">): number {
  return NEEDS.indexOf(a.need) - NEEDS.indexOf(b.need);
}

/** Where a stack's trouble begins, and what it needs there. */
interface Root<Stack> {
  readonly at: Case<Stack>;
  readonly need: Need;
}

function traceCauses<Stack extends ListedStack>(
  cases: readonly Case<Stack>[],
): (start: Case<Stack>) => Root<Stack> {
  const troubled = cases.filter(({ concerns }) => concerns.length > 0);
  const byId = once(
    () =>
      new Map(
        troubled.flatMap((each) =>
          [{ id: `Stack/${each.name}` }, ...each.stack.status.objects].map(({ id }) => [id, each]),
        ),
      ),
  );
  /** `undefined` while a stack is being traced, which ends a cycle. */
  const roots = new Map<Case<Stack>, Root<Stack> | undefined>();
  function trace(at: Case<Stack>): Root<Stack> | undefined {
    if (roots.has(at)) return roots.get(at);
    roots.set(at, undefined);
    // A fault of its own needs no search, which could lead back here through its victims.
    const fault = at.concerns.find(({ need, on }) => need === "needs-person" && on === undefined);
    const found = (fault ? [fault] : at.concerns)
      .map(({ need, on }): Root<Stack> => {
        const other = on === undefined ? undefined : byId().get(on);
        return (other && trace(other)) ?? { at, need: on === OTHER_TEAM ? "affected" : need };
      })
      .toSorted(byNeed);
    // What a person must do here is never folded away. Anything else ends only once the cause has.
    const own = found.find((each) => each.at === at && each.need === "needs-person");
    roots.set(at, own ?? found.find((each) => each.at !== at) ?? found[0]);
    return roots.get(at);
  }
  return (at) => trace(at) ?? { at, need: "in-sync" };
}

/** Puts each victim below its cause, if that is among the entries too. */
export function foldVictims<Entry extends Triaged>(
  entries: readonly Entry[],
): readonly (Entry & { readonly victims: readonly Entry[] })[] {
  const names = new Set<string | undefined>(entries.map(({ stack }) => stack.status.name));
  const victims = Map.groupBy(entries, ({ cause }) => cause);
  return entries
    .filter(({ cause }) => !names.has(cause))
    .map((each) => ({ ...each, victims: victims.get(each.stack.status.name) ?? [] }));
}
