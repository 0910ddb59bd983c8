// Source: util/db and util/settings in github.com/argoproj/argo-cd.

import { dataOf } from "../../manifests/inputs/data-objects.ts";
import { isPlaceholder } from "../../manifests/inputs/placeholders.ts";
import { LAST_APPLIED } from "../../model/base/control-keys.ts";
import { type JsonObject, listAt, objectAt, parseJson, textAt } from "../../model/object/json.ts";
import { idOf, labelOf } from "../../model/object/live-object.ts";
import { kindKey, type ObjectId } from "../../model/object/object-id.ts";
import {
  findUnreadKeys,
  findUnreadParameters,
  findUnreadRepositoryKeys,
  PARAMETERS_NAME,
  READ_KEY,
  TRACKING_KEY,
} from "./settings-keys.ts";

export const SECRET_TYPE_LABEL = "argocd.argoproj.io/secret-type";

/** What is listed in Argo CD's namespace. */
export const LIVE_SELECTIONS = [
  { apiVersion: "argoproj.io/v1alpha1", kind: "AppProject", name: "", labelSelector: "" },
  { apiVersion: "v1", kind: "Secret", name: "", labelSelector: SECRET_TYPE_LABEL },
  { apiVersion: "v1", kind: "ConfigMap", name: "argocd-cm", labelSelector: "" },
  // It yields only a warning, so nothing waits for it.
  {
    apiVersion: "v1",
    kind: "ConfigMap",
    name: PARAMETERS_NAME,
    labelSelector: "",
    isOptional: true,
  },
] as const;

type LiveKind = (typeof LIVE_SELECTIONS)[number]["kind"];
type Texts = Readonly<Record<string, string>>;

/** `argocd-cm`, `argocd-cmd-params-cm`, or one of Argo CD's Secrets without its credentials. */
export interface ArgoObject {
  readonly type: "cluster" | "repository" | "repo-creds" | "settings" | "parameters";
  readonly id: ObjectId;
  readonly where: string;
  readonly data: Texts;
  readonly metadata?: { readonly labels: Texts; readonly annotations: Texts };
  readonly hasCredentials?: boolean;
  /** The keys to warn of, if any. Their values may be secret, so `data` lacks them. */
  readonly unreadKeys?: readonly string[];
}

/** What the cluster has in Argo CD's namespace. */
export interface LiveArgo {
  /** The labels, the `spec` and the `appliedKeys` of each AppProject, by name. */
  readonly projects: ReadonlyMap<string, JsonObject>;
  readonly objects: readonly ArgoObject[];
  /** The keys of `argocd-cm` that say how Argo CD marks its objects, if it sets any. */
  readonly tracking?: Texts;
  /** Why a kind could not be listed. */
  readonly unreadable: Readonly<Partial<Record<LiveKind, string>>>;
}

/** The result of one of `LIVE_SELECTIONS`. */
export type LiveList =
  readonly JsonObject[] | "not-served" | { readonly reason: string; readonly isForbidden: boolean };

const CREDENTIAL_KEYS = [
  "password",
  "bearerToken",
  "sshPrivateKey",
  "tlsClientCertData",
  "githubAppPrivateKey",
];

/** @param id With the namespace that the object is applied to. */
export function readArgoObject(
  id: ObjectId,
  body: JsonObject,
  where: string,
): ArgoObject | undefined {
  if (kindKey(id) === "ConfigMap" && id.name === "argocd-cm") {
    return readSettingsObject(id, dataOf(body, id.kind), where);
  }
  if (kindKey(id) === "ConfigMap" && id.name === PARAMETERS_NAME) {
    const unreadKeys = findUnreadParameters(dataOf(body, id.kind));
    return { type: "parameters", id, where, data: {}, unreadKeys };
  }
  const type = kindKey(id) === "Secret" ? labelOf(body, SECRET_TYPE_LABEL) : undefined;
  if (type !== "cluster" && type !== "repository" && type !== "repo-creds") return undefined;
  const allData = dataOf(body, id.kind);
  const data = pick(allData, /^(?:name|server|url|project|type|namespaces|clusterResources)$/);
  // Git does not say what such a Secret is for, so the one in the cluster counts.
  if (!(data["server"] ?? data["url"]) || Object.values(data).some(isPlaceholder)) return undefined;
  if (type !== "cluster") {
    return { type, id, where, data, ...describeAccess(allData) };
  }
  // kubectl keeps a copy of the credentials in an annotation, and Lockstep's own change with commits.
  const isPassedOn = /^(?!kubectl\.kubernetes\.io\/|lockstep\.dev\/|applyset\.kubernetes\.io\/)/;
  const [labels = {}, annotations = {}] = ["labels", "annotations"].map((key) =>
    pick(objectAt(body, "metadata", key) ?? {}, isPassedOn),
  );
  return { type, id, where, data, metadata: { labels, annotations } };
}

