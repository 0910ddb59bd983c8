import { createPrivateKey, X509Certificate } from "node:crypto";
import {
  isJsonList,
  isJsonObject,
  type Json,
  type JsonObject,
  numberAt,
  objectAt,
  textAt,
} from "../../../src/core/model/object/json.ts";
import { type AuditEntry, auditSince } from "../cluster/audit-log.ts";
import { admin } from "../cluster/real-cluster.ts";
import { eventually } from "../runner/eventually.ts";

/** An object's values by their dotted paths. */
type Fields = ReadonlyMap<string, string>;

/**
 * The content of a namespace after one step of a release's history. Values that differ between
 * namespaces are masked, so that Helm's result can be compared with Lockstep's.
 */
export interface Observation {
  /** The objects by kind and name, such as `Secret/login`. */
  readonly objects: ReadonlyMap<string, Fields>;
  /** The Jobs that were created, in order, as `describeJob` gives them. */
  readonly jobs: readonly string[];
  readonly writes: readonly AuditEntry[];
}

const KINDS = [
  { apiVersion: "v1", kind: "ConfigMap" },
  { apiVersion: "v1", kind: "Secret" },
  { apiVersion: "v1", kind: "Service" },
  { apiVersion: "apps/v1", kind: "Deployment" },
  { apiVersion: "batch/v1", kind: "Job" },
];

/**
 * Matches the objects that are not compared: Helm's release Secrets, and the CA ConfigMap and
 * (before 1.24) token Secret that Kubernetes puts into every namespace.
 */
const IGNORED_OBJECTS =
  /^(Secret\/(sh\.helm\.release\.v1\.|default-token-)|ConfigMap\/kube-root-ca\.crt$)/;

/** The fields that the server fills in differently for each object. */
const SERVER_FIELDS =
  /^status\.|^metadata\.(uid|resourceVersion|generation|creationTimestamp|managedFields)|controller-uid$/;

/** Each item is a Secret's name, and a key whose whole value the chart generates randomly. */
const SECRET_KEYS_WITH_RANDOM_VALUES = [
  ["login", "password"],
  ["session", "token"],
  ["ca", "tls.crt"],
  ["ca", "tls.key"],
  ["client", "tls.crt"],
  ["client", "tls.key"],
] as const;

/** Reads a namespace from the server and its audit log after each step. */
export class Observer {
  readonly #namespace: string;
  /** The generated values so far, oldest first, by `<Secret name> <key>`. */
  readonly #randomValues = new Map<string, readonly string[]>();

  constructor(namespace: string) {
    this.#namespace = namespace;
  }

  /** Reads the objects, and the writes of Helm or Lockstep since a position in the audit log. */
  async observe(auditPosition: number): Promise<Observation> {
    const namespace = this.#namespace;
    const live = await eventually("the Deployment's controller has caught up", async () => {
      const objects = await listObjects(namespace);
      const web = objects.get("Deployment/web");
      const generation = numberAt(web, "metadata", "generation");
      return generation === numberAt(web, "status", "observedGeneration") && objects;
    });
    this.#recordRandomValues(live);
    const entries = await auditSince(auditPosition, { namespace, isWrite: true });
    const writes = entries.filter(
      ({ resource, userAgent }) => resource !== "events" && /^(helm|lockstep)\//i.test(userAgent),
    );
    return {
      objects: new Map([...live].map(([id, each]) => [id, this.#fieldsOf(id, each, live)])),
      jobs: writes
        .filter(({ resource, code }) => resource === "jobs" && code === 201)
        .map(({ body }) => describeJob(body)),
      writes,
    };
  }

  #recordRandomValues(live: ReadonlyMap<string, JsonObject>): void {
    for (const [name, key] of SECRET_KEYS_WITH_RANDOM_VALUES) {
      const value = secretValue(live.get(`Secret/${name}`), key);
      const earlierValues = this.#randomValues.get(`${name} ${key}`) ?? [];
      if (value === "" || earlierValues.includes(value)) continue;
      this.#randomValues.set(`${name} ${key}`, [...earlierValues, value]);
    }
  }

  #fieldsOf(id: string, object: JsonObject, live: ReadonlyMap<string, JsonObject>): Fields {
    const fields = new Map(
      flatten(object, [])
        .filter(([path]) => !SERVER_FIELDS.test(path))
        .map(([path, value]) => [path, value.replaceAll(this.#namespace, "<namespace>")]),
    );
    if (!id.startsWith("Secret/")) return fields;
    for (const key of Object.keys(objectAt(object, "data") ?? {})) {
      fields.set(`data.${key}`, this.#maskRandomValues(secretValue(object, key)));
    }
    if (fields.has("data.tls.crt")) {
      fields.set("certificate", describeCertificate(object, live.get("Secret/ca")));
    }
    return fields;
  }

  /**
   * Replaces each random value by its Secret, key and sequence number, such as
   * `<login password 1>`.
   */
  #maskRandomValues(text: string): string {
    let maskedText = text;
    for (const [key, values] of this.#randomValues) {
      for (const [index, value] of values.entries()) {
        maskedText = maskedText.replaceAll(value, `<${key} ${index + 1}>`);
      }
    }
    return maskedText;
  }
}

/**
 * A Job's name, image and first argument. The test chart puts the release's state in the argument.
 */
export function describeJob(job: JsonObject | undefined): string {
  const container = objectAt(job, "spec", "template", "spec", "containers", 0);
  const name = textAt(job, "metadata", "name");
  return [name, textAt(container, "image"), textAt(container, "args", 0)].join(" ");
}

async function listObjects(namespace: string): Promise<ReadonlyMap<string, JsonObject>> {
  const lists = await Promise.all(
    KINDS.map(async (kind) =>
      (await admin().list({ ...kind, namespace })).map(
        (each) => [`${kind.kind}/${textAt(each, "metadata", "name")}`, each] as const,
      ),
    ),
  );
  return new Map(lists.flat().filter(([id]) => !IGNORED_OBJECTS.test(id)));
}

function flatten(value: Json, path: readonly string[]): readonly (readonly [string, string])[] {
  if (!isJsonObject(value) && !isJsonList(value)) return [[path.join("."), String(value)]];
  return Object.entries(value).flatMap(([key, each]) => flatten(each, [...path, key]));
}

function secretValue(secret: JsonObject | undefined, key: string): string {
  return atob(textAt(secret, "data", key) ?? "");
}

function describeCertificate(secret: JsonObject, ca: JsonObject | undefined): string {
  const certificate = new X509Certificate(secretValue(secret, "tls.crt"));
  return JSON.stringify({
    names: [certificate.subject, certificate.subjectAltName],
    matchesKey: certificate.checkPrivateKey(createPrivateKey(secretValue(secret, "tls.key"))),
    isSignedByCa: certificate.verify(new X509Certificate(secretValue(ca, "tls.crt")).publicKey),
  });
}
