import { maskCredentials } from "../base/masking.ts";
import { escapeInvisibleInJson } from "../base/text.ts";
import { isDeeperThan, parseJson } from "../object/json.ts";
import type { KnownCredentials } from "./known-credentials.ts";

/** A private member does not survive a spread, so a changed copy must be masked again. */
declare class PrivateMark {
  // oxlint-disable-next-line no-unused-private-class-members -- only the type checker reads it
  private readonly isMasked: true;
}

interface MaskedBrand extends PrivateMark {
  readonly __brand: "Masked";
}

/** Text or data that may leave the process. Only `OutputMask.apply` produces it. */
export type Masked<Output> = Output & MaskedBrand;

/** Fields with an id, a name, a commit or a code. Lockstep and other programs read them back. */
const IDENTIFIER_FIELDS: ReadonlySet<string> = new Set(
  `id to name parent stack cluster object consumers cycles movingTo revision tip commit
  appliedDigest confirm context branch head base
  type code phase action class state mode rollout event`.split(/\s+/),
);

/** Fields with part of a Kubernetes object, whose own field names mean nothing here. */
const VALUE_FIELDS: ReadonlySet<string> = new Set(["live", "desired", "before", "after", "value"]);

/** Fields that quote a server or a controller, and so may hold an unknown credential. */
const QUOTING_FIELDS: ReadonlySet<string> = new Set(["message", "reason", "want", "have", "note"]);

const TIME = /^\d{4}-\d\d-\d\dT[\d:.]+Z$/;

/** Results are cached down to the items of a document's lists. */
const CACHED_DEPTH_MAX = 2;

/** Deeper JSON is masked as plain text, so that it cannot overflow the stack. */
const DEPTH_MAX = 200;

/** Masks what leaves the process: forges, reports, Events, notifications, the status and logs. */
export class OutputMask {
  readonly #credentials: KnownCredentials;
  readonly #maskSecrets: (text: string, field: string) => string;
  #cache = new WeakMap<object, unknown>();
  #cachedVersion = 0;

  /** @param maskSecrets Masks a stack's own secret values in a field of a document. */
  constructor(
    credentials: KnownCredentials,
    maskSecrets: (text: string, field: string) => string = (text) => text,
  ) {
    this.#credentials = credentials;
    this.#maskSecrets = maskSecrets;
  }

  /**
   * Masks a rendered text, or immutable plain data. JSON stays valid, and ids, codes and times are
   * unchanged. Whatever has nothing to mask keeps its identity, and is not searched again.
   *
   * It recognizes only what is still intact, so a value must also be masked before it is diffed,
   * escaped or hashed.
   */
  apply<Output extends string | object>(output: Output): Masked<Output> {
    if (this.#cachedVersion !== this.#credentials.version) {
      this.#cachedVersion = this.#credentials.version;
      this.#cache = new WeakMap();
    }
    const masked = typeof output === "string" ? this.#maskText(output) : this.#mask(output, "", 0);
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- only strings are replaced, by strings
    return masked as Masked<Output>;
  }

  #maskText(text: string): string {
    if (!/^[[{]/.test(text)) return this.#credentials.mask(text);
    // No single JSON document has this sequence, and the first line may be long.
    const document = text.includes("}\n{") ? undefined : this.#maskJson(text);
    if (document !== undefined) return document;
    const lines = text.split("\n").map((line) => (line === "" ? line : this.#maskJson(line)));
    return lines.includes(undefined) ? this.#credentials.mask(text) : lines.join("\n");
  }

  /** `undefined` if the text is not one JSON document. */
  #maskJson(text: string): string | undefined {
    const json = parseJson(text);
    if (json === undefined || isDeeperThan(DEPTH_MAX, json)) return undefined;
    const masked = this.#mask(json, "", 0);
    if (masked === json) return text;
    const indent = text.trim().includes("\n") ? 2 : undefined;
    const end = text.endsWith("\n") ? "\n" : "";
    return escapeInvisibleInJson(JSON.stringify(masked, undefined, indent)) + end;
  }

  /** @param field The name of the field that holds the data, or of the value field that it is in. */
  #mask(data: unknown, field: string, depth: number): unknown {
    if (typeof data === "string") return this.#maskField(data, field);
    if (typeof data !== "object" || data === null) return data;
    if (depth > CACHED_DEPTH_MAX) return this.#maskMembers(data, field, depth + 1);
    const cached = this.#cache.get(data);
    if (cached !== undefined) return cached;
    const masked = this.#maskMembers(data, field, depth + 1);
    this.#cache.set(data, masked);
    return masked;
  }

  #maskMembers(data: object, field: string, depth: number): object {
    if (Array.isArray(data)) {
      const items: readonly unknown[] = data;
      const masked = items.map((item) => this.#mask(item, field, depth));
      return masked.every((item, index) => item === items[index]) ? items : masked;
    }
    // A map holds files by path.
    if (data instanceof Map) {
      const files: readonly (readonly [unknown, unknown])[] = [...data];
      return new Map(
        files.map(([path, text]) => [path, typeof text === "string" ? this.#maskText(text) : text]),
      );
    }
    const isValue = VALUE_FIELDS.has(field);
    let isChanged = false;
    const entries = Object.entries(data).map(([key, member]: [string, unknown]) => {
      const maskedKey = isValue ? this.#credentials.mask(key) : key;
      const masked = this.#mask(member, isValue ? field : key, depth);
      isChanged ||= maskedKey !== key || masked !== member;
      return [maskedKey, masked] as const;
    });
    return isChanged ? Object.fromEntries(entries) : data;
  }

  #maskField(text: string, field: string): string {
    if (IDENTIFIER_FIELDS.has(field) || TIME.test(text)) return text;
    // A key in a JSON pointer is a word of its own, unlike a part of an object's id.
    const parts = field === "path" ? text.split("/") : [text];
    const withoutCredentials = parts.map((part) => this.#credentials.mask(part)).join("/");
    const masked = this.#maskSecrets(withoutCredentials, field);
    return QUOTING_FIELDS.has(field) ? maskCredentials(masked) : masked;
  }
}
