// The fields of Kubernetes objects that the checks read.

type Texts = Readonly<Record<string, string>>;

interface Named {
  readonly name: string;
}

export interface PodSpec {
  readonly serviceAccountName?: string;
  readonly containers?: readonly {
    readonly image: string;
    readonly envFrom?: readonly { readonly configMapRef?: Named; readonly secretRef?: Named }[];
    readonly env?: readonly {
      readonly valueFrom?: { readonly configMapKeyRef?: Named; readonly secretKeyRef?: Named };
    }[];
  }[];
  readonly volumes?: readonly {
    readonly configMap?: Named;
    readonly secret?: { readonly secretName: string };
    readonly persistentVolumeClaim?: { readonly claimName: string };
  }[];
}

export interface KubeObject {
  readonly kind: string;
  readonly metadata: {
    readonly name: string;
    readonly uid?: string;
    readonly resourceVersion?: string;
    readonly generation?: number;
    readonly labels?: Texts;
    readonly annotations?: Texts;
    readonly ownerReferences?: readonly { readonly uid: string }[];
    readonly finalizers?: readonly string[];
    readonly deletionTimestamp?: string;
    readonly deletionGracePeriodSeconds?: number;
  };
  readonly data?: Texts;
  readonly stringData?: Texts;
  readonly spec?: PodSpec & {
    readonly replicas?: number;
    readonly selector?: { readonly matchLabels?: Texts };
    readonly template?: { readonly spec: PodSpec };
    readonly holderIdentity?: string;
  };
  readonly status?: {
    readonly phase?: string;
    readonly observedGeneration?: number;
    readonly replicas?: number;
    readonly updatedReplicas?: number;
    readonly availableReplicas?: number;
    readonly conditions?: readonly { readonly type: string; readonly status: string }[];
  };
}

export const STACK_LABEL = "lockstep.dev/stack";
export const REVISION_ANNOTATION = "lockstep.dev/revision";

/** The object's key within its namespace, such as `deployments/api`. */
export function keyOf({ kind, metadata }: KubeObject): string {
  return `${kind.toLowerCase()}s/${metadata.name}`;
}

export function isHook({ kind, metadata }: KubeObject): boolean {
  return kind === "Job" && metadata.annotations?.["helm.sh/hook"] !== undefined;
}

export function hasCondition({ status }: KubeObject, type: string): boolean {
  return status?.conditions?.some((each) => each.type === type && each.status === "True") === true;
}

export function isFinished(object: KubeObject): boolean {
  return object.kind === "Pod"
    ? ["Succeeded", "Failed"].includes(object.status?.phase ?? "")
    : hasCondition(object, "Complete") || hasCondition(object, "Failed");
}

/** A pod's spec, or a workload's pod template. */
export function podSpecOf({ spec }: KubeObject): PodSpec {
  return spec?.template?.spec ?? spec ?? {};
}

/** Whether the object is an unfinished pod of the Deployment. A terminating pod still runs. */
export function isPodOf(object: KubeObject, deployment: KubeObject): boolean {
  const selector = Object.entries(deployment.spec?.selector?.matchLabels ?? {});
  return (
    object.kind === "Pod" &&
    !isFinished(object) &&
    selector.length > 0 &&
    selector.every(([key, value]) => object.metadata.labels?.[key] === value)
  );
}

/** The key of the Deployment on which this one has a `lockstep` gate. */
export function targetOf({ kind, metadata }: KubeObject): string | undefined {
  const name = /([^/]+)@lockstep$/.exec(metadata.annotations?.["lockstep.dev/after"] ?? "")?.[1];
  return kind === "Deployment" && name !== undefined ? `deployments/${name}` : undefined;
}

/** The `x.y.z` at the end of the first image. */
export function versionOf(object: KubeObject): string {
  return /\d+\.\d+\.\d+$/.exec(podSpecOf(object).containers?.[0]?.image ?? "")?.[0] ?? "";
}

const VERSION_ORDER = new Intl.Collator("en", { numeric: true });

export function isNewer(a: KubeObject, b: KubeObject): boolean {
  return VERSION_ORDER.compare(versionOf(a), versionOf(b)) > 0;
}
