import { escapePathComponent } from "fast-json-patch";
import { CONTROL_KEYS } from "../../model/base/control-keys.ts";
import type { JsonObject } from "../../model/object/json.ts";

export const POLICY_KIND = {
  group: "admissionregistration.k8s.io",
  kind: "MutatingAdmissionPolicy",
} as const;

/** Stable from Kubernetes 1.36, and beta from 1.34. */
export const POLICY_VERSIONS: readonly string[] = ["v1", "v1beta1"];

export interface UserPolicySettings {
  /** One of `POLICY_VERSIONS`. */
  readonly version: string;
  /** Lockstep's field manager, under which a person may run `lockstep sync`. */
  readonly manager: string;
}

/**
 * Only built-in groups. While the API server has not loaded a kind's schema, as for a new CRD, it
 * answers a matched request with 503, whatever the `failurePolicy`.
 * @see https://github.com/kubernetes/apiserver/blob/v0.36.1/pkg/admission/plugin/policy/mutating/dispatcher.go
 */
const GROUPS: readonly string[] = [
  "",
  "apps",
  "autoscaling",
  "batch",
  "networking.k8s.io",
  "policy",
  "rbac.authorization.k8s.io",
  "scheduling.k8s.io",
  "storage.k8s.io",
];

/** Keeps the mark small beside the 1.5 MiB that etcd allows an object. */
const MARK_BYTES_MAX = 65_536;
/** The server rejects more than 256 KiB of annotations, and a ReplicaSet adds to its Deployment's. */
const ANNOTATION_BYTES_MAX = 250_000;

const MARK_PATH = `/metadata/annotations/${escapePathComponent(CONTROL_KEYS.lastEdit)}`;
const HAS_MARK = `object.metadata.?annotations['${CONTROL_KEYS.lastEdit}'].hasValue()`;

/**
 * The policy and binding of `install --record-users`. A person's write leaves the mark that
 * `findUser` reads, and any other write removes it. The Helm chart has a copy of them.
 */
export function userPolicyOf(
  metadata: JsonObject & { readonly name: string },
  { version, manager }: UserPolicySettings,
): readonly JsonObject[] {
  const apiVersion = `${POLICY_KIND.group}/${version}`;
  const isPerson =
    "!request.userInfo.username.startsWith('system:') && " +
    `request.options.?fieldManager.orValue('') != ${JSON.stringify(manager)}`;
  const spec = {
    failurePolicy: "Ignore",
    reinvocationPolicy: "Never",
    matchConstraints: {
      objectSelector: { matchExpressions: [{ key: CONTROL_KEYS.stack, operator: "Exists" }] },
      resourceRules: [
        { apiGroups: GROUPS, apiVersions: ["*"], operations: ["UPDATE"], resources: ["*"] },
      ],
    },
    matchConditions: [{ name: "by-person-or-marked", expression: `${isPerson} || ${HAS_MARK}` }],
    variables: Object.entries({ isPerson, ...VARIABLES }).map(([name, expression]) => ({
      name,
      expression,
    })),
    // The removal is a mutation of its own, so that an error in the next one leaves no old mark.
    mutations: [REMOVE_MARK, ADD_MARK].map((expression) => ({
      patchType: "JSONPatch",
      jsonPatch: { expression },
    })),
  };
  const binding = { policyName: metadata.name };
  return [
    { apiVersion, kind: POLICY_KIND.kind, metadata, spec },
    { apiVersion, kind: `${POLICY_KIND.kind}Binding`, metadata, spec: binding },
  ];
}

/** Admission runs after the server has updated `managedFields`. `format` prints maps and lists as JSON. */
const VARIABLES = {
  before: "oldObject.metadata.?managedFields.orValue([]).filter(e, !has(e.subresource))",
  after: "object.metadata.?managedFields.orValue([]).filter(e, !has(e.subresource))",
  mark: `'{"user":%s,"before":%s,"after":%s}'.format([dyn(strings.quote(request.userInfo.username)), dyn(variables.before), dyn(variables.after)])`,
  markBytes: "size(bytes(variables.mark))",
  otherBytes:
    "object.metadata.?annotations.orValue({}).map(k, size(k) + size(bytes(object.metadata.annotations[k]))).sum()",
};

const REMOVE_MARK = `${HAS_MARK} ? [JSONPatch{op: 'remove', path: '${MARK_PATH}'}] : []`;

const ADD_MARK = [
  "!variables.isPerson || variables.before == variables.after ||",
  `variables.markBytes > ${MARK_BYTES_MAX} || variables.markBytes + variables.otherBytes > ${ANNOTATION_BYTES_MAX} ? [] :`,
  `has(object.metadata.annotations) ? [JSONPatch{op: 'add', path: '${MARK_PATH}', value: variables.mark}] :`,
  `[JSONPatch{op: 'add', path: '/metadata/annotations', value: {'${CONTROL_KEYS.lastEdit}': variables.mark}}]`,
].join(" ");
