import type { Manifest } from "../../../src/core/manifests/manifest.ts";
import {
  type JsonObject,
  listAt,
  numberAt,
  textAt,
  valueAt,
} from "../../../src/core/model/object/json.ts";
import type { ObjectId } from "../../../src/core/model/object/object-id.ts";
import { idFrom } from "../../support/plan/graph-builders.ts";
import { containersOf, readBuild, type Tagging } from "./tagging.ts";

/**
 * The simulated kinds. The agent sees the pods of StatefulSets and Deployments, but not those of
 * the Elastic kinds.
 */
export type SimKind = "Elasticsearch" | "Kibana" | "StatefulSet.apps" | "Deployment.apps";

/** The identity of a simulated object. */
export interface ObjectIdentity {
  /** Its position in the scenario. The object is named `o<index>`. */
  readonly index: number;
  readonly kind: SimKind;
  /** Without it, the object's version is semver. */
  readonly tagging?: Tagging | undefined;
}

/** An edge to an object with a smaller index. */
export interface SimEdge {
  readonly target: number;
  readonly gate: "lockstep" | "rolled-out" | "exists" | "range";
  /** For a range gate, the lowest and highest version allowed. */
  readonly from: number;
  readonly to: number;
}

/** The desired spec of an object, from Git or from the live object. */
export interface DesiredSpec {
  /** The minor version: 2 stands for 9.2.0. */
  readonly version: number;
  /** Stands for the rest of the pod template. Changing it starts a rollout. */
  readonly config: number;
  readonly replicas: number;
  /** Its new pods never get ready. */
  readonly neverGetsReady: boolean;
  readonly isPaused: boolean;
  readonly edges: readonly SimEdge[];
}

const NAMESPACE = "shop";

const idCache = new WeakMap<ObjectIdentity, ObjectId>();

export function objectIdOf(identity: ObjectIdentity): ObjectId {
  const cached =
    idCache.get(identity) ?? idFrom(`${identity.kind}/${NAMESPACE}/o${identity.index}`);
  idCache.set(identity, cached);
  return cached;
}

export function hasHiddenPods({ kind }: ObjectIdentity): boolean {
  return kind === "Elasticsearch" || kind === "Kibana";
}

export function versionText(version: number): string {
  return `9.${version}.0`;
}

/**
 * The text that identifies a pod template: pods with another text are old. The suffix `bad` means
 * that the pods never get ready.
 */
export function configText(desiredSpec: DesiredSpec): string {
  return `r${desiredSpec.version}-${desiredSpec.config}-${desiredSpec.neverGetsReady ? "bad" : "good"}`;
}

export function manifestOf(
  identity: ObjectIdentity,
  desiredSpec: DesiredSpec,
  identities: readonly ObjectIdentity[],
): Manifest {
  const id = objectIdOf(identity);
  const apiVersion = `${id.group}/v1`;
  const referenceTarget = findReferenceTarget(identity, desiredSpec, identities);
  const annotatedEdges = desiredSpec.edges.filter((edge) => edge.target !== referenceTarget);
  const after = annotatedEdges.map((edge) => afterText(edge, identities)).join(", ");
  const metadata: JsonObject = {
    name: id.name,
    namespace: NAMESPACE,
    labels: { app: id.name },
    ...(after === "" ? {} : { annotations: { "lockstep.dev/after": after } }),
  };
  const ref =
    referenceTarget === undefined ? {} : { elasticsearchRef: { name: `o${referenceTarget}` } };
  const spec = hasHiddenPods(identity)
    ? {
        version: versionText(desiredSpec.version),
        count: desiredSpec.replicas,
        config: configText(desiredSpec),
        ...ref,
        // Its claims stay, so its prune needs no confirmation.
        ...(identity.kind === "Elasticsearch" && {
          volumeClaimDeletePolicy: "DeleteOnScaledownOnly",
        }),
      }
    : workloadSpec(id.name, desiredSpec, identity.tagging);
  const body: JsonObject = { apiVersion, kind: id.kind, metadata, spec };
  return { id, apiVersion, body, location: { file: "stack.yaml", line: 1, column: 1 } };
}

