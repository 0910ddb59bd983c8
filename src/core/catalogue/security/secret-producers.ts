import { type JsonObject, textAt } from "../../model/object/json.ts";
import { idOf } from "../../model/object/live-object.ts";
import { kindKey, type ObjectId } from "../../model/object/object-id.ts";
import { evaluateExpression } from "../expression/evaluation.ts";
import { compileExpression } from "../schema/entries.ts";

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
  /**
   * The association that names the resource's issuer, and an expression that is true for an issuer that
   * never needs a consumer to run first.
   */
  readonly issuer?: { readonly field: string; readonly isIndependent: string };
  /**
   * The field of the status that starts with the generation that was last written to the Secret, and an
   * expression that is true if later generations are never written.
   */
  readonly syncedGeneration?: { readonly field: string; readonly isFinal: string };
}

/** By `Kind.group`. */
export const SECRET_PRODUCERS: ReadonlyMap<string, SecretProducer> = new Map<
  string,
  SecretProducer
>([
  // https://github.com/bitnami-labs/sealed-secrets/blob/HEAD/pkg/apis/sealedsecrets/v1alpha1/sealedsecret_expansion.go
  ["SealedSecret.bitnami.com", { mayHoldPassword: true }],
  [
    // https://external-secrets.io/latest/guides/ownership-deletion-policy
    // https://github.com/external-secrets/external-secrets/blob/HEAD/pkg/controllers/util/util.go
    "ExternalSecret.external-secrets.io",
    {
      nameField: ["spec", "target", "name"],
      unless: `spec.target.creationPolicy == "None"`,
      mayHoldPassword: true,
      isFetched: true,
      syncedGeneration: {
        field: "syncedResourceVersion",
        isFinal: `spec.refreshPolicy == "CreatedOnce" || spec.target.immutable || spec.refreshInterval in ["0", "0s", "0m", "0h", "0m0s", "0h0m0s"]`,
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
]);

/** The Secret that the resource's operator writes, if any. */
export function findProducedSecret(id: ObjectId, body: JsonObject): ObjectId | undefined {
  const producer = SECRET_PRODUCERS.get(kindKey(id));
  if (producer === undefined || isTrue(producer.unless, body)) return undefined;
  const name = (producer.nameField && textAt(body, ...producer.nameField)) || id.name;
  return { group: "", kind: "Secret", namespace: id.namespace, name };
}

/** Whether the object is a Secret, or produces one that may have a password. */
export function mayHoldPassword(id: ObjectId): boolean {
  return kindKey(id) === "Secret" || SECRET_PRODUCERS.get(kindKey(id))?.mayHoldPassword === true;
}

export function isIndependentIssuer({ issuer }: SecretProducer, body: JsonObject): boolean {
  return isTrue(issuer?.isIndependent, body);
}

/** The newest generation that needs no more work on the Secret; `undefined` if the status does not say. */
export function findSyncedGeneration(live: JsonObject): number | undefined {
  const { syncedGeneration } = SECRET_PRODUCERS.get(kindKey(idOf(live))) ?? {};
  if (syncedGeneration === undefined) return undefined;
  const [, digits] = /^(\d+)-/.exec(textAt(live, "status", syncedGeneration.field) ?? "") ?? [];
  if (digits === undefined) return undefined;
  return isTrue(syncedGeneration.isFinal, live) ? Infinity : Number(digits);
}

function isTrue(text: string | undefined, body: JsonObject): boolean {
  const expression = compileExpression(text);
  return expression !== undefined && evaluateExpression(expression, body) === "true";
}
