import { groupKind } from "../base/status-error.ts";
import {
  AGE_COLUMN,
  ageCell,
  type Column,
  column,
  countCell,
  countColumn,
  NAME_COLUMN,
  stringCell,
} from "./cells/column.ts";
import { CLUSTER_COLUMNS, EVENT_COLUMNS } from "./cluster-columns.ts";
import { CONFIG_COLUMNS } from "./config-columns.ts";
import { NETWORK_COLUMNS } from "./network-columns.ts";
import { POD_COLUMNS } from "./pod-columns.ts";
import { STORAGE_COLUMNS } from "./storage-columns.ts";
import { WORKLOAD_COLUMNS } from "./workload-columns.ts";

/** The columns of kinds without their own, such as `Role`. */
const DEFAULT_COLUMNS: readonly Column[] = [
  NAME_COLUMN,
  column("Created At", stringCell("metadata", "creationTimestamp"), { type: "date" }),
];

const COLUMNS: ReadonlyMap<string, readonly Column[]> = new Map([
  ["Pod", POD_COLUMNS],
  ["Event", EVENT_COLUMNS],
  ["Event.events.k8s.io", EVENT_COLUMNS],
  ...WORKLOAD_COLUMNS,
  ...NETWORK_COLUMNS,
  ...STORAGE_COLUMNS,
  ...CLUSTER_COLUMNS,
  ...CONFIG_COLUMNS,
]);

/** All columns of `kubectl get` for a built-in kind, in order, including those of `-o wide`. */
export function builtInColumns(kind: { group: string; kind: string }): readonly Column[] {
  return COLUMNS.get(groupKind(kind)) ?? DEFAULT_COLUMNS;
}

const REPLICA_COLUMNS = [
  countColumn("Desired", countCell("spec", "replicas")),
  countColumn("Available", countCell("status", "replicas")),
];

/** The columns of a `Scale`, which differ slightly for custom kinds. */
export function scaleColumns({ isCustom }: { readonly isCustom: boolean }): readonly Column[] {
  return isCustom
    ? [
        NAME_COLUMN,
        ...REPLICA_COLUMNS,
        column("Age", ageCell("metadata", "creationTimestamp"), { type: "date" }),
      ]
    : [column("Name", stringCell("metadata", "name")), ...REPLICA_COLUMNS, AGE_COLUMN];
}
