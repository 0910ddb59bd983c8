import { invariant } from "../base/invariant.ts";
import { memoize } from "../base/memoize.ts";
import { CATALOGUE } from "../catalogue/catalogue.ts";
import type { HealthEntry } from "../catalogue/schema/integration.ts";
import type { Expression } from "../expression/expression.ts";
import { parseExpression } from "../expression/parser.ts";
import type { JsonObject } from "../object/json.ts";
import { isBuiltInKind } from "../object/kind-family.ts";
import { idOf } from "../object/live-object.ts";
import { kindKey, parseKind } from "../object/object-id.ts";

/** What the configuration or the catalogue says about the health of one kind. */
export interface HealthRule {
  /** Must be true. Without it the next rule decides: the catalogue's, then the default. */
  readonly ready?: Expression | undefined;
  /** While true the object is not ready, whatever `ready` says. */
  readonly progressing?: Expression | undefined;
  /** When true the object is stalled at once. */
  readonly failed?: Expression | undefined;
  /** By default, required if the CRD declares the field. */
  readonly observedGeneration?: HealthEntry["observedGeneration"] | undefined;
}

/** Finds the rule for a `Kind.group`. */
export type HealthRules = Pick<ReadonlyMap<string, HealthRule>, "get" | "size">;

/** Indexes the entries that say more than a version. The most specific kind pattern wins. */
export function indexByKind<Entry extends HealthEntry | (HealthRule & { readonly kind: string })>(
  entries: readonly Entry[],
): Pick<ReadonlyMap<string, Entry>, "get" | "size"> {
  const index = new Map(
    entries
      .filter(
        (each) =>
          (each.ready ?? each.progressing ?? each.failed ?? each.observedGeneration) !== undefined,
      )
      .map((each) => [each.kind, each]),
  );
  return {
    size: index.size,
    get: (key) =>
      index.get(key) ?? index.get(patternsOf(key).find((each) => index.has(each)) ?? ""),
  };
}

function patternsOf(key: string): readonly string[] {
  const { kind, group } = parseKind(key);
  const domains = group.split(".").map((_, index, labels) => labels.slice(index).join("."));
  return [
    ...domains.map((domain) => `${kind}.*.${domain}`),
    ...domains.map((domain) => `*.${domain}`),
  ];
}

const ENTRIES = indexByKind(CATALOGUE.flatMap(({ health = [] }) => health));

export function findCatalogueRule(object: JsonObject): HealthRule | undefined {
  const entry = isBuiltInKind(object) ? undefined : ENTRIES.get(kindKey(idOf(object)));
  return entry === undefined ? undefined : compileEntry(entry);
}

/** Entries are parsed on first use, which keeps the catalogue out of the start-up time. */
const compileEntry = memoize(
  (entry: HealthEntry): HealthRule => ({
    ready: compile(entry.ready),
    progressing: compile(entry.progressing),
    failed: compile(entry.failed),
    observedGeneration: entry.observedGeneration,
  }),
);

function compile(text: string | undefined): Expression | undefined {
  if (text === undefined) return undefined;
  const parsed = parseExpression(text);
  invariant(parsed.ok, `the catalogue has an invalid expression: ${text}`);
  return parsed.value;
}
