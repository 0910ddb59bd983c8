// CRDs in the style of controller-gen: deeply indented schemas whose bytes are mostly descriptions.

export interface CrdShape {
  readonly group: string;
  readonly kind: string;
  /** The approximate size of its YAML. */
  readonly bytes: number;
}

const WORDS =
  `the a of to is for in that if be this and or when not must will by with pod container volume
  secret name field value label selector resource namespace defines specifies optional required default empty
  list key path port server client certificate timeout interval policy reference controller object`.split(
    /\s+/,
  );
const FIELDS_PER_OBJECT = 6;
const DEPTH = 4;
/** Real schemas embed the same types many times, which makes them compress well. */
const DISTINCT_DESCRIPTIONS = 61;

function pluralOf(kind: string): string {
  return `${kind.toLowerCase()}${kind.endsWith("s") ? "es" : "s"}`;
}

/** The YAML of a namespaced CRD that accepts any `spec` and `status`. It depends only on `shape`. */
export function crdText({ group, kind, bytes }: CrdShape): string {
  const budget = { bytesLeft: bytes, fields: 0 };
  return `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.19.0
  name: ${pluralOf(kind)}.${group}
spec:
  group: ${group}
  names:
    kind: ${kind}
    listKind: ${kind}List
    plural: ${pluralOf(kind)}
    singular: ${kind.toLowerCase()}
  scope: Namespaced
  versions:
  - name: v1
    served: true
    storage: true
    subresources:
      status: {}
    schema:
      openAPIV3Schema:
        type: object
        properties:
          status:
            type: object
            x-kubernetes-preserve-unknown-fields: true
          spec:
            type: object
            x-kubernetes-preserve-unknown-fields: true
            properties:
${fieldLines(budget, 0).join("\n")}
`;
}

/** At least one field. The top level takes fields until the budget is spent. */
function fieldLines(budget: { bytesLeft: number; fields: number }, depth: number): string[] {
  const indent = " ".repeat(14 + 4 * depth);
  const lines: string[] = [];
  const countMax = depth === 0 ? Infinity : FIELDS_PER_OBJECT;
  let count = 0;
  do {
    const field = budget.fields++;
    const isObject = depth < DEPTH && count % 2 === 1;
    const own = [
      `${WORDS[20 + (field % 25)]}Field${count}:`,
      ...[...descriptionLines(field), ...typeLines(field, isObject)].map((line) => `  ${line}`),
    ].map((line) => indent + line);
    budget.bytesLeft -= own.join("\n").length + 1;
    lines.push(...own, ...(isObject ? fieldLines(budget, depth + 1) : []));
    count += 1;
  } while (budget.bytesLeft > 0 && count < countMax);
  return lines;
}

function typeLines(field: number, isObject: boolean): readonly string[] {
  if (isObject) return ["type: object", "properties:"];
  return [
    ["type: string"],
    ["format: int32", "minimum: 0", "type: integer"],
    ["enum:", "- Always", '- ""', "- Never", "type: string"],
    ["items:", "  type: string", "type: array", "x-kubernetes-list-type: atomic"],
    ["pattern: ^(0|([0-9]+)(ms|s|m|h))$", "type: string"],
  ][field % 5];
}

/** Literal, folded, plain and quoted text, each over several lines. */
function descriptionLines(field: number): readonly string[] {
  const seed = field % DISTINCT_DESCRIPTIONS;
  const [first, ...rest] = Array.from({ length: 2 + (seed % 3) }, (_, line) =>
    sentenceOf(seed * 4 + line),
  );
  const more = rest.map((line) => `  ${line}`);
  const styles = [
    [`description: ${first}`, ...more],
    [`description: 'Deprecated: ${first}`, ...more, "  and it''s ignored.'"],
    [`description: "More info: ${first}\\n\\n`, ...more, '  \\"quoted\\"\\tor not."'],
    ["description: >-", `  ${first}`, ...more],
  ];
  return styles[seed % 8] ?? ["description: |-", `  ${first}`, ...more];
}

/** Ten words that depend only on `seed`. */
export function sentenceOf(seed: number): string {
  let state = seed + 1;
  return Array.from({ length: 10 }, () => {
    state = (state * 48_271) % 2_147_483_647;
    return WORDS[state % WORDS.length];
  }).join(" ");
}
