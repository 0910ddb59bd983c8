import { workloadFamilyOfKind } from "../../model/object/kind-family.ts";
import { type Conflicts, type RawValue } from "./raw-value.ts";

/** The core kinds that are accepted without an API group. */
const CORE_KINDS: ReadonlySet<string> = new Set([
  "ConfigMap",
  "Endpoints",
  "Event",
  "LimitRange",
  "Namespace",
  "Node",
  "PersistentVolume",
  "PersistentVolumeClaim",
  "Pod",
  "PodTemplate",
  "ReplicationController",
  "ResourceQuota",
  "Secret",
  "Service",
  "ServiceAccount",
]);

/** Checks the lists of per-kind settings. A kind may not be repeated or lack its group. */
export function* findKindConflicts(stack: RawValue): Conflicts {
  for (const list of ["health", "modes", "secrets.templates"]) {
    const entries = stack.at(...list.split(".")).items;
    const kinds = entries.map((entry) => entry.text("kind"));
    for (const [position, entry] of entries.entries()) {
      const kind = kinds[position];
      if (kind === undefined) continue;
      if (kinds.indexOf(kind) < position) {
        const what = `is already used by ${list}[${kinds.indexOf(kind)}]`;
        yield entry.at("kind").conflict(what, "one entry for each kind");
      }
      if (/^[A-Z]\w*$/.test(kind) && !CORE_KINDS.has(kind)) {
        const what = "has no API group and is not a core kind";
        yield entry.at("kind").conflict(what, "Kind.group, such as Deployment.apps");
      }
      if (list === "health") yield* findHealthConflicts(entry, kind);
    }
  }
}

/** Rejects a `health` entry that passes the schema but is empty or ineffective. */
function* findHealthConflicts(entry: RawValue, kind: string): Conflicts {
  const checks = [
    "ready",
    "cel",
    "lua",
    "progressing",
    "failed",
    "observedGeneration",
    "workloads",
  ];
  if (!entry.has(...checks, "version")) {
    yield entry.conflict("defines no health check", "ready, failed or version");
  } else if (kind.includes("*")) {
    const what = "cannot be used with a kind pattern";
    yield* entry.reject(["version"], what, "one entry for each kind");
  } else if (workloadFamilyOfKind(kind) !== undefined) {
    const what = "has no effect: the version of this kind comes from its pod template";
    yield* entry.reject(["version"], what, "the key to be removed");
  }
}
