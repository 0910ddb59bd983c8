import {
  type Json,
  type JsonObject,
  objectAt,
  textAt,
} from "../../../src/core/model/object/json.ts";
import type { Column } from "./cells/column.ts";

interface TableKind {
  readonly group: string;
  readonly kind: string;
  readonly columns: readonly Column[];
}

interface TableInput {
  readonly resource: TableKind;
  readonly items: readonly JsonObject[];
  /**
   * The list's `resourceVersion`, `continue` and `remainingItemCount`. Omit it for a single object,
   * whose own resourceVersion is then used.
   */
  readonly listMetadata?: JsonObject;
  /** How much of its object each row carries besides its cells. */
  readonly includeObject: "None" | "Metadata" | "Object";
  /** Epoch milliseconds. */
  readonly now: number;
  /** The requested `Table` version. Defaults to `v1`. */
  readonly version?: "v1" | "v1beta1";
}

/** The row conditions of finished pods, by phase. */
const FINISHED_POD_CONDITIONS: ReadonlyMap<string, JsonObject> = new Map([
  [
    "Succeeded",
    {
      type: "Completed",
      status: "True",
      reason: "Succeeded",
      message: "The pod has completed successfully.",
    },
  ],
  [
    "Failed",
    {
      type: "Completed",
      status: "True",
      reason: "Failed",
      message: "The pod failed.",
    },
  ],
]);

/**
 * Renders the response to a get, list or watch that requests a `Table`.
 *
 * @see https://kubernetes.io/docs/reference/using-api/api-concepts/#receiving-resources-as-tables
 */
export function renderTable(input: TableInput): JsonObject {
  const { resource, items, listMetadata, version = "v1" } = input;
  return {
    kind: "Table",
    apiVersion: `meta.k8s.io/${version}`,
    metadata: listMetadata ?? resourceVersionMetadataOf(items[0]),
    columnDefinitions: resource.columns.map(definitionOf),
    rows:
      items.length === 0 && areDefaultColumns(resource.columns)
        ? null
        : items.map((item) => rowOf(item, input)),
  };
}

/**
 * Whether these are the default columns of a built-in kind (Name and Created At). For such a kind, the
 * real server sends `rows: null` instead of an empty list.
 */
function areDefaultColumns(columns: readonly Column[]): boolean {
  return columns[1]?.name === "Created At";
}

function resourceVersionMetadataOf(item: JsonObject | undefined): JsonObject {
  const version = textAt(item, "metadata", "resourceVersion");
  return version === undefined ? {} : { resourceVersion: version };
}

function definitionOf({ name, type, format, description, priority }: Column): JsonObject {
  return { name, type, format, description, priority };
}

function rowOf(item: JsonObject, input: TableInput): JsonObject {
  const { group, kind, columns } = input.resource;
  const phase = textAt(item, "status", "phase") ?? "";
  const finishedCondition =
    group === "" && kind === "Pod" ? FINISHED_POD_CONDITIONS.get(phase) : undefined;
  return {
    cells: columns.map(({ cell }) => cell(item, input.now)),
    ...(finishedCondition === undefined ? {} : { conditions: [finishedCondition] }),
    object: rowObject(item, input),
  };
}

function rowObject(item: JsonObject, { includeObject, version = "v1" }: TableInput): Json {
  switch (includeObject) {
    case "None":
      return null;
    case "Object":
      return item;
    case "Metadata":
      return partialMetadata(item, version);
  }
}

/** An object reduced to its metadata. */
export function partialMetadata(object: JsonObject, version: "v1" | "v1beta1"): JsonObject {
  const metadata = objectAt(object, "metadata") ?? {};
  return { kind: "PartialObjectMetadata", apiVersion: `meta.k8s.io/${version}`, metadata };
}
