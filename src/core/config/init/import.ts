import { groupBy } from "../../model/base/group-by.ts";
import { compareText } from "../../model/base/text.ts";
import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  objectAt,
  textAt,
  valueAt,
} from "../../model/object/json.ts";
import { idOf } from "../../model/object/live-object.ts";
import { dnsLabelOf } from "../../model/object/resource-names.ts";
import { parseConfig } from "../parsing/parser.ts";
import { NAME_LENGTH_MAX, renderDraft, type StackDraft } from "./draft.ts";

/** The stack that another tool's object converts to, or the reason why it cannot be converted. */
export type Mapping = StackDraft | string;

export interface Importer {
  /** The kinds to read, as `Kind.group`. Objects of the first kind become stacks. */
  readonly kinds: readonly string[];
  /** Converts one object. Returns `undefined` for a supporting object, such as a GitRepository. */
  readonly map: (object: JsonObject, all: readonly JsonObject[]) => Mapping | undefined;
}

export interface ImportResult {
  readonly stacks: readonly StackDraft[];
  /**
   * The objects and settings that were not imported. `stack` is absent if the whole object was
   * skipped.
   */
  readonly unmapped: readonly {
    readonly object: string;
    readonly stack?: string;
    readonly what: string;
  }[];
}

/** Turns objects into valid stacks in `observe` mode. With `namespace`, only the objects of that namespace. */
export function importStacks(
  importer: Importer,
  objects: readonly JsonObject[],
  namespace?: string,
): ImportResult {
  const mapped = objects
    .flatMap((each) => {
      const id = idOf(each);
      const mapping =
        (namespace ?? id.namespace) === id.namespace ? importer.map(each, objects) : undefined;
      const object = [id.kind, id.namespace, id.name].filter(Boolean).join("/");
      return mapping === undefined ? [] : [{ id, object, mapping: validateMapping(mapping) }];
    })
    .toSorted((a, b) => compareText(a.object, b.object));
  const byName = groupBy(
    mapped.filter(({ mapping }) => typeof mapping !== "string"),
    ({ id }) => id.name,
  );
  const stacks = new Map<string, StackDraft>();
  const unmapped: ImportResult["unmapped"][number][] = [];
  for (const { id, object, mapping } of mapped) {
    if (typeof mapping === "string") {
      unmapped.push({ object, what: mapping });
      continue;
    }
    const name = uniqueName(
      byName.get(id.name)?.length === 1 ? id.name : `${id.namespace}-${id.name}`,
      stacks,
    );
    stacks.set(name, {
      settings: { name, mode: "observe", ...mapping.settings },
      notes: [`From ${object}`, ...mapping.notes.map((note) => `Not mapped: ${note}`)],
    });
    unmapped.push(...mapping.notes.map((what) => ({ object, stack: name, what })));
  }
  return { stacks: [...stacks.values()], unmapped };
}

function uniqueName(preferredName: string, existingStacks: ReadonlyMap<string, unknown>): string {
  let name = dnsLabelOf(preferredName, NAME_LENGTH_MAX) || "stack";
  // Leave room for a suffix of up to six characters, such as `-2`.
  const stem = name.slice(0, NAME_LENGTH_MAX - 6);
  for (let count = 2; existingStacks.has(name); count += 1) name = `${stem}-${count}`;
  return name;
}

function validateMapping(mapping: Mapping): Mapping {
  if (typeof mapping === "string") return mapping;
  const stack = { settings: { name: "stack", ...mapping.settings }, notes: [] };
  const parsed = parseConfig(
    renderDraft({ context: undefined, kubeconfig: undefined }, [stack]),
    "",
    "",
  );
  return parsed.ok ? mapping : parsed.problems.map(({ what }) => what).join("; ");
}

/**
 * Reads a `spec` and records which fields were read, so that all others can be reported, including
 * fields of future versions.
 */
export class SpecReader {
  readonly #spec: JsonObject;
  readonly #readPaths: Set<string>;

  /** @param ignoredFields Fields that have no effect on what is applied. */
  constructor(object: JsonObject, ignoredFields: readonly string[]) {
    this.#spec = objectAt(object, "spec") ?? {};
    this.#readPaths = new Set(ignoredFields);
  }

  value(path: string): Json | undefined {
    this.#readPaths.add(path);
    return valueAt(this.#spec, ...path.split(".")) ?? undefined;
  }

  text(path: string): string | undefined {
    return textAt(this.value(path)) || undefined;
  }

  /** The fields that are set and were not read, each with its advice. */
  unread(advice: Readonly<Record<string, string>>): readonly string[] {
    return this.#unreadIn(this.#spec, "").map(
      (path) => `spec.${path}: ${textAt(advice, path) ?? "has no equivalent"}`,
    );
  }

  #unreadIn(section: JsonObject, prefix: string): readonly string[] {
    return Object.entries(section).flatMap(([key, value]) => {
      const path = prefix + key;
      const isEmpty =
        isJsonObject(value) || isJsonList(value)
          ? Object.keys(value).length === 0
          : value === false || value === "" || value === null;
      if (isEmpty || this.#readPaths.has(path)) return [];
      const isPartlyRead = [...this.#readPaths].some((each) => each.startsWith(`${path}.`));
      return isPartlyRead && isJsonObject(value) ? this.#unreadIn(value, `${path}.`) : [path];
    });
  }
}

/** Converts `refs/heads/…` or `refs/tags/…` to `source.branch` or `source.tag`. */
export function fullRefOf(ref: string): JsonObject | undefined {
  const [, type, name] = /^refs\/(heads|tags)\/(.+)$/.exec(ref) ?? [];
  return name === undefined ? undefined : { [type === "tags" ? "tag" : "branch"]: name };
}
