import { parseYaml } from "../../manifests/yaml/parser.ts";
import type { Parsed } from "../../model/base/problem.ts";
import { isJsonObject, type JsonObject, listAt, textAt } from "../../model/object/json.ts";

/**
 * The objects in the output of `kubectl get` or `argocd admin export`. Unlike manifests, they keep their
 * status, which says what each Application has created.
 */
export function parseExport(path: string, text: string): Parsed<readonly JsonObject[]> {
  const objects: JsonObject[] = [];
  for (const { value, problems } of parseYaml(text)) {
    const problem = problems.find(({ isHarmless }) => isHarmless !== true);
    if (problem !== undefined) {
      // The parser's own message may quote a Secret.
      const [where, what] = [`${path}:${problem.line}:${problem.column}`, "invalid YAML"];
      return { ok: false, problems: [{ where, what, expected: "Kubernetes objects" }] };
    }
    const isList = textAt(value, "kind")?.endsWith("List") === true;
    for (const each of isList ? listAt(value, "items") : [value]) {
      if (isJsonObject(each)) objects.push(each);
    }
  }
  return { ok: true, value: objects };
}
