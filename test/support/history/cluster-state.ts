import {
  type Json,
  type JsonObject,
  listAt,
  membersOf,
  numberAt,
  textAt,
} from "../../../src/core/model/object/json.ts";
import { idOf, isTerminating, uidOf } from "../../../src/core/model/object/live-object.ts";
import type { KubeClient } from "../cluster/kube-client.ts";
import { type History, stableName } from "./history.ts";

const KINDS = Object.entries({
  v1: "Namespace ConfigMap Secret Service ServiceAccount PersistentVolumeClaim Pod",
  "apps/v1": "Deployment StatefulSet DaemonSet",
  "batch/v1": "Job CronJob",
}).flatMap(([apiVersion, kinds]) => kinds.split(" ").map((kind) => `${apiVersion} ${kind}`));

/** The objects of Kubernetes and of the tools themselves, and Helm's records. */
const OTHER_OBJECTS =
  /^\w+\/(?:kube-[a-z-]+|argocd|flux-system|lockstep-system)(?:\/|$)|^ServiceAccount\/.*\/default$|\/kube-root-ca\.crt$|\/sh\.helm\.release\.|^Service\/default\/kubernetes$|^Namespace\/default$|\.toolkit\.fluxcd\.io$/;

const IGNORED_FIELDS = [
  /^(?:apiVersion|kind|status)\b/,
  /^metadata\.(?!labels|annotations|deletionTimestamp)/,
  // What differs between two runs of one tool.
  /controller-uid$|^spec\.clusterIP|\.nodePort$|deployment\.kubernetes\.io\/revision$/,
  // How each tool marks its objects.
  /^metadata\.\w+\.(?:lockstep\.dev\/|\w+\.toolkit\.fluxcd\.io\/name|argocd\.argoproj\.io\/tracking-id)/,
  /last-applied-configuration$|applyset\.kubernetes\.io\/part-of$/,
];

/** The API server gives these to a Job without labels. Under Flux, every Job has Flux's own. */
const DEFAULT_JOB_LABELS = /^metadata\.labels\..*job-name$/;

/** The API server's defaults, which would be most of a recording. */
const DEFAULTS =
  /\.(?:terminationMessagePath=.*|terminationMessagePolicy=File|imagePullPolicy=IfNotPresent|dnsPolicy=ClusterFirst|restartPolicy=Always|schedulerName=default-scheduler|terminationGracePeriodSeconds=30|progressDeadlineSeconds=600|revisionHistoryLimit=10|max(?:Surge|Unavailable)=25%|type=RollingUpdate|protocol=TCP|sessionAffinity=None|internalTrafficPolicy=Cluster|ipFamilies\.0=IPv4|ipFamilyPolicy=SingleStack|completionMode=NonIndexed|(?:completions|parallelism)=1|(?:manualSelector|suspend)=false|podReplacementPolicy=TerminatingOrFailed|when(?:Deleted|Scaled)=Retain)$/;

/** Argo CD's note to itself on a Namespace with `managedNamespaceMetadata`. */
const NAMESPACE_MARK = /sync-options=ServerSideApply=true$/;

/** Values by their dotted path. */
export type Fields = Readonly<Record<string, string>>;

interface ObjectState {
  readonly uid: string;
  readonly fields: Fields;
  /** The uids of a workload's ready pods. */
  readonly pods: readonly string[];
}

export interface ClusterState {
  /** By `Kind/namespace/name`. */
  readonly objects: ReadonlyMap<string, ObjectState>;
  /** Whether Kubernetes still has to start or stop a pod. */
  readonly isBusy: boolean;
}

/** Reads the part of a cluster that must be the same under each tool. */
export class StateReader {
  readonly #client: KubeClient;
  readonly #history: History;
  /** For each field of a random Secret, the values that it has had. */
  readonly #randomValues = new Map<string, readonly string[]>();

  constructor(client: KubeClient, history: History) {
    this.#client = client;
    this.#history = history;
  }

