import { NEEDS } from "../../core/state/verdict/concerns.ts";
import { STACK_GROUPS } from "../../core/state/verdict/effects.ts";

const STATES = [...NEEDS, ...STACK_GROUPS, "held"] as const;
export type ListState = (typeof STATES)[number];

const SORT_KEYS = ["state", "name", "namespace", "rollout"] as const;
export type SortKey = (typeof SORT_KEYS)[number];

export const LABELS_MAX = 5;
/** The longest `key=value` of a Kubernetes label. */
const FILTER_LENGTH_MAX = 381;

/** What the address of the list of stacks chooses. */
export interface ListChoice {
  readonly group?: ListState | undefined;
  readonly team?: string | undefined;
  /** Each is `key=value`. A stack must have all. */
  readonly labels?: readonly string[];
  readonly sort?: SortKey | undefined;
  readonly isReversed?: boolean;
  /** Counts from 1. */
  readonly page?: number;
}

/** `undefined` if a parameter is invalid. A form sends empty ones for filters that are not set. */
export function parseListChoice(query: URLSearchParams): ListChoice | undefined {
  const state = query.get("state") ?? "";
  const group = STATES.find((each) => each === state);
  const page = query.get("page") || "1";
  if ((group === undefined && state !== "") || !/^[1-9]\d{0,5}$/.test(page)) return undefined;
  const team = query.get("team") ?? "";
  const labels = [...new Set(query.getAll("label"))].filter((each) => each !== "");
  const isTooLong = [team, ...labels].some(({ length }) => length > FILTER_LENGTH_MAX);
  if (isTooLong || labels.length > LABELS_MAX) return undefined;
  const order = query.get("sort");
  const sort = SORT_KEYS.find((each) => order === each || order === `-${each}`);
  return { group, team, labels, sort, isReversed: order === `-${sort}`, page: Number(page) };
}

/** The value of the parameter `sort`. */
export function orderOf({ sort = "state", isReversed }: ListChoice): string {
  return isReversed === true ? `-${sort}` : sort;
}

export function listPath(choice: ListChoice): string {
  const { group, team, labels = [], page = 1 } = choice;
  const query = new URLSearchParams({ ...(group && { state: group }), ...(team && { team }) });
  for (const label of labels) query.append("label", label);
  if (orderOf(choice) !== "state") query.set("sort", orderOf(choice));
  if (page > 1) query.set("page", String(page));
  return query.size === 0 ? "/" : `/stacks?${query.toString()}`;
}