/** Finds the target of the first lockstep edge that a built-in reference field can express. */
function findReferenceTarget(
  identity: ObjectIdentity,
  desiredSpec: DesiredSpec,
  identities: readonly ObjectIdentity[],
): number | undefined {
  if (identity.kind !== "Kibana") return undefined;
  return desiredSpec.edges.find(
    ({ target, gate }) => gate === "lockstep" && identities[target]?.kind === "Elasticsearch",
  )?.target;
}

function afterText(edge: SimEdge, identities: readonly ObjectIdentity[]): string {
  const target = identities[edge.target];
  if (target === undefined) throw new Error(`no object ${edge.target}`);
  const { group, kind, name } = objectIdOf(target);
  const range = `>=${versionText(edge.from)} <=${versionText(edge.to)}`;
  return `${kind}.${group}/${name}@${edge.gate === "range" ? range : edge.gate}`;
}

function workloadSpec(app: string, desiredSpec: DesiredSpec, tagging?: Tagging): JsonObject {
  const { version } = desiredSpec;
  const labels = { app, ...(!tagging && { "app.kubernetes.io/version": versionText(version) }) };
  return {
    replicas: desiredSpec.replicas,
    ...(desiredSpec.isPaused ? { paused: true } : {}),
    selector: { matchLabels: { app } },
    template: {
      metadata: { labels, annotations: { config: configText(desiredSpec) } },
      ...(tagging && { spec: { containers: containersOf(tagging, version) } }),
    },
  };
}

/** The `LiveSpec.revision` of an object with this spec. */
export function revisionText(desiredSpec: DesiredSpec): string {
  return `${versionText(desiredSpec.version)} ${configText(desiredSpec)}`;
}

/** The parsed spec of a live object, whether the agent or a user wrote it. */
export interface LiveSpec {
  readonly version: number;
  /** Identifies the pod template, by its version and configuration. It is not a Git commit. */
  readonly revision: string;
  readonly replicas: number;
  readonly neverGetsReady: boolean;
  readonly isPaused: boolean;
  /** The dependencies that it declares, with any gate. */
  readonly targets: readonly number[];
}

const liveSpecCache = new WeakMap<JsonObject, LiveSpec>();

export function readSpec(live: JsonObject): LiveSpec {
  const cached = liveSpecCache.get(live);
  if (cached !== undefined) return cached;
  const parsedSpec = parseSpec(live);
  liveSpecCache.set(live, parsedSpec);
  return parsedSpec;
}

function parseSpec(live: JsonObject): LiveSpec {
  const template = ["spec", "template", "metadata"] as const;
  const version =
    textAt(live, "spec", "version") ??
    textAt(live, ...template, "labels", "app.kubernetes.io/version") ??
    versionText(readBuild(live) ?? Number.NaN);
  const config =
    textAt(live, "spec", "config") ?? textAt(live, ...template, "annotations", "config") ?? "";
  return {
    version: Number(version.split(".")[1]),
    revision: `${version} ${config}`,
    replicas: numberAt(live, "spec", "count") ?? numberAt(live, "spec", "replicas") ?? 1,
    neverGetsReady: config.endsWith("bad"),
    isPaused: valueAt(live, "spec", "paused") === true,
    targets: targetsOf(live),
  };
}

const AFTER = "lockstep.dev/after";

function targetsOf(live: JsonObject): readonly number[] {
  // The annotation counts only if it came from Git, so one that a user wrote is ignored.
  const isOwnedByLockstep = listAt(live, "metadata", "managedFields").some(
    (entry) =>
      textAt(entry, "manager") === "lockstep" &&
      valueAt(entry, "fieldsV1", "f:metadata", "f:annotations", `f:${AFTER}`) !== undefined,
  );
  const after = isOwnedByLockstep ? (textAt(live, "metadata", "annotations", AFTER) ?? "") : "";
  const referenceTarget = textAt(live, "spec", "elasticsearchRef", "name") ?? "";
  const matches = [...after.matchAll(/\/o(\d+)@/g), ...referenceTarget.matchAll(/^o(\d+)$/g)];
  return matches.map(([, index]) => Number(index));
}
