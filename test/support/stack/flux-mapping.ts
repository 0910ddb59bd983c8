import { parseSpec } from "../../../src/core/children/declarations/spec.ts";
import { FLUX } from "../../../src/core/compat/flux/flux.ts";
import { sourceKeysOf } from "../../../src/core/compat/repositories.ts";
import type { ToolObject } from "../../../src/core/compat/tool.ts";
import { readToolObject } from "../../../src/core/compat/tools/tools.ts";
import { type StackConfig } from "../../../src/core/config/agent-config.ts";
import { invariant } from "../../../src/core/model/base/invariant.ts";
import { type JsonObject, textAt } from "../../../src/core/model/object/json.ts";
import { idOf } from "../../../src/core/model/object/live-object.ts";
import { type ObjectId, objectKey } from "../../../src/core/model/object/object-id.ts";

export const PROD_URL = "https://git.example/team/prod";

export function parse(name: string, spec: JsonObject) {
  const parsed = parseSpec({ name, spec, file: "a.yaml", where: "a.yaml", problems: [] }, PROD_URL);
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.problems));
  return parsed.value;
}

export const PARENT = parse("prod", { source: { path: "clusters/prod", branch: "main" } });

export function manifestOf(body: JsonObject) {
  const location = { file: "a.yaml", line: 1, column: 1 };
  return { id: idOf(body), apiVersion: textAt(body, "apiVersion") ?? "", body, location };
}

/**
 * Converts the first object to a stack's spec, and checks that the spec is valid. It may refer to
 * the other objects. `findings` lists the fields that are unknown, unsupported or give a warning.
 */
export function mapToStack(...bodies: readonly JsonObject[]) {
  return mapToStackBelow(PARENT, bodies);
}

export function mapToStackBelow(parent: StackConfig, bodies: readonly JsonObject[]) {
  const siblings = bodies.flatMap((each) => readToolObject(manifestOf(each), [FLUX], "x") ?? []);
  function find(id: ObjectId): ToolObject | undefined {
    return siblings.find((each) =>
      [each.id, ...(FLUX.generatedIdsOf?.(each) ?? [])].map(objectKey).includes(objectKey(id)),
    );
  }
  const [object] = siblings;
  invariant(object !== undefined, "the first object has a table");
  const [name = ""] = FLUX.stackNamesOf(object);
  const mapping = FLUX.map(object, name, {
    parent,
    siblings,
    find,
    peek: find,
    toSourceSettings: (source) => sourceKeysOf(source, parent),
  });
  if (mapping.type === "stack") parse(name, mapping.spec);
  return {
    ...mapping,
    name,
    spec: mapping.type === "stack" ? mapping.spec : {},
    errors: mapping.type === "invalid" ? mapping.problems.map(({ what }) => what) : [],
    findings: siblings.flatMap((each) => each.findings.map((f) => `${f.status} ${f.field}`)),
  };
}