/** @param data That of an `argocd-cm`. */
export function readSettingsObject(id: ObjectId, data: JsonObject, where: string): ArgoObject {
  const unreadKeys = findUnreadKeys(data);
  return {
    type: "settings",
    id,
    where,
    data: pick(data, READ_KEY),
    ...(unreadKeys.length > 0 && { unreadKeys }),
  };
}

function describeAccess(data: JsonObject): Pick<ArgoObject, "hasCredentials" | "unreadKeys"> {
  const unreadKeys = findUnreadRepositoryKeys(data);
  const hasCredentials = CREDENTIAL_KEYS.some((key) => data[key]);
  return { hasCredentials, ...(unreadKeys.length > 0 && { unreadKeys }) };
}

function pick(values: JsonObject, keys: RegExp): Texts {
  return Object.fromEntries(
    Object.entries(values).flatMap(([key, value]) =>
      keys.test(key) && typeof value === "string" ? [[key, value]] : [],
    ),
  );
}

/** @param lists In the order of `LIVE_SELECTIONS`. */
export function toLiveArgo(namespace: string, lists: readonly LiveList[]): LiveArgo {
  const failures = LIVE_SELECTIONS.flatMap(({ kind, name }, index) => {
    const list = lists[index];
    if (name === PARAMETERS_NAME || typeof list !== "object" || !("reason" in list)) return [];
    const reason = `the ${kind}s in Argo CD's namespace ${namespace} cannot be listed: ${list.reason}`;
    // Roles that were made for a cluster without Argo CD's CRDs need not allow the list.
    return list.isForbidden && lists[0] === "not-served" ? [] : { ...list, kind, reason };
  });
  const found = lists
    .flatMap((list) => (typeof list === "string" || "reason" in list ? [] : list))
    .map((body) => ({ id: idOf(body), body }))
    .toSorted((a, b) => (a.id.name < b.id.name ? -1 : 1));
  const { body: settings } =
    found.find(({ id }) => kindKey(id) === "ConfigMap" && id.name === "argocd-cm") ?? {};
  const tracking = pick(objectAt(settings, "data") ?? {}, TRACKING_KEY);
  return {
    ...(Object.keys(tracking).length > 0 && { tracking }),
    projects: new Map(
      found
        .filter(({ id }) => id.kind === "AppProject")
        .map(({ id, body }) => [
          id.name,
          {
            metadata: { labels: objectAt(body, "metadata", "labels") ?? {} },
            spec: objectAt(body, "spec") ?? {},
            appliedKeys: appliedKeysOf(body),
          },
        ]),
    ),
    objects: found.flatMap(
      ({ id, body }) => readArgoObject(id, body, `${id.kind} ${namespace}/${id.name}`) ?? [],
    ),
    unreadable: Object.fromEntries(failures.map(({ kind, reason }) => [kind, reason])),
  };
}

/** The keys of `spec` that an apply has set, and that the next one removes if its file lacks them. */
function appliedKeysOf(body: JsonObject): readonly string[] {
  const lastApplied = parseJson(textAt(body, "metadata", "annotations", LAST_APPLIED) ?? "");
  const owned = listAt(body, "metadata", "managedFields")
    .filter((each) => textAt(each, "operation") === "Apply")
    .flatMap((each) => Object.keys(objectAt(each, "fieldsV1", "f:spec") ?? {}))
    .map((key) => key.slice("f:".length));
  return [...Object.keys(objectAt(lastApplied, "spec") ?? {}), ...owned];
}

export const UNREADABLE_ADVICE = "the right to list and watch them; run lockstep install again";
