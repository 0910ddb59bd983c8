import { type JsonObject, listAt, textAt } from "../../model/object/json.ts";
import { annotationOf } from "../../model/object/live-object.ts";
import { kindKey, type ObjectId } from "../../model/object/object-id.ts";
import { isEntryTrue } from "../schema/entries.ts";

/** A kind whose operator writes a Secret into the resource's namespace. */
export interface SecretProducer {
  /** The field that names the Secret. By default, it has the resource's name. */
  readonly nameField?: readonly string[];
  /** An expression that is true if the resource writes no Secret. */
  readonly unless?: string;
  /** The content may be a password that data depends on. */
  readonly mayHoldPassword?: true;
  /** The content comes from a service, which may itself be a consumer that can start without it. */
  readonly isFetched?: true;
  /** An expression that is true if the operator has written the Secret once, and has seen the last change. */
  readonly hasWritten?: string;
  /**
   * The association that names the resource's issuer, and an expression that is true for an issuer that
   * never needs a consumer to run first.
   */
  readonly issuer?: { readonly field: string; readonly isIndependent: string };
  /** What keeps the operator from taking over a Secret that exists. */
  readonly takeOver?: {
    /** The field with the Secret's type, which no update can change. */
    readonly typeField?: readonly string[];
    /** The type that it writes if that field is not set. By default, it keeps the Secret's. */
    readonly defaultType?: string;
    /** While `when` is true, it refuses a Secret that it has not created. `advice` says what to change. */
    readonly refuses?: { readonly when: string; readonly advice: string };
    /** It never takes a Secret that another resource of its API group has created. */
    readonly refusesSiblings?: true;
    /**
     * The Secret needs one of these annotations, with the value `true`. `isMissing` is an expression that
     * is true once the operator has refused, and `retry` says how to make it try again.
     */
    readonly consent?: {
      readonly annotations: readonly string[];
      readonly isMissing: string;
      readonly retry: string;
    };
  };
  /** While `when` is true, the operator itself deletes or revokes the Secret with the resource. `patch` ends that. */
  readonly deletesSecret?: { readonly when: string; readonly patch: JsonObject };
}

/**
 * A failed refresh looks like a failed first read, so `written` must be a field that only a success sets.
 * @see https://github.com/hashicorp/vault-secrets-operator/blob/HEAD/helpers/secrets.go
 * @see https://github.com/hashicorp/vault-secrets-operator/tree/HEAD/controllers
 */
function vaultProducer(written: string): SecretProducer {
  return {
    nameField: ["spec", "destination", "name"],
    isFetched: true,
    hasWritten: `${written} && status.lastGeneration == metadata.generation`,
    takeOver: {
      refuses: {
        when: "spec.destination.create && !(exists(spec.destination.overwrite) && spec.destination.overwrite)",
        advice: "set spec.destination.overwrite: true",
      },
      refusesSiblings: true,
    },
  };
}

/** By `Kind.group`. */
export const SECRET_PRODUCERS: ReadonlyMap<string, SecretProducer> = new Map<
  string,
  SecretProducer
