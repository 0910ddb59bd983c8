import {
  isJsonObject,
  type Json,
  listAt,
  type PathSegment,
  textAt,
  valueAt,
} from "../../model/object/json.ts";

/** An error that the schema does not catch, such as two keys that contradict each other. */
export interface Conflict {
  /** The error points to the line and column of this key's value. */
  readonly path: readonly PathSegment[];
  /** If set, the message begins with this key's name, followed by `what`. */
  readonly subject?: readonly PathSegment[];
  readonly what: string;
  readonly expected: string;
}

export type Conflicts = Generator<Conflict, void>;

/** A value of the configuration as it is written, with its path. It may be missing or have any type. */
export class RawValue {
  readonly value: Json | undefined;
  readonly path: readonly PathSegment[];

  constructor(value: Json | undefined, path: readonly PathSegment[] = []) {
    this.value = value;
    this.path = path;
  }

  get isMapping(): boolean {
    return isJsonObject(this.value);
  }

  get items(): readonly RawValue[] {
    return listAt(this.value).map((_, index) => this.at(index));
  }

  at(...steps: readonly PathSegment[]): RawValue {
    return new RawValue(valueAt(this.value, ...steps), [...this.path, ...steps]);
  }

  text(...steps: readonly PathSegment[]): string | undefined {
    return textAt(this.value, ...steps);
  }

  /** Whether any of the keys is set. */
  has(...keys: readonly string[]): boolean {
    return keys.some((key) => valueAt(this.value, key) !== undefined);
  }

  /** A conflict with this value as both its location and the subject of its message. */
  conflict(what: string, expected: string): Conflict {
    return { path: this.path, subject: this.path, what, expected };
  }

  /** A conflict for each of the keys that is set. */
  *reject(keys: readonly string[], what: string, expected: string): Conflicts {
    for (const key of keys) if (this.has(key)) yield this.at(key).conflict(what, expected);
  }

  /** Rejects a section that sets both a file and an environment variable for its secret. */
  *rejectFileAndEnv(name: "token" | "secret"): Conflicts {
    if (!this.has(`${name}File`) || !this.has(`${name}Env`)) return;
    const conflict = this.conflict(`sets both ${name}File and ${name}Env`, "only one of them");
    yield { ...conflict, path: [...this.path, `${name}Env`] };
  }
}
