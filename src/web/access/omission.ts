import { isOutsideNamespaces } from "../../core/report/messages/errors.ts";
import {
  isArgument,
  messageSchema,
  type StoredMessage,
} from "../../core/rollout/messages/arguments.ts";
import { isKnownCode, wordsOf } from "../../core/rollout/messages/message.ts";
import { OTHER_TEAM } from "../../core/state/status/other-team.ts";
import { type HiddenNames, listObjectIds, listReferences, mentionsHidden } from "./hidden-names.ts";

/** Both sides of what one visitor may see. */
export interface Visibility extends HiddenNames {
  readonly showsStack: (name: string) => boolean;
  readonly showsObject: (id: string) => boolean;
}

/**
 * - `value`: a part of the team's own objects or commits, which is never checked.
 * - `quoted`: a code, or what the team's own pods, manifests and tools say. This holds for all below it.
 * - `name`: of a stack.
 * - `private`: a record of all stacks, which no page shows.
 */
const FIELDS = {
  value: "live desired before after subject author labels",
  quoted: `problems refusals warning crashes outage disruptions stalls checks drift fights declined diff chart
    unpinned version versions location actions hotfixes endedHotfixes requestedBy containers branch action blame
    cleanup code done effect gate kind mode modeFrom outcome phase rollout skipped state trigger type
    unreportedVersion verdict writes origin takesOver skip`,
  name: "stack parent movingTo inheritedFrom ignoredOverride",
  private: "contents reportBranches",
};
/** Any other field, also one that is added later, gets the strictest check. */
const FIELD_KINDS: ReadonlyMap<string, string> = new Map(
  Object.entries(FIELDS).flatMap(([kind, names]) => names.split(/\s+/).map((each) => [each, kind])),
);

/** No name follows these, as in "a child stack cannot set it". */
const UNNAMED_STACK = /\b(?:a|a child|another|each|no|this) stack /i;

const WITHHELD = `the details involve ${OTHER_TEAM}`;

type Fields = Readonly<Record<string, unknown>>;

/**
 * Copies data without what it says about hidden stacks. No sentence is edited: a reference becomes
 * `OTHER_TEAM` and loses what was observed, and a stored text is either kept or withheld as a whole.
 */
export class Omission {
  readonly #names: Visibility;
  readonly #copies = new WeakMap<object, unknown>();

  constructor(names: Visibility) {
    this.#names = names;
  }

