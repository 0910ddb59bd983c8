import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
} from "../../../../src/core/model/object/json.ts";

export interface RecordedResponse {
  readonly code: number;
  readonly body: Json;
  readonly warnings: readonly string[];
}

/** The longest summary line. Longer ones are truncated. */
const LINE_MAX = 240;
/** The metadata fields whose values differ between servers, and so are left out of summaries. */
const SERVER_SPECIFIC_METADATA = new Set([
  "uid",
  "creationTimestamp",
  "namespace",
  "resourceVersion",
]);
/**
 * The kinds that the real server's controllers modify during a recording. Their spec and status are left
 * out of summaries.
 */
const CONTROLLED_KINDS = new Set(["Deployment", "Pod"]);

/**
 * Summarizes a response in one line without server-specific values, followed by a line for each
 * warning.
 */
export function summarizeResult({ code, body, warnings }: RecordedResponse): readonly string[] {
  const isFailure = textAt(body, "status") === "Failure";
  const text = isFailure ? errorText(body) : JSON.stringify(stripServerValues(body, []));
  return [
    `< ${String(code)} ${truncate(maskRandomValues(text))}`,
    ...warnings.map((each) => `! ${maskRandomValues(each)}`),
  ];
}

function errorText(body: Json): string {
  const details = objectAt(body, "details");
  const objectParts = ["kind", "group", "name"].flatMap((field) => textAt(details, field) ?? []);
  const causeCount = listAt(details, "causes").length;
  return [
    textAt(body, "reason") ?? "-",
    ...(details === undefined ? [] : [`(${objectParts.join(" ")})`]),
    ...(causeCount > 1 ? [`${String(causeCount)} causes`] : []),
    textAt(body, "message") ?? "",
  ].join(" ");
}

function stripServerValues(value: Json, path: readonly string[]): Json {
  if (isJsonList(value)) return value.map((item) => stripServerValues(item, [...path, "*"]));
  if (!isJsonObject(value)) return value;
  const isControlled = CONTROLLED_KINDS.has(textAt(value, "kind") ?? "");
  return Object.fromEntries(
    Object.keys(value)
      .toSorted()
      .filter(
        (key) => isShown(key, path) && !(isControlled && (key === "status" || key === "spec")),
      )
      .map((key) => [key, stripMember(key, value[key] ?? null, path)]),
  );
}

function isShown(key: string, path: readonly string[]): boolean {
  if (path.at(-1) === "metadata") return !SERVER_SPECIFIC_METADATA.has(key);
  if (path.at(-1) === "annotations") return key !== "deployment.kubernetes.io/revision";
  return !(key === "uid" || (key === "apiVersion" && path.length === 0));
}

function stripMember(key: string, value: Json, path: readonly string[]): Json {
  if (key === "managedFields") return managersOf(value);
  if (key === "continue" && value !== "") return "<token>";
  const annotations = key === "annotations" ? stripServerValues(value, [...path, key]) : undefined;
  return annotations ?? stripServerValues(value, [...path, key]);
}

/** One string per managedFields entry, without those of the real server's controllers. */
function managersOf(value: Json): Json {
  return listAt(value)
    .filter(isJsonObject)
    .filter((entry) => entry["manager"] !== "kube-controller-manager")
    .map((entry) => {
      const names = ["manager", "operation", "apiVersion", "subresource"];
      const fields = JSON.stringify(sortKeys(entry["fieldsV1"] ?? {})).replaceAll('"', "");
      return [...names.flatMap((name) => textAt(entry, name) ?? []), fields].join(" ");
    });
}

function sortKeys(value: Json): Json {
  if (!isJsonObject(value)) return value;
  const object: JsonObject = value;
  return Object.fromEntries(
    Object.keys(object)
      .toSorted()
      .map((key) => [key, sortKeys(object[key] ?? null)]),
  );
}

function maskRandomValues(text: string): string {
  return text
    .replace(/"\{.*\}"(?=: )/s, '"<object>"')
    .replaceAll(/[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}/g, "<uid>")
    .replaceAll(/\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d+)?Z/g, "<time>")
    .replaceAll(/(?<=current: |in record \()\d+/g, "<revision>")
    .replaceAll(/(?<=gen-|foo-|"X)[a-z0-9]{5}\b/g, "<random>")
    .replaceAll(/10\.0\.0\.\d+/g, "<address>")
    .replaceAll("\n", String.raw`\n`);
}

function truncate(line: string): string {
  return line.length <= LINE_MAX
    ? line
    : `${line.slice(0, LINE_MAX)}… (${String(line.length)} characters)`;
}
