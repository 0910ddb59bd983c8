import { formatLocation, type SourceFile } from "../manifests/manifest.ts";
import type { TextPosition, YamlDocument } from "../manifests/yaml/document.ts";
import { parseYaml } from "../manifests/yaml/parser.ts";
import {
  isJsonEqual,
  isJsonObject,
  type Json,
  membersOf,
  objectAt,
  type PathSegment,
  textAt,
  valueAt,
} from "../model/object/json.ts";
import type { ToolObject } from "./tool.ts";

/**
 * A YAML document in Git that may be the origin of a rendered Flux or Argo CD object. The two may
 * differ, because of kustomize or variable substitution.
 */
interface Definition {
  readonly file: string;
  readonly value: Json;
  readonly positions: Positions;
}

/** Where a value and its members are, as plain data. */
interface Positions extends TextPosition {
  readonly members: ReadonlyMap<PathSegment, Positions>;
}

type Document = Pick<YamlDocument, "value" | "positionOf">;

/** Longer files are skipped. They would take seconds to parse, only to add a line number to a message. */
const LENGTH_MAX = 2 ** 20;

export function findDefinitions(
  { path, text }: SourceFile,
  kinds: readonly string[],
): readonly Definition[] {
  if (text.length > LENGTH_MAX) return [];
  return parseYaml(text)
    .flatMap((document) => [document, ...templatesOf(document)])
    .filter(({ value }) => kinds.includes(textAt(value, "kind") ?? ""))
    .map(({ value, positionOf }) => ({
      file: path,
      value,
      positions: positionsOf(value, [], positionOf),
    }))
    .toArray();
}

function positionsOf(
  value: Json,
  steps: readonly PathSegment[],
  positionOf: Document["positionOf"],
): Positions {
  const members = membersOf(value).map(
    ([step, member]) => [step, positionsOf(member, [...steps, step], positionOf)] as const,
  );
  return { ...positionOf(steps), members: new Map(members) };
}

/** Returns an ApplicationSet's template as the definition of the Applications it generates. */
function templatesOf({ value, positionOf }: YamlDocument): readonly Document[] {
  const template = objectAt(value, "spec", "template");
  if (textAt(value, "kind") !== "ApplicationSet" || template === undefined) return [];
  const apiVersion = textAt(value, "apiVersion") ?? "";
  return [
    {
      value: { ...template, apiVersion, kind: "Application" },
      positionOf: (steps) => positionOf(["spec", "template", ...steps]),
    },
  ];
}

/**
 * Adds the source file and line to the object and to each of its `findings`. Unless exactly one
 * definition matches, the location remains the kustomization or template.
 */
export function locateFindings(
  object: ToolObject,
  allDefinitions: readonly Definition[],
): ToolObject {
  const definitions = definitionsOf(object, allDefinitions);
  const findings = object.findings.map((finding) => {
    const { steps } = finding;
    const withField = definitions.filter(({ value }) => valueAt(value, ...steps) !== undefined);
    const withSameValue = withField.filter(({ value }) =>
      isJsonEqual(valueAt(value, ...steps), valueAt(object.body, ...steps)),
    );
    const where =
      locateIfUnique(withSameValue, steps) ?? locateIfUnique(withField, steps) ?? object.where;
    return { ...finding, where };
  });
  const closest = closestTo(object, definitions);
  return {
    ...object,
    findings,
    where: locateIfUnique(closest, []) ?? object.where,
    ...(closest.length === 1 && { definitionFile: closest[0]?.file }),
  };
}

/**
 * The definitions whose `spec` shares the most values with the built object. Several may have the
 * same name: a base and its patches, or objects that overlays put into different namespaces.
 */
function closestTo(
  { body }: ToolObject,
  definitions: readonly Definition[],
): readonly Definition[] {
  const scores = definitions.map(({ value }) =>
    countEqualValues(valueAt(value, "spec"), body["spec"]),
  );
  const best = Math.max(...scores);
  return definitions.filter((_, index) => scores[index] === best);
}

function countEqualValues(written: Json | undefined, built: Json | undefined): number {
  if (written === undefined) return 0;
  if (!isJsonObject(written)) return isJsonEqual(written, built) ? 1 : 0;
  return Object.entries(written).reduce(
    (count, [key, member]) => count + countEqualValues(member, valueAt(built, key)),
    0,
  );
}

function locateIfUnique(
  definitions: readonly Definition[],
  steps: readonly PathSegment[],
): string | undefined {
  const [only, second] = definitions;
  if (only === undefined || second !== undefined) return undefined;
  let { positions } = only;
  for (const step of steps) positions = positions.members.get(step) ?? positions;
  return formatLocation({ file: only.file, line: positions.line, column: positions.column });
}

/**
 * The definitions that best match the object's id. A build may change the namespace, add a prefix or
 * suffix to the name, or replace variables in it.
 */
function definitionsOf(
  { id }: ToolObject,
  allDefinitions: readonly Definition[],
): readonly Definition[] {
  const candidates = allDefinitions
    .filter(({ value }) => textAt(value, "kind") === id.kind)
    .filter(({ value }) => textAt(value, "apiVersion")?.startsWith(`${id.group}/`))
    .map((definition) => ({
      ...definition,
      name: textAt(definition.value, "metadata", "name"),
      namespace: textAt(definition.value, "metadata", "namespace") ?? id.namespace,
    }));
  const withSameName = candidates.filter(({ name }) => name === id.name);
  const matches = [
    withSameName.filter(({ namespace }) => namespace === id.namespace),
    withSameName,
    candidates.filter(({ name }) =>
      name?.split(/\$\{[^}]{0,256}\}|\{\{.{0,256}?\}\}/).every((part) => id.name.includes(part)),
    ),
  ];
  return matches.find((each) => each.length > 0) ?? [];
}