>([
  [
    // https://github.com/bitnami-labs/sealed-secrets/blob/HEAD/pkg/apis/sealedsecrets/v1alpha1/sealedsecret_expansion.go
    // https://github.com/bitnami-labs/sealed-secrets/blob/HEAD/pkg/controller/controller.go
    "SealedSecret.bitnami.com",
    {
      mayHoldPassword: true,
      takeOver: {
        typeField: ["spec", "template", "type"],
        defaultType: "Opaque",
        consent: {
          annotations: ["sealedsecrets.bitnami.com/managed", "sealedsecrets.bitnami.com/patch"],
          isMissing: `status.conditions[type=Synced].message contains "is not managed by SealedSecret"`,
          // The controller gives up after five attempts, and ignores changes of metadata.
          retry: "restart the Sealed Secrets controller",
        },
      },
    },
  ],
  [
    // https://external-secrets.io/latest/guides/ownership-deletion-policy
    // https://github.com/external-secrets/external-secrets/blob/HEAD/pkg/controllers/externalsecret/externalsecret_controller.go
    "ExternalSecret.external-secrets.io",
    {
      nameField: ["spec", "target", "name"],
      unless: `spec.target.creationPolicy == "None" || exists(spec.target.manifest)`,
      mayHoldPassword: true,
      isFetched: true,
      takeOver: { typeField: ["spec", "target", "template", "type"] },
      deletesSecret: {
        when: `spec.target.deletionPolicy == "Delete"`,
        patch: { spec: { target: { deletionPolicy: "Retain" } } },
      },
    },
  ],
  [
    // https://github.com/cert-manager/cert-manager/tree/HEAD/pkg/apis/certmanager/v1
    "Certificate.cert-manager.io",
    {
      nameField: ["spec", "secretName"],
      issuer: {
        field: "spec.issuerRef",
        isIndependent: "exists(spec.ca) || exists(spec.selfSigned)",
      },
    },
  ],
  ...["VaultStaticSecret", "HCPVaultSecretsApp"].map(
    (kind) =>
      [
        `${kind}.secrets.hashicorp.com`,
        { ...vaultProducer("exists(status.secretMAC)"), mayHoldPassword: true },
      ] as const,
  ),
  [
    "VaultDynamicSecret.secrets.hashicorp.com",
    { ...vaultProducer("status.lastRenewalTime > 0"), mayHoldPassword: true },
  ],
  [
    "VaultPKISecret.secrets.hashicorp.com",
    {
      ...vaultProducer("exists(status.serialNumber)"),
      deletesSecret: {
        when: "spec.revoke || spec.clear",
        patch: { spec: { revoke: false, clear: false } },
      },
    },
  ],
]);

/** The Secret that the resource's operator writes, if any. */
export function findProducedSecret(id: ObjectId, body: JsonObject): ObjectId | undefined {
  const producer = SECRET_PRODUCERS.get(kindKey(id));
  if (producer === undefined || isEntryTrue(producer.unless, body)) return undefined;
  const name = (producer.nameField && textAt(body, ...producer.nameField)) || id.name;
  return { group: "", kind: "Secret", namespace: id.namespace, name };
}

/**
 * cert-manager makes a Certificate for each TLS Secret of an Ingress or Gateway that has one of `annotations`.
 * No status shows that, but the Secret gets the annotation `mark`.
 * @see https://github.com/cert-manager/cert-manager/blob/HEAD/pkg/controller/certificate-shim/sync.go
 */
export const CERTIFICATE_SHIM = {
  annotations: ["cert-manager.io/issuer", "cert-manager.io/cluster-issuer"],
  /** For an Ingress, this one counts too, with the value `true`. */
  defaultIssuerAnnotation: "kubernetes.io/tls-acme",
  mark: "cert-manager.io/certificate-name",
} as const;

/** The Secrets that an Ingress or Gateway asks cert-manager for. */
export function findRequestedSecrets(id: ObjectId, body: JsonObject): readonly ObjectId[] {
  const { annotations, defaultIssuerAnnotation } = CERTIFICATE_SHIM;
  const hasIssuer = annotations.some((key) => annotationOf(body, key) !== undefined);
  const secret = { group: "", kind: "Secret", namespace: id.namespace };
  if (kindKey(id) === "Ingress.networking.k8s.io") {
    if (!hasIssuer && annotationOf(body, defaultIssuerAnnotation) !== "true") return [];
    return listAt(body, "spec", "tls").map((tls) => ({
      ...secret,
      name: textAt(tls, "secretName") ?? "",
    }));
  }
  if (!hasIssuer || kindKey(id) !== "Gateway.gateway.networking.k8s.io") return [];
  return listAt(body, "spec", "listeners")
    .flatMap((listener) => listAt(listener, "tls", "certificateRefs"))
    .filter((ref) => (textAt(ref, "namespace") ?? id.namespace) === id.namespace)
    .map((ref) => ({ ...secret, name: textAt(ref, "name") ?? "" }));
}

/** Whether the object is a Secret, or produces one that may have a password. */
export function mayHoldPassword(id: ObjectId): boolean {
  return kindKey(id) === "Secret" || SECRET_PRODUCERS.get(kindKey(id))?.mayHoldPassword === true;
}

export function isIndependentIssuer({ issuer }: SecretProducer, body: JsonObject): boolean {
  return isEntryTrue(issuer?.isIndependent, body);
}
