import type { StackConfig } from "../../config/agent-config.ts";
import { findConflicts } from "../../config/parsing/conflicts.ts";
import { findLooseIdentities } from "../../config/parsing/identities.ts";
import { describeIssue } from "../../config/parsing/issues.ts";
import type { LocatedYaml } from "../../config/parsing/locations.ts";
import { normaliseStack } from "../../config/parsing/parser.ts";
import { refuseComplexRegexes, refuseSlowRegexes } from "../../config/parsing/regexes.ts";
import { configFileSchema } from "../../config/schema/schema.ts";
import { didYouMean, type Parsed, type Problem } from "../../model/base/problem.ts";
import { suggestKey } from "../../model/base/spelling.ts";
import { isJsonObject, type JsonObject, objectAt, valueAt } from "../../model/object/json.ts";
import type { Declaration } from "./declarations.ts";

/**
 * The keys that a declaration may set: all of a section, or only those listed. A key that is added
 * to the schema is refused until it is listed here and in `inheritance.ts`.
 */
const CHILD_KEYS: ReadonlyMap<string, readonly string[] | "all"> = new Map<
  string,
  readonly string[] | "all"
>([
  [
    "source",
    [
      "url",
      "branch",
      "tag",
      "semver",
      "commit",
      "revision",
      "artifact",
      "username",
      "secretRef",
      "certSecretRef",
      "ignore",
      "path",
      "conventions",
      "directory",
      "submodules",
    ],
  ],
  ["namespace", "all"],
  ["createNamespace", "all"],
  ["namespaceMetadata", "all"],
  ["helm", "all"],
  ["kustomize", "all"],
  ["commonMetadata", "all"],
  ["substitute", "all"],
  ["decryption", ["secretRef"]],
  ["serviceAccount", "all"],
  ["allow", "all"],
  ["mode", "all"],
  ["dependsOn", "all"],
  ["windows", "all"],
  ["onFailure", ["rollback", "deletePods", "after", "within"]],
  ["promote", ["to", "after"]],
  ["apply", ["force", "selfHeal", "manual"]],
  ["gates", ["progressDeadline", "inferOrder", "healthChecks", "stableFor", "analysis"]],
  ["prune", ["enabled", "limit"]],
  ["associations", "all"],
  ["health", "all"],
  ["ignore", "all"],
  ["applicationSet", "all"],
  ["resourceSet", "all"],
  ["children", ["folders", "nameFrom", "name", "from"]],
]);

const KEY_PREFIX = "spec.";

/** Validates a declaration as a stack of the configuration file. Unset keys get their defaults. */
export function parseSpec(
  { name, spec, where }: Declaration,
  parentUrl: string,
): Parsed<StackConfig> {
  const refusals = [...findRefusedKeys(spec, where), ...refuseComplexRegexes(spec, where)];
  if (refusals.length > 0) return { ok: false, problems: refusals };
  const stack: JsonObject = {
    ...spec,
    name,
    source: { url: parentUrl, ...objectAt(spec, "source") },
    // Manifests are YAML 1.1, in which an unquoted `mode: off` is read as false.
    ...(spec["mode"] === false && { mode: "off" }),
  };
  const parsed = configFileSchema.shape.stacks.element.safeParse(stack);
  const problems = [
    ...(parsed.error?.issues ?? []).flatMap((issue) =>
      describeIssue(
        { ...issue, path: ["stacks", 0, ...issue.path] },
        asConfigFile(stack, where),
        KEY_PREFIX,
      ),
    ),
    // The names in `dependsOn` are checked while the child runs, because they may be declared
    // later.
    ...findConflicts(asConfigFile({ ...stack, dependsOn: [] }, where), KEY_PREFIX),
    ...(parsed.success ? refuseSlowRegexes(parsed.data, where) : []),
  ];
  if (!parsed.success || problems.length > 0) return { ok: false, problems };
  return { ok: true, value: normaliseStack(parsed.data, "") };
}

/** The patterns of Flux's objects keep their meaning, so only those of a Stack document must be anchored. */
export function refuseLooseIdentities({ spec, tool, where }: Declaration): readonly Problem[] {
  return tool === undefined ? findLooseIdentities(asConfigFile(spec, where), KEY_PREFIX) : [];
}

export function findRefusedKeys(spec: JsonObject, where: string): readonly Problem[] {
  function refuse(prefix: string, key: string, allowed: readonly string[]): readonly Problem[] {
    if (allowed.includes(key)) return [];
    const what = `a child stack cannot set ${JSON.stringify(prefix + key.slice(0, 60))}`;
    const suggestion = suggestKey(key, allowed);
    const expected = `one of ${allowed.join(", ")}; all other settings come from the parent`;
    return [{ where, what, ...(suggestion === undefined ? { expected } : didYouMean(suggestion)) }];
  }
  return Object.entries(spec).flatMap(([key, value]) => {
    const allowed = CHILD_KEYS.get(key);
    if (allowed === undefined) return refuse(KEY_PREFIX, key, [...CHILD_KEYS.keys()]);
    if (allowed === "all") return [];
    if (isJsonObject(value)) {
      return Object.keys(value).flatMap((each) => refuse(`${KEY_PREFIX}${key}.`, each, allowed));
    }
    return [{ where, what: `${KEY_PREFIX}${key} has the wrong type`, expected: "a mapping" }];
  });
}

/** Wraps the stack as a configuration file in which every key is reported at `where`. */
function asConfigFile(stack: JsonObject, where: string): LocatedYaml {
  const json = { stacks: [stack] };
  return {
    json,
    has: (path) => valueAt(json, ...path) !== undefined,
    keyLocation: () => where,
    valueLocation: () => where,
  };
}