  async read(): Promise<ClusterState> {
    const lists = [...KINDS, ...this.#history.kinds].map(async (each) => this.#list(each));
    const all = (await Promise.all(lists))
      .flat()
      .filter((each) => !OTHER_OBJECTS.test(this.#keyOf(each)));
    const pods = all.filter((each) => ownerOf(each) !== undefined);
    const objects = all
      .filter((each) => !pods.includes(each))
      .map((each): [string, ObjectState] => [
        this.#keyOf(each),
        {
          uid: uidOf(each),
          fields: this.#fieldsOf(each),
          pods: pods.filter((pod) => ownerOf(pod) === this.#keyOf(each) && isUp(pod)).map(uidOf),
        },
      ]);
    return { objects: new Map(objects), isBusy: all.some(isBusy) };
  }

  async #list(type: string): Promise<readonly JsonObject[]> {
    const [apiVersion = "", kind = ""] = type.split(" ");
    const objects = await this.#client.list({ apiVersion, kind }).catch((error: unknown) => {
      // A history may install the CRD later.
      if (KINDS.includes(type)) throw error;
      return [];
    });
    return objects.map((each) => ({ ...each, apiVersion, kind }));
  }

  #keyOf(object: JsonObject): string {
    const { kind, namespace, name } = idOf(object);
    return [kind, namespace, stableName(this.#history, name)].filter(Boolean).join("/");
  }

  #fieldsOf(object: JsonObject): Fields {
    const key = this.#keyOf(object);
    const fields = flatten(object, [])
      .filter(([path]) => !IGNORED_FIELDS.some((each) => each.test(path)))
      .filter(([path]) => this.#history.tool !== "flux" || !DEFAULT_JOB_LABELS.test(path))
      .filter((field) => ![DEFAULTS, NAMESPACE_MARK].some((each) => each.test(field.join("="))))
      .map(([path, value]) => {
        if (this.#history.random.includes(key) && path.startsWith("data.")) {
          return [path, this.#numberValue(`${key} ${path}`, value)];
        }
        if (/^\d{4}-\d\d-\d\dT/.test(value)) return [path, "a time"];
        return [path, stableName(this.#history, value)];
      });
    return Object.fromEntries(fields);
  }

  #numberValue(field: string, value: string): string {
    const values = [...new Set([...(this.#randomValues.get(field) ?? []), value])];
    this.#randomValues.set(field, values);
    return `random value ${values.indexOf(value) + 1}`;
  }
}

function flatten(value: Json, path: readonly (string | number)[]): (readonly [string, string])[] {
  if (value === null) return [];
  if (typeof value !== "object") return [[path.join("."), String(value)]];
  return membersOf(value).flatMap(([key, member]) => flatten(member, [...path, key]));
}

/** The key of a pod's workload. */
function ownerOf(pod: JsonObject): string | undefined {
  const [owner] = listAt(pod, "metadata", "ownerReferences");
  const [kind, name = ""] = [textAt(owner, "kind"), textAt(owner, "name")];
  if (idOf(pod).kind !== "Pod" || kind === undefined) return undefined;
  return kind === "ReplicaSet"
    ? `Deployment/${idOf(pod).namespace}/${name.replace(/-[^-]+$/, "")}`
    : `${kind}/${idOf(pod).namespace}/${name}`;
}

function isUp(pod: JsonObject): boolean {
  return listAt(pod, "status", "conditions").some(
    (each) => textAt(each, "type") === "Ready" && textAt(each, "status") === "True",
  );
}

function isBusy(object: JsonObject): boolean {
  if (idOf(object).kind !== "Pod") {
    const observed = numberAt(object, "status", "observedGeneration") ?? Infinity;
    return observed < (numberAt(object, "metadata", "generation") ?? 0);
  }
  const isJobPod = textAt(object, "spec", "restartPolicy") !== "Always";
  const hasStarted = listAt(object, "status", "containerStatuses").length > 0;
  return isTerminating(object) || !hasStarted || (isJobPod && isUp(object));
}