  /** In place of a withheld text, says which of the visitor's own objects it is about. */
  text(text: string, isQuoted = false): string {
    if (!mentionsHidden(text, this.#names, isQuoted) || this.#names.showsObject(text)) return text;
    if (!/\s/.test(text)) return OTHER_TEAM;
    const subject = listObjectIds(text).find(this.#names.showsObject);
    return subject === undefined ? WITHHELD : `${subject}: ${WITHHELD}`;
  }

  /** @param field The name of the field that holds the data. */
  copy<Data>(data: Data, field = ""): Data {
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- only texts, items and optional fields differ
    return this.#copy(data, field, false) as Data;
  }

  #copy(data: unknown, field: string, isInQuote: boolean): unknown {
    const kind = FIELD_KINDS.get(field);
    if (kind === "value") return data;
    const isQuoted = isInQuote || kind === "quoted";
    if (typeof data === "string") {
      if (kind === "name" && this.#names.hasStack(data)) return OTHER_TEAM;
      // Kubernetes' reasons, such as `Evicted`, are codes too.
      return this.text(data, isQuoted || (field === "reason" && /^[A-Z]\w+$/.test(data)));
    }
    if (typeof data !== "object" || data === null) return data;
    const copy = this.#copies.get(data) ?? this.#members(data, field, isQuoted);
    this.#copies.set(data, copy);
    return copy;
  }

  #members(data: object, field: string, isQuoted: boolean): unknown {
    if (Array.isArray(data)) {
      return data.map((item) => this.#copy(item, "", isQuoted)).filter((item) => !isHidden(item));
    }
    const fields = Object.entries(data)
      .filter(([key]) => FIELD_KINDS.get(key) !== "private")
      // `#describeMessage` puts back a message that may be shown.
      .filter(([key, value]) => key !== "why" || typeof value === "string")
      .map(([key, value]) => [key, this.#copy(value, key, isQuoted || field === "cause")] as const);
    return { ...Object.fromEntries(fields), ...this.#describeWait({ ...data }) };
  }

  /** A wait for a hidden stack stays, because it explains the visitor's own state. These fields replace its findings. */
  #describeWait(entry: Fields): Fields | undefined {
    if ("have" in entry && this.#hidesTarget(entry["to"])) {
      const note = "ask that team if this lasts";
      return { to: OTHER_TEAM, want: "its version", anyVersion: true, have: "", note };
    }
    if ("message" in entry && this.#hidesTarget(entry["target"])) {
      return { target: OTHER_TEAM, message: "it is not ready" };
    }
    if (entry["code"] === "held-by-parent" && this.#mentions(entry["message"])) {
      return { message: `it waits for its parent, which is ${OTHER_TEAM}` };
    }
    if (entry["code"] === "forbidden" && this.#isOutsideNamespaces(entry["message"])) {
      return { message: "it refers to an object outside the stack's allow.namespaces" };
    }
    if (this.#hasHiddenReason(entry)) {
      // A suspension says nothing but its reason, whereas a rollback names its origin.
      return { reason: "until" in entry ? `it follows ${OTHER_TEAM} above it` : "" };
    }
    return this.#describeMessage(entry);
  }

  #isOutsideNamespaces(message: unknown): boolean {
    return typeof message === "string" && isOutsideNamespaces(message) && this.#mentions(message);
  }

  /** What someone wrote about a hidden stack may describe it without naming it. */
  #hasHiddenReason({ inheritedFrom, reason }: Fields): boolean {
    if (typeof inheritedFrom !== "string" || reason === undefined) return false;
    return !this.#names.showsStack(inheritedFrom) || this.#mentions(reason);
  }

  /** A message's arguments decide on its text. Only a text without a known code is searched for names. */
  #describeMessage(entry: Fields): Fields | undefined {
    const isPromotion = "branch" in entry && "state" in entry;
    const message = "why" in entry ? messageSchema.safeParse(entry["why"]).data : undefined;
    const why = message && isKnownCode(message.code) ? message : undefined;
    if (why && this.#showsMessage(why, isPromotion)) {
      return { why, ["interruption" in entry ? "interruption" : "reason"]: wordsOf(why) };
    }
    if (!isPromotion) return why && { reason: WITHHELD };
    const hides = (field: string): boolean =>
      field in entry && (why !== undefined || this.#hidesTarget(entry[field]));
    return {
      ...(hides("reason") && { reason: `it waits for ${OTHER_TEAM}` }),
      ...(hides("interruption") && { interruption: `${OTHER_TEAM} was not healthy` }),
    };
  }

  /** @param isPromotion Its arguments may come from another cluster. */
  #showsMessage(
    { code, parts = [], stack, ...values }: StoredMessage,
    isPromotion: boolean,
  ): boolean {
    const hides = (value: unknown): boolean =>
      isPromotion ? this.#hidesTarget(value) : this.#mentions(value);
    return (
      isKnownCode(code) &&
      (stack === undefined || this.#names.showsStack(stack)) &&
      Object.entries(values).every(([name, value]) => isArgument(name) && !hides(value)) &&
      parts.every((part) => this.#showsMessage(part, isPromotion))
    );
  }

  /** A stack that this replica does not know, such as one of another cluster, is hidden too. */
  #hidesTarget(text: unknown): boolean {
    if (typeof text !== "string" || this.#names.showsObject(text)) return false;
    if (this.#mentions(text)) return true;
    // An object such as `Secret/my-stack/lockstep-key` refers to no stack.
    const isObject = listObjectIds(text)[0] === text && !/^Stack\/[^/]+$/.test(text);
    const references = text.split(UNNAMED_STACK).flatMap(listReferences);
    return !isObject && !references.every(this.#names.showsStack);
  }

  #mentions(text: unknown): boolean {
    return typeof text === "string" && mentionsHidden(text, this.#names);
  }
}

/** Whether a list's item is a hidden object, an entry for one, or an edge that has one at an end. */
function isHidden(item: unknown): boolean {
  if (typeof item !== "object" || item === null) return item === OTHER_TEAM;
  if ("from" in item && "to" in item) return item.from === OTHER_TEAM || item.to === OTHER_TEAM;
  return "id" in item && item.id === OTHER_TEAM;
}
