import { z } from "zod";

const CONTAINERS_SCHEMA = z.array(z.object({ image: z.string() }));

const OBJECT_SCHEMA = z.object({
  kind: z.string(),
  metadata: z.object({
    name: z.string(),
    uid: z.string(),
    resourceVersion: z.string(),
    generation: z.number().default(0),
    labels: z.record(z.string(), z.string()).default({}),
    annotations: z
      .object({
        "lockstep.dev/after": z.string().default(""),
        "lockstep.dev/revision": z.string().default(""),
      })
      .prefault({}),
  }),
  spec: z.object({
    version: z.string().optional(),
    count: z.number().optional(),
    replicas: z.number().optional(),
    revisionHistoryLimit: z.number().optional(),
    elasticsearchRef: z.object({ name: z.string() }).optional(),
    kibanaRef: z.object({ name: z.string() }).optional(),
    containers: CONTAINERS_SCHEMA.optional(),
    template: z.object({ spec: z.object({ containers: CONTAINERS_SCHEMA }) }).optional(),
  }),
  status: z
    .object({
      version: z.string().optional(),
      phase: z.string().default(""),
      observedGeneration: z.number().default(0),
    })
    .prefault({}),
});

type WatchedObject = z.infer<typeof OBJECT_SCHEMA>;

const WATCH_EVENT_SCHEMA = z.object({
  type: z.enum(["ADDED", "MODIFIED", "DELETED"]),
  object: OBJECT_SCHEMA,
});

/** An object or a pod as the server stored it at one revision. */
export interface Observation {
  /** The resourceVersion. etcd numbers the writes of all kinds in one sequence. */
  readonly revision: number;
  /**
   * When the watch event arrived, in epoch milliseconds. Any later read returns this version or a
   * newer one.
   */
  readonly arrivedAt: number;
  readonly kind: string;
  readonly name: string;
  readonly uid: string;
  /** Whether it was deleted, or is a pod that has terminated. */
  readonly isGone: boolean;
  /** The name of a pod's workload. */
  readonly app: string;
  /** The desired minor version or, for a pod, the running one. */
  readonly version: number;
  readonly replicas: number | undefined;
  readonly hasForeignEdit: boolean;
  /** The names of the objects that it has a `lockstep` gate on. */
  readonly targets: readonly string[];
  /** The commit in its `lockstep.dev/revision` annotation. */
  readonly commit: string;
  readonly generation: number;
  readonly observedGeneration: number;
  /** The minor version in `status.version`. */
  readonly reportedVersion: number | undefined;
  readonly phase: string;
}

/**
 * Parses a line of a watch. Throws on anything but an object event, because the history would have
 * a gap.
 */
export function parseObservation(line: string, arrivedAt: number): Observation {
  const { type, object } = WATCH_EVENT_SCHEMA.parse(JSON.parse(line));
  const { kind, metadata, spec, status } = object;
  const isFinishedPod =
    kind === "Pod" && (status.phase === "Succeeded" || status.phase === "Failed");
  return {
    revision: Number(metadata.resourceVersion),
    arrivedAt,
    kind,
    name: metadata.name,
    uid: metadata.uid,
    isGone: type === "DELETED" || isFinishedPod,
    app: metadata.labels["app"] ?? "",
    version: minorOf(spec.version ?? imageTagOf(object)),
    replicas: spec.count ?? spec.replicas,
    hasForeignEdit:
      metadata.labels["edited"] !== undefined || spec.revisionHistoryLimit === EDITED_HISTORY_LIMIT,
    targets: targetsOf(object),
    commit: metadata.annotations["lockstep.dev/revision"],
    generation: metadata.generation,
    observedGeneration: status.observedGeneration,
    reportedVersion: status.version === undefined ? undefined : minorOf(status.version),
    phase: status.phase,
  };
}

function imageTagOf({ spec }: WatchedObject): string {
  const [first] = spec.containers ?? spec.template?.spec.containers ?? [];
  return first?.image.split(":")[1] ?? "";
}

/**
 * Reads targets from references and from `Deployment.apps/o1@lockstep, …`. Names are unique within
 * a scenario.
 */
function targetsOf({ metadata, spec }: WatchedObject): readonly string[] {
  const after = metadata.annotations["lockstep.dev/after"];
  const annotatedTargets = [...after.matchAll(/\/([\w-]+)@lockstep/g)].flatMap(
    ([, name]) => name ?? [],
  );
  return [spec.elasticsearchRef, spec.kibanaRef]
    .flatMap((each) => each?.name ?? [])
    .concat(annotatedTargets);
}

/** A `revisionHistoryLimit` that only foreign edits write. */
export const EDITED_HISTORY_LIMIT = 3;

/** Scenarios use the versions `9.1.0`, `9.2.0` and so on. */
function minorOf(version: string): number {
  return Number(version.split(".")[1]);
}
