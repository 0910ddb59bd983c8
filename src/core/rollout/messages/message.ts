import type { StoredMessage } from "./arguments.ts";
import { PROMOTION_HOLDS } from "./promotion.ts";
import { CONFIRMATIONS, LOAD_FAULTS, ORDINARY_WAITS, PRUNE_HOLDS } from "./prune.ts";

/** As for gates in `../reasons.ts`, a table gives each code its words. Decisions read only the code and arguments. */
const WORDINGS = {
  ...ORDINARY_WAITS,
  ...PRUNE_HOLDS,
  ...CONFIRMATIONS,
  ...LOAD_FAULTS,
  ...PROMOTION_HOLDS,
};
type Code = keyof typeof WORDINGS;

type ArgumentsOf<Wording> = Wording extends (values: infer Values) => string
  ? Omit<Values, "parts"> & ("parts" extends keyof Values ? Parts : unknown)
  : never;

interface Parts {
  readonly parts: readonly Message[];
}

/** A code with the arguments that its wording takes. */
export type Message = {
  [Each in Code]: { readonly code: Each } & ArgumentsOf<(typeof WORDINGS)[Each]>;
}[Code];

export function isKnownCode(code: string): code is Code {
  return Object.hasOwn(WORDINGS, code);
}

export function wordsOf({ code, parts = [], ...values }: StoredMessage): string {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- `Message` ties the arguments to the code
  const all = { ...values, parts: parts.map(wordsOf) } as never;
  return isKnownCode(code) ? WORDINGS[code](all) : code;
}

/** A message beside its text, as documents have it. */
export interface Explained {
  readonly reason: string;
  readonly why: Message;
}

export function because(why: Message): Explained {
  return { reason: wordsOf(why), why };
}

/** A hold for a text that has no code of its own. */
export function heldFor(detail: string | undefined): Message | undefined {
  return detail === undefined ? undefined : { code: "Held", detail };
}
